/*
 * A stopped or retired lease is barred: the database rejects claims (R16). So no member sends one.
 *
 * Only reads show the bar, because our own writes do not carry it. A leader does not read, and hears of a
 * stop through a step-down request.
 */
#include "core/internal.h"

static bool revives(const struct lease *l, const struct lease_row *row)
{
    return row->reviving && strncmp(row->retired_by, l->config.member, sizeof row->retired_by) == 0;
}

static bool bars(const struct lease *l, const struct lease_row *row)
{
    return row->stopped || (row->retired && !revives(l, row));
}

bool watch_barred(const struct lease *l)
{
    return l->watch.row_known && bars(l, &l->row);
}

bool watch_only_we_may_claim(const struct lease *l)
{
    return l->watch.row_known && l->row.retired && !watch_barred(l);
}

/* Call before @row replaces the last one. */
void watch_bar(struct lease *l, const struct lease_row *row)
{
    if (row->state != LEASE_ROW_FREE)
        l->watch.unbarred_slow_ns = 0;
    else if (watch_barred(l) && !bars(l, row))
        l->watch.unbarred_slow_ns = l->now.slow_ns;
}

/* R11: the end of a bar is not announced. So the first candidate may see it a whole poll after us. */
uint64_t turn_after_bar_slow_ns(const struct lease *l, unsigned rank)
{
    if (l->watch.unbarred_slow_ns == 0 || rank == 0 || watch_only_we_may_claim(l))
        return 0;
    return add_ns(l->watch.unbarred_slow_ns, l->config.timing.poll_ns + rank * RANK_STEP_NS);
}
