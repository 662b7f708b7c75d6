#include "daemon/dashboard.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/node.h"
#include "util/cleanup.h"

#define QUERY_NS (2 * LEASE_NS_PER_S) /* minimum time between history reads, for all viewers */
#define FRESH_NS (5 * LEASE_NS_PER_S) /* an open dashboard keeps the history younger than this */
#define WAIT_NS  LEASE_NS_PER_S       /* for the history */

/* ---------------------------------------------------------------- in the sidecar's loop */

static bool pack_row(const struct table *t, size_t row, struct dashboard_packed *p, size_t *used)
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

void dashboard_post_table(struct node *n, const struct client_answer *a)
{
    static struct dashboard_packed packed; /* only the pages in use cost memory */
    const struct table *t = a->table ? *a->table : NULL;
    size_t used = 0;

    if (!n->http_child.double_buffer || !t)
        return;
    packed.at_fast_ns = n->clocks.fast_ns;
    packed.columns = t->columns;
    for (packed.rows = 0; packed.rows < t->rows && pack_row(t, packed.rows, &packed, &used);)
        packed.rows++;
    double_buffer_write(n->http_child.double_buffer,
                        a->kind == CLIENT_MEMBERS ? BUFFER_MEMBERS : BUFFER_HISTORY, &packed,
                        offsetof(struct dashboard_packed, cells) + used);
}

void dashboard_post_event(struct node *n, const struct client_event *e)
{
    struct dashboard_events *own_events = &n->own_events;

    if (!n->http_child.double_buffer)
        return;
    memmove(own_events->list + 1, own_events->list, sizeof own_events->list - sizeof own_events->list[0]);
    own_events->count += own_events->count < DASHBOARD_EVENTS_MAX;
    own_events->list[0].at_ms = e->at_ms;
    own_events->list[0].epoch = e->epoch;
    own_events->list[0].alarm = e->alarm;
    snprintf(own_events->list[0].what, sizeof own_events->list[0].what, "%s", e->what);
    snprintf(own_events->list[0].reason, sizeof own_events->list[0].reason, "%s", e->reason);
    double_buffer_write(n->http_child.double_buffer, BUFFER_EVENTS, own_events, sizeof *own_events);
}

/* ---------------------------------------------------------------- in the HTTP process */

static void unpack(struct dashboard_copy *c)
{
    const char *at = c->packed.cells;
    size_t count = c->packed.rows * c->packed.columns;
    struct table_cell *cells = calloc(count + 1, sizeof *cells);

    free(c->table.cells);
    c->table =
        (struct table){.rows = cells ? c->packed.rows : 0, .columns = c->packed.columns, .cells = cells};
    c->part = (struct dashboard_table){.at_fast_ns = c->packed.at_fast_ns, .table = &c->table};
    for (size_t i = 0; cells && i < count; i++) {
        int32_t size;

        memcpy(&size, at, sizeof size);
        at += sizeof size;
        if (size >= 0)
            cells[i] = (struct table_cell){.data = at, .size = (size_t)size};
        at += size + 1;
    }
}

static const struct dashboard_table *take_table(const struct double_buffer *b, enum double_buffer_part part,
                                                struct dashboard_copy *c)
{
    if (double_buffer_read(b, part, &c->version, &c->packed, sizeof c->packed))
        unpack(c);
    return c->table.cells ? &c->part : NULL;
}

bool dashboard_wants_history(struct dashboard_reader *d)
{
    uint64_t now = clocks_boot_ns();

    if (d->queried_ns != 0 && now - d->queried_ns < QUERY_NS)
        return false;
    d->queried_ns = now;
    return true;
}

/* A first view with no history, or with that of the last viewer, would show the wrong alarms. */
static bool awaits_history(const struct dashboard_reader *d, const struct dashboard_table *history,
                           const struct view *v, const struct view_now *now)
{
    return (!history || now->clocks.fast_ns > history->at_fast_ns + FRESH_NS) &&
           clocks_boot_ns() - d->queried_ns < WAIT_NS && !view_is_stale(v, now) &&
           !view_database_is_silent(v, now);
}

bool dashboard_reply(struct dashboard_reader *d, const struct double_buffer *b,
                     const struct handler_site *site, const struct view *v, const struct view_now *now,
                     struct handler_reply *r)
{
    const struct dashboard data = {.members = take_table(b, BUFFER_MEMBERS, &d->members),
                                   .history = take_table(b, BUFFER_HISTORY, &d->history),
                                   .own_events = &d->own_events};

    if (awaits_history(d, data.history, v, now))
        return false;
    double_buffer_read(b, BUFFER_EVENTS, &d->own_events_version, &d->own_events, sizeof d->own_events);
    _cleanup_(freep) char *text = dashboard_json(&data, site, v, now);

    strbuf_add(&r->body, "%s\n", text ? text : "no memory");
    r->status = text && !r->body.overflow ? 200 : 500;
    r->type = text ? "application/json" : "text/plain; charset=utf-8";
    return true;
}
