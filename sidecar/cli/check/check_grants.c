/* Does the account have the rights that a sidecar needs, and no more? */
#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>

#include "cli/check/check.h"
#include "database/link/remedy.h"
#include "database/schema/grants.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/macro.h"

static bool has_on_schema(const struct catalog_facts *c, const char *privilege)
{
    char object[GRANT_OBJECT_SIZE];

    for (size_t i = 0; i < c->grant_count; i++)
        if (schema_grant_scope(c->grants[i], object) >= GRANT_ON_SCHEMA &&
            schema_grant_includes(c->grants[i], privilege, NULL))
            return true;
    return false;
}

static size_t check_missing_rights(const struct check_facts *facts, const struct catalog_facts *c,
                                   struct findings *f)
{
    bool selects = has_on_schema(c, "SELECT"), executes = has_on_schema(c, "EXECUTE");

    if (!selects || !executes)
        check_add_for_init(f, FINDING_FAIL, "rights", "the account lacks %s%s%s on galera_lease.*",
                           selects ? "" : "SELECT", selects || executes ? "" : " and ",
                           executes ? "" : "EXECUTE");
    else if (c->access == LEASE_ACCESS_DENIED)
        check_add_for_init(
            f, FINDING_FAIL, "rights",
            "the account has no row for the lease %s in galera_lease.lease_access, so no member "
            "that uses it can lead",
            facts->config->name);
    return !selects || !executes || c->access == LEASE_ACCESS_DENIED;
}

static bool grant_writes(const char *grant)
{
    return schema_grant_includes(grant, "INSERT", NULL) || schema_grant_includes(grant, "UPDATE", NULL) ||
           schema_grant_includes(grant, "DELETE", NULL);
}

/* What a database grant can have, besides SELECT, EXECUTE and REFERENCES. */
#define OTHER_RIGHTS                                                                                         \
    "INSERT, UPDATE, DELETE, CREATE, DROP, INDEX, ALTER, CREATE TEMPORARY TABLES, LOCK TABLES, "             \
    "CREATE VIEW, SHOW VIEW, CREATE ROUTINE, ALTER ROUTINE, EVENT, TRIGGER"

/*
 * A line of SHOW GRANTS may end with the password's hash, and with options. On the current schema, a wide
 * grant includes the rights that the sidecars need, and the remedy must never take those away.
 */
static char *format_revoke(const struct catalog_facts *c, const char *grant, bool is_previous)
{
    char object[GRANT_OBJECT_SIZE];
    const char *rights = grant + strlen("GRANT "), *to = strstr(grant, " TO `");
    const char *end = to ? strstr(to, "` ") ?: strrchr(to, '`') : NULL;
    enum grant_scope scope = schema_grant_scope(grant, object);

    if (!end)
        return heap_format("REVOKE them");
    const char *name = to + strlen(" TO ");
    _cleanup_(freep) char *account = heap_format("%.*s", (int)(end + 1 - name), name);

    /* A REFERENCES that is left would mark the account, and the next init would confine it (R39). */
    if (!is_previous && scope == GRANT_ON_SCHEMA)
        return heap_format("a sidecar does not need them: REVOKE " OTHER_RIGHTS
                           "%s ON galera_lease.* FROM %s;",
                           c->access == LEASE_ACCESS_OTHERS_TOO ? ", REFERENCES" : "", account);
    if (!is_previous && scope == GRANT_ON_ALL)
        return heap_format("a sidecar needs less: GRANT SELECT, EXECUTE ON galera_lease.* TO %s; "
                           "REVOKE %.*s FROM %s;",
                           account, (int)(to - rights), rights, account);
    return heap_format("a sidecar does not need them: REVOKE %.*s FROM %s;", (int)(to - rights), rights,
                       account);
}

static size_t check_excess_grants(const struct catalog_facts *c, bool is_previous, struct findings *f)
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
        else if (!is_previous && !grant_writes(c->grants[i]))
            continue;
        else if (scope == GRANT_ON_SCHEMA)
            what = "rights on the whole schema, epoch and guard included";
        else if (scope == GRANT_ON_TABLE && strcmp(object, "epoch") == 0)
            what = "rights on epoch";
        else if (scope == GRANT_ON_TABLE && strcmp(object, "guard") == 0)
            what = "rights on guard";
        else if (scope == GRANT_ON_TABLE && starts_with(object, "file_") && grant_writes(c->grants[i]))
            what = "rights to write to the tables of the stored files";
        if (!what)
            continue;
        _cleanup_(freep) char *remedy = format_revoke(c, c->grants[i], is_previous);

        count++;
        findings_add(f, FINDING_WARN, "rights", NULL, remedy,
                     "the account has %s: its password is enough to let a stale controller commit", what);
    }
    return count;
}

/* An upgrade alone leaves the account so, and must not change the exit code. */
static size_t check_confinement(const struct check_facts *facts, const struct catalog_facts *c,
                                struct findings *f)
{
    char object[GRANT_OBJECT_SIZE];
    bool acts_on_others = c->access == LEASE_ACCESS_OTHERS_TOO;

    for (size_t i = 0; i < c->grant_count; i++)
        acts_on_others |=
            schema_grant_scope(c->grants[i], object) == GRANT_ON_TABLE &&
            (grant_writes(c->grants[i]) || schema_grant_includes(c->grants[i], "UPDATE", "counter"));
    if (acts_on_others)
        findings_add(f, FINDING_WARN_EXIT_0, "rights", NULL,
                     FORMAT(FINDING_TEXT_SIZE,
                            advise("once all members have this version: {init} --confine %s. Add "
                                   "the account's other leases, with commas between them"),
                            facts->config->name),
                     "the account is not confined: it may act on every lease in this database");
    else if (c->access == LEASE_ACCESS_UNKNOWN)
        findings_add(f, FINDING_SKIP, "rights", NULL, NULL,
                     "it is unknown on which leases the account may act");
    return acts_on_others || c->access == LEASE_ACCESS_UNKNOWN;
}

/*
 * Reports limits such as MAX_QUERIES_PER_HOUR. A sidecar sends several statements a second. A CALL does not
 * count as an update, so that limit matters only where a sidecar can write without procedures.
 */
static void check_hourly_limits(const struct catalog_facts *c, bool writes_directly, struct findings *f)
{
    static const char *const limits[] = {"MAX_QUERIES_PER_HOUR ", "MAX_CONNECTIONS_PER_HOUR ",
                                         "MAX_UPDATES_PER_HOUR "};
    size_t limit_count = ARRAY_SIZE(limits) - (writes_directly ? 0 : 1);

    for (size_t i = 0; i < c->grant_count; i++)
        for (size_t l = 0; l < limit_count; l++) {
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
    bool is_previous = n->server.schema_age == SCHEMA_AGE_PREVIOUS ||
                       (n->server.schema_age == SCHEMA_AGE_UNKNOWN && c->role[0]);

    check_hourly_limits(c, is_previous || c->role[0], f);
    size_t faults = is_previous ? check_previous_grants(facts, n, f) : check_missing_rights(facts, c, f);

    faults += check_excess_grants(c, is_previous, f);
    if (faults == 0 && (is_previous || check_confinement(facts, c, f) == 0))
        findings_add(f, FINDING_OK, "rights", NULL, NULL,
                     "the account has the rights that a sidecar needs, and no more");
}
