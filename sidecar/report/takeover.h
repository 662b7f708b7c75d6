#pragma once
/*
 * Can a member take over, and if not, why? Outside the core only takeover_judge() answers that. The answer
 * advises, or refuses a request. It never decides who leads. Pure. Thread: any.
 *
 * A member that may not claim publishes priority 0 (R11). Whether that lasts depends on the occasion:
 *
 *     occasion      priority 0 is no obstacle if the member ...
 *     AT_ONCE       (it always is one)
 *     STEP_DOWN     has not seen the current epoch: the previous leader waits only until it does (R11.5)
 *     SWITCHOVER    backs off: a switchover to it ends that (R11.4)
 *     FAILOVER      backs off for less than the limit, or follows a lease that fails over, too (R26.7)
 *
 * No operator watches a failover. So there, all that makes a good start doubtful is an obstacle, too.
 *
 * The procedure write_request has the rule of SWITCHOVER in SQL. tests/integration/db_live/takeover.c gives
 * the same rows to it, to the views, and to this file.
 */
#include "report/member_status.h"

enum takeover_occasion {
    OCCASION_AT_ONCE,    /* the lease becomes free, and nobody helps */
    OCCASION_STEP_DOWN,  /* the leader gives it away */
    OCCASION_SWITCHOVER, /* a request names the member */
    OCCASION_FAILOVER,   /* the leader is lost */
};

/* If there are several obstacles, the answer is the first one. */
enum takeover {
    TAKEOVER_READY,
    TAKEOVER_INCUMBENT, /* it is the member to be replaced */
    TAKEOVER_ENDED,
    TAKEOVER_SILENT,
    TAKEOVER_CANNOT_CLAIM, /* its rehearsal has failed on all its nodes (R36) */
    TAKEOVER_INELIGIBLE,   /* its why_not has the cause */
    /* Only for a failover: */
    TAKEOVER_UNSETTLED, /* it is not known to be a follower */
    TAKEOVER_SLOW,
    TAKEOVER_DIFFERS, /* from the leader, in its settings (R22) */
    TAKEOVER_CUT_OFF, /* from a floating IP's network (R27) */
    TAKEOVER_START_FAILED,
    TAKEOVER_ANSWERS
};

#define TAKEOVER_WATCHED UINT64_MAX

struct takeover_question {
    enum takeover_occasion occasion;
    /* The row may be NULL if the occasion is AT_ONCE or SWITCHOVER, and patience_ms is set. */
    struct member_context context;
    const char *incumbent; /* NULL: nobody */
    /*
     * A member that has failed its rehearsal only ranks last, and still tries (R36.4). So ignore that to ask
     * who may come next, and heed it to ask whether a controller should be stopped.
     */
    bool ignores_rehearsal;
    uint64_t limit_ms; /* for a failover */
    /*
     * An older heartbeat makes the member silent. 0: it is silent if `list` shows it so. TAKEOVER_WATCHED:
     * the caller watches the heartbeats itself.
     */
    uint64_t patience_ms;
};

enum takeover takeover_judge(const struct takeover_question *question, const struct rows_member *member);

static inline bool takeover_is_ready(const struct takeover_question *question,
                                     const struct rows_member *member)
{
    return takeover_judge(question, member) == TAKEOVER_READY;
}

/* The report's question: could @member replace the holder, and serve within @limit_ms (R17, R22)? */
enum takeover takeover_judge_standby(const struct member_context *context, const struct rows_member *member,
                                     uint64_t limit_ms);

/* A leader's question. Its core has watched the heartbeats, which proves more than their age. */
enum takeover takeover_judge_peer(const struct lease *lease, const struct rows_member *member,
                                  enum takeover_occasion occasion, bool ignores_rehearsal);

/* Has the core seen a heartbeat of @member lately? */
bool takeover_peer_is_alive(const struct lease *lease, const struct rows_member *member);

#define TAKEOVER_TEXT_SIZE ((size_t)2 * PROBLEM_TEXT_SIZE)

/* The @answer for @member as a sentence. It may lie in @buf. */
const char *takeover_describe(enum takeover answer, const struct rows_member *member,
                              char buf[static TAKEOVER_TEXT_SIZE]);
