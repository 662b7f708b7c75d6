/* selftest: progress goes to stderr, and the result, which names no host, to stdout. */
#include <inttypes.h>
#include <stdio.h>

#include "cli/session.h"
#include "database/selftest/selftest.h"
#include "util/build_version.h"

static void print_progress(const char *line)
{
    fprintf(stderr, "selftest: %s\n", line);
}

static const char *meaning(const struct selftest_result *r)
{
    bool needed = dialect_of(r->server)->needs_proof;

    if (r->verdict == SELFTEST_PASSED)
        return "It has not tested partitions, crashes or write stalls.";
    if (r->verdict == SELFTEST_INCONCLUSIVE)
        return needed ? "No member is eligible unless an earlier run has passed. Remove the cause, and "
                        "repeat it."
                      : "That changes nothing for the members. Remove the cause, and repeat it.";
    if (needed && r->stored)
        return "No member is eligible until it passes; a leader keeps leading.";
    return "Members may still lead, but two controllers could act. Until it passes, run the sidecar on one "
           "host only.";
}

static void print_text(const struct selftest_result *r)
{
    printf("galera-lease %s", build_version);
    if (r->node_count > 0)
        printf(", dialect %s, schema revision %" PRIu32, dialect_of(r->server)->name, r->revision);
    printf("\n");
    for (size_t i = 0; i < r->node_count; i++)
        printf("node %zu: %s, Galera %s, %" PRIu64 " applier(s)\n", i + 1, r->nodes[i].version,
               r->nodes[i].provider[0] ? r->nodes[i].provider : "none", r->nodes[i].appliers);
    printf("%-12s %-12s %6s %8s\n", "CASE", "RESULT", "ROUNDS", "CONTROLS");
    for (const struct selftest_case_result *c = r->cases; c < r->cases + SELFTEST_CASES; c++)
        printf("%-12s %-12s %6u %8u  %s\n", c->name, selftest_verdict_name(c->verdict), c->rounds,
               c->controls, c->detail[0] ? c->detail : c->claim);
    printf("Result after %.1f s: %s%s%s.%s\n%s\n", (double)r->took_ms / 1000,
           selftest_verdict_name(r->verdict), r->detail[0] ? ": " : "", r->detail,
           r->stored ? "" : " It is not stored.", meaning(r));
    if (r->node_count > 1)
        printf("This report names no host or account. You can send it to the project as it is.\n");
}

static int print_json(const struct selftest_result *r)
{
    json_t *nodes = json_array(), *cases = json_array();

    for (const struct selftest_node_result *n = r->nodes; n < r->nodes + r->node_count; n++)
        json_array_append_new(nodes, json_pack("{s:s, s:s, s:I}", "version", n->version, "provider",
                                               n->provider, "appliers", (json_int_t)n->appliers));
    for (const struct selftest_case_result *c = r->cases; c < r->cases + SELFTEST_CASES; c++)
        json_array_append_new(cases, json_pack("{s:s, s:s, s:i, s:i, s:s}", "name", c->name, "result",
                                               selftest_verdict_name(c->verdict), "rounds", (int)c->rounds,
                                               "controls", (int)c->controls, "detail", c->detail));
    return output_json(stdout,
                       json_pack("{s:s, s:s, s:b, s:I, s:s, s:s?, s:i, s:o, s:o}", "result",
                                 selftest_verdict_name(r->verdict), "detail", r->detail, "stored", r->stored,
                                 "took_ms", (json_int_t)r->took_ms, "version", build_version, "dialect",
                                 r->node_count > 0 ? dialect_of(r->server)->name : NULL, "schema_revision",
                                 (int)r->revision, "nodes", nodes, "cases", cases));
}

int verb_selftest(struct session *s)
{
    struct selftest_result result;
    struct blocking_config connection;
    int r = session_load(s, false);

    if (r != CLI_OK)
        return r;
    config_get_connection(s->config, NULL, &connection);
    connection.limit_ns = s->limit_ns;
    if (session_read_password(s, &connection.password) != CLI_OK)
        return CLI_USAGE;
    selftest_run(&connection, print_progress, &result);
    if (s->options->json)
        r = print_json(&result);
    else
        print_text(&result);
    if (result.verdict == SELFTEST_PASSED)
        return r;
    return result.verdict == SELFTEST_FAILED ? CLI_FAILED : CLI_INCONCLUSIVE;
}
