#include "cli/setup/enable_selftest.h"

#include "database/blocking/report_read.h"
#include "database/selftest/selftest.h"
#include "database/sql/version.h"

static int run_selftest(void *context)
{
    const struct enable_selftest *e = context;
    struct cli_options options = *e->options;

    options.timeout_ns = SELFTEST_LIMIT_S * LEASE_NS_PER_S;
    options.json = false;
    int r = session_run(verb_selftest, &options);

    if (r == CLI_OK || (r == CLI_INCONCLUSIVE && !e->required && !e->failed_before))
        return CLI_OK;
    return output_fail(CLI_FAILED,
                       "the cluster has not passed the selftest, so enable has started no sidecar\n"
                       "remove the cause, and enable again%s",
                       e->required ? "" : ". To accept the risk, add --no-selftest");
}

int enable_selftest_plan(struct plan *plan, struct enable_selftest *e, struct session *s, bool sidecar_runs)
{
    const struct worker_facts *server = blocking_facts(s->db);
    struct selftest_record record;

    e->required = blocking_dialect(s->db)->needs_proof;
    if (e->required && e->options->no_selftest)
        return output_verb_fail(CLI_USAGE, "enable",
                                "--no-selftest is refused on Percona XtraDB Cluster: no member would lead");
    if (e->required)
        printf("Percona XtraDB Cluster is " DIALECT_PXC_LABEL ". Try a test cluster first.\n"
               "A long schema change %s %s there. Before each one, run:\n"
               "    galera-lease hold --for 1h --reason TEXT --lease %s\n",
               config_driver(e->config)->words->stops, config_driver(e->config)->words->subject,
               e->config->name);
    else if (!server->galera || version_is_tested(server->version) || sidecar_runs || e->options->no_selftest)
        return CLI_OK;
    selftest_record_read(s->db, &record);
    e->failed_before = record.decided.verdict == SELFTEST_FAILED;
    if (record.decided.verdict != SELFTEST_PASSED) {
        plan_call(plan, run_selftest, e, "galera-lease selftest");
        plan_set_progress(plan, "testing the cluster");
    }
    return session_require_reads(s, "cannot read the result of the selftest, so nothing was changed");
}
