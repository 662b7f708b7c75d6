#include "cli/setup/raise_epoch.h"

#include <inttypes.h>
#include <mysqld_error.h>
#include <stdio.h>
#include <string.h>

#include "cli/database_error.h"
#include "cli/session_wait.h"
#include "database/sql/restore_sql.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/wait.h"

#define RAISE_LIMIT_NS (10 * LEASE_NS_PER_S)
#define LOAD_WATCH_NS  (3 * LEASE_NS_PER_S)
#define LOAD_POLL_NS   (100 * LEASE_NS_PER_MS)

#define UNKNOWN_TEXT "cannot tell whether the database was restored"

/* Takes the @result of a read. It is no failure if the schema lacks what it names, or hides it from us. */
static int allow_absence(struct session *s, int result)
{
    if (result == BLOCKING_OK)
        return CLI_OK;
    const struct blocking_error error = blocking_take_error(s->db);

    return answer_absent(error.error) ? CLI_OK : database_error_print(UNKNOWN_TEXT, &error);
}

/* Takes the @result of a write. A schema that lacks its object needs no such write. */
static int check_mark(struct session *s, int result)
{
    if (result == BLOCKING_OK)
        return CLI_OK;
    const struct blocking_error error = blocking_take_error(s->db);

    if (answer_table_missing(error.error) || answer_column_missing(error.error) ||
        error.error == ER_SP_DOES_NOT_EXIST)
        return CLI_OK;
    return database_error_print("cannot record the restore. Repeat this command", &error);
}

/* ---------------------------------------------------------------- a load that has not ended */

