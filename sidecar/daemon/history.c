#include "daemon/history.h"

#include <errno.h>

#include "daemon/node.h"
#include "db/link/answer.h"
#include "util/log.h"

#define PRUNE_TICKS 600 /* a leader clears some of the old history this often, in small parts */

void history_add(struct node *n, struct statement_event *event)
{
    event->number = ++n->history.last_number;
    if (!event->what)
        return;
    if (event->alarm)
        lease_facts_expect_alarm(&n->facts);
    dashboard_post_event(n->http_child.double_buffer, &n->history.recent, event);
    if (client_send_event(n->client, event) == -ENOBUFS)
        log_warning("history", "The queue to the database is full. This history entry is only in the log",
                    NULL, "lease=%s what=\"%s\"", n->config->name, event->what);
}

void history_log_if_refused(struct node *n, const struct client_answer *a)
{
    if (a->outcome == LEASE_RESULT_REFUSED || a->error == ER_LOCK_DEADLOCK)
        log_warning("history",
                    "The database refused a history entry or the outcome of a request. It may be missing",
                    NULL, "lease=%s endpoint=%s error=%u text=%s", n->config->name,
                    a->endpoint ? a->endpoint : "-", a->error, LOG_QUOTE(a->text ? a->text : ""));
}

void history_prune_if_due(struct node *n)
{
    if (n->lease.role == LEASE_LEADER && n->history.prune_ticks++ % PRUNE_TICKS == 0)
        client_prune_events(n->client, (uint32_t)n->config->history_days);
}

void history_continue_pruning(struct node *n, const struct client_answer *a)
{
    if (a->outcome == LEASE_RESULT_OK) /* there may be more: the next part follows at the next tick */
        n->history.prune_ticks = 0;
}
