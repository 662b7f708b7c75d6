#include "database/schema/lock.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/random.h>

#include "database/sql/statement.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/utf8.h"

static const char zero_nonce[SCHEMA_LOCK_NONCE_SIZE] = "00000000000000000000000000000000";

int schema_lock_init(struct schema_lock *lock, struct blocking *db)
{
    uint8_t random[LEASE_NONCE_SIZE];

    *lock = (struct schema_lock){.db = db};
    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
        return -errno;
    clocks_mix_into_random(clocks_boot_ns(), random);
    format_hex_upper(random, sizeof random, lock->nonce);
    memcpy(lock->nonce, SCHEMA_LOCK_NONCE_PREFIX, sizeof SCHEMA_LOCK_NONCE_PREFIX - 1);
    return 0;
}

/* Updates the row if it is unchanged since we last saw it. */
static int compare_and_set(struct schema_lock *lock, const char *nonce, bool *ret_changed,
                           struct blocking_error *ret_error)
{
    char sql[512];
    uint64_t changed = 0;

    int r = statement_format(
        sql, sizeof sql,
        "UPDATE galera_lease.schema_lock SET nonce = UNHEX('%s'), counter = counter + 1, who = "
        "LEFT(USER(), 255), taken_at = UTC_TIMESTAMP(3) WHERE id = 1 AND nonce = UNHEX('%s') AND "
        "counter = %" PRIu64,
        nonce, lock->holder, lock->counter);
    if (r < 0)
        return r;
    do /* a lost conflict changed nothing; the next attempt sees the winning write */
        r = blocking_exec(lock->db, sql, &changed, ret_error);
    while (r == BLOCKING_FAILED && blocking_is_conflict(ret_error));
    *ret_changed = r == BLOCKING_OK && changed > 0;
    if (*ret_changed) {
        lock->counter++;
        strcpy(lock->holder, nonce);
    }
    return r;
}

static int read_lock(struct schema_lock *lock, struct blocking_error *ret_error)
{
    _cleanup_(table_freep) struct table *t = NULL;
    uint64_t counter;

    int r = blocking_query(lock->db, false,
                           "SELECT HEX(nonce), counter, who FROM galera_lease.schema_lock WHERE id = 1", &t,
                           ret_error);
    if (r != BLOCKING_OK)
        return r;
    if (t->rows != 1 || strlen(table_text(t, 0, 0)) != sizeof zero_nonce - 1 || !table_u64(t, 0, 1, &counter))
        return BLOCKING_MALFORMED;
    if (lock->since_ns == 0 || counter != lock->counter || strcmp(lock->holder, table_text(t, 0, 0)) != 0) {
        lock->since_ns = clocks_boot_ns();
        lock->counter = counter;
        strcpy(lock->holder, table_text(t, 0, 0));
        utf8_copy(lock->who, sizeof lock->who, table_text(t, 0, 2));
    }
    return BLOCKING_OK;
}

int schema_lock_try(struct schema_lock *lock, struct blocking_error *ret_error)
{
    int r = read_lock(lock, ret_error);

    if (r != BLOCKING_OK ||
        (strcmp(lock->holder, zero_nonce) != 0 && clocks_boot_ns() - lock->since_ns < SCHEMA_LOCK_TIMEOUT_NS))
        return r;
    return compare_and_set(lock, lock->nonce, &lock->held, ret_error);
}

int schema_lock_renew(struct schema_lock *lock, struct blocking_error *ret_error)
{
    return lock->held ? compare_and_set(lock, lock->nonce, &lock->held, ret_error) : BLOCKING_OK;
}

void schema_lock_release(struct schema_lock *lock)
{
    struct blocking_error error;
    bool changed;

    if (lock->held)
        compare_and_set(lock, zero_nonce, &changed, &error); /* if this fails, the lock times out */
    lock->held = false;
}
