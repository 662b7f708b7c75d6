#include "cli/setup/raise_epoch.h"

#include <inttypes.h>
#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>

#include "database/sql/restore_sql.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/wait.h"

#define CONFLICT_TRIES 5
#define RAISE_LIMIT_NS (10 * LEASE_NS_PER_S)
#define LOAD_WATCH_NS  (3 * LEASE_NS_PER_S)
#define LOAD_POLL_NS   (100 * LEASE_NS_PER_MS)

#define UNKNOWN_TEXT "cannot tell whether the database was restored"

/* @ret stays NULL if the schema lacks what @sql names, or hides it from this account. */
static int query_if_present(struct blocking *db, bool causal, const char *sql, struct table **ret)
{
    struct blocking_error error = {};
    int r = blocking_query(db, causal, sql, ret, &error);

    if (r == BLOCKING_OK || (r == BLOCKING_FAILED && answer_absent(error.error)))
        return CLI_OK;
    return session_print_error(UNKNOWN_TEXT, r, &error);
}

static int write_with_retries(struct blocking *db, const char *sql, struct blocking_error *error)
{
    int r, tries = 0;

    do
        r = blocking_exec(db, sql, NULL, error);
    while (r == BLOCKING_FAILED && blocking_is_conflict(error) && ++tries < CONFLICT_TRIES);
    return r;
}

static int write_if_present(struct blocking *db, const char *sql)
{
    struct blocking_error error = {};
    int r = write_with_retries(db, sql, &error);

    if (r == BLOCKING_OK ||
        (r == BLOCKING_FAILED && (answer_table_missing(error.error) || answer_column_missing(error.error) ||
                                  error.error == ER_SP_DOES_NOT_EXIST)))
        return CLI_OK;
    return session_print_error("cannot record the restore. Repeat this command", r, &error);
}

/* ---------------------------------------------------------------- a load that has not ended */

static int read_gate(struct blocking *db, bool *ret_closed)
{
    _cleanup_(table_freep) struct table *t = NULL;
    int r = query_if_present(db, false, RESTORE_GATE_OPEN_SQL, &t);

    *ret_closed = t && t->rows == 0;
    return r;
}

static int refuse_running_load(const char *sign)
{
    return output_fail(CLI_FAILED,
                       "the load of a dump still runs: %s. Nothing was changed, and no member can lead\n"
                       "wait for its end, and repeat this command",
                       sign);
}

/* This cannot see a load on another node that has paused, or that has gone on to another database. */
static int watch_load(struct blocking *db)
{
    const struct wait wait = wait_for(LOAD_WATCH_NS, LOAD_POLL_NS);
    char first[128] = "";

    do {
        enum { CONNECTION, TABLES };
        _cleanup_(table_freep) struct table *t = NULL;
        int r = session_query(db, "cannot tell whether the load still runs", &t, "%s", RESTORE_PROGRESS_SQL);

        if (r != CLI_OK)
            return r;
        if (table_cell(t, 0, CONNECTION))
            return refuse_running_load(FORMAT(128, "SHOW PROCESSLIST on this node has it as connection %.20s",
                                              table_text(t, 0, CONNECTION)));
        if (first[0] && !table_equals(t, 0, TABLES, first))
            return refuse_running_load("our tables keep changing");
        snprintf(first, sizeof first, "%s", table_text(t, 0, TABLES));
    } while (wait_again(&wait));
    return CLI_OK;
}

int raise_epoch_require_ended_load(struct blocking *db, bool told)
{
    bool is_closed = false;
    int r = read_gate(db, &is_closed);

    if (r != CLI_OK || !is_closed)
        return r;
    if (told)
        return watch_load(db);
    return output_fail(CLI_FAILED,
                       "a dump is being loaded, or its load has failed. Nothing was changed, and no "
                       "member can lead\n"
                       "wait for its end, and repeat this command. If it has failed, load it "
                       "again. To go on with what it has left: {init --restored}");
}

/* A lease that the dump lacks gets its epoch first. Its new row then has that epoch, and is watched (R4). */
static int prepare_missing_lease(struct blocking *db, const char *lease, bool told)
{
    _cleanup_(table_freep) struct table *own = NULL, *dropped = NULL;
    int r = query_if_present(
        db, false, FORMAT(sizeof RESTORE_LEASE_SQL + LEASE_NAME_MAX, RESTORE_LEASE_SQL, lease), &own);

    if (r != CLI_OK || !own || own->rows > 0)
        return r;
    r = query_if_present(db, false, FORMAT(1024, RESTORE_HAS_DROPPED_SQL, lease), &dropped);
    if (r != CLI_OK || !dropped || !(told || table_equals(dropped, 0, 0, "1")))
        return r;
    output_error("the restored database lacks the lease %s. It is added, with an epoch above all that it can "
                 "have used",
                 lease);
    return write_if_present(db, FORMAT(256, RESTORE_RAISE_SQL, lease));
}

int raise_epoch_prepare(struct blocking *db, const struct config *c, bool told)
{
    bool is_closed = false;
    int r = read_gate(db, &is_closed);

    if (r != CLI_OK)
        return r;
    if (!is_closed)
        return prepare_missing_lease(db, c->name, told);
    /* The load may have failed before the table lease, but after others. */
    return told ? write_if_present(db, RESTORE_MARK_ALL_SQL) : raise_epoch_require_ended_load(db, false);
}

