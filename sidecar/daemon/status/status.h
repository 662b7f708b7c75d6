#pragma once
/*
 * Collects the view, and passes it to the HTTP process, status.json and the service manager. Nothing here
 * waits for the HTTP process.
 *
 * Collecting view.details takes locks and formats texts, so status_post(), which runs often, skips it.
 */
#include "daemon/context.h"
#include "report/view.h"

struct status {
    struct context *ctx;
    struct {
        const struct announcements *announcements;
        struct errors *errors;
        struct known_facts *facts;
        const struct failback *failback;
        const struct floating_ips *floating_ips;
        const struct guardian_link *guardian;
        const struct http_child *http_child;
        const struct monitors *monitors;
        const struct notifications *notifications;
        const struct reload *reload;
        const struct stall_status *stall_status;
        const struct starts *starts;
        const struct stops *stops;
        const struct sync_child *sync;
        const struct why_not_sources *why_not;
    } uses;

    int leader_fd;                /* the file for `status --is-leader`; open if leader_until_ns is not 0 */
    uint64_t leader_until_ns;     /* the end of our leadership, as written to leader_fd */
    struct view view;             /* as collected last */
    uint64_t db_answered_fast_ns; /* when a lease statement was last answered; 0: never */
    uint64_t written_report;      /* a digest of the findings in status.json */
    char service_text[ROWS_TEXT_MAX + 64]; /* as last sent to the service manager */
};

/* Collects the whole view, and passes it to all readers. */
void status_write(struct status *status);

/* Recomputes the findings after a database answer. Asks for a new status.json only if they changed. */
void status_update_report(struct status *status);

/*
 * These two post the view to the HTTP process, if there is one. status_post() also updates the file for
 * `status --is-leader` (R34).
 */
void status_post(struct status *status);              /* all but the details */
void status_post_with_details(struct status *status); /* the whole view; call it once a second */

/* Records that a read or write of the lease was answered. True: the caller should read the members now. */
bool status_record_answer(struct status *status, const struct client_answer *answer);

/* ---------------------------------------------------------------- accessors for other files */

static inline const struct view *status_view(const struct status *status)
{
    return &status->view;
}
