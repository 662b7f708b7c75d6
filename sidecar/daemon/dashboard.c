#include "daemon/dashboard.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "daemon/node.h"
#include "util/log.h"

#define ASK_NS (2 * LEASE_NS_PER_S) /* minimum time between history reads, for all viewers */

static struct dashboard_table *table_part_free(struct dashboard_table *part)
{
    if (part)
        table_free(part->table);
    free(part);
    return NULL;
}

/* ---------------------------------------------------------------- in the loop */

static void on_asked(void *userdata)
{
    struct node *n = userdata;
    eventfd_t count;

    eventfd_read(n->dashboard.asked_fd, &count);
    if (!n->exiting)
        client_history(n->client); /* a read that is already running is enough */
}

void dashboard_start(struct node *n)
{
    struct dashboard *d = &n->dashboard;

    if (n->config->http_listen[0] == '\0')
        return;
    d->asked_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int r = d->asked_fd < 0 ? -errno : loop_watch(n->loop, d->asked_fd, on_asked, n);

    d->on = r >= 0;
    if (r >= 0)
        return;
    log_warning("http", "The dashboard cannot show members or history", NULL, "lease=%s error=\"%s\"",
                n->config->name, strerror(-r));
    if (d->asked_fd >= 0)
        close(d->asked_fd);
}

void dashboard_end(struct node *n)
{
    struct dashboard *d = &n->dashboard;

    if (!d->on)
        return;
    d->on = false;
    loop_unwatch(n->loop, d->asked_fd);
    close(d->asked_fd);
    table_part_free(d->members);
    table_part_free(d->history);
    free(d->told);
    table_part_free(atomic_exchange(&d->new_members, NULL));
    table_part_free(atomic_exchange(&d->new_history, NULL));
    free(atomic_exchange(&d->new_news, NULL));
}

void dashboard_answer(struct node *n, const struct client_answer *a)
{
    struct dashboard *d = &n->dashboard;
    struct dashboard_table *part = d->on && a->table && *a->table ? calloc(1, sizeof *part) : NULL;

    if (!part)
        return;
    *part = (struct dashboard_table){.at_fast_ns = n->clocks.fast_ns, .table = *a->table};
    *a->table = NULL;
    table_part_free(atomic_exchange(a->kind == CLIENT_MEMBERS ? &d->new_members : &d->new_history, part));
}

void dashboard_event(struct node *n, const struct client_event *e)
{
    struct dashboard_news *news = &n->dashboard.news, *copy;

    if (!n->dashboard.on)
        return;
    memmove(news->list + 1, news->list, sizeof news->list - sizeof news->list[0]);
    news->count += news->count < DASHBOARD_NEWS;
    news->list[0].at_ms = e->at_ms;
    news->list[0].epoch = e->epoch;
    news->list[0].alarm = e->alarm;
    snprintf(news->list[0].what, sizeof news->list[0].what, "%s", e->what);
    snprintf(news->list[0].reason, sizeof news->list[0].reason, "%s", e->reason);
    copy = calloc(1, sizeof *copy);
    if (!copy)
        return;
    *copy = *news;
    free(atomic_exchange(&n->dashboard.new_news, copy));
}

/* ---------------------------------------------------------------- in the HTTP thread */

static void take_table(_Atomic(struct dashboard_table *) *from, struct dashboard_table **to)
{
    struct dashboard_table *part = atomic_exchange(from, NULL);

    if (!part)
        return;
    table_part_free(*to);
    *to = part;
}

static void ask(struct dashboard *d)
{
    uint64_t now = clocks_boot_ns();

    if (!d->on || (d->asked_ns != 0 && now - d->asked_ns < ASK_NS))
        return;
    d->asked_ns = now;
    eventfd_write(d->asked_fd, 1);
}

void dashboard_reply(struct dashboard *d, const struct handler_site *site, const struct view *v,
                     const struct handler_now *now, struct handler_reply *r)
{
    ask(d);
    take_table(&d->new_members, &d->members);
    take_table(&d->new_history, &d->history);
    struct dashboard_news *news = atomic_exchange(&d->new_news, NULL);

    if (news) {
        free(d->told);
        d->told = news;
    }
    char *text = dashboard_json(d, site, v, now);

    text_add(&r->body, "%s\n", text ? text : "no memory");
    r->status = text && !r->body.cut ? 200 : 500;
    r->type = text ? "application/json" : "text/plain; charset=utf-8";
    free(text);
}
