#include "daemon/web/notifications.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/controller/hook_setup.h"
#include "optional/web/notify/webhook.h"
#include "report/handover.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/log.h"
#include "util/thread.h"
#include "util/utf8.h"

#define END_TIMEOUT_NS     LEASE_NS_PER_S
#define REMOVED_TIMEOUT_NS (10 * LEASE_NS_PER_S) /* for the last notices of a webhook that was removed */
#define NAME_SIZE          32

/* The pause after a webhook's first failure; doubled up to RETRY_PAUSE_MAX_NS. */
#define RETRY_PAUSE_NS     LEASE_NS_PER_S
#define RETRY_PAUSE_MAX_NS (60 * LEASE_NS_PER_S)

/* Read-only once the delivery queue has started, unless the comment of a field says otherwise. */
struct receiver {
    atomic_size_t position;  /* in the option webhooks, from 1; 0: the notify hook. A reload may change it */
    struct hook_facts facts; /* also has the names of lease and member */
    struct config_events events;
    uint64_t number; /* of the last notice; owned by the loop */
    struct hook_spec hook;
    struct hook_run run;        /* owned by the delivery thread */
    _Atomic uint64_t budget_ns; /* a reload may change it */
    struct config_webhook webhook;
    struct delivery_queue *delivery_queue;
    pthread_mutex_t lock;
    char error[WEBHOOK_ERROR_MAX + 1]; /* of the last delivery; protected by lock */
};

static const char *format_name(const struct receiver *r, char ret[NAME_SIZE])
{
    size_t position = r->position;

    return position == 0 ? "notify" : format_text(ret, NAME_SIZE, "webhook%zu", position);
}

#define NAME_OF(receiver) format_name(receiver, (char[NAME_SIZE]){""})

static void set_error(struct receiver *r, const char *error)
{
    pthread_mutex_lock(&r->lock);
    snprintf(r->error, sizeof r->error, "%s", error);
    pthread_mutex_unlock(&r->lock);
}

static void get_error(struct receiver *r, char ret_error[WEBHOOK_ERROR_MAX + 1])
{
    pthread_mutex_lock(&r->lock);
    memcpy(ret_error, r->error, sizeof r->error);
    pthread_mutex_unlock(&r->lock);
}

/* ---------------------------------------------------------------- the notify hook */

static void on_line(void *userdata, const char *line)
{
    const struct receiver *r = userdata;

    log_hook_output(LOG_LEVEL_INFO, r->facts.lease, "notify", hook_part_name(&r->run), line);
}

static enum delivery_result run_hook(void *userdata, const struct notice *notice)
{
    struct receiver *r = userdata;
    struct hook_facts facts = r->facts;
    struct hook_spec hook = r->hook;

    facts.role = notice->role;
    facts.reason = notice->reason;
    facts.epoch = notice->epoch;
    facts.event = notice->what;
    facts.from = notice->from;
    facts.text = notice->text;
    facts.alarm = notice->alarm;
    hook.budget_ns = r->budget_ns;
    /* No retry: the hook may have failed after it did its work, and would then alert people twice. */
    bool ok = hook_run_blocking_into(&r->run, &hook, &facts, on_line, r) == HOOK_OK;

    set_error(r, ok ? "" : "the hook failed, or was out of time");
    return ok ? DELIVERY_DONE : DELIVERY_REFUSED;
}

/* ---------------------------------------------------------------- webhooks */

/*
 * Has the sidecar stopped waiting for this receiver's deliveries? False while r->delivery_queue is NULL: the
 * queue's thread may run before add_receiver() has set that pointer.
 */
static bool queue_is_abandoned(void *userdata)
{
    const struct receiver *r = userdata;
    struct delivery_queue *c = __atomic_load_n(&r->delivery_queue, __ATOMIC_ACQUIRE);

    return c && delivery_queue_is_abandoned(c);
}

