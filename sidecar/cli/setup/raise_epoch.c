#include "cli/setup/raise_epoch.h"

#include <inttypes.h>
#include <mysqld_error.h>
#include <stdio.h>

#include "database/sql/verb_sql.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/wait.h"

/*
 * The new epoch is above all that can have begun since the backup, and since the lease was made. All backups
 * agree on that last time, so a second restore ends above the first one, whichever backup it uses. The fixed
 * part covers the starts in a short time, and clocks that differ.
 */
#define STEP_MIN       1000
#define STARTS_PER_S   10
#define CONFLICT_TRIES 5
#define RAISE_LIMIT_NS (10 * LEASE_NS_PER_S)

struct restored_row {
    bool found;
    uint64_t counter, held, looks_restored, age_s, lease_age_s, epoch_table;
};

static int read_row(struct blocking *db, const char *lease, bool told, struct restored_row *ret)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct blocking_error error = {0};
    char sql[sizeof RESTORED_LEASE_SQL + LEASE_NAME_MAX];

    snprintf(sql, sizeof sql, RESTORED_LEASE_SQL, lease);
    int r = blocking_query(db, false, sql, &t, &error);

    if (r == BLOCKING_FAILED && !told && error.error == ER_TABLEACCESS_DENIED_ERROR)
        return CLI_OK; /* this administrator only manages accounts, and cannot have restored a table */
    if (r != BLOCKING_OK)
        return session_print_error("cannot tell whether the lease was restored", r, &error);
    ret->found = t->rows == 1 && table_u64(t, 0, 0, &ret->epoch_table) && table_u64(t, 0, 1, &ret->counter) &&
                 table_u64(t, 0, 2, &ret->held) && table_u64(t, 0, 3, &ret->looks_restored) &&
                 table_u64(t, 0, 4, &ret->age_s) && table_u64(t, 0, 5, &ret->lease_age_s) &&
                 ret->epoch_table < LEASE_COUNTER_MAX / 2; /* else it is damaged, and release repairs it */
    return CLI_OK;
}

static int write_epoch(struct blocking *db, const char *sql, struct blocking_error *error)
{
    int r, tries = 0;

    do
        r = blocking_exec(db, sql, NULL, error);
    while (r == BLOCKING_FAILED && blocking_is_conflict(error) && ++tries < CONFLICT_TRIES);
    return r;
}

/* Only the epoch table rises. So members see a row that went back: they watch it (R4), and raise the alarm.
 */
static int raise_epoch(struct blocking *db, const char *lease, uint64_t epoch)
{
    struct blocking_error error = {0};
    int r = write_epoch(db, FORMAT(256, RAISE_EPOCH_SQL, lease, epoch), &error);

    if (r == BLOCKING_OK)
        return CLI_OK;
    return session_print_error("cannot raise the epoch. Run init --restored before you start a sidecar", r,
                               &error);
}

int raise_epoch_after_restore(struct blocking *db, const struct config *c, bool told, uint64_t *ret_epoch)
{
    struct restored_row row = {0}, later = {0};
    int r = read_row(db, c->name, told, &row);

    *ret_epoch = 0;
    if (r != CLI_OK || !row.found || !(told || row.looks_restored))
        return r;
    /*
     * A wrong clock can make a live lease look restored. So leave the epoch alone if the holder still renews.
     */
    if (!told && row.held) {
        wait_pause(2 * lease_timing_slowest_renew_ns(&c->timing));
        blocking_set_timeout(db, RAISE_LIMIT_NS);
        r = read_row(db, c->name, told, &later);
        if (r != CLI_OK || !later.found || later.counter != row.counter)
            return r;
    }
    uint64_t epoch =
        STEP_MIN + max_u64(row.epoch_table + STARTS_PER_S * row.age_s, STARTS_PER_S * row.lease_age_s);

    r = raise_epoch(db, c->name, epoch);
    *ret_epoch = r == CLI_OK ? epoch : 0;
    return r;
}
