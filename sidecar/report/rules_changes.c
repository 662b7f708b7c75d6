/* What an upgrade of the controller (R25) or a changed configuration (R28) has left to do. */
#include "report/rules.h"
#include "util/advice.h"
#include "util/format.h"

#define REMEDY(...) FORMAT(FINDING_TEXT_SIZE, __VA_ARGS__)

static void add_program_findings(const struct lease_facts *f, const struct rows_member *m,
                                 struct lease_report *report)
{
    if (m->detail.old_program[0] && member_status_is_holder(&f->context, m))
        report_add(report, REPORT_OLD_PROGRAM, m->member.name, advise("{restart}"),
                   "%s was replaced, but the controller runs the old program until its restart",
                   m->detail.old_program);
}

static void compare_version(const struct lease_facts *f, const struct rows_member *m,
                            struct lease_report *report)
{
    if (!m->version[0] || rows_member_reason(m) == ROWS_REASON_NEVER_LEADS)
        return;
    FACTS_FOREACH_MEMBER (holder, f)
        if (holder->held_last && holder->version[0] && strcmp(m->version, holder->version) != 0)
            report_add(report, REPORT_VERSION_DIFFERS, m->member.name,
                       "install the same version on all hosts. If these two are equivalent, give both the "
                       "same controller_version",
                       "it has version %s of the controller, and %s has %s", m->version, holder->member.name,
                       holder->version);
}

/* R32: reports a controller whose processes the sidecar cannot track. */
static void add_escape(const struct rows_member *m, const struct problem *c, struct lease_report *report)
{
    if (c->code == CONDITION_DECLARATION)
        report_add(
            report, REPORT_UNTRACKED, m->member.name,
            advise("if systemd runs it, set controller_unit in place of the hooks. Else prove your fence "
                   "({drill --force-stop}), set controller_untracked = true, and reload"),
            "its promote hook has left no process, so galera-lease cannot kill the controller or see its "
            "death");
    else
        report_add(report, REPORT_PID_FILE, m->member.name,
                   advise("if the controller forks, let it write that file itself. Then: {restart}"),
                   "%s does not name the controller that runs, so a second copy may not be found", c->text);
}

static void add_refused(const struct rows_member *m, const struct problem *c, const char *enable,
                        struct lease_report *report)
{
    report_add(report, REPORT_PENDING, m->member.name, REMEDY("%s. That checks it again", enable),
               "its sidecar was restarted with a value of %s that a reload has refused", c->text);
}

/*
 * Reports a path in the option sync that is not stored. Skips a follower if another finding covers the path:
 * its option differs from the leader's, or the leader has an unstored path, too.
 */
static void add_unstored_path(const struct lease_facts *f, const struct rows_member *m,
                              const struct problem *c, struct lease_report *report)
{
    bool holds = member_status_is_holder(&f->context, m);

    FACTS_FOREACH_MEMBER (last, f)
        if (!holds && last != m && last->held_last &&
            ((m->differs & 1U << SETTING_SYNC) || member_detail_has(&last->detail, CONDITION_SEED)))
            return;
    report_add(report, REPORT_PENDING, m->member.name,
               holds ? REMEDY("on %s: galera-lease enable --lease %s", m->member.name, f->lease)
                     : REMEDY("on the leader: galera-lease enable --lease %s --sync PATH", f->lease),
               "%s is in its option sync, but is not stored, and does not move", c->text);
}

/* R18: data that would not reach the next leader. */
static void add_gap(const struct lease_facts *f, const struct rows_member *m, const struct problem *c,
                    struct lease_report *report)
{
    const char *name = m->member.name, *what = c->text;
    const char *enable = REMEDY("galera-lease enable --lease %s", f->lease);

    if (c->code == CONDITION_DATABASE)
        report_add(report, REPORT_SYNC_DATABASE, name,
                   REMEDY(advise("change sync or sync_exclude. To see how, run on %s: {check}"), name), "%s",
                   what);
    else if (c->code == CONDITION_EXCLUDE)
        report_add(
            report, REPORT_SYNC_EXCLUDE, name,
            REMEDY("give all hosts the same sync_exclude. Then run where you have changed it: %s", enable),
            "%s", what);
    else
        report_add(report, REPORT_SYNC_LINK, name,
                   REMEDY("if that data must move, add the target to sync. If each host has its own, add the "
                          "target to sync_exclude. Do so on each host, the leader first, and run there: %s",
                          enable),
                   "%s: the next leader gets only the link", what);
}

static void add_pending_findings(const struct lease_facts *f, const struct rows_member *m,
                                 const struct problem *c, struct lease_report *report)
{
    const char *name = m->member.name, *what = c->text;
    const char *enable = REMEDY("on %s: galera-lease enable --lease %s", name, f->lease);
    bool holds = member_status_is_holder(&f->context, m);

    switch ((int)c->code) { /* only those with EFFECT_STEP */
    case CONDITION_CORRECTION:
        report_add(report, REPORT_PENDING, name,
                   REMEDY(advise("on %s, correct what this prints, and reload: {run --check-config}"), name),
                   "its last reload found an error in the configuration, and changed nothing");
        break;
    case CONDITION_ENABLE:
        report_add(report, REPORT_PENDING, name, REMEDY("%s. That applies it, or says why it cannot", enable),
                   "its last reload did not apply the new value of %s", what);
        break;
    case CONDITION_REFUSED: add_refused(m, c, enable, report); break;
    case CONDITION_FILES_OFF:
        report_add(report, REPORT_PENDING, name,
                   REMEDY(advise("on %s: {files off} --reason TEXT && systemctl reload galera-lease@%s"),
                          name, f->lease),
                   "it keeps the old value of %s, because the files still move with the lease", what);
        break;
    case CONDITION_SEED: add_unstored_path(f, m, c, report); break;
    case CONDITION_SIDECAR_RESTART:
        report_add(report, REPORT_PENDING, name,
                   REMEDY("%s && systemctl restart galera-lease@%s%s", enable, f->lease,
                          holds ? ". That moves the controller" : ""),
                   "its sidecar keeps the old value of %s until it is restarted", what);
        break;
    case CONDITION_HANDOVER:
        if (holds)
            report_add(report, what[0] ? REPORT_PENDING : REPORT_PENDING_SANDBOX, name,
                       advise("when a short interruption is acceptable: {switchover}"),
                       "its sidecar gets %s%s once another member leads",
                       what[0] ? "the new value of " : "its new sandbox", what);
        break;
    case CONDITION_CONTROLLER_RESTART:
        report_add(report, REPORT_PENDING, name, advise("{restart}"),
                   "its new %s first run at the next start of the controller", what);
        break;
    case CONDITION_DECLARATION:
    case CONDITION_PID_FILE: add_escape(m, c, report); break;
    case CONDITION_DATABASE:
    case CONDITION_EXCLUDE:
    case CONDITION_LINK: add_gap(f, m, c, report); break;
    default: break; /* CONDITION_WITHHELD: see lease_report.c */
    }
}

void rules_changes(const struct lease_facts *f, const struct rows_member *m, struct lease_report *report)
{
    struct conditions all;

    add_program_findings(f, m, report);
    compare_version(f, m, report);
    member_detail_conditions(&m->detail, &all);
    CONDITIONS_FOREACH (c, &all)
        add_pending_findings(f, m, c, report);
}
