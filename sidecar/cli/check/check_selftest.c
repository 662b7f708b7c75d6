/* Has this cluster passed the selftest, and does it need to (R21)? */
#include <string.h>

#include "cli/check/check.h"
#include "database/sql/version.h"
#include "util/advice.h"

#define RUN_IT "run {selftest}"

static void add_pass(const struct database_facts *d, struct findings *f)
{
    const struct selftest_row *pass = &d->selftest.decided;
    bool changed =
        strcmp(pass->version, d->server.version) != 0 || (d->schema && pass->revision != d->schema->revision);

    if (changed && !version_is_tested(d->server.version))
        findings_add(f, FINDING_WARN_EXIT_0, "selftest", NULL, advise(RUN_IT " again"),
                     "passed at %s UTC with %s, but the server or the schema has changed since",
                     pass->tested_at, pass->version);
    else
        findings_add(f, FINDING_OK, "selftest", NULL, NULL, "passed at %s UTC with %s", pass->tested_at,
                     pass->version);
}

/* On MariaDB this changes no exit code: an upgrade must not alarm monitoring. */
static void add_no_pass(const struct database_facts *d, struct findings *f)
{
    if (dialect_of(d->server.server)->needs_proof)
        findings_add(f, FINDING_FAIL, "selftest", NULL, advise(RUN_IT),
                     "this cluster has not passed it, so no member is eligible. A leader keeps leading");
    else if (!version_is_tested(d->server.version))
        findings_add(
            f, FINDING_NOTE, "selftest", NULL, advise(RUN_IT),
            "this project has not tested the series of %s, and this cluster has not passed the selftest",
            d->server.version);
}

void check_selftest(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;
    const struct selftest_row *last = &d->selftest.decided, *later = &d->selftest.inconclusive;
    bool needed = dialect_of(d->server.server)->needs_proof;

    if (!facts_know(facts, FACTS_PART_SELFTEST) || !d->server.galera)
        return;
    if (needed)
        findings_add(f, FINDING_NOTE, "version", NULL,
                     "try it on a test cluster first. If the controller calls guard(), set "
                     "kill_idle_transaction: an idle guarded transaction blocks a takeover through its node",
                     "Percona XtraDB Cluster is " DIALECT_PXC_LABEL);
    if (last->verdict == SELFTEST_FAILED)
        findings_add(f, FINDING_FAIL, "selftest", NULL, advise("remove the cause, and " RUN_IT " again"),
                     "failed at %s UTC: %s. %s", last->tested_at, last->detail,
                     needed ? "No member is eligible"
                            : "Members still lead, but the lease may not protect you");
    else if (last->verdict == SELFTEST_PASSED)
        add_pass(d, f);
    else
        add_no_pass(d, f);
    if (later->verdict != SELFTEST_NOT_RUN)
        findings_add(f, FINDING_NOTE, "selftest", NULL, advise("remove the cause, and " RUN_IT " again"),
                     "the last run, at %s UTC, was inconclusive: %s", later->tested_at, later->detail);
}
