/* Has the account the rights that a sidecar needs on the schema of 0.7.0? There it has them by a role. */
#include <string.h>

#include "cli/check/check.h"
#include "database/schema/grants.h"
#include "database/sql/action.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"

static const struct need {
    const char *right, *object, *column; /* column NULL: of the whole object */
} needed_grants[] = {
    {"SELECT", "lease_and_epoch", NULL},
    {"SELECT", "member", NULL},
    {"SELECT", "request", NULL},
    {"SELECT", "event", NULL},
    {"SELECT", "schema_version", NULL},
    {"SELECT", "history", NULL},
    {"SELECT", "alarms", NULL},
    {"SELECT", "leader", NULL},
    {"UPDATE", "lease", "epoch"},
    {"UPDATE", "lease", "counter"},
    {"UPDATE", "lease", "nonce"},
    {"UPDATE", "lease", "holder"},
    {"UPDATE", "lease", "ttl_ms"},
    {"UPDATE", "lease", "state"},
    {"UPDATE", "lease", "target"},
    {"UPDATE", "lease", "hold_until"},
    {"UPDATE", "lease", "hold_reason"},
    {"UPDATE", "lease", "acquired_at"},
    {"UPDATE", "lease", "renewed_at"},
    {"INSERT", "member", NULL},
    {"UPDATE", "member", NULL},
    {"UPDATE", "request", "claimed_by"},
    {"UPDATE", "request", "claimed_at"},
    {"UPDATE", "request", "outcome"},
    {"UPDATE", "request", "finished_at"},
    {"INSERT", "event", NULL},
    {"DELETE", "event", NULL},
    {"EXECUTE", "request_outcome", NULL},
    {"EXECUTE", "write_lease", NULL},
    {"SELECT", "member_detail", NULL},
    {"INSERT", "member_detail", NULL},
    {"UPDATE", "member_detail", NULL},
};

static const struct need timer_grants[] = {
    {"SELECT", "timer", NULL},
    {"INSERT", "timer", NULL},
    {"UPDATE", "timer", NULL},
    {"DELETE", "timer", NULL},
};

/* Only with the option sync. */
static const struct need sync_grants[] = {
    {"SELECT", "files", NULL},
    {"SELECT", "file_snapshots", NULL},
    {"SELECT", "file_member", NULL},
    {"SELECT", "file_start", NULL},
    {"SELECT", "file_head", NULL},
    {"SELECT", "file_snapshot", NULL},
    {"SELECT", "file_chunk", NULL},
    {"EXECUTE", "files_write", NULL},
    {"EXECUTE", "files_record_start", NULL},
    {"EXECUTE", "files_report", NULL},
    {"EXECUTE", "files_ask_restore", NULL},
    {"EXECUTE", "files_off", NULL},
};

static bool is_granted(const struct catalog_facts *c, const struct need *need)
{
    char object[GRANT_OBJECT_SIZE];

    for (size_t i = 0; i < c->grant_count; i++)
        if ((schema_grant_scope(c->grants[i], object) >= GRANT_ON_SCHEMA ||
             strcmp(object, need->object) == 0) &&
            schema_grant_includes(c->grants[i], need->right, need->column))
            return true;
    return false;
}

static bool has_sidecar_role(const struct catalog_facts *c)
{
    for (size_t i = 0; i < c->grant_count; i++)
        if (starts_with(c->grants[i], "GRANT `galera_lease_sidecar`"))
            return true;
    return false;
}

#define MISSING_SIZE 500

/* Returns true if it has added @need to the list. */
static bool add_if_missing(const struct catalog_facts *c, const struct need *need, char list[MISSING_SIZE])
{
    if (is_granted(c, need))
        return false;
    strbuf_append_item(list, MISSING_SIZE,
                       FORMAT(MISSING_SIZE, "%s on %s%s%s%s", need->right, need->object,
                              need->column ? " (" : "", need->column ? need->column : "",
                              need->column ? ")" : ""));
    return true;
}

static size_t check_missing_grants(const struct check_facts *facts, const struct catalog_facts *c,
                                   struct findings *f)
{
    bool syncs = facts->config->sync.count > 0;
    bool has_timer = config_has_timer(facts->config);
    char missing[MISSING_SIZE] = "";
    size_t count = 0;

    for (size_t i = 0; i < ARRAY_SIZE(needed_grants); i++)
        count += add_if_missing(c, &needed_grants[i], missing);
    for (size_t i = 0; i < ACTION_COUNT; i++)
        count += add_if_missing(c, &(struct need){"EXECUTE", action_specs[i].procedure, NULL}, missing);
    for (size_t i = 0; has_timer && i < ARRAY_SIZE(timer_grants); i++)
        count += add_if_missing(c, &timer_grants[i], missing);
    for (size_t i = 0; syncs && i < ARRAY_SIZE(sync_grants); i++)
        count += add_if_missing(c, &sync_grants[i], missing);
    if (count > 0)
        check_add_for_init(f, FINDING_FAIL, "rights", "the account lacks %zu right(s): %s", count, missing);
    return count;
}

/* The object and the role of a line that grants something to one of our roles; else NULL. */
static const char *find_role_target(const char *grant)
{
    return strstr(grant, " TO `galera_lease_") ? strstr(grant, " ON ") : NULL;
}

static bool has_target(const struct catalog_facts *c, const char *target)
{
    for (size_t i = 0; i < c->grant_count; i++)
        if (strcmp(find_role_target(c->grants[i]) ?: "", target) == 0)
            return true;
    return false;
}

/* Galera gives each GRANT to all nodes, so a node that lacks one has lost it. */
static size_t check_lost_grants(const struct check_facts *facts, const struct node_facts *n,
                                struct findings *f)
{
    char names[MISSING_SIZE] = "";

    FACTS_FOREACH_NODE (other, facts) {
        const struct catalog_facts *theirs = &other->catalog;

        if (names[0] || !facts_nodes_are_comparable(n, other) || strcmp(n->catalog.role, theirs->role) != 0)
            continue;
        for (size_t i = 0; i < theirs->grant_count; i++)
            if (find_role_target(theirs->grants[i]) &&
                !has_target(&n->catalog, find_role_target(theirs->grants[i])))
                strbuf_append_item(names, sizeof names, theirs->grants[i] + strlen("GRANT "));
    }
    if (names[0])
        check_add_for_init(f, FINDING_FAIL, "rights", "it lacks grants that another node has: %s", names);
    return names[0] != '\0';
}

size_t check_previous_grants(const struct check_facts *facts, const struct node_facts *n, struct findings *f)
{
    const struct catalog_facts *c = &n->catalog;

    if (!has_sidecar_role(c) || c->role[0])
        return check_missing_grants(facts, c, f) ?: check_lost_grants(facts, n, f);
    check_add_for_init(f, FINDING_FAIL, "rights",
                       "the account has the role galera_lease_sidecar, but not as its default: the role's "
                       "rights do not apply");
    return 1;
}
