#pragma once
/*
 * Sends role changes, alarms and announcements to the notify hook and the webhooks. Each receiver has a
 * delivery queue with its own thread. The lease never waits for a delivery. Failures are only logged and
 * counted.
 */
#include "daemon/context.h"
#include "report/view.h"

struct receiver;

struct notifications {
    struct context *ctx;

    struct receiver *receivers[VIEW_RECEIVERS_MAX];
    size_t count;
};

/* Starts a queue for each receiver. If one cannot be set up, this is logged and the sidecar still runs. */
void notifications_start(struct notifications *notifications);

/* Queues a notice about @note for each receiver whose event filter accepts it. */
void notifications_queue_note(struct notifications *notifications, const struct lease_command *note,
                              const struct statement_event *event);

/* Sends an alarm that does not come from the core, such as one about synced files, or the end of one. */
void notifications_queue_alarm(struct notifications *notifications, const struct statement_event *event);

/* The same for a state that begins or ends. The event's reason is the whole sentence. */
void notifications_queue_state(struct notifications *notifications, const struct statement_event *event);

/* For a row of HANDOVERS_SQL in which this member is the new leader. */
void notifications_queue_change(struct notifications *notifications, const struct table *handovers,
                                size_t row);

static inline bool notifications_have_receiver(const struct notifications *notifications)
{
    return notifications->count > 0;
}

/*
 * Applies the reloaded webhooks. An unchanged webhook keeps its queue. A changed or removed one tries each of
 * its notices once more.
 */
void notifications_reload(struct notifications *notifications);

/* Waits about one second in total for queued notices to be delivered. */
void notifications_end(struct notifications *notifications);

/* Fills @ret with each receiver's delivery counts and last error. Returns the number of receivers. */
size_t notifications_status(const struct notifications *notifications,
                            struct view_receiver ret[VIEW_RECEIVERS_MAX]);
