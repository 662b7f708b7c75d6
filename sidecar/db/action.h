#pragma once
/* The requests that an operator can make. The command line, the SQL calls and the daemon use this table. */
#include <stdbool.h>

enum action { ACTION_STEP_DOWN, ACTION_SWITCHOVER, ACTION_HOLD, ACTION_UNHOLD, ACTION_ACK, ACTION_RELEASE };

struct action_spec {
    const char *verb;                     /* on the command line, and in the log */
    const char *procedure;                /* for the leader's requests also the value of request.action */
    bool run_by_leader;                   /* the leader acts on it; else the procedure does */
    bool hands_over;                      /* another member leads afterwards */
    bool target, duration, epoch, reason; /* the procedure's arguments after the lease, in this order */
    const char *why_reason_required;      /* why --reason is required; NULL: it is optional */
};

static const struct action_spec action_specs[] = {
    [ACTION_STEP_DOWN] = {"step-down", "step_down", .run_by_leader = true, .hands_over = true,
                          .reason = true},
    [ACTION_SWITCHOVER] = {"switchover", "switchover", .run_by_leader = true, .hands_over = true,
                           .target = true, .reason = true},
    [ACTION_HOLD] = {"hold", "hold", .run_by_leader = true, .duration = true, .reason = true,
                     .why_reason_required = "the history shows it next to your name"},
    [ACTION_UNHOLD] = {"unhold", "unhold", .run_by_leader = true},
    [ACTION_ACK] = {"alarm ack", "alarm_ack", .reason = true,
                    .why_reason_required = "what you found, for the history"},
    [ACTION_RELEASE] = {"release", "release_stopped", .epoch = true, .reason = true,
                        .why_reason_required = "how you made sure, for the history"},
};

#define ACTION_COUNT (sizeof action_specs / sizeof action_specs[0])
