#pragma once
/*
 * Reports controllers that our supervisors do not track (R13, R32). The core finds a rogue controller only
 * while ours is confirmed stopped. This module also finds one at the sidecar's start, during the promote
 * hook, and beside the leader's own controller.
 */

#include "controller/hook/hook.h"
#include "controller/identity.h"
#include "daemon/context.h"
#include "database/sql/member_detail.h"
#include "lease/core/lease.h"

struct escapes {
    struct context *ctx;
    struct {
        const struct controller_watch *controller;
    } uses;

    char rogue[DETAIL_TEXT_SIZE];  /* what the last hook printed about a rogue controller, or empty */
    char notice[DETAIL_TEXT_SIZE]; /* that hook's last line with the prefix SCRIPTS_NOTICE */
    bool alarm_due;                /* notes_raise_rogue_if_due() must raise the alarm "rogue" */
    char alarm_text[DETAIL_TEXT_SIZE];
    bool only_reported;       /* the alarm is for a copy of the daemon that we do not stop */
    bool needs_no_process;    /* the promote hook has only shipped parts that start no process */
    bool untracked;           /* the last check said "running", but found no process of the promote hook */
    bool pid_file_lost;       /* the last check said "running", but the pid file does not name the daemon */
    uint64_t alarmed_process; /* pidref of the last rogue that a hook has found, and that got an alarm */
    char holder_identity[IDENTITY_TEXT_SIZE]; /* what escapes_observe_members() saved last */
};

/* Looks for a rogue controller. Call before the first demote hook. Blocks for check_budget at most. */
void escapes_init(struct escapes *escapes, const struct lease_saved_state *saved);

void escapes_begin_hook(struct escapes *escapes);
void escapes_take_line(struct escapes *escapes, const char *line);
void escapes_end_hook(struct escapes *escapes, enum lease_hook hook, enum hook_outcome outcome);

/* Queues the alarm for a copy of the daemon that the sidecar only reports, and does not stop (R13.5). */
void escapes_report_copy(struct escapes *escapes, const char *text);

/* Call when the alarm "rogue" is raised. */
void escapes_note_alarm(struct escapes *escapes);

/*
 * Saves in run_dir how to recognise the controller's daemon (controller/identity.h), as the last holder of
 * the lease has published it. True: that identity is new.
 */
bool escapes_observe_members(struct escapes *escapes);

/* ---------------------------------------------------------------- accessors for other files */

static inline const char *escapes_notice(const struct escapes *escapes)
{
    return escapes->notice;
}

static inline bool escapes_alarm_is_due(const struct escapes *escapes)
{
    return escapes->alarm_due;
}

static inline bool escapes_has_alarmed(const struct escapes *escapes, uint64_t process)
{
    return process == escapes->alarmed_process;
}

static inline bool escapes_copy_keeps_running(const struct escapes *escapes)
{
    return escapes->only_reported;
}

static inline const char *escapes_holder_identity(const struct escapes *escapes)
{
    return escapes->holder_identity;
}

static inline bool escapes_controller_is_untracked(const struct escapes *escapes)
{
    return escapes->untracked;
}

static inline bool escapes_pid_file_is_lost(const struct escapes *escapes)
{
    return escapes->pid_file_lost;
}

static inline const char *escapes_describe_rogue(const struct escapes *escapes)
{
    return escapes->alarm_due ? escapes->alarm_text : escapes->rogue;
}

static inline void escapes_clear_alarm(struct escapes *escapes)
{
    escapes->alarm_due = escapes->only_reported = false;
}
