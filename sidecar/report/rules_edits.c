/* Synced files that people have changed (R24): before the starts began to fail, or on a follower. */
#include <inttypes.h>

#include "report/rules.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/strbuf.h"
#include "util/wordlist.h"

/* The member of the newest failed start that has suspects. NULL: none, or a later start was good. */
static const struct rows_member *find_witness(const struct lease_facts *f)
{
    const struct rows_member *newest = NULL;

    FACTS_FOREACH_MEMBER (m, f) {
        const struct member_detail *d = &m->detail;
        bool counts =
            d->start.result == START_GOOD || (d->files.suspects_since != 0 && facts_member_is_alive(f, m));

        if (counts && (!newest || d->start.epoch > newest->detail.start.epoch))
            newest = m;
    }
    return newest && newest->detail.start.result == START_FAILED && newest->detail.files.suspects[0] ? newest
                                                                                                     : NULL;
}

/* One host may have a fault of its own. Then a restore would only take data away. */
static bool next_host_may_succeed(const struct lease_facts *f, const struct rows_member *failed)
{
    FACTS_FOREACH_MEMBER (m, f)
        if (m != failed && facts_member_is_alive(f, m) && m->member.priority != 0 &&
            m->detail.start.result != START_FAILED)
            return true;
    return false;
}

static void judge_suspects(const struct lease_facts *f, struct lease_report *report)
{
    const struct rows_member *m = find_witness(f);
    char paths[2 * DETAIL_TEXT_SIZE] = "";

    if (!m || !f->files || f->files->mode != SYNC_MODE_ON || rules_controller_runs(f) ||
        next_host_may_succeed(f, m))
        return;
    const struct member_sync *files = &m->detail.files;

    /* The text comes from the database, and an operator pastes it into a shell. */
    if (!files->suspect_paths[strspn(files->suspect_paths, FORMAT_SHELL_SAFE " ")])
        WORDLIST_FOREACH (path, files->suspect_paths)
            strbuf_append_or_cut(paths, sizeof paths, " --path %s", path.word);
    report_add(report, REPORT_SYNC_SUSPECT, NULL,
               FORMAT(FINDING_TEXT_SIZE,
                      advise("if they are the cause, correct them on a host whose start has failed: it then "
                             "tries again. To see the changes: {files diff %" PRIu64 " %" PRIu64
                             "}. To take back %s: {files restore %" PRIu64 "}%s"),
                      files->suspects_since, f->files->snapshot,
                      paths[0] ? "the settings" : "all of them, also the controller's own",
                      files->suspects_since, paths),
               "these files have changed since the last good start, which had snapshot %" PRIu64 ": %s",
               files->suspects_since, files->suspects);
}

static void judge_access(const struct lease_facts *f, struct lease_report *report)
{
    FACTS_FOREACH_MEMBER (m, f)
        if (m->detail.files.access[0] && facts_member_is_alive(f, m))
            report_add(report, REPORT_SYNC_ACCESS, m->member.name,
                       FORMAT(FINDING_TEXT_SIZE,
                              advise("make that directory equal on all hosts. {check} on %s says how"),
                              m->member.name),
                       "%s", m->detail.files.access);
}

void rules_edits(const struct lease_facts *f, struct lease_report *report)
{
    judge_suspects(f, report);
    judge_access(f, report);
    FACTS_FOREACH_MEMBER (m, f)
        if (m->detail.files.edited[0] && facts_member_is_alive(f, m))
            report_add(report, REPORT_SYNC_EDITED, m->member.name,
                       FORMAT(FINDING_TEXT_SIZE,
                              advise("to keep a change, make it on the leader, too, or copy the file there, "
                                     "unless it is part of a database. To see the changes, run on %s: {files "
                                     "diff}. If they are not needed: {alarm ack} --reason TEXT"),
                              m->member.name),
                       "synced files were changed on this follower, and its next start replaces them: %s",
                       m->detail.files.edited);
}
