/* Judges the contents of the database: schema, tables, the lease, the account's rights. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "db/advice.h"
#include "db/schema.h"
#include "doctor/check.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define INIT "run galera-lease init with this configuration"

/* ---- schema and tables ---- */

static void check_version(const struct doctor_node *n, struct findings *f)
{
    if (n->server.schema == SCHEMA_VERSION)
        return;
    if (n->server.schema == WORKER_SCHEMA_NONE)
        findings_add(f, FINDING_FAIL, "schema", n->endpoint, INIT,
                     "there is no schema galera_lease, or the account may not see it");
    else
        findings_add(
            f, FINDING_FAIL, "schema", n->endpoint, "run the same version of galera-lease on every host",
            "the schema has version %u, this program knows %u", n->server.schema, (unsigned)SCHEMA_VERSION);
}

/*
 * Fallback if the schema cannot report its parts: checks the tables that the account may see. The lease query
 * finds a missing view, and the check of the rights finds a missing procedure.
 */
static size_t check_tables_exist(const struct doctor_database *d, struct findings *f)
{
    static const char *const names[] = {"lease", "member", "request", "event", "writer", "schema_version"};
    size_t missing = 0;

    if (!d->tables_read) {
        findings_add(f, FINDING_SKIP, "schema", NULL, NULL, "the query for the tables timed out");
        return 1;
    }
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        bool exists = false;

        for (size_t j = 0; j < d->table_count; j++)
            exists = exists || strcmp(d->tables[j].name, names[i]) == 0;
        if (exists)
            continue;
        missing++;
        findings_add(f, FINDING_FAIL, "schema", names[i], INIT,
                     "the table is missing, or the account may not see it");
    }
    return missing;
}

/* The lease works with SQL code of an earlier version. A missing part may be needed at the next takeover. */
static size_t check_schema_objects(const struct schema_report *r, struct findings *f)
{
    if (!r->known)
        findings_add(f, FINDING_NOTICE, "schema", NULL, INIT,
                     "the schema is from an earlier version of galera-lease, or parts of it are missing");
    if (r->missing_count > 0)
        findings_add(f, FINDING_FAIL, "schema", NULL, INIT, "%u part(s) are missing: %s", r->missing_count,
                     r->missing);
    if (r->outdated_count > 0)
        findings_add(f, r->behind ? FINDING_NOTICE : FINDING_WARN, "schema", NULL, INIT,
                     "%u part(s) are from an earlier version of galera-lease: %s", r->outdated_count,
                     r->outdated);
    return !r->known + r->missing_count + r->outdated_count;
}

/* No warning: a schema of an earlier version has no such row, and all works. */
static void check_cluster_recorded(const struct doctor_facts *facts, struct findings *f)
{
    if (!facts->database.cluster_recorded && !facts->config->standalone)
        findings_add(
            f, FINDING_SKIP, "cluster", NULL, NULL,
            "the database does not say which cluster the lease belongs to (or the account may not read "
            "it), so a member could lead on a restored copy: galera-lease init adds it");
}

static void check_tables(const struct doctor_database *d, struct findings *f)
{
    size_t good = 0, wrong = check_schema_objects(&d->schema, f);

    if (!d->tables_read || !d->schema.known || d->schema.behind)
        wrong += check_tables_exist(d, f);
    for (size_t i = 0; i < d->table_count; i++) {
        if (strcasecmp(d->tables[i].engine, "InnoDB") != 0)
            findings_add(f, FINDING_FAIL, "schema", d->tables[i].name, "ALTER TABLE ... ENGINE = InnoDB",
                         "the table's engine is %s: Galera replicates InnoDB only", d->tables[i].engine);
        else if (!d->tables[i].primary_key)
            findings_add(f, FINDING_FAIL, "schema", d->tables[i].name,
                         "ALTER TABLE ... ADD PRIMARY KEY, as galera-lease init --print-sql shows it; do not "
                         "drop the table: it contains the lease",
                         "the table has no primary key: Galera certifies by primary key");
        else
            good++;
    }
    if (wrong == 0 && good == d->table_count)
        findings_add(f, FINDING_OK, "schema", NULL, NULL,
                     "version %u; the %zu tables that the account may see are InnoDB and have primary keys "
                     "(epoch and guard are not checked: the account must not see them)",
                     (unsigned)SCHEMA_VERSION, good);
}