/* The secret is read for each delivery, so that it can be changed while we run. */
static enum delivery_result post_webhook(void *userdata, const struct notice *notice)
{
    struct receiver *r = userdata;
    const struct webhook webhook = {.url = r->webhook.url,
                                    .ca_file = r->webhook.ca_file,
                                    .lease = r->facts.lease,
                                    .member = r->facts.member,
                                    .timeout_ns = r->webhook.timeout_ns,
                                    .is_cancelled = queue_is_abandoned,
                                    .userdata = r};
    const char *path = r->webhook.secret_file;
    char secret[ENDPOINT_PASSWORD_MAX + 1], error[WEBHOOK_ERROR_MAX + 1];
    enum delivery_result result = DELIVERY_RETRY;
    int access = path[0] ? endpoint_password_read(path, secret) : ENDPOINT_OK;

    if (access == ENDPOINT_OK)
        result = webhook_deliver(&webhook, path[0] ? secret : NULL, notice, error);
    else
        snprintf(error, sizeof error, "secret_file %s", endpoint_result_text(access));
    explicit_bzero(secret, sizeof secret);
    set_error(r, error);
    return result;
}

static void log_lost_notice(void *userdata, const struct notice *notice, unsigned tries)
{
    struct receiver *r = userdata;
    char error[WEBHOOK_ERROR_MAX + 1];

    get_error(r, error);
    log_warning("notice-lost", "A notice could not be delivered. The lease is not affected",
                "Check the receiver",
                "lease=%s receiver=%s number=%" PRIu64 " what=%s role=%s tries=%u error=%s", r->facts.lease,
                NAME_OF(r), notice->number, notice->what, notice->role, tries, LOG_QUOTE(error));
}

/* ---------------------------------------------------------------- all receivers */

static void add_receiver(struct notifications *n, struct receiver *r,
                         const struct delivery_queue_config *delivery_queue)
{
    struct delivery_queue *c = NULL;
    int error = delivery_queue_new(delivery_queue, &c);

    if (error < 0) {
        log_error("notice", "Cannot start the delivery thread. This receiver gets no notices",
                  "Check the limit on processes, then restart the sidecar",
                  "lease=%s receiver=%s error=\"%s\"", r->facts.lease, NAME_OF(r), strerror(-error));
        free(r);
        return;
    }
    __atomic_store_n(&r->delivery_queue, c, __ATOMIC_RELEASE);
    n->receivers[n->count++] = r;
}

static struct receiver *receiver_new(const struct notifications *n, size_t position)
{
    struct receiver *r = calloc(1, sizeof *r);

    if (!r) {
        log_error("notice", "This receiver gets no notices", "Free some memory, then restart the sidecar",
                  "lease=%s receiver=%s error=\"no memory\"", n->ctx->config->name,
                  NAME_OF(&(struct receiver){.position = position}));
        return NULL;
    }
    r->position = position;
    pthread_mutex_init(&r->lock, NULL);
    r->facts = hook_setup_facts(n->ctx);
    return r;
}

static void start_notify_hook(struct notifications *n)
{
    struct receiver *r = receiver_new(n, 0);

    if (!r)
        return;
    r->hook = hook_setup_spec(n->ctx, HOOK_NOTIFY, n->ctx->config->notify, n->ctx->cgroups.notify, 0);
    r->budget_ns = n->ctx->config->notify_budget_ns;
    r->events = CONFIG_DEFAULT_EVENTS;
    add_receiver(n, r,
                 &(struct delivery_queue_config){
                     .deliver = run_hook, .failed = log_lost_notice, .userdata = r, .tries = 1});
}

static void start_webhook(struct notifications *n, size_t index)
{
    struct receiver *r = receiver_new(n, index + 1);

    if (!r)
        return;
    r->webhook = n->ctx->config->webhooks.list[index];
    r->events = r->webhook.events;
    add_receiver(n, r,
                 &(struct delivery_queue_config){.deliver = post_webhook,
                                                 .failed = log_lost_notice,
                                                 .userdata = r,
                                                 .tries = (unsigned)r->webhook.tries,
                                                 .pause_ns = RETRY_PAUSE_NS,
                                                 .pause_max_ns = RETRY_PAUSE_MAX_NS});
}

