#include "cli/setup/enable_notes.h"

#include <string.h>

#include "cli/check/check.h"
#include "cli/check/collect.h"
#include "cli/output.h"
#include "util/cleanup.h"
#include "util/format.h"

#define PROBE_TIMEOUT_NS (3 * LEASE_NS_PER_S)

/* The first host has not seen these errors, because they depend on this host. */
static bool fails_to_verify_a_node(const struct check_facts *facts)
{
    FACTS_FOREACH_NODE (n, facts)
        if (n->failure.code == WORKER_ERROR_OLD_CONNECTOR || n->failure.code == WORKER_ERROR_CLOCK_BEHIND ||
            n->failure.code == WORKER_ERROR_NO_PROOF)
            return true;
    return false;
}

static void print_quick_ttl(const struct check_facts *facts, bool can_pulse)
{
    const struct lease_timing *t = &facts->config->timing;
    const char *obstacle = t->quick_ttl_ns != 0 ? check_quick_ttl_obstacle(facts, can_pulse) : NULL;

    if (t->quick_ttl_ns == 0)
        return;
    _cleanup_(freep) char *text = check_describe_quick_ttl(facts);

    printf("With a quick ttl of %s, %s.\n", FORMAT_DURATION(t->quick_ttl_ns), text);
    if (obstacle)
        output_error("warning: the quick ttl cannot be used now, so a failover takes up to %.1f s: %s",
                     (double)lease_timing_failover_ns(t) / 1e9, obstacle);
}

void enable_notes_print(const struct config *c)
{
    _cleanup_(facts_deinit) struct check_facts facts = {};
    _cleanup_(findings_deinit) struct findings findings = {};
    char password[ENDPOINT_PASSWORD_MAX + 1] = "";
    const struct collect_login login = {.config = c, .password = password, .limit_ns = PROBE_TIMEOUT_NS};

    if (c->password_file[0] && endpoint_password_read(c->password_file, password) != ENDPOINT_OK)
        return;
    facts.config = c;
    collect_nodes(&login, &facts, 1);
    collect_database(&login, &facts, 1);
    explicit_bzero(password, sizeof password);
    if (!facts_any_node_usable(&facts) || fails_to_verify_a_node(&facts))
        check_endpoints(&facts, &findings);
    check_unknown(&facts, &findings);
    check_replication(&facts, &findings);
    bool can_pulse = check_stall_setup(&facts, &findings) == 0;
    size_t notes = findings.count;

    check_connections(&facts, &findings);
    print_quick_ttl(&facts, can_pulse);
    for (size_t i = 0; i < findings.count; i++) {
        const struct check_finding *one = &findings.list[i];

        if (i >= notes)
            output_error("warning: %s: %s\n%s", one->where, one->text, one->remedy);
        else if (one->level != FINDING_OK && !one->remedy[0] && one->where[0])
            printf("Note: %s: %s\n", one->where, one->text);
        else if (one->remedy[0])
            problem_print(stdout, "Note: %s%s%s\n%s", one->where, one->where[0] ? ": " : "", one->text,
                          one->remedy);
    }
}

void enable_notes_print_planned(const struct config *c)
{
    print_quick_ttl(&(struct check_facts){.config = c}, true);
}
