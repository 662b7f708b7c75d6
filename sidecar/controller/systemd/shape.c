#include "controller/systemd/shape.h"

#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "controller/systemd/drop_in.h"
#include "controller/systemd/timer_run.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"
#include "util/wordlist.h"

#define DATABASE_UNITS                                                                                       \
    "mariadb.s* mariadb@* mariadb-extra* mysql.service mysql@* mysqld.service mysqld@* garb.service "        \
    "garbd.service"
#define SIDECAR_UNITS "galera-lease@* -.slice system.slice user.slice system-galera?x2dlease.slice"
#define SYSTEM_TARGETS                                                                                       \
    "network*.target nss-*.target time-*.target *-fs.target sysinit.target basic.target multi-user.target"

enum { SHOW_PRE = 1, SHOW_START = 2, SHOW_POST = 4, SHOW_STOP = 8 };

struct unit_check {
    const struct shape *shape;
    const struct unit_info *unit;
    const struct shape_facts *facts;
    enum unit_role role;
    struct shape_problems *problems;
    unsigned shown; /* SHOW_*: the commands that a problem quotes */
};

/* A copy of the check @m with which add_problem() also quotes the commands in @settings (SHOW_*). */
#define SHOWING(m, settings)                                                                                 \
    (&(struct unit_check){(m)->shape, (m)->unit, (m)->facts, (m)->role, (m)->problems, settings})

/* systemd lists the program, and then all arguments. The first argument usually repeats the program. */
static const char *skip_repeated_program(const char *command)
{
    struct wordlist_cursor program = {.rest = command}, argument = {.rest = command + strcspn(command, " ")};
    bool repeats = wordlist_next(&program) && wordlist_next(&argument) &&
                   strcmp(basename(program.word), basename(argument.word)) == 0;

    return repeats ? command + strcspn(command, " ") + 1 : command;
}

static void quote_setting(const char *setting, const char *commands, char ret[SHAPE_COMMANDS_SIZE])
{
    while (*commands) {
        size_t length = strcspn(commands, "\n");
        char line[2 * SHAPE_COMMANDS_SIZE];

        snprintf(line, sizeof line, "%.*s", (int)length, commands);
        utf8_sanitise(line);
        strbuf_append_or_cut(ret, SHAPE_COMMANDS_SIZE, PROBLEM_INDENT "%s=%s\n", setting,
                             skip_repeated_program(line));
        commands += length + (commands[length] == '\n');
    }
}

static void quote_commands(const struct unit_info *u, unsigned shown, char ret[SHAPE_COMMANDS_SIZE])
{
    static const char cut[] = " ... (the unit file has the rest)\n";

    ret[0] = '\0';
    quote_setting("ExecStartPre", shown & SHOW_PRE ? u->exec_start_pre : "", ret);
    quote_setting("ExecStart", shown & SHOW_START ? u->exec_start : "", ret);
    quote_setting("ExecStartPost", shown & SHOW_POST ? u->exec_start_post : "", ret);
    quote_setting("ExecStop", shown & SHOW_STOP ? u->exec_stop : "", ret);
    if (strlen(ret) == SHAPE_COMMANDS_SIZE - 1)
        memcpy(ret + utf8_fit_length(ret, SHAPE_COMMANDS_SIZE - sizeof cut), cut, sizeof cut);
}

[[gnu::format(printf, 3, 4)]] static void add_problem(const struct unit_check *m,
                                                      enum shape_severity severity, const char *message, ...)
{
    struct shape_problem *p = HEAP_ADD(m->problems->list, m->problems->count);
    va_list args;

    va_start(args, message);
    problem_vset(&p->problem, message, args);
    va_end(args);
    p->problem.code = severity;
    snprintf(p->unit, sizeof p->unit, "%s", m->unit->id);
    quote_commands(m->unit, m->shown, p->commands);
}

static bool any_matches(const char *patterns, const char *names)
{
    WORDLIST_FOREACH (name, names)
        WORDLIST_FOREACH (pattern, patterns)
            if (fnmatch(pattern.word, name.word, 0) == 0)
                return true;
    return false;
}

static const char *how_to_add(const struct unit_check *m)
{
    return m->shape->unit_arguments ? "with --unit" : "to controller_unit on every host";
}

static const char *how_to_exclude(const struct unit_check *m)
{
    return m->shape->unit_arguments ? "with --exclude-unit" : "in controller_exclude";
}