void notifications_start(struct notifications *n)
{
    if (n->ctx->config->notify[0])
        start_notify_hook(n);
    for (size_t i = 0; i < n->ctx->config->webhooks.count; i++)
        start_webhook(n, i);
}

static void queue_notice(const struct notifications *n, struct receiver *r, struct notice *notice)
{
    uint64_t dropped;

    notice->number = ++r->number;
    if (delivery_queue_put(r->delivery_queue, notice, &dropped))
        log_warning("notice-dropped", "The oldest notice was dropped. The lease is not affected",
                    "Check the receiver",
                    "lease=%s receiver=%s number=%" PRIu64
                    " why=\"the receiver is too slow: its queue is full\"",
                    n->ctx->config->name, NAME_OF(r), dropped);
}

#define SENTENCE_SIZE ((size_t)2 * NOTICE_TEXT_MAX)

/* @sentence follows the name of the lease. */
static struct notice make_notice(const struct notifications *n, const struct statement_event *event,
                                 const char *sentence)
{
    struct notice notice = {.at_ms = event->at_ms, .epoch = event->epoch, .alarm = event->alarm};

    snprintf(notice.what, sizeof notice.what, "%s", event->what);
    snprintf(notice.from, sizeof notice.from, "%s", lease_role_name(n->ctx->lease->role));
    snprintf(notice.role, sizeof notice.role, "%s", lease_role_name(n->ctx->lease->role));
    utf8_copy(notice.reason, sizeof notice.reason, event->reason);
    utf8_copy(notice.text, sizeof notice.text,
              FORMAT(sizeof notice.text, "%s: %s", n->ctx->config->name, sentence));
    return notice;
}

static const char *describe_event(const struct notifications *n, const struct statement_event *event,
                                  char ret[SENTENCE_SIZE])
{
    return format_text(ret, SENTENCE_SIZE, "%s reports %s%s: %s", n->ctx->config->member,
                       event->alarm ? "the alarm " : "", event->what, event->reason);
}

void notifications_queue_note(struct notifications *n, const struct lease_command *c,
                              const struct statement_event *given)
{
    bool role = c->note.note == LEASE_NOTE_ROLE;
    struct statement_event event = *given;
    char sentence[SENTENCE_SIZE];

    if (n->count == 0)
        return;
    event.what = lease_note_name(c->note.note);
    struct notice notice =
        make_notice(n, &event,
                    role ? format_text(sentence, sizeof sentence, "%s has the role %s: %s",
                                       n->ctx->config->member, lease_role_name(c->note.role), event.reason)
                         : describe_event(n, &event, sentence));

    if (role) {
        snprintf(notice.from, sizeof notice.from, "%s", lease_role_name(c->note.from));
        snprintf(notice.role, sizeof notice.role, "%s", lease_role_name(c->note.role));
    }
    for (size_t i = 0; i < n->count; i++) {
        struct receiver *r = n->receivers[i];

        if ((r->events.notes >> c->note.note & 1) || (event.alarm && r->events.alarms))
            queue_notice(n, r, &notice);
    }
}

static void queue_for_all(struct notifications *n, struct notice notice)
{
    for (size_t i = 0; i < n->count; i++)
        if (notice.change.is_given ? n->receivers[i]->events.changes : n->receivers[i]->events.alarms)
            queue_notice(n, n->receivers[i], &notice);
}

void notifications_queue_alarm(struct notifications *n, const struct statement_event *event)
{
    queue_for_all(n, make_notice(n, event, describe_event(n, event, (char[SENTENCE_SIZE]){""})));
}

void notifications_queue_state(struct notifications *n, const struct statement_event *event)
{
    queue_for_all(n, make_notice(n, event, event->reason));
}

