#pragma once
/*
 * Records each start of the controller on this host, and the cause of a failed start or stop (R22). Once the
 * controller runs, the core decides whether its start was good. A start that is stopped on request before its
 * first check has no result.
 */
#include "controller/hook/hook.h"
#include "daemon/context.h"
#include "database/sql/member_detail.h"
#include "lease/core/lease.h"

struct starts {
    struct context *ctx;
    struct {
        const struct monitors *monitors;
        const struct sync_child *sync;
    } uses;

    struct member_start last; /* the last start's result; START_NEVER: none since this sidecar began */
    uint64_t down_since_ns;   /* when a controller last worked before the last failure; 0: no outage */
    uint64_t open_epoch;      /* of the start that has no result yet; 0: none */
    bool resumed;             /* an earlier sidecar began the start of open_epoch */
    bool promote_ran;         /* false: the last start failed before a controller could read its files */
    bool awaits_exit_status;  /* read the failed start's exit status again once the stop is confirmed */

    struct member_start failure;         /* the last failed start; a good start does not clear it */
    uint64_t opened_ns, failed_after_ns; /* when the last start began; how long the last failed start took */

    /* How the promote and the demote hook have failed, until the stop is confirmed. Empty: they have not. */
    char start_failure[DETAIL_TEXT_SIZE], stop_failure[DETAIL_TEXT_SIZE];

    uint64_t up_epoch, up_ns; /* the last sign of a working controller on any host; CLOCK_BOOTTIME */
};

/* @overdue: as for starts_record_timeout(). @origin: of the last request that this sidecar has claimed. */
void starts_apply_note(struct starts *starts, const struct lease_command *note,
                       const struct hook_run *overdue, enum action_origin origin);
/* Records a good start, and that our controller still works. Call after the core has run. */
void starts_update(struct starts *starts);
/* Records when a controller last worked on another host. Call after each read of the member table. */
void starts_observe_members(struct starts *starts);

/*
 * Records the failure, if any, of a promote or demote hook that has ended, or could not begin (@run is NULL).
 * @detail may be empty.
 */
void starts_record_hook(struct starts *starts, enum hook_kind kind, const struct hook_run *run,
                        enum hook_outcome outcome, const char *detail);

/* Records the hook that still runs at the end of its time limit. Does nothing for NULL. */
void starts_record_timeout(struct starts *starts, const struct hook_run *overdue);

/* This member leads, and its start has no result yet. */
bool starts_is_unproven(const struct starts *starts);

/* The likely mistake behind a hook that has not ended in time; NULL: none. */
const char *starts_timeout_hint(const struct starts *starts, const struct hook_run *run);

/* ---------------------------------------------------------------- accessors for other files */

static inline const struct member_start *starts_last(const struct starts *starts)
{
    return &starts->last;
}

static inline bool starts_promote_ran(const struct starts *starts)
{
    return starts->promote_ran;
}

static inline const char *starts_stop_failure(const struct starts *starts)
{
    return starts->stop_failure;
}

static inline uint64_t starts_down_since_ns(const struct starts *starts)
{
    return starts->down_since_ns;
}
