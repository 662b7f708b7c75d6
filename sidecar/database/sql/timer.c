#include "database/sql/timer.h"

#include <errno.h>
#include <inttypes.h>

#include "database/sql/rows.h"
#include "database/sql/statement.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

enum { NAME, JOB, OUTCOME, EPOCH, STARTED, ENDED, COVERED, STOPPED, NEXT, NOTED, PAUSED };

#define PROMISE_MARGIN_MS 1000
/* The keeper refuses an early trigger only from a minute before it. A hung sidecar must be fenced by then. */
#define PROMISE_TTL_MAX_MS 50000

static const char *const outcomes[] = {"none", "running", "ended", "killed", "unknown"};

bool timer_decode(const struct table *t, size_t row, struct timer_row *ret)
{
    *ret = (struct timer_row){};
    utf8_copy(ret->name, sizeof ret->name, table_text(t, row, NAME));
    utf8_copy(ret->job, sizeof ret->job, table_text(t, row, JOB));
    for (size_t i = 0; i < ARRAY_SIZE(outcomes); i++)
        if (table_equals(t, row, OUTCOME, outcomes[i]))
            ret->outcome = (enum timer_outcome)i;
    table_u64(t, row, STARTED, &ret->started_ms);
    table_u64(t, row, ENDED, &ret->ended_ms);
    table_u64(t, row, STOPPED, &ret->stopped_ms);
    table_u64(t, row, NEXT, &ret->next_ms);
    table_u64(t, row, NOTED, &ret->noted_ms);
    table_u64(t, row, PAUSED, &ret->paused_ms);
    return table_u64(t, row, EPOCH, &ret->epoch) && table_u64(t, row, COVERED, &ret->covered_ms);
}

bool timer_find_running(const struct table *t, uint64_t epoch, struct timer_row *ret)
{
    for (size_t i = 0; t && i < t->rows; i++)
        if (timer_decode(t, i, ret) && ret->epoch == epoch && ret->outcome == TIMER_RUNNING)
            return true;
    return false;
}

int timer_write_statement(char *buffer, size_t size, const char *lease, const struct timer_row *row)
{
    struct strbuf s;

    if (!rows_name_ok(lease))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "CALL galera_lease.write_timer('%s'", lease);
    statement_add_text(&s, row->name, TIMER_NAME_SIZE - 1);
    statement_add_text(&s, row->job, TIMER_NAME_SIZE - 1);
    strbuf_add(&s, ", '%s'", outcomes[row->outcome]);
    statement_add_time(&s, row->started_ms);
    statement_add_time(&s, row->ended_ms);
    statement_add_time(&s, row->covered_ms);
    statement_add_time(&s, row->stopped_ms);
    strbuf_add(&s, ", %" PRIu64, row->epoch);
    statement_add_time(&s, row->next_ms);
    statement_add_time(&s, row->noted_ms);
    return statement_end_with_commit(&s);
}

int timer_delete_statement(char *buffer, size_t size, const char *lease, const char *name)
{
    struct strbuf s;

    if (!rows_name_ok(lease))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "CALL galera_lease.delete_timer('%s'", lease);
    statement_add_text(&s, name, TIMER_NAME_SIZE - 1);
    return statement_end_with_commit(&s);
}

/*
 * A confirmed stop or a promise proves more than the end of the lease does, but only if no other start has
 * followed it. Such a start may have left no row: its leader was lost at once, or is older, or its commits
 * were lost.
 */
static bool is_last_word(const struct timer_row *row, uint64_t written_ms, const struct timer_claim *claim)
{
    return row->epoch + 1 == claim->epoch && written_ms > claim->doubt_ms;
}

uint64_t timer_quiet_since_ms(const struct timer_row *row, const struct timer_claim *claim)
{
    bool was_stopped = is_last_word(row, row->stopped_ms, claim);
    bool was_early = claim->ttl_ms <= PROMISE_TTL_MAX_MS && is_last_word(row, row->noted_ms, claim) &&
                     row->next_ms > claim->vacant_ms + PROMISE_MARGIN_MS;

    return was_stopped || was_early ? row->covered_ms : max_u64(row->covered_ms, claim->vacant_ms);
}

uint64_t timer_led_until_ms(const struct timer_row *row, const struct timer_claim *claim)
{
    return is_last_word(row, row->stopped_ms, claim) ? row->stopped_ms : claim->vacant_ms;
}