static void report_unloaded(const struct unit_check *m)
{
    const struct unit_info *u = m->unit;

    if (strcmp(u->load_state, "masked") == 0)
        add_problem(m, SHAPE_MISTAKE, "is masked, so it cannot start\nsystemctl unmask %s", u->id);
    else if (strcmp(u->load_state, "not-found") != 0)
        add_problem(m, SHAPE_MISTAKE,
                    "cannot be loaded: systemd says %s\n"
                    "correct its unit file. This shows the error: systemd-analyze verify %s",
                    u->load_state, u->id);
    else if (m->facts->similar_unit[0])
        add_problem(m, SHAPE_MISTAKE,
                    "is not installed here. Did you mean %s?\n"
                    "correct the name, or install that unit",
                    m->facts->similar_unit);
    else
        add_problem(
            m, SHAPE_MISTAKE,
            "is not installed here\n"
            "correct the name, or install that unit. This lists the names: systemctl list-unit-files");
}

/* False: the unit is refused or not loaded, so the other checks are skipped. */
static bool check_unit_is_eligible(const struct unit_check *m)
{
    const struct unit_info *u = m->unit;

    if (any_matches(DATABASE_UNITS " " SIDECAR_UNITS, u->names) ||
        any_matches(DATABASE_UNITS " " SIDECAR_UNITS, u->required_by) || m->facts->holds_database)
        add_problem(
            m, SHAPE_REFUSED,
            "cannot stop without the database or the sidecar, and these must run on every host\n"
            "name only the controller's own units, and remove each PartOf=, BindsTo= or Requires= that "
            "ties the database or the sidecar to them");
    else if (!unit_name_has_type(u->id, "service socket timer target path slice") || u->transient)
        add_problem(m, SHAPE_REFUSED,
                    "is not a service, socket, timer, target or slice with a unit file\n"
                    "name the service that does the work, and leave this unit out %s; or write hooks",
                    how_to_exclude(m));
    else if (unit_info_loaded(u))
        return true;
    else if (m->shape->unit_arguments)
        report_unloaded(m);
    return false;
}

/*
 * Adds the related services that may do the controller's work, so that the user must include or exclude them.
 * One that requires this unit could run on a follower: a unit that the gate skips still satisfies Requires=.
 */
static void add_possible_units(const struct unit_check *m, char missing[UNIT_SET_NAMES_SIZE])
{
    const char *const lists[] = {m->role == UNIT_SLICE ? "" : m->unit->required_by, m->unit->upholds,
                                 m->unit->on_success};

    for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
        WORDLIST_FOREACH (name, lists[i])
            if (unit_name_has_type(name.word, "service") && !unit_set_find(m->shape->set, name.word) &&
                !unit_name_is_listed(m->shape->excluded, name.word))
                wordlist_add(missing, UNIT_SET_NAMES_SIZE, name.word);
}

static void check_related_units(const struct unit_check *m)
{
    const struct unit_info *u = m->unit;
    const char *const wanted[] = {u->wants, u->requires_, u->binds_to, u->upholds};
    char missing[UNIT_SET_NAMES_SIZE];

    unit_set_list_missing(m->shape->set, u, m->shape->excluded, missing);
    if (!u->accept)
        add_possible_units(m, missing);
    for (size_t i = 0; i < ARRAY_SIZE(wanted); i++)
        WORDLIST_FOREACH (name, wanted[i]) {
            const struct unit_info *other = unit_set_find(m->shape->set, name.word);

            if (other && m->role != UNIT_JOB && unit_set_trigger_of(m->shape->set, other, "timer"))
                add_problem(m, SHAPE_RISK,
                            "starts the timer's job %s at once, so the job runs again on each new leader\n"
                            "remove %s from Wants= and Requires= of %s",
                            name.word, name.word, u->id);
            if (!other && (m->role == UNIT_GROUP || unit_name_has_type(u->id, "target")) &&
                unit_name_has_type(name.word, "service socket timer path target") &&
                !any_matches(SYSTEM_TARGETS, name.word) &&
                !unit_name_is_listed(m->shape->excluded, name.word))
                wordlist_add(missing, sizeof missing, name.word);
        }
    if (missing[0])
        add_problem(m, SHAPE_REFUSED,
                    "works with units that the lease would not control: %.440s\n"
                    "add each one that does the controller's work %s, and name the others %s",
                    missing, how_to_add(m), how_to_exclude(m));
}

