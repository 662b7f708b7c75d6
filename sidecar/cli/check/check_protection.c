/* Warns of protected tables until an administrator has acknowledged their risks. */
#include <inttypes.h>

#include "cli/check/check.h"
#include "util/advice.h"
#include "util/format.h"

#define RISKS                                                                                                \
    "Protected tables are deprecated: DDL beside their writers can hang the cluster, or lose a commit"

void check_protection(const struct check_facts *facts, struct findings *f)
{
    const struct protection_facts *p = &facts->database.protection;

    if (!facts_know(facts, FACTS_PART_PROTECTION) || !p->has_writers)
        return;
    if (!p->counted)
        findings_add(f, FINDING_WARN_EXIT_0, "schema", NULL,
                     advise("stop all programs that write to protected tables, and then run {init}"),
                     "this lease has writers, so it may have protected tables. " RISKS);
    else if (p->unacked_tables > 0)
        findings_add(f, FINDING_WARN, "schema", NULL,
                     FORMAT(FINDING_TEXT_SIZE,
                            "use guard() or the watchdog, and call unprotect_table. Or read PROTECTED TABLES "
                            "in galera-lease-sql(7), and accept the risks as an administrator: "
                            "CALL galera_lease.protection_ack('%s', 'REASON')",
                            facts->config->name),
                     "this lease has %" PRIu64 " protected table(s). " RISKS, p->unacked_tables);
}
