#pragma once
/*
 * Delays new connections to an endpoint after a failed handshake or login.
 *
 * A server blocks a host, with all its applications, after max_connect_errors (100) failed handshakes in a
 * row. So the pause doubles up to an hour: 37 tries on the first day, then 24 a day. A refused login does not
 * count towards that limit. Its pause doubles up to 8 s, and commands ignore it. A server that is down,
 * silent or full causes no pause.
 *
 * Each endpoint's pauses are in a *record*, a file in run_dir. The sidecar's connections, later runs of the
 * sidecar, and commands all share it. A process that cannot write the record still obeys it. No process waits
 * for another one: a race between two costs one more try.
 *
 * Rehearsals have records of their own, so they pause no real connection (R36.5). No takeover waits for them,
 * so their pauses are longer: up to a day for a handshake, and up to an hour for a refused password. A real
 * login of that account, also by a command, ends those pauses if it succeeds.
 *
 * A reload, or a change of a TLS or password file, allows one try at once. Only a success resets the pause.
 *
 * Thread: any but the loop's.
 */
#include <stdint.h>

#include "database/link/worker.h"

enum backoff_kind {
    BACKOFF_HANDSHAKE,
    BACKOFF_LOGIN,
    BACKOFF_KINDS,
    BACKOFF_NONE = BACKOFF_KINDS,
};

struct backoff_attempt {
    uint64_t files_hash[BACKOFF_KINDS]; /* identifies the versions of the TLS and password files */
    uint32_t failures[BACKOFF_KINDS];   /* the counts before this attempt */
};

/* False: do not connect; @result repeats the last error. True: connect, then call backoff_record_result(). */
bool backoff_try_begin(const struct worker_config *config, uint64_t now_ns,
                       struct backoff_attempt *ret_attempt, struct worker_result *result);

/*
 * Records a try: a failure starts a pause, and a success clears all. @failed: BACKOFF_NONE after a success,
 * or after an error that needs no pause.
 */
void backoff_record_result(const struct worker_config *config, uint64_t now_ns,
                           const struct backoff_attempt *attempt, enum backoff_kind failed,
                           const struct worker_result *result);

/*
 * Ends this endpoint's pause. Call it only when a connection that had logged in is lost: the server may be
 * restarting with a new certificate.
 */
void backoff_allow_one_try(const struct worker_config *config);

/* Ends the current pauses of all endpoints. */
void backoff_end_all_pauses(const char *run_dir);
