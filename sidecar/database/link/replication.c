#include "database/link/replication.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "database/link/pxc.h"
#include "database/link/send.h"
#include "util/cleanup.h"
#include "util/utf8.h"

#define GTID_SQL "SELECT WSREP_LAST_WRITTEN_GTID()"

#define PROOF_SQL REPLICATION_PROOF_SQL("CALL galera_lease.write_nothing()", "%s")

#define OPTIONS_SQL                                                                                          \
    "SELECT @@wsrep_on, (SELECT engine FROM information_schema.tables WHERE table_schema = 'galera_lease' "  \
    "AND table_name = 'lease'), (SELECT engine FROM information_schema.tables WHERE table_schema = "         \
    "'galera_lease' AND table_name = 'event')"

static bool proof_needed(const struct link *link)
{
    return link->config->require_lease_support && !link->config->standalone && link->facts.galera;
}

static void store_gtid(struct link *link, const struct table *table, size_t column)
{
    snprintf(link->last_gtid, sizeof link->last_gtid, "%s", table_text(table, 0, column));
}

struct options {
    bool wsrep_off;        /* wsrep_on is OFF */
    char engine[32];       /* the lease table's engine; empty if it is InnoDB */
    bool event_not_innodb; /* the table `event`, which gets the test write, is not InnoDB */
};

static bool read_options(struct link *link, struct worker_result *result, struct options *ret)
{
    _cleanup_(table_freep) struct table *t = NULL;

    if (!link_run_auxiliary(link, OPTIONS_SQL, result, &t))
        return false;
    *ret = (struct options){.wsrep_off = !table_equals(t, 0, 0, "1"),
                            .event_not_innodb = strcasecmp(table_text(t, 0, 2), "InnoDB") != 0};
    if (table_text(t, 0, 1)[0] && strcasecmp(table_text(t, 0, 1), "InnoDB") != 0)
        utf8_copy(ret->engine, sizeof ret->engine, table_text(t, 0, 1));
    return true;
}

/* Returns false if an option prevents replication; @result names it. */
static bool check_options(const struct options *o, struct worker_result *result)
{
    if (o->wsrep_off)
        return link_set_refused(result, WORKER_ERROR_NOT_REPLICATED, REPLICATION_OFF_TEXT);
    if (o->engine[0])
        return link_set_refused(
            result, WORKER_ERROR_ENGINE,
            "the table galera_lease.lease has the engine %s, which Galera does not replicate: nobody "
            "can lead. ALTER TABLE galera_lease.lease ENGINE = InnoDB",
            o->engine);
    return true;
}

/*
 * Only reads the current GTID, without a test write. For Percona XtraDB Cluster (PXC), and if the table
 * `event`, which gets the test write, refuses it or is not InnoDB. Each lease write is still checked
 * afterwards.
 */
static bool skip_proof(struct link *link, struct worker_result *result)
{
    _cleanup_(table_freep) struct table *t = NULL;

    if (!link_run_auxiliary(link, GTID_SQL, result, &t))
        return false;
    store_gtid(link, t, 0);
    link->replication_proven = true;
    return true;
}

bool replication_proof_passed(const struct table *answer)
{
    return strcmp(table_text(answer, 0, 0), table_text(answer, 0, 1)) != 0;
}

static bool run_proof(struct link *link, struct worker_result *result)
{
    struct options options;
    char sql[sizeof PROOF_SQL + sizeof link->config->tag];

    snprintf(sql, sizeof sql, PROOF_SQL, link->config->tag);
    for (unsigned tries = 0; tries < REPLICATION_PROOF_TRIES; tries++) {
        _cleanup_(table_freep) struct table *t = NULL;

        if (!send_statement(link, ANSWER_STAGE_CONNECT, link->config->tag, sql, result, &t))
            return answer_permanent(result->error) && skip_proof(link, result);
        if (replication_proof_passed(t)) {
            store_gtid(link, t, 1);
            link->replication_proven = true;
            return true;
        }
    }
    if (!read_options(link, result, &options) || !check_options(&options, result))
        return false;
    if (options.event_not_innodb)
        return skip_proof(link, result);
    return link_set_refused(result, WORKER_ERROR_NOT_REPLICATED, REPLICATION_FILTER_TEXT);
}

/*
 * On PXC a test write proves nothing, so we check that the node has no replication filter instead. We also
 * read the GTID before each lease write, because a write that lost a conflict may have changed it.
 */
static bool check_pxc(struct link *link, bool is_lease, struct worker_result *result)
{
    if (is_lease)
        return pxc_check_again(link, result) && skip_proof(link, result);
    return !link->config->for_background_queue || pxc_check_again(link, result);
}

bool replication_test_before_write(struct link *link, bool is_lease, struct worker_result *result)
{
    struct worker_result query = {.id = result->id, .kind = result->kind};
    bool known = link->replication_proven && (!is_lease || link->last_gtid[0]);

    if (proof_needed(link) && link_dialect(link)->needs_proof)
        return check_pxc(link, is_lease, result);
    if (proof_needed(link) && !known && !run_proof(link, &query)) {
        *result = query;
        return false;
    }
    if (!is_lease)
        link->last_gtid[0] = '\0'; /* this write changes the GTID, and we do not read it */
    return true;
}

/*
 * Reads the GTID, and config->extra_condition in the same round trip. If that query fails, reads the GTID
 * alone: an error in the extra condition must not make a lease write fail.
 */
static bool read_last_gtid(struct link *link, struct worker_result *result, struct worker_result *query,
                           struct table **ret_table)
{
    char sql[sizeof GTID_SQL + 2 + WORKER_CONDITION_MAX];

    if (link->config->extra_condition[0]) {
        snprintf(sql, sizeof sql, GTID_SQL ", %s", link->config->extra_condition);
        result->extra_condition_known = link_run_auxiliary(link, sql, query, ret_table);
        if (result->extra_condition_known)
            result->extra_condition = table_equals(*ret_table, 0, 1, "1");
        if (result->extra_condition_known || answer_disconnected(query->error))
            return result->extra_condition_known;
        *query = (struct worker_result){.id = result->id, .kind = result->kind};
    }
    return link_run_auxiliary(link, GTID_SQL, query, ret_table);
}

bool replication_confirm_write(struct link *link, struct worker_result *result)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct worker_result query = {.id = result->id, .kind = result->kind};
    struct options options = {};

    if (!proof_needed(link))
        return true;
    bool answered = read_last_gtid(link, result, &query, &t);
    bool left_node = answered && !table_equals(t, 0, 0, link->last_gtid);

    if (answered && answer_classify_ok(result->changed_rows > 0, left_node) == LEASE_RESULT_OK) {
        store_gtid(link, t, 0);
        return true;
    }
    if (answered)
        answered = read_options(link, &query, &options);
    bool explained = answered && !check_options(&options, &query);

    if (answered && !explained && result->changed_rows == 0)
        return true; /* the row was not as the write expected, so nothing changed */
    /* No option explains the unchanged GTID. Galera may have replayed the write, but we cannot be sure. */
    if (answered && !explained)
        link_set_refused(&query, WORKER_ERROR_NOT_REPLICATED,
                         "this node does not confirm that the write reached the cluster: it does not count");
    query.changed_rows = result->changed_rows;
    query.outcome = answered && result->changed_rows == 0 ? LEASE_RESULT_REFUSED : LEASE_RESULT_UNKNOWN;
    *result = query;
    return false;
}
