#pragma once
/* The requests that an operator can make, in one table for the command line, the SQL calls and the daemon. */

enum action {
    ACTION_STEP_DOWN,
    ACTION_SWITCHOVER,
    ACTION_HOLD,
    ACTION_UNHOLD,
    ACTION_ACK,
    ACTION_RELEASE,
    ACTION_RESTART
};

struct action_spec {
    const char *verb;                     /* on the command line, and in the log */
    const char *procedure;                /* in SQL; if run_by_leader, also in request.action */
    bool run_by_leader;                   /* the leader runs it; false: the procedure does it all */
    bool stops_controller;                /* the controller stops, and a new epoch follows */
    bool hands_over;                      /* another member leads afterwards */
    bool target, duration, epoch, reason; /* the procedure's arguments after the lease, in this order */
    const char *why_reason_required;      /* why --reason is required; NULL: it is optional */
};

static const struct action_spec action_specs[] = {
    [ACTION_STEP_DOWN] = {"step-down", "step_down", .run_by_leader = true, .stops_controller = true,
                          .hands_over = true, .reason = true},
    [ACTION_SWITCHOVER] = {"switchover", "switchover", .run_by_leader = true, .stops_controller = true,
                           .hands_over = true, .target = true, .reason = true},
    [ACTION_HOLD] = {"hold", "hold", .run_by_leader = true, .duration = true, .reason = true,
                     .why_reason_required = "the history shows it next to your name"},
    [ACTION_UNHOLD] = {"unhold", "unhold", .run_by_leader = true},
    [ACTION_ACK] = {"alarm ack", "alarm_ack", .reason = true,
                    .why_reason_required = "what you found, for the history"},
    [ACTION_RELEASE] = {"release", "release_stopped", .epoch = true, .reason = true,
                        .why_reason_required = "how you made sure, for the history"},
    [ACTION_RESTART] = {"restart", "restart", .run_by_leader = true, .stops_controller = true,
                        .reason = true},
};

/*
 * The table `request` stores a restart as a step_down whose epoch has bit 63 set. These macros decode such a
 * row, as the view decoded_requests does.
 */
#define ACTION_IS_RESTART_SQL "action = 'step_down' AND epoch >> 63"
#define ACTION_NAME_SQL       "IF(" ACTION_IS_RESTART_SQL ", 'restart', action)"
#define ACTION_EPOCH_SQL      "IF(action = 'step_down', epoch << 1 >> 1, epoch)"

#define ACTION_COUNT (sizeof action_specs / sizeof action_specs[0])

/*
 * If an operator's reason begins with this, the leader hands over even if the synced files have changes that
 * are not in the database (R18).
 */
#define ACTION_FORCE_PREFIX "force: "

/*
 * If an operator's reason begins with this, the leader hands over even if each possible successor has failed
 * its regular test that it could claim the lease (R36.7). If a reason has both prefixes, "force: " comes
 * first.
 */
#define ACTION_IGNORE_REHEARSAL_PREFIX "ignore-rehearsal: "

/* Who has filed a request: the column request.origin. */
enum action_origin {
    ORIGIN_OPERATOR,
    ORIGIN_STOP,
    ORIGIN_FAILBACK,
    ORIGIN_DRILL,
    ORIGIN_START,
    ORIGIN_COUNT
};

static const char *const action_origin_names[ORIGIN_COUNT] = {"operator", "stop", "failback", "drill",
                                                              "start"};

/*
 * The request of a failback (R20) has the reason "failback: NAME is preferred". In a stored row without
 * an origin, only this text identifies such a request.
 */
#define ACTION_FAILBACK_PREFIX "failback: "
#define ACTION_FAILBACK_SUFFIX " is preferred"

/* The origin of the request r. A row that an earlier release has stored may have none: its reason decides. */
#define ACTION_ORIGIN_SQL "COALESCE(NULLIF(r.origin, ''), " ACTION_ORIGIN_BY_REASON_SQL ")"
#define ACTION_ORIGIN_BY_REASON_SQL                                                                          \
    "CASE WHEN r.action = 'step_down' AND r.why LIKE 'stop: %%' THEN 'stop' "                                \
    "WHEN r.why = CONCAT('" ACTION_FAILBACK_PREFIX "', r.target, '" ACTION_FAILBACK_SUFFIX "') "             \
    "THEN 'failback' ELSE 'operator' END"