static bool is_started_at_once(const struct unit_set *set, const struct unit_info *u)
{
    return unit_set_role(set, u) != UNIT_JOB && !unit_set_trigger_of(set, u, "timer socket path");
}

/* The set can get such a unit by itself: Debian 13's postfix conflicts with one of its own parts. */
static void check_conflicts(const struct unit_check *m)
{
    const struct unit_set *set = m->shape->set;

    WORDLIST_FOREACH (name, m->unit->conflicts) {
        const struct unit_info *other = unit_set_find(set, name.word);

        if (other && is_started_at_once(set, m->unit) && is_started_at_once(set, other))
            add_problem(m, SHAPE_REFUSED,
                        "cannot run beside %s (Conflicts=), so the controller would never start\n"
                        "if %s does not do the controller's work, leave it out %s",
                        other->id, other->id, how_to_exclude(m));
    }
}

/* Each host would give one time of the calendar another offset, so that time could run twice. */
static void check_timer(const struct unit_check *m)
{
    if (m->unit->randomized_offset_us != 0 && m->unit->timers_calendar[0])
        add_problem(
            m, m->shape->unit_arguments ? SHAPE_REFUSED : SHAPE_ADVICE,
            "has RandomizedOffsetSec=, which differs on each host, so a move can repeat or skip a run\n"
            "put the offset into OnCalendar=, or use RandomizedDelaySec=");
}

static void check_cron(const struct unit_check *m)
{
    if (m->shape->unit_arguments && wordlist_has("cron.service crond.service cronie.service", m->unit->id))
        add_problem(
            m, SHAPE_ADVICE,
            "will run only on the leader, so the other hosts run none of their own cron jobs, such as "
            "those in /etc/cron.daily\n"
            "to run one line once, leave cron alone and see --once-per in galera-lease(1)");
}

static void check_job(const struct unit_check *m)
{
    const struct unit_set *set = m->shape->set;
    const struct unit_info *u = m->unit, *timer = unit_set_trigger_of(set, u, "timer");
    const char *named = m->shape->unit_arguments;
    bool started = unit_set_trigger_of(set, u, "timer socket path") || unit_set_find(set, u->part_of) ||
                   unit_set_find(set, u->binds_to);

    UNIT_SET_FOREACH (other, set)
        started = started || wordlist_has(other->wants, u->id) || wordlist_has(other->requires_, u->id);
    if (timer && strcmp(u->type, "oneshot") != 0 &&
        (strcmp(u->restart, "always") == 0 || !(timer->timers_calendar[0] || timer_repeats(timer))))
        add_problem(m, SHAPE_RISK,
                    "looks like a daemon that a timer only delays, and its death would not be seen\n"
                    "name the service, and leave out %s %s",
                    timer->id, how_to_exclude(m));
    else if (timer && named && unit_name_is_listed(named, u->id) && !unit_name_is_listed(named, timer->id))
        add_problem(m, SHAPE_REFUSED, "is the job of a timer\nname the timer: --unit %s", timer->id);
    else if (!started)
        add_problem(m, SHAPE_REFUSED,
                    "exits after each run (Type=oneshot), and no unit of the controller starts it\n"
                    "add its timer, such as %.*s.timer, %s",
                    (int)(strrchr(u->id, '.') - u->id), u->id, how_to_add(m));
}

/*
 * For a unit whose real work is done by cron. munin's unit, for example, only makes directories. A lease on
 * it would leave the cron jobs running on every host.
 */
static void report_cron_jobs(const struct unit_check *m, enum shape_severity severity)
{
    add_problem(
        m, severity,
        "has no process now, and %s may do its work. The lease would not stop those jobs on the other hosts\n"
        "on every host, move the jobs from that file into a new service with a timer. Make that timer the "
        "controller, in place of this unit. If all cron jobs may run only on the leader, use cron.service as "
        "the controller instead",
        m->facts->cron_file);
}

