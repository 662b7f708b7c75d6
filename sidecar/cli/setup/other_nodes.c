#include "cli/setup/other_nodes.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/check/check.h"
#include "cli/check/collect.h"
#include "database/sql/node_sql.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/wait.h"

#define LIMIT_NS (3 * LEASE_NS_PER_S)
#define PAUSE_NS (500 * LEASE_NS_PER_MS)

/*
 * Only a failure that names a node counts. One without a name applies to init's own node, too, and init has
 * already said why it did not repair that.
 */
static bool needs_repair(const struct check_finding *one)
{
    return one->level == FINDING_FAIL && one->where[0];
}

/* False: a node needs a repair, or has refused the login. */
static bool examine(const struct collect_login *login, const struct worker_facts *own,
                    struct check_facts *facts, struct findings *f)
{
    bool has_own = false, well = true;

    facts_deinit(facts);
    findings_deinit(f);
    facts->config = login->config;
    collect_catalogs(login, facts);
    for (struct node_facts *n = facts->nodes; n < facts->nodes + facts->node_count; n++) {
        n->catalog.read &= strcmp(n->server.cluster, own->cluster) == 0;
        has_own |= n->catalog.read && n->server.instance == own->instance;
        well &= !answer_login_refused(n->failure.code);
    }
    check_catalogs(facts, has_own, f);
    for (size_t i = 0; i < f->count; i++)
        well &= !needs_repair(&f->list[i]);
    return well;
}

/* NULL: it was checked. */
static const char *why_unchecked(const struct node_facts *n)
{
    const char *errors[] = {n->failure.text, n->unknown.text, n->catalog.schema_failure.text,
                            n->catalog.grants_failure.text};

    for (size_t i = 0; i < ARRAY_SIZE(errors); i++)
        if (errors[i][0])
            return errors[i];
    return n->catalog.read ? NULL : "it is not a synced node of this cluster";
}

static bool is_checked_before(const struct check_facts *facts, const struct node_facts *n)
{
    for (const struct node_facts *other = facts->nodes; other < n; other++)
        if (other->server.instance == n->server.instance && !why_unchecked(other))
            return true;
    return false;
}

static char *describe_unchecked(const struct check_facts *facts, uint64_t own_instance, uint64_t nodes)
{
    uint64_t checked = 1;
    char *note = NULL;

    FACTS_FOREACH_NODE (n, facts)
        checked += !why_unchecked(n) && n->server.instance != own_instance && !is_checked_before(facts, n);
    if (checked < nodes)
        heap_append(&note,
                    advise("Note: init saw %" PRIu64 " of the cluster's %" PRIu64 " nodes. Each keeps "
                           "its own routines and grants: run {check} on the other hosts\n"),
                    checked, nodes);
    FACTS_FOREACH_NODE (n, facts)
        if (why_unchecked(n))
            heap_append(&note, "Note: the sidecars' account could not check %s: %s\n", n->endpoint,
                        why_unchecked(n));
    return note;
}

static int print_repairs(const struct findings *f, const char *own_name)
{
    int r = CLI_OK;

    FINDINGS_FOREACH (one, f) {
        if (!needs_repair(one))
            continue;
        if (r == CLI_OK)
            r = output_fail(CLI_FAILED,
                            "init is done on %s, but each node keeps its own routines and grants. A takeover "
                            "through these endpoints can fail",
                            own_name);
        problem_print(stderr, "FAIL  %s: %s\n%s", one->where, one->text, one->remedy);
    }
    return r;
}

int other_nodes_verify(struct session *admin, const char *password, char **ret_note)
{
    _cleanup_(facts_deinit) struct check_facts facts = {};
    _cleanup_(findings_deinit) struct findings findings = {};
    const struct collect_login login = {.config = admin->config, .password = password, .limit_ns = LIMIT_NS};
    const struct worker_facts own = *blocking_facts(admin->db);
    uint64_t nodes = 0;

    if (!own.galera)
        return CLI_OK;
    _cleanup_(table_freep) struct table *view = blocking_query_or_null(admin->db, NODE_CLUSTER_SIZE_SQL);
    int r = session_require_reads(admin, "all is installed, but the other nodes were not checked");

    if (r != CLI_OK || (table_u64(view, 0, 1, &nodes) && nodes == 1))
        return r;
    /* Try once more: a node may not yet have applied our new account or grants. */
    if (!examine(&login, &own, &facts, &findings)) {
        wait_pause(PAUSE_NS);
        examine(&login, &own, &facts, &findings);
    }
    *ret_note = describe_unchecked(&facts, own.instance, nodes);
    return print_repairs(&findings, own.node_name);
}