static int read_gate(struct session *s, bool *ret_closed)
{
    _cleanup_(table_freep) struct table *t = NULL;
    int r = allow_absence(s, blocking_read(s->db, false, &t, "%s", RESTORE_GATE_OPEN_SQL));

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
static int watch_load(struct session *s)
{
    char first[128] = "";

    SESSION_WATCH (watch, s, LOAD_WATCH_NS, LOAD_POLL_NS) {
        enum { CONNECTION, TABLES };
        _cleanup_(table_freep) struct table *t = NULL;

        if (blocking_read(s->db, false, &t, "%s", RESTORE_PROGRESS_SQL) != BLOCKING_OK)
            continue;
        if (table_cell(t, 0, CONNECTION))
            return refuse_running_load(FORMAT(128, "SHOW PROCESSLIST on this node has it as connection %.20s",
                                              table_text(t, 0, CONNECTION)));
        if (first[0] && !table_equals(t, 0, TABLES, first))
            return refuse_running_load("our tables keep changing");
        snprintf(first, sizeof first, "%s", table_text(t, 0, TABLES));
    }
    return session_require_reads(s, "cannot tell whether the load still runs");
}

int raise_epoch_require_ended_load(struct session *s, bool told)
{
    bool is_closed = false;
    int r = read_gate(s, &is_closed);

    if (r != CLI_OK || !is_closed)
        return r;
    if (told)
        return watch_load(s);
    return output_fail(CLI_FAILED,
                       "a dump is being loaded, or its load has failed. Nothing was changed, and no "
                       "member can lead\n"
                       "wait for its end, and repeat this command. If it has failed, load it "
                       "again. To go on with what it has left: {init --restored}");
}

/* A lease that the dump lacks gets its epoch first. Its new row then has that epoch, and is watched (R4). */
static int prepare_missing_lease(struct session *s, const char *lease, bool told)
{
    _cleanup_(table_freep) struct table *own = NULL, *dropped = NULL;
    int r = allow_absence(s, blocking_read(s->db, false, &own, RESTORE_LEASE_SQL, lease));

    if (r != CLI_OK || !own || own->rows > 0)
        return r;
    r = allow_absence(s, blocking_read(s->db, false, &dropped, RESTORE_HAS_DROPPED_SQL, lease));
    if (r != CLI_OK || !dropped || !(told || table_equals(dropped, 0, 0, "1")))
        return r;
    output_error("the restored database lacks the lease %s. It is added, with an epoch above all that it can "
                 "have used",
                 lease);
    return check_mark(s, blocking_write(s->db, RESTORE_RAISE_SQL, lease));
}

int raise_epoch_prepare(struct session *s, bool told)
{
    bool is_closed = false;
    int r = read_gate(s, &is_closed);

    if (r != CLI_OK)
        return r;
    if (!is_closed)
        return prepare_missing_lease(s, s->config->name, told);
    /* The load may have failed before the table lease, but after others. */
    return told ? check_mark(s, blocking_write(s->db, "%s", RESTORE_MARK_ALL_SQL))
                : raise_epoch_require_ended_load(s, false);
}

/* ---------------------------------------------------------------- the raise */

static int raise_epoch(struct session *s, const char *lease, const char *cause)
{
    _cleanup_(table_freep) struct table *t = NULL;

    blocking_set_timeout(s->db, max_u64(RAISE_LIMIT_NS, blocking_time_left_ns(s->db)));
    if (blocking_write(s->db, RESTORE_RAISE_SQL, lease) != BLOCKING_OK)
        return session_fail(s, "cannot raise the epoch. Run init --restored before you start a sidecar");
    int r = session_query(s, "the epoch is raised, but cannot be read", &t, RESTORE_EPOCH_SQL, lease);

    if (r == CLI_OK)
        output_error("%s. The next leader of %s starts above epoch %s, and raises the alarm regression",
                     cause, lease, table_text(t, 0, 0));
    return r;
}

/*
 * Raises each lease that @sql names. The controller of a retired lease runs without it, and its guard() would
 * fail after a new epoch. So that lease stays closed until its own init.
 */
static int raise_each(struct session *s, const char *sql, const char *own, bool *ret_has_own)
{
    enum { NAME, RETIRED, STOPPED };
    _cleanup_(table_freep) struct table *t = NULL;
    int r = allow_absence(s, blocking_read(s->db, true, &t, "%s", sql));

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
        r = raise_epoch(s, lease, "the database may have lost epochs");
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

static int read_row(struct session *s, const char *lease, bool told, struct restored_row *ret)
{
    _cleanup_(table_freep) struct table *t = NULL;

    if (blocking_read(s->db, false, &t, RESTORE_LEASE_SQL, lease) != BLOCKING_OK) {
        const struct blocking_error error = blocking_take_error(s->db);

        if (!told && error.error == ER_TABLEACCESS_DENIED_ERROR)
            return CLI_OK; /* this administrator only manages accounts, and cannot have restored a table */
        return database_error_print("cannot tell whether the lease was restored", &error);
    }
    ret->found = t->rows == 1 && table_u64(t, 0, 0, &ret->epoch_table) && table_u64(t, 0, 1, &ret->counter) &&
                 table_u64(t, 0, 2, &ret->held) && table_u64(t, 0, 3, &ret->looks_restored) &&
                 table_u64(t, 0, 4, &ret->in_hold) &&
                 ret->epoch_table < LEASE_COUNTER_MAX / 2; /* else it is damaged, and release repairs it */
    return CLI_OK;
}

static void wait_for_renewal(struct session *s)
{
    wait_pause(2 * lease_timing_slowest_renew_ns(&s->config->timing));
    blocking_set_timeout(s->db, RAISE_LIMIT_NS);
}

static int raise_unmarked(struct session *s, bool told)
{
    struct restored_row row = {}, later = {};
    int r = read_row(s, s->config->name, told, &row);

    if (r != CLI_OK || !row.found || !(told || row.looks_restored))
        return r;
    /* A wrong clock can make a live lease look restored. So leave the epoch alone if the holder still renews.
     */
    if (!told && row.held) {
        wait_for_renewal(s);
        r = read_row(s, s->config->name, told, &later);
        if (r != CLI_OK || !later.found || later.counter != row.counter)
            return r;
    }
    /* A hold that nobody renews is the backup's. With the mark, raise_epoch ends it. A guess must not. */
    if (told && row.in_hold) {
        wait_for_renewal(s);
        r = check_mark(s, blocking_write(s->db, RESTORE_MARK_SQL, s->config->name, row.counter));
    }
    return r != CLI_OK ? r
                       : raise_epoch(s, s->config->name,
                                     told ? "the database may have lost epochs"
                                          : "the tables are newer than the last write of the lease, as after "
                                            "a restore");
}

int raise_epoch_after_restore(struct session *s, bool told)
{
    bool has_own = false;
    int r = raise_each(s, RESTORE_MARKED_SQL, s->config->name, &has_own);

    if (r == CLI_OK && told)
        r = raise_each(s, RESTORE_ROWLESS_SQL, s->config->name, &has_own);
    return r != CLI_OK || has_own ? r : raise_unmarked(s, told);
}
