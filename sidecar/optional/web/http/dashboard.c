#include "optional/web/http/dashboard.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/macro.h"

#define HISTORY_INTERVAL_NS (2 * LEASE_NS_PER_S) /* minimum time between history reads, for all viewers */
#define HISTORY_FRESH_NS    (5 * LEASE_NS_PER_S) /* an open dashboard keeps the history younger than this */
#define HISTORY_WAIT_MAX_NS LEASE_NS_PER_S       /* how long a reply waits for a fresh history */

/* ---------------------------------------------------------------- in the sidecar's loop */

static bool pack_row(const struct table *t, size_t row, struct dashboard_packed_table *p, size_t *used)
{
    for (size_t column = 0; column < t->columns; column++) {
        const struct table_cell *cell = table_cell(t, row, column);
        int32_t size = cell ? (int32_t)cell->size : -1;
        size_t length = cell ? cell->size + 1 : 0;

        if (sizeof size + length > sizeof p->cells - *used)
            return false;
        memcpy(p->cells + *used, &size, sizeof size);
        memcpy(p->cells + *used + sizeof size, cell ? cell->data : "", length);
        *used += sizeof size + length;
    }
    return true;
}

void dashboard_post_table(struct double_buffer *b, enum double_buffer_part part, const struct table *t,
                          uint64_t now_fast_ns)
{
    static struct dashboard_packed_table packed; /* only the pages in use cost memory */
    size_t used = 0;

    if (!b || !t)
        return;
    packed.read_at_fast_ns = now_fast_ns;
    packed.columns = t->columns;
    for (packed.rows = 0; packed.rows < t->rows && pack_row(t, packed.rows, &packed, &used);)
        packed.rows++;
    double_buffer_write(b, part, &packed, offsetof(struct dashboard_packed_table, cells) + used);
}

void dashboard_post_event(struct double_buffer *b, struct dashboard_events *events,
                          const struct statement_event *e)
{
    struct dashboard_event *newest = events->list;

    if (!b)
        return;
    memmove(newest + 1, newest, sizeof events->list - sizeof *newest);
    events->count += events->count < DASHBOARD_EVENTS_MAX;
    *newest = (struct dashboard_event){.at_ms = e->at_ms, .epoch = e->epoch, .alarm = e->alarm};
    snprintf(newest->what, sizeof newest->what, "%s", e->what);
    snprintf(newest->origin, sizeof newest->origin, "%s", e->request_origin ?: "");
    snprintf(newest->reason, sizeof newest->reason, "%s", e->reason);
    double_buffer_write(b, BUFFER_EVENTS, events, sizeof *events);
}

/* ---------------------------------------------------------------- in the HTTP process */

static void unpack_table(const struct dashboard_packed_table *p, struct dashboard_table *t)
{
    const char *at = p->cells;
    size_t count = p->rows * p->columns;
    struct table_cell *cells = calloc(count + 1, sizeof *cells);

    free(t->table.cells);
    t->table = (struct table){.rows = cells ? p->rows : 0, .columns = p->columns, .cells = cells};
    t->read_at_fast_ns = cells ? p->read_at_fast_ns : 0;
    for (size_t i = 0; cells && i < count; i++) {
        int32_t size;

        memcpy(&size, at, sizeof size);
        at += sizeof size;
        if (size >= 0)
            cells[i] = (struct table_cell){.data = at, .size = (size_t)size};
        at += size + 1;
    }
}

bool dashboard_claim_history_read(struct dashboard_reader *d)
{
    uint64_t now = clocks_boot_ns();

    if (d->history_requested_ns != 0 && now - d->history_requested_ns < HISTORY_INTERVAL_NS)
        return false;
    d->history_requested_ns = now;
    return true;
}

/* The first reply waits for a fresh history: a missing or stale one would show the wrong alarms. */
static bool awaits_history(const struct dashboard_reader *d, const struct view *v, const struct view_now *now)
{
    uint64_t read_ns = d->data.history.read_at_fast_ns;

    return (read_ns == 0 || now->clocks.fast_ns > read_ns + HISTORY_FRESH_NS) &&
           clocks_boot_ns() - d->history_requested_ns < HISTORY_WAIT_MAX_NS && !view_is_stale(v, now) &&
           !view_database_is_silent(v, now);
}

static void read_members(struct dashboard_reader *d, const struct double_buffer *b)
{
    if (double_buffer_read(b, BUFFER_MEMBERS, &d->versions[BUFFER_MEMBERS], &d->members, sizeof d->members))
        unpack_table(&d->members, &d->data.members);
    double_buffer_read(b, BUFFER_SIGHTINGS, &d->versions[BUFFER_SIGHTINGS], &d->data.sightings,
                       sizeof d->data.sightings);
}

void dashboard_reply_summary(struct dashboard_reader *d, const struct double_buffer *b, const struct view *v,
                             const struct view_now *now, struct handler_reply *r)
{
    static const char *const omitted[] = {"alarms", "events", "handovers", "history_read_s", "hold", "since"};

    read_members(d, b);
    json_auto_t *json = dashboard_json(&d->data, v, now);

    for (size_t i = 0; i < ARRAY_SIZE(omitted); i++)
        json_object_del(json, omitted[i]);
    handler_reply_json(r, json, JSON_COMPACT);
}

bool dashboard_reply(struct dashboard_reader *d, const struct double_buffer *b, const struct view *v,
                     const struct view_now *now, struct handler_reply *r)
{
    read_members(d, b);
    if (double_buffer_read(b, BUFFER_HISTORY, &d->versions[BUFFER_HISTORY], &d->history, sizeof d->history))
        unpack_table(&d->history, &d->data.history);
    if (awaits_history(d, v, now))
        return false;
    if (double_buffer_read(b, BUFFER_HANDOVERS, &d->versions[BUFFER_HANDOVERS], &d->handovers,
                           sizeof d->handovers))
        unpack_table(&d->handovers, &d->data.handovers);
    double_buffer_read(b, BUFFER_EVENTS, &d->versions[BUFFER_EVENTS], &d->data.own_events,
                       sizeof d->data.own_events);
    json_auto_t *json = dashboard_json(&d->data, v, now);

    handler_reply_json(r, json, JSON_COMPACT);
    return true;
}