static void check_lease(const struct doctor_facts *facts, struct findings *f)
{
    const struct doctor_database *d = &facts->database;
    uint64_t ttl_ms = facts->config->timing.ttl_ns / LEASE_NS_PER_MS;

    if (d->lease_error) {
        const char *dropped = INIT " if a part of the schema was dropped (a view, or its owner "
                                   "galera_lease_owner@localhost): init creates it again";

        findings_add(f, FINDING_FAIL, "lease", NULL,
                     d->lease_error == WORKER_ERROR_MALFORMED ? advice_for(d->lease_error) : dropped,
                     "the lease cannot be read: %s (error %u)", d->lease_error_text, d->lease_error);
        return;
    }
    if (!d->lease_found) {
        findings_add(f, FINDING_FAIL, "lease", NULL, INIT, "there is no row for the lease %s",
                     facts->config->name);
        return;
    }
    if (d->row.epoch_table != d->row.version.epoch)
        findings_add(
            f, FINDING_FAIL, "lease", NULL,
            "find out who edited it, or which restore set it back; the next start uses an epoch above both",
            "the lease row has epoch %" PRIu64 ", the epoch table %" PRIu64
            ": guarded work is refused until the next start",
            d->row.version.epoch, d->row.epoch_table);
    if (d->row.state != LEASE_ROW_FREE && !d->on_hold && d->row.ttl_ms != ttl_ms)
        findings_add(f, FINDING_WARN, "lease", NULL, "set the same ttl on every host",
                     "the leader's ttl is %" PRIu32 " ms, this configuration's %" PRIu64 " ms", d->row.ttl_ms,
                     ttl_ms);
    if (crash_loop_active(&d->crash_loop)) {
        char text[CRASH_LOOP_TEXT_SIZE];

        crash_loop_describe(&d->crash_loop, text, sizeof text);
        findings_add(f, FINDING_WARN, "lease", NULL, CRASH_LOOP_ADVICE, "%s", text);
    }
    if (d->open_alarms > 0)
        findings_add(
            f, FINDING_WARN, "lease", NULL,
            "read them with galera-lease list, then run galera-lease alarm ack --lease NAME --reason TEXT",
            "%" PRIu64 " alarm(s) are not acknowledged", d->open_alarms);
}

void doctor_check_schema(const struct doctor_facts *facts, struct findings *f)
{
    for (size_t i = 0; i < facts->node_count; i++)
        if (facts->nodes[i].reached && (!facts->nodes[i].server.galera || facts->nodes[i].server.primary))
            check_version(&facts->nodes[i], f);
    if (!facts->database.connected) {
        findings_add(f, FINDING_SKIP, "schema", NULL, NULL,
                     "no endpoint is usable: tables, lease, rights and members are not checked");
        return;
    }
    check_tables(&facts->database, f);
    check_cluster_recorded(facts, f);
    check_lease(facts, f);
}

/* ---- rights ---- */

/* The rights of the role galera_lease_sidecar in sql/004_roles.sql. */
static const struct need {
    const char *right, *object, *column; /* column NULL: of the whole object */
} needed[] = {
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
    {"EXECUTE", "file_drift", NULL},
};

enum scope { SCOPE_NONE, SCOPE_OBJECT, SCOPE_SCHEMA, SCOPE_ALL };

/* The scope of "GRANT ... ON `galera_lease`.`x` TO ...". @object gets the name of the object. */
static enum scope grant_scope(const char *grant, char *object, size_t size)
{
    const char *on = strstr(grant, " ON ");

    object[0] = '\0';
    if (!on)
        return SCOPE_NONE; /* a role */
    on += 4;
    if (strncmp(on, "PROCEDURE ", 10) == 0)
        on += 10;
    else if (strncmp(on, "FUNCTION ", 9) == 0)
        on += 9;
    if (strncmp(on, "*.*", 3) == 0)
        return SCOPE_ALL;
    if (strncmp(on, "`galera_lease`.", 15) != 0 && strncmp(on, "`galera\\_lease`.", 16) != 0)
        return SCOPE_NONE;
    on = strstr(on, "`.") + 2;
    if (*on == '*')
        return SCOPE_SCHEMA;
    snprintf(object, size, "%.*s", (int)strcspn(on + 1, "`"), on + 1);
    return SCOPE_OBJECT;
}

/* Does the list before ON grant @right for @column or for all columns? "UPDATE (`a`, `b`), INSERT" */
static bool grant_includes(const char *grant, const char *right, const char *column)
{
    const char *end = strstr(grant, " ON ");
    char quoted[72];

    if (!end)
        return false;
    for (const char *at = grant; (at = strstr(at, right)) && at < end; at += strlen(right)) {
        const char *rest = at + strlen(right);

        if (*rest == ',' || rest == end)
            return true;
        snprintf(quoted, sizeof quoted, "`%s`", column ? column : "");
        const char *close = strncmp(rest, " (", 2) == 0 ? strchr(rest, ')') : NULL,
                   *found = strstr(rest, quoted);

        if (column && close && found && found < close)
            return true;
    }
    return false;
}

static bool is_granted(const struct doctor_database *d, const struct need *need)
{
    char object[72];

    for (size_t i = 0; i < d->grant_count; i++) {
        enum scope scope = grant_scope(d->grants[i], object, sizeof object);

        if (scope == SCOPE_NONE || (scope == SCOPE_OBJECT && strcmp(object, need->object) != 0))
            continue;
        if (scope != SCOPE_OBJECT && strncmp(d->grants[i], "GRANT ALL PRIVILEGES ", 21) == 0)
            return true;
        if (grant_includes(d->grants[i], need->right, need->column))
            return true;
    }
    return false;
}

