#pragma once
/*
 * Runs the promote, demote and check hooks for the core, one at a time.
 *
 * Extra hooks are the user's additions: they run before the promote hook, and after the demote hook.
 */
#include <stdint.h>

#include "controller/hook/hook.h"
#include "daemon/context.h"
#include "daemon/controller/quick_check.h"
#include "lease/core/lease.h"

/* The exit codes that a check hook must use, as text for messages. */
#define CHECK_EXIT_CODES_TEXT "exit code 0: the controller runs; 3: nothing of it is left"

struct hooks {
    struct context *ctx;
    struct {
        struct controller_watch *controller;
        struct escapes *escapes;
        struct floating_ips *floating_ips;
        const struct guardian_link *guardian;
        const struct key *key;
        const struct once *once;
        struct own_address *own_address;
        const struct requests *requests;
        struct starts *starts;
        struct stops *stops;
        struct timers *timers;
        struct unit_watch *unit_watch;
    } uses;

    uint32_t id; /* the core's number of the running hook; 0: none runs */
    enum lease_hook kind;
    struct hook_run run;
    uint64_t until_fast_ns; /* when its time limit ends, on the clock of lease.now.fast_ns */
    int end_fd, out_fd;
    bool killing_leftovers; /* the check said "stopped", and the remaining processes are being killed */
    int bad_check_code;     /* the last check's exit code if that was neither 0 nor 3; else 0 */
    char last_line[256];    /* the last line that the shipped promote hook for units printed */

    bool extra_hooks_done;   /* the extra hooks succeeded in the last demote, and no start has followed */
    bool extra_hooks_missed; /* a reload has added extra hooks since the controller's start */

    bool start_waits;         /* the promote hook is delayed: see hooks_continue() */
    uint32_t waiting_stop_id; /* id of a check whose "stopped" waits for the floating IPs to go; 0: none */

    struct quick_check quick_check;
    bool check_works;                      /* the check hook's last answer was "running" or "stopped" */
    bool quick_check_running;              /* the hook runs only if the quick check cannot tell */
    struct lease_command deferred_command; /* the hook that waits for a quick check, or in start_waits */
    unsigned follower_checks;
};

void hooks_init(struct hooks *hooks);
void hooks_reload(struct hooks *hooks);
void hooks_start(struct hooks *hooks, const struct lease_command *command);
void hooks_kill(struct hooks *hooks, uint32_t id);
/*
 * Continues a start or a stop that waits for the floating IPs, or a start that waits for a read of the
 * requests (R12.2), of the timers (R37.2) or of its key (R38.6).
 */
void hooks_continue(struct hooks *hooks);

/*
 * Extends the running hook's time limit if the core has extended it, as it does while database writes stall
 * (R15).
 */
void hooks_sync_budget(struct hooks *h);

/* ---------------------------------------------------------------- accessors for other files */

static inline int hooks_bad_check_code(const struct hooks *hooks)
{
    return hooks->bad_check_code;
}

static inline bool hooks_start_waits(const struct hooks *hooks)
{
    return hooks->start_waits;
}

static inline bool hooks_extra_hooks_missed(const struct hooks *hooks)
{
    return hooks->extra_hooks_missed;
}

/* The promote or demote hook that still runs at the end of its time limit; NULL: none. */
static inline const struct hook_run *hooks_overdue_run(const struct hooks *hooks)
{
    bool runs = hooks->id != 0 && hooks->kind != LEASE_HOOK_CHECK && !hooks->start_waits;

    return runs && hooks->ctx->lease->now.fast_ns >= hooks->until_fast_ns ? &hooks->run : NULL;
}
