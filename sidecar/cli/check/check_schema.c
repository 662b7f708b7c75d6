/* Checks the schema, its tables and the lease row. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/check/check.h"
#include "database/link/remedy.h"
#include "database/link/schema_age.h"
#include "database/schema/schema.h"
#include "util/advice.h"
#include "util/macro.h"
#include "util/parse.h"

static void check_schema_version(const struct node_facts *n, struct findings *f)
{
    if (n->server.schema > SCHEMA_VERSION)
        findings_add(
            f, FINDING_FAIL, "schema", n->endpoint, "run the same version of galera-lease on every host",
            "the schema has version %u, this program knows %u", n->server.schema, (unsigned)SCHEMA_VERSION);
}

/*
 * Fallback if the schema cannot report its parts: checks the tables that the account may see. The lease query
 * finds a missing view, and the check of the rights finds a missing procedure.
 */
static size_t check_tables_exist(const struct database_facts *d, struct findings *f)
{
    static const char *const names[] = {"lease", "member", "request", "event", "schema_version"};
    size_t missing = 0;

    if (!d->tables_read) {
        findings_add(f, FINDING_SKIP, "schema", NULL, NULL, "the account may not list the tables");
        return 1;
    }
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        bool exists = false;

        for (size_t j = 0; j < d->table_count; j++)
            exists = exists || strcmp(d->tables[j].name, names[i]) == 0;
        if (exists)
            continue;
        missing++;
        findings_add(f, FINDING_FAIL, "schema", names[i], advise(CHECK_INIT_REMEDY),
                     "the table is missing, or the account may not see it");
    }
    return missing;
}

/* R31. All nodes have the same schema, so this reports the first that shows an old one. */
static void check_schema_age(const struct check_facts *facts, struct findings *f)
{
    char text[WORKER_TEXT_MAX + 1];

    FACTS_FOREACH_NODE (n, facts)
        if (schema_age_is_unusable(n->server.schema_age)) {
            findings_add(f, FINDING_FAIL, "schema", NULL, remedy_for(WORKER_ERROR_OLD_SCHEMA),
                         "%s. No sidecar of this version leads", schema_age_describe(&n->server, text));
            return;
        }
    if (facts->database.server.schema_age == SCHEMA_AGE_PREVIOUS)
        findings_add(f, FINDING_WARN_EXIT_0, "schema", NULL,
                     advise("once all hosts have this version, run {init} on one of them"),
                     "it has revision %u, that of the previous release. The lease works with it",
                     facts->database.server.revision);
}

/* A missing record of the cluster is only a SKIP: the lease still works. */
static void check_cluster_recorded(const struct check_facts *facts, struct findings *f)
{
    if (!facts->database.cluster_recorded && !facts->config->standalone)
        findings_add(f, FINDING_SKIP, "cluster", NULL, NULL,
                     advise("the database does not say which cluster the lease belongs to (or the account "
                            "may not read it), so a member could lead on a restored copy: {init} adds it"));
}

static void check_tables(const struct database_facts *d, size_t problems, struct findings *f)
{
    size_t good = 0;

    if (!d->tables_read || !d->schema->known)
        problems += check_tables_exist(d, f);
    for (size_t i = 0; i < d->table_count; i++) {
        if (strcasecmp(d->tables[i].engine, "InnoDB") != 0)
            findings_add(f, FINDING_FAIL, "schema", d->tables[i].name, "ALTER TABLE ... ENGINE = InnoDB",
                         "the table's engine is %s: Galera replicates InnoDB only", d->tables[i].engine);
        else if (!d->tables[i].primary_key)
            findings_add(f, FINDING_FAIL, "schema", d->tables[i].name,
                         advise("ALTER TABLE ... ADD PRIMARY KEY, as {init --print-sql} shows it; do not "
                                "drop the table: it contains the lease"),
                         "the table has no primary key: Galera certifies by primary key");
        else
            good++;
    }
    if (problems == 0 && good == d->table_count)
        findings_add(f, FINDING_OK, "schema", NULL, NULL,
                     "version %u, revision %" PRIu64 "; the %zu tables that the account may see are InnoDB "
                     "and have primary keys",
                     (unsigned)SCHEMA_VERSION, d->schema->revision, good);
}

