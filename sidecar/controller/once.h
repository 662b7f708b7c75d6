#pragma once
/*
 * What the processes of `galera-lease run -- COMMAND` tell each other (R38).
 *
 *     front ── sidecar ─┬─ guardian
 *                       └─ outer supervisor ── supervisor ── runner ── command
 *
 * The user has started the *front*. It, the runner (controller/guardian/runner.h) and the command belong to
 * the user's process group. The others have sessions of their own.
 */
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>

#include "controller/proc/parked.h"
#include "util/problem.h"

#define ONCE_NAME_SIZE 256

/* Takes the lease. */
#define ONCE_NESTED_MESSAGE                                                                                  \
    "this is inside a command that holds the lease %s, so it would wait for ever\n"                          \
    "run the inner command directly, or under another lease"

/* From the runner to the sidecar, on the socket of the parked launcher. */
struct once_report {
    enum {
        ONCE_BEGINS, /* it comes before the fork. So without it, nothing was started */
        ONCE_RUNS,
        ONCE_ENDS,
        ONCE_CANNOT_RUN, /* in place of the last two */
    } kind;
    int status;         /* of the last two, as from waitpid() */
    bool has_leftovers; /* processes that the command has started still run */
};

/* From the front to the runner, through a pipe: the front has got a signal. */
struct once_signal {
    int number;
    uint64_t at_ns;
};

enum once_end {
    ONCE_END_NOT_STARTED,
    ONCE_END_GAVE_UP,   /* --no-wait or --timeout */
    ONCE_END_ELSEWHERE, /* the key has had its run; the status is that run's */
    ONCE_END_UNKNOWN,   /* the same, but that run has no status */
    ONCE_END_OWN,       /* the command has ended by itself */
    ONCE_END_STOPPED,   /* it has ended after its stop had begun */
    ONCE_END_KILLED,    /* it was started, and has not reported an end */
};

/* From the sidecar to the front, in shared memory. Only the atomics may be read while the sidecar lives. */
struct once_outcome {
    _Atomic enum once_end end;
    atomic_bool is_launched; /* from now on, the front's signals are for the command */
    int status;              /* as from waitpid() */
    uint64_t signalled_ns;   /* when a signal to the sidecar began the stop; 0: none did */
    struct problem cause;    /* may be empty */
};

struct once_key {
    char name[ONCE_NAME_SIZE]; /* empty: the command has no key */
    uint64_t period;           /* of --once-per; else 0 */
    uint32_t keep_s;           /* with a period: for how long the key is stored */
};

/* From the front to the sidecar. Times are CLOCK_BOOTTIME. */
struct once_job {
    char name[ONCE_NAME_SIZE]; /* in the table of the runs */
    struct once_key key;
    uint64_t give_up_ns; /* UINT64_MAX: never */
    bool has_timeout;    /* give_up_ns also limits the wait for the database */
    bool is_watched;     /* by a person at a terminal */
    struct parked launcher;
    struct once_outcome *outcome;
};