/* ---------------------------------------------------------------- the raise */

static int raise_epoch(struct blocking *db, const char *lease, const char *cause)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {};

    blocking_set_timeout(db, max_u64(RAISE_LIMIT_NS, blocking_time_left_ns(db)));
    int r = write_with_retries(db, FORMAT(256, RESTORE_RAISE_SQL, lease), &error);

    if (r != BLOCKING_OK)
        return session_print_error("cannot raise the epoch. Run init --restored before you start a sidecar",
                                   r, &error);
    r = session_query(db, "the epoch is raised, but cannot be read", &t, RESTORE_EPOCH_SQL, lease);
    if (r == CLI_OK)
        output_error("%s. The next leader of %s starts above epoch %s, and raises the alarm regression",
                     cause, lease, table_text(t, 0, 0));
    return r;
}

/*
 * Raises each lease that @sql names. The controller of a retired lease runs without it, and its guard() would
 * fail after a new epoch. So that lease stays closed until its own init.
 */
static int raise_each(struct blocking *db, const char *sql, const char *own, bool *ret_has_own)
{
    enum { NAME, RETIRED, STOPPED };
    _cleanup_(table_freep) struct table *t = NULL;
    int r = query_if_present(db, true, sql, &t);

    for (size_t i = 0; r == CLI_OK && t && i < t->rows; i++) {
        const char *lease = table_text(t, i, NAME);
        bool is_own = strcmp(lease, own) == 0;

        if (!rows_name_ok(lease))
            continue;
        if (!is_own && table_equals(t, i, RETIRED, "1")) {
            output_error("the dump has the lease %s as retired, so it stays closed. Before you use it again: "
                         "galera-lease init --lease %s",
                         lease, lease);
            continue;
        }
        *ret_has_own = *ret_has_own || is_own;
        r = raise_epoch(db, lease, "the database may have lost epochs");
        if (r == CLI_OK && table_equals(t, i, STOPPED, "1"))
            output_error(
                "the dump has the lease %s as stopped, so it stays stopped. To end that: galera-lease "
                "start --lease %s",
                lease, lease);
    }
    return r;
}

/* ---------------------------------------------------------------- a backup that leaves no mark */

struct restored_row {
    bool found;
    uint64_t epoch_table, counter, held, looks_restored, in_hold;
};

static int read_row(struct blocking *db, const char *lease, bool told, struct restored_row *ret)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {};
    char sql[sizeof RESTORE_LEASE_SQL + LEASE_NAME_MAX];

    snprintf(sql, sizeof sql, RESTORE_LEASE_SQL, lease);
    int r = blocking_query(db, false, sql, &t, &error);

    if (r == BLOCKING_FAILED && !told && error.error == ER_TABLEACCESS_DENIED_ERROR)
        return CLI_OK; /* this administrator only manages accounts, and cannot have restored a table */
    if (r != BLOCKING_OK)
        return session_print_error("cannot tell whether the lease was restored", r, &error);
    ret->found = t->rows == 1 && table_u64(t, 0, 0, &ret->epoch_table) && table_u64(t, 0, 1, &ret->counter) &&
                 table_u64(t, 0, 2, &ret->held) && table_u64(t, 0, 3, &ret->looks_restored) &&
                 table_u64(t, 0, 4, &ret->in_hold) &&
                 ret->epoch_table < LEASE_COUNTER_MAX / 2; /* else it is damaged, and release repairs it */
    return CLI_OK;
}

static void wait_for_renewal(struct blocking *db, const struct config *c)
{
    wait_pause(2 * lease_timing_slowest_renew_ns(&c->timing));
    blocking_set_timeout(db, RAISE_LIMIT_NS);
}

static int raise_unmarked(struct blocking *db, const struct config *c, bool told)
{
    struct restored_row row = {}, later = {};
    int r = read_row(db, c->name, told, &row);

    if (r != CLI_OK || !row.found || !(told || row.looks_restored))
        return r;
    /* A wrong clock can make a live lease look restored. So leave the epoch alone if the holder still renews.
     */
    if (!told && row.held) {
        wait_for_renewal(db, c);
        r = read_row(db, c->name, told, &later);
        if (r != CLI_OK || !later.found || later.counter != row.counter)
            return r;
    }
    /* A hold that nobody renews is the backup's. With the mark, raise_epoch ends it. A guess must not. */
    if (told && row.in_hold) {
        wait_for_renewal(db, c);
        r = write_if_present(db, FORMAT(256, RESTORE_MARK_SQL, c->name, row.counter));
    }
    return r != CLI_OK ? r
                       : raise_epoch(db, c->name,
                                     told ? "the database may have lost epochs"
                                          : "the tables are newer than the last write of the lease, as after "
                                            "a restore");
}

int raise_epoch_after_restore(struct blocking *db, const struct config *c, bool told)
{
    bool has_own = false;
    int r = raise_each(db, RESTORE_MARKED_SQL, c->name, &has_own);

    if (r == CLI_OK && told)
        r = raise_each(db, RESTORE_ROWLESS_SQL, c->name, &has_own);
    return r != CLI_OK || has_own ? r : raise_unmarked(db, c, told);
}