/* RemainAfterExit=yes, and no process runs now. A unit that is not active may still start a daemon. */
static void check_unit_without_process(const struct unit_check *m)
{
    const struct unit_info *u = m->unit;
    bool active = unit_info_active(u), oneshot = strcmp(u->type, "oneshot") == 0;

    if (!active && !m->shape->unit_arguments)
        return;
    if (m->facts->cron_file[0])
        report_cron_jobs(m, active || oneshot ? SHAPE_MISTAKE : SHAPE_ADVICE);
    else if (oneshot && u->exec_stop[0]) /* such as wg-quick@, whose work is done by the kernel */
        add_problem(SHOWING(m, SHOW_START | SHOW_STOP), SHAPE_RISK,
                    "%s active without a process (RemainAfterExit=yes). Then only its ExecStop= ends the "
                    "work. If that fails or hangs, there is nothing to kill\n"
                    "if the unit only sets something up, such as a network interface, make sure that "
                    "ExecStop= undoes it, and accept the risk. If it starts a daemon, %s",
                    active ? "is" : "may be",
                    active ? "run that inside the unit"
                           : "start the unit first, so that the daemon can be seen");
    else if (active)
        add_problem(SHOWING(m, SHOW_START | SHOW_STOP), u->exec_stop[0] ? SHAPE_RISK : SHAPE_MISTAKE,
                    "is active without a process (RemainAfterExit=yes), so its stop cannot be enforced\n"
                    "if its daemon has died, restart the unit. If the daemon runs elsewhere, run it inside "
                    "the unit. If there is no daemon, give the unit an ExecStop= that undoes its start");
    else if (oneshot)
        add_problem(
            SHOWING(m, SHOW_START), SHAPE_RISK,
            "may be active without a process (RemainAfterExit=yes); its stop cannot be enforced then\n"
            "start the unit first, so that its processes can be seen: systemctl start %s",
            u->id);
}

/*
 * Checks that the unit's work stays in its cgroup. If the unit does not run here, there are no processes to
 * look at. They are checked by `enable` on the first host, and at each start.
 */
static void check_processes(const struct unit_check *m)
{
    const struct unit_info *u = m->unit;

    if (m->facts->reuses_container_name)
        add_problem(
            SHOWING(m, SHOW_START), SHAPE_ADVICE,
            "names its container. A fence kills podman before it frees that name, so the next start on "
            "this host can fail\n"
            "add --replace to podman run");
    if (m->facts->delegator)
        add_problem(
            SHOWING(m, SHOW_START | SHOW_POST), SHAPE_RISK,
            "runs its work through %s, outside the unit's cgroup: killing the unit leaves the work running\n"
            "run the work in a slice of its own (docker run --cgroup-parent=NAME.slice, cgroup_parent: in a "
            "compose file, systemd-run --slice), without a restart policy. Add NAME.slice %s, and accept the "
            "remaining risk",
            m->facts->delegator, how_to_add(m));
    else if (m->facts->opens_session || u->pam_name[0] || m->facts->main_outside_cgroup)
        add_problem(SHOWING(m, SHOW_START), SHAPE_RISK,
                    "leaves its cgroup through a login session (su, runuser -l or PAMName=)\n"
                    "run the program directly, and set User= in the unit");
    else if (u->remain_after_exit && m->role != UNIT_GROUP && !m->facts->cgroup_populated)
        check_unit_without_process(m);
}

static void check_gate(const struct unit_check *m)
{
    const struct unit_info *u = m->unit;
    const struct shape_facts *f = m->facts;

    if (f->overridden_setting)
        add_problem(m, strcmp(f->overridden_setting, "ConditionPathExists") == 0 ? SHAPE_REFUSED : SHAPE_RISK,
                    "has the drop-in %s, which overrides our %s=: the unit could start without the lease\n"
                    "save that file without this setting as /etc/systemd/system/%s.d/%s. Then: systemctl "
                    "daemon-reload",
                    f->overriding_path, f->overridden_setting, u->id, basename(f->overriding_path));
    else if (unit_name_has_type(u->id, "service") && drop_in_is_loaded(u) && !drop_in_has_credential(u))
        add_problem(m, SHAPE_RISK,
                    "has lost our LoadCredential=: a pending start could survive a fence\n"
                    "use systemd 247 or later, and find the setting: systemctl cat %s",
                    u->id);
}

/*
 * Does this systemd read the gate, which is a credential, also for a second ExecStartPre= or ExecStart=?
 * Earlier releases load credentials only for the first line of a setting. So does RHEL 9's 252.
 */
static bool gates_later_lines(struct manager_version v)
{
    return v.major >= 254 || (v.major == 253 && v.minor >= 4) || (v.major == 252 && v.minor >= 10);
}

static const char start_post[] = "ExecStartPost=";

/*
 * Finds a start command that this systemd runs without reading the gate. A fence may come between two
 * commands, and systemd would still run such a one. From version 256 on, a second ExecStart= reuses what the
 * first has read. ExecCondition= is ignored, because it only tests.
 */