void notifications_queue_change(struct notifications *n, const struct table *handovers, size_t row)
{
    struct statement_event event = {.at_ms = clocks_wall_ms(),
                                    .what = CONFIG_EVENT_CHANGE,
                                    .reason = table_text(handovers, row, HANDOVER_CAUSE)};
    char sentence[HANDOVER_TEXT_SIZE];

    table_u64(handovers, row, HANDOVER_EPOCH, &event.epoch);
    handover_sentence(handovers, row, sentence, sizeof sentence);
    struct notice notice = make_notice(n, &event, sentence);

    notice.change.is_given = true;
    notice.change.has_downtime = table_u64(handovers, row, HANDOVER_DOWNTIME_MS, &notice.change.downtime_ms);
    utf8_copy(notice.change.from, sizeof notice.change.from, table_text(handovers, row, HANDOVER_FROM));
    queue_for_all(n, notice);
}

static void drain_and_free(struct receiver *r, uint64_t timeout_ns)
{
    if (!delivery_queue_drain_and_free(r->delivery_queue, timeout_ns))
        return;
    pthread_mutex_destroy(&r->lock);
    free(r);
}

static void *end_removed_receiver(void *userdata)
{
    drain_and_free(userdata, REMOVED_TIMEOUT_NS);
    return NULL;
}

static bool same_webhook(const struct config_webhook *a, const struct config_webhook *b)
{
    return strcmp(a->url, b->url) == 0 && strcmp(a->secret_file, b->secret_file) == 0 &&
           strcmp(a->ca_file, b->ca_file) == 0 && a->events.notes == b->events.notes &&
           a->events.alarms == b->events.alarms && a->events.changes == b->events.changes &&
           a->timeout_ns == b->timeout_ns && a->tries == b->tries;
}

/* Takes the receiver for @webhook out of @list. NULL: it has none. */
static struct receiver *take_receiver(struct notifications *list, const struct config_webhook *webhook)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->receivers[i] && same_webhook(&list->receivers[i]->webhook, webhook))
            return steal_ptr(list->receivers[i]);
    return NULL;
}

void notifications_reload(struct notifications *n)
{
    struct notifications old = *n;

    n->count = old.count > 0 && old.receivers[0]->position == 0;
    if (n->count > 0) /* the notify hook stays */
        steal_ptr(old.receivers[0])->budget_ns = n->ctx->config->notify_budget_ns;
    for (size_t i = 0; i < n->ctx->config->webhooks.count; i++) {
        struct receiver *kept = take_receiver(&old, &n->ctx->config->webhooks.list[i]);

        if (kept) {
            kept->position = i + 1;
            n->receivers[n->count++] = kept;
        } else {
            start_webhook(n, i);
        }
    }
    for (size_t i = 0; i < old.count; i++)
        if (old.receivers[i] &&
            thread_start_detached(end_removed_receiver, old.receivers[i], THREAD_DEFAULT_STACK) < 0)
            delivery_queue_begin_drain(old.receivers[i]->delivery_queue); /* the receiver is never freed */
}

/* Stops all queues together, so that a hanging receiver does not use up the time of the others. */
void notifications_end(struct notifications *a)
{
    uint64_t end = clocks_boot_ns() + END_TIMEOUT_NS;

    for (size_t i = 0; i < a->count; i++)
        delivery_queue_begin_drain(a->receivers[i]->delivery_queue);
    while (a->count > 0)
        drain_and_free(a->receivers[--a->count], clocks_until_ns(end));
}

size_t notifications_status(const struct notifications *a, struct view_receiver ret[VIEW_RECEIVERS_MAX])
{
    for (size_t i = 0; i < a->count; i++) {
        struct delivery_queue_counts c;

        delivery_queue_counts(a->receivers[i]->delivery_queue, &c);
        ret[i] = (struct view_receiver){.put = c.put,
                                        .delivered = c.delivered,
                                        .failed = c.failed,
                                        .dropped = c.dropped,
                                        .retries = c.retries,
                                        .waiting = c.waiting};
        snprintf(ret[i].name, sizeof ret[i].name, "%s", NAME_OF(a->receivers[i]));
        get_error(a->receivers[i], ret[i].error);
    }
    return a->count;
}
