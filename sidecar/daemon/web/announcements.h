#pragma once
/*
 * Tells people what has happened to the lease as a whole (R43): a change of leader, an outage, a lost quorum.
 * Each is a notice with one sentence.
 */
#include "daemon/context.h"
#include "database/client/client.h"
#include "report/view.h"

struct announcements {
    struct context *ctx;
    struct {
        struct history *history;
        const struct http_child *http_child;
        struct notifications *notifications;
        const struct starts *starts;
    } uses;

    uint64_t promoted_epoch; /* of the last start. A resume may also keep a running controller */
    uint64_t new_epoch; /* this member has begun to lead with it, and has not announced that yet; 0: none */
    uint64_t asked_ns;  /* when its row of the view `handovers` was last asked for */
    struct view_failover failover;

    struct {
        uint64_t began_ns; /* 0: there is none */
        size_t witness_count;
        struct lease_member
            witnesses[LEASE_MEMBERS_MAX]; /* the others that were alive then, and rank first */
    } outage;

    struct {
        uint64_t answered_ns;
        uint64_t refused_ns; /* the first refusal since then; 0: none */
        bool is_lost;
    } quorum;
};

void announcements_apply_note(struct announcements *announcements, const struct lease_command *note);
void announcements_take_answer(struct announcements *announcements, const struct client_answer *answer);

/* Call once a second, with the last @report. */
void announcements_tick(struct announcements *announcements, const struct lease_report *report);

static inline const struct view_failover *announcements_last_failover(const struct announcements *a)
{
    return &a->failover;
}