static void check_lease(const struct check_facts *facts, struct findings *f)
{
    const struct database_facts *d = &facts->database;
    uint64_t ttl_ms = facts_ttl_ms(facts);

    if (answer_closed_by_load(d->lease_failure.code)) /* the report has it */
        return;
    if (d->lease_failure.code) {
        const char *remedy =
            answer_permanent(d->lease_failure.code) || d->lease_failure.code == ER_NO_SUCH_USER
                ? advise(CHECK_INIT_REMEDY " if a part of the schema was dropped (a view, or its owner "
                                           "galera_lease_owner@localhost): init creates it again")
                : remedy_at(ANSWER_STAGE_READ, d->lease_failure.code);

        findings_add(f, FINDING_FAIL, "lease", NULL, remedy, "the lease cannot be read: %s (error %u)",
                     d->lease_failure.text, d->lease_failure.code);
        return;
    }
    if (!facts_know(facts, FACTS_PART_LEASE))
        return;
    if (!d->lease_found) {
        findings_add(
            f, FINDING_FAIL, "lease", NULL,
            advise("if you have deleted that lease, remove its configuration. Otherwise " CHECK_INIT_REMEDY),
            "there is no row for the lease %s", facts->config->name);
        return;
    }
    if (d->row.epoch_table == 0 && d->row.version.epoch != 0)
        findings_add(f, FINDING_FAIL, "lease", NULL, advise(CHECK_INIT_REMEDY),
                     "the epoch table has no epoch for this lease: guarded work is refused, and a claim may "
                     "be, too");
    else if (d->row.epoch_table == d->row.version.epoch + 1 && d->row.state == LEASE_ROW_FREE &&
             !d->row.holder[0])
        findings_add(f, FINDING_NOTE, "lease", NULL, NULL,
                     "it was reopened after a restore. Members watch it for a ttl before the next start");
    else if (d->row.epoch_table != d->row.version.epoch)
        findings_add(
            f, FINDING_FAIL, "lease", NULL,
            "find out who edited it, or which restore set it back; the next start uses an epoch above both",
            "the lease row has epoch %" PRIu64 ", the epoch table %" PRIu64
            ": guarded work is refused until the next start",
            d->row.version.epoch, d->row.epoch_table);
    if (d->row.state != LEASE_ROW_FREE && facts_know(facts, FACTS_PART_SUMMARY) &&
        !d->summary.hold.until[0] && d->row.ttl_ms != ttl_ms)
        findings_add(f, FINDING_WARN, "lease", NULL, "set the same ttl on every host",
                     "the leader's ttl is %" PRIu32 " ms, this configuration's %" PRIu64 " ms", d->row.ttl_ms,
                     ttl_ms);
}

static size_t count_schema_findings(const struct findings *f)
{
    size_t count = 0;

    for (size_t i = 0; i < f->count; i++)
        count += strcmp(f->list[i].topic, "schema") == 0 && f->list[i].kind == REPORT_NO_KIND;
    return count;
}

/* Notes the cluster's nodes that are not in endpoints. A listed node that is silent has its own finding. */
static void note_unseen_nodes(const struct check_facts *facts, struct findings *f)
{
    uint64_t nodes = 0, size;

    FACTS_FOREACH_NODE (n, facts)
        if (parse_u64(facts_node_value(n, "wsrep_cluster_size"), &size) == 0)
            nodes = max_u64(nodes, size);
    if (nodes > facts->node_count)
        findings_add(f, FINDING_SKIP, "schema", NULL, NULL,
                     "only %zu of the cluster's %" PRIu64
                     " nodes are in endpoints. Each keeps its own routines, "
                     "grants and settings: run check on the other hosts, too",
                     facts->node_count, nodes);
}

void check_schema(const struct check_facts *facts, struct findings *f)
{
    for (size_t i = 0; i < facts->node_count; i++)
        if (facts->nodes[i].reached && (!facts->nodes[i].server.galera || facts->nodes[i].server.primary))
            check_schema_version(&facts->nodes[i], f);
    check_schema_age(facts, f);
    check_catalogs(facts, true, f);
    if (!facts->database.connected) {
        findings_add(f, FINDING_SKIP, "schema", NULL, NULL,
                     "%s: tables, lease, rights and members are not checked",
                     facts_any_node_usable(facts) ? "a second login has failed" : "no endpoint is usable");
        return;
    }
    if (facts_know(facts, FACTS_PART_SCHEMA))
        check_tables(&facts->database, count_schema_findings(f), f);
    if (facts_know(facts, FACTS_PART_CLUSTER))
        check_cluster_recorded(facts, f);
    note_unseen_nodes(facts, f);
    check_lease(facts, f);
}
