#pragma once
/* The name and the key of the command of `galera-lease run -- COMMAND` (R38.6, R40). */
#include <time.h>

#include "controller/once.h"

#define RUN_JOB_WAIT_MAX_S (UINT64_C(7) * 86400) /* for a period: its key is stored for at least so long */

/*
 * The name of the program, and a digest of all @words, such as "make-report#3fa2c1d0". The arguments stay out
 * of the database, because they may hold a password.
 */
void run_job_name(char *const *words, char ret[ONCE_NAME_SIZE]);

/* The key of the command @name for the period of @length_s that has the time @at, in this host's zone. */
struct once_key run_job_period_key(const char *name, uint64_t length_s, time_t at);
