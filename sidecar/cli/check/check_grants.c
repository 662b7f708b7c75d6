/* Does the account have the rights that a sidecar needs, and no more? */
#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>

#include "cli/check/check.h"
#include "database/link/remedy.h"
#include "database/schema/grants.h"
#include "database/sql/action.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"

/* The rights of the role galera_lease_sidecar in sql/80_roles.sql. */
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
#define GRANT_REMEDY                                                                                         \
    advise(CHECK_INIT_REMEDY ": it grants the role galera_lease_sidecar, and adds the role's missing "       \
                             "rights")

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
        findings_add(f, FINDING_FAIL, "rights", NULL, GRANT_REMEDY, "the account lacks %zu right(s): %s",
                     count, missing);
    return count;
}

/* Galera gives each GRANT to all nodes, so a node that lacks one has lost it. */
static size_t check_lost_grants(const struct check_facts *facts, const struct node_facts *n,
                                struct findings *f)
{
    const struct schema_part *parts = schema_texts[n->server.server].parts;
    char names[MISSING_SIZE] = "";

    for (size_t i = 0; parts[i].sql; i++) {
        bool elsewhere = false;

        FACTS_FOREACH_NODE (other, facts)
            elsewhere |= facts_nodes_are_comparable(n, other) &&
                         strcmp(n->catalog.role, other->catalog.role) == 0 && other->catalog.granted.has[i];
        if (elsewhere && !n->catalog.granted.has[i])
            strbuf_append_item(names, sizeof names, parts[i].name);
    }
    if (names[0])
        findings_add(f, FINDING_FAIL, "rights", NULL, advise(CHECK_INIT_REMEDY),
                     "it lacks grants that another node has: %s", names);
    return names[0] != '\0';
}

static bool grant_writes(const char *grant)
{
    return schema_grant_includes(grant, "INSERT", NULL) || schema_grant_includes(grant, "UPDATE", NULL) ||
           schema_grant_includes(grant, "DELETE", NULL);
}

/* A line of SHOW GRANTS may end with the password's hash, and with options. */
static const char *format_revoke(const char *grant, char ret[FINDING_TEXT_SIZE])
{
    const char *rights = grant + strlen("GRANT "), *to = strstr(grant, " TO `");
    const char *end = to ? strstr(to, "` ") ?: strrchr(to, '`') : NULL;

    if (!end)
        return "REVOKE them; the role galera_lease_sidecar is enough";
    return format_text(ret, FINDING_TEXT_SIZE,
                       "the role galera_lease_sidecar is enough: REVOKE %.*s FROM %.*s;", (int)(to - rights),
                       rights, (int)(end + 1 - (to + strlen(" TO "))), to + strlen(" TO "));
}

static size_t check_excess_grants(const struct catalog_facts *c, struct findings *f)
{
    char object[GRANT_OBJECT_SIZE];
    size_t count = 0;

    for (size_t i = 0; i < c->grant_count; i++) {
        enum grant_scope scope = schema_grant_scope(c->grants[i], object);
        const char *what = NULL;

        if (starts_with(c->grants[i], "GRANT USAGE ON "))
            continue;
        if (scope == GRANT_ON_ALL)
            what = "rights on all databases";
        else if (scope == GRANT_ON_SCHEMA && grant_writes(c->grants[i]))
            what = "rights on the whole schema, epoch and guard included";
        else if (scope == GRANT_ON_TABLE && strcmp(object, "epoch") == 0)
            what = "rights on epoch";
        else if (scope == GRANT_ON_TABLE && strcmp(object, "guard") == 0)
            what = "rights on guard";
        else if (scope == GRANT_ON_TABLE && starts_with(object, "file_") && grant_writes(c->grants[i]))
            what = "rights to write to the tables of the stored files";
        if (!what)
            continue;
        count++;
        findings_add(f, FINDING_WARN, "rights", NULL,
                     format_revoke(c->grants[i], (char[FINDING_TEXT_SIZE]){""}),
                     "the account has %s: its password is enough to let a stale controller commit", what);
    }
    return count;
}

/* Reports limits such as MAX_UPDATES_PER_HOUR. A sidecar writes several times a second, and uses them up. */
static void check_hourly_limits(const struct catalog_facts *c, struct findings *f)
{
    static const char *const limits[] = {"MAX_QUERIES_PER_HOUR ", "MAX_UPDATES_PER_HOUR ",
                                         "MAX_CONNECTIONS_PER_HOUR "};

    for (size_t i = 0; i < c->grant_count; i++)
        for (size_t l = 0; l < ARRAY_SIZE(limits); l++) {
            const char *at = strstr(c->grants[i], " ON *.* TO ") ? strstr(c->grants[i], limits[l]) : NULL;

            if (at)
                findings_add(f, FINDING_FAIL, "rights", NULL, remedy_for(ER_USER_LIMIT_REACHED),
                             "the account has a limit, %.*s: once it is used up, no member leads for the "
                             "rest of the hour",
                             (int)(strlen(limits[l]) + strspn(at + strlen(limits[l]), "0123456789")), at);
        }
}

void check_grants(const struct check_facts *facts, const struct node_facts *n, struct findings *f)
{
    const struct catalog_facts *c = &n->catalog;

    if (c->grant_count == 0) {
        findings_add(f, FINDING_SKIP, "rights", NULL, NULL,
                     "SHOW GRANTS answered nothing: the rights are not looked at");
        return;
    }
    check_hourly_limits(c, f);
    if (has_sidecar_role(c) && c->role[0] == '\0') {
        findings_add(f, FINDING_FAIL, "rights", NULL, advise(CHECK_INIT_REMEDY),
                     "the account has the role galera_lease_sidecar, but not as its default: the role's "
                     "rights do not apply");
        return;
    }
    size_t missing = check_missing_grants(facts, c, f) ?: check_lost_grants(facts, n, f);

    if (missing + check_excess_grants(c, f) == 0)
        findings_add(f, FINDING_OK, "rights", NULL, NULL,
                     "the account has the rights that a sidecar needs, and no more");
}
