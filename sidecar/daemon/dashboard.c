#include "daemon/dashboard.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/node.h"
#include "util/cleanup.h"

#define ASK_NS   (2 * LEASE_NS_PER_S) /* minimum time between history reads, for all viewers */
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

void dashboard_answer(struct node *n, const struct client_answer *a)
{
    static struct dashboard_packed packed; /* only the pages in use cost memory */
    const struct table *t = a->table ? *a->table : NULL;
    size_t used = 0;

    if (!n->http_child.board || !t)
        return;
    packed.at_fast_ns = n->clocks.fast_ns;
    packed.columns = t->columns;
    for (packed.rows = 0; packed.rows < t->rows && pack_row(t, packed.rows, &packed, &used);)
        packed.rows++;
    board_post(n->http_child.board, a->kind == CLIENT_MEMBERS ? BOARD_MEMBERS : BOARD_HISTORY, &packed,
               offsetof(struct dashboard_packed, cells) + used);
}

void dashboard_event(struct node *n, const struct client_event *e)
{
    struct dashboard_news *news = &n->news;

    if (!n->http_child.board)
        return;
    memmove(news->list + 1, news->list, sizeof news->list - sizeof news->list[0]);
    news->count += news->count < DASHBOARD_NEWS;
    news->list[0].at_ms = e->at_ms;
    news->list[0].epoch = e->epoch;
    news->list[0].alarm = e->alarm;
    snprintf(news->list[0].what, sizeof news->list[0].what, "%s", e->what);
    snprintf(news->list[0].reason, sizeof news->list[0].reason, "%s", e->reason);
    board_post(n->http_child.board, BOARD_NEWS, news, sizeof *news);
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

static const struct dashboard_table *take_table(const struct board *b, enum board_part part,
                                                struct dashboard_copy *c)
{
    if (board_take(b, part, &c->version, &c->packed, sizeof c->packed))
        unpack(c);
    return c->table.cells ? &c->part : NULL;
}

bool dashboard_wants_history(struct dashboard_reader *d)
{
    uint64_t now = clocks_boot_ns();

    if (d->asked_ns != 0 && now - d->asked_ns < ASK_NS)
        return false;
    d->asked_ns = now;
    return true;
}

/* A first view with no history, or with that of the last viewer, would show the wrong alarms. */
static bool awaits_history(const struct dashboard_reader *d, const struct dashboard_table *history,
                           const struct view *v, const struct handler_now *now)
{
    return (!history || now->clocks.fast_ns > history->at_fast_ns + FRESH_NS) &&
           clocks_boot_ns() - d->asked_ns < WAIT_NS && !handler_hangs(v, now) &&
           !handler_database_silent(v, now);
}

bool dashboard_reply(struct dashboard_reader *d, const struct board *b, const struct handler_site *site,
                     const struct view *v, const struct handler_now *now, struct handler_reply *r)
{
    const struct dashboard data = {.members = take_table(b, BOARD_MEMBERS, &d->members),
                                   .history = take_table(b, BOARD_HISTORY, &d->history),
                                   .told = &d->news};

    if (awaits_history(d, data.history, v, now))
        return false;
    board_take(b, BOARD_NEWS, &d->news_version, &d->news, sizeof d->news);
    _cleanup_(freep) char *text = dashboard_json(&data, site, v, now);

    text_add(&r->body, "%s\n", text ? text : "no memory");
    r->status = text && !r->body.cut ? 200 : 500;
    r->type = text ? "application/json" : "text/plain; charset=utf-8";
    return true;
}