static bool has_role(const struct doctor_database *d)
{
    for (size_t i = 0; i < d->grant_count; i++)
        if (strncmp(d->grants[i], "GRANT `galera_lease_sidecar` TO ", 32) == 0)
            return true;
    return false;
}

static size_t check_missing_grants(const struct doctor_database *d, struct findings *f)
{
    char missing[500] = "";
    size_t count = 0, listed = ARRAY_SIZE(needed);

    for (size_t i = 0; i < listed + ACTION_COUNT; i++) {
        struct need need =
            i < listed ? needed[i] : (struct need){"EXECUTE", action_specs[i - listed].procedure, NULL};

        if (is_granted(d, &need))
            continue;
        count++;
        strbuf_append(missing, sizeof missing, "%s%s on %s%s%s%s", missing[0] ? ", " : "", need.right,
                      need.object, need.column ? " (" : "", need.column ? need.column : "",
                      need.column ? ")" : "");
    }
    if (count > 0)
        findings_add(f, FINDING_FAIL, "rights", NULL,
                     INIT ": it grants the role galera_lease_sidecar, and adds the role's missing rights",
                     "the account lacks %zu right(s): %s", count, missing);
    return count;
}

static size_t check_excess_grants(const struct doctor_database *d, struct findings *f)
{
    char object[72];
    size_t count = 0;

    for (size_t i = 0; i < d->grant_count; i++) {
        enum scope scope = grant_scope(d->grants[i], object, sizeof object);
        const char *what = NULL;

        if (strncmp(d->grants[i], "GRANT USAGE ON ", 15) == 0)
            continue;
        if (scope == SCOPE_ALL)
            what = "rights on all databases";
        else if (scope == SCOPE_SCHEMA)
            what = "rights on the whole schema, epoch and guard included";
        else if (scope == SCOPE_OBJECT && strcmp(object, "epoch") == 0)
            what = "rights on epoch";
        else if (scope == SCOPE_OBJECT && strcmp(object, "guard") == 0 &&
                 strstr(d->grants[i], " ON PROCEDURE ") == NULL)
            what = "rights on guard";
        else if (scope == SCOPE_OBJECT && strcmp(object, "writer") == 0 &&
                 (grant_includes(d->grants[i], "INSERT", NULL) ||
                  grant_includes(d->grants[i], "UPDATE", NULL) ||
                  grant_includes(d->grants[i], "DELETE", NULL)))
            what = "rights to write to writer";
        if (!what)
            continue;
        count++;
        findings_add(f, FINDING_WARN, "rights", NULL, "REVOKE them; the role galera_lease_sidecar is enough",
                     "the account has %s: its password is enough to let a stale controller commit", what);
    }
    return count;
}

/* "... WITH MAX_UPDATES_PER_HOUR 100": a sidecar writes several times a second. */
static void check_limits(const struct doctor_database *d, struct findings *f)
{
    static const char *const limits[] = {"MAX_QUERIES_PER_HOUR ", "MAX_UPDATES_PER_HOUR ",
                                         "MAX_CONNECTIONS_PER_HOUR "};

    for (size_t i = 0; i < d->grant_count; i++)
        for (size_t l = 0; l < ARRAY_SIZE(limits); l++) {
            const char *at = strstr(d->grants[i], " ON *.* TO ") ? strstr(d->grants[i], limits[l]) : NULL;

            if (at)
                findings_add(f, FINDING_FAIL, "rights", NULL, advice_for(1226),
                             "the account has a limit, %.*s: once it is used up, no member leads for the "
                             "rest of the hour",
                             (int)(strlen(limits[l]) + strspn(at + strlen(limits[l]), "0123456789")), at);
        }
}

void doctor_check_grants(const struct doctor_facts *facts, struct findings *f)
{
    const struct doctor_database *d = &facts->database;

    if (!d->connected)
        return;
    if (d->grant_count == 0) {
        findings_add(f, FINDING_SKIP, "rights", NULL, NULL,
                     "SHOW GRANTS answered nothing: the rights are not looked at");
        return;
    }
    check_limits(d, f);
    if (has_role(d) && d->role[0] == '\0') {
        findings_add(f, FINDING_FAIL, "rights", NULL,
                     INIT ", or SET DEFAULT ROLE galera_lease_sidecar FOR the account",
                     "the account has the role galera_lease_sidecar, but not as its default: the role's "
                     "rights do not apply");
        return;
    }
    if (check_missing_grants(d, f) + check_excess_grants(d, f) == 0)
        findings_add(f, FINDING_OK, "rights", NULL, NULL,
                     "the account has the rights that a sidecar needs, and no more");
}