static const char *find_ungated_command(const struct unit_info *u, struct manager_version version)
{
    if (u->pre_program[0] && version.major < 252)
        return "ExecStartPre=";
    if (strchr(u->exec_start_pre, '\n') && !gates_later_lines(version))
        return "a second ExecStartPre=";
    if (strchr(u->exec_start, '\n') && (!gates_later_lines(version) || version.major >= 256))
        return "a second ExecStart=";
    return u->exec_start_post[0] ? start_post : NULL;
}

static void check_start_commands(const struct unit_check *m)
{
    const struct unit_info *u = m->unit;
    struct manager_version version = m->shape->systemd_version;
    const char *ungated = find_ungated_command(u, version);
    bool only_post = ungated == start_post;

    if (version.major == 247 && u->mount_sandbox && (u->pre_program[0] || u->condition_program[0]))
        add_problem(
            SHOWING(m, SHOW_PRE | SHOW_START), SHAPE_REFUSED,
            "could not start with our LoadCredential=: systemd 247 fails on ExecStartPre= or ExecCondition= "
            "in a mount sandbox, such as PrivateTmp=\n"
            "move those commands into one ExecStart=, with sh -c 'FIRST && exec DAEMON'; or upgrade systemd");
    else if (ungated)
        add_problem(
            SHOWING(m, only_post ? SHOW_POST : SHOW_PRE | SHOW_START | SHOW_POST), SHAPE_RISK,
            "has %s, which this systemd starts without reading the gate: it could run once after a fence\n"
            "%s. A command that only changes this host, such as mkdir, is harmless",
            ungated,
            only_post ? "move that command into ExecStart=, or into a service of its own in the set"
                      : "join the commands in one ExecStart=, with sh -c 'FIRST && exec SECOND'");
}

static void check_one_unit(const struct unit_check *m)
{
    if (!check_unit_is_eligible(m))
        return;
    check_related_units(m);
    check_conflicts(m);
    check_timer(m);
    check_cron(m);
    if (m->role == UNIT_JOB)
        check_job(m);
    if (unit_name_has_type(m->unit->id, "service")) {
        check_processes(m);
        check_start_commands(m);
    }
    if (m->role == UNIT_SLICE)
        add_problem(m, SHAPE_RISK,
                    "has no gate: a container that its engine is just starting can appear after a fence\n"
                    "run the work directly in a service");
    else
        check_gate(m);
    if (m->unit->accept)
        add_problem(m, SHAPE_RISK,
                    "starts a service for each connection (Accept=yes), and these are not stopped\n"
                    "use Accept=no with one service");
    if (unit_name_has_type(m->unit->id, "path"))
        add_problem(m, SHAPE_RISK,
                    "watches this host's files, so each new leader may run the same job again\n"
                    "use a timer or a daemon");
}

void shape_problems_deinit(struct shape_problems *problems)
{
    free(problems->list);
    *problems = (struct shape_problems){};
}

bool shape_problem_refuses(const struct shape_problem *p, bool accepts_risk)
{
    return p->problem.code == SHAPE_REFUSED || (p->problem.code != SHAPE_ADVICE && !accepts_risk);
}

struct shape_problems shape_check(const struct shape *s)
{
    struct shape_problems found = {};
    const struct unit_check first = {.unit = &s->set->units[0], .problems = &found};
    bool has_work = false;

    for (size_t i = 0; i < s->set->count; i++) {
        const struct unit_info *u = &s->set->units[i];

        check_one_unit(&(struct unit_check){s, u, &s->facts[i], unit_set_role(s->set, u), &found});
        has_work = has_work || !unit_name_has_type(u->id, "target slice") || !unit_info_loaded(u);
    }
    if (!has_work && (found.count == 0 || found.list[0].problem.code == SHAPE_MISTAKE ||
                      found.list[0].problem.code == SHAPE_RISK))
        add_problem(&first, SHAPE_REFUSED, "runs nothing by itself\nname the services that do the work, too");
    if (s->no_cgroups)
        add_problem(&first, SHAPE_REFUSED,
                    "cannot be fenced: systemd does not use cgroup v2 here\n"
                    "boot with systemd.unified_cgroup_hierarchy=1, or use controller_command");
    if (s->run_dir_on_disk)
        add_problem(
            &first, SHAPE_RISK,
            "could start without the lease after a power cut: run_dir, which holds its gate, is on a disk\n"
            "set run_dir to a directory in /run");
    return found;
}
