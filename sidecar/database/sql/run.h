#pragma once
/* The table `run`, and the views of it: the results of the jobs (R40). Pure. */
#include <stdint.h>

#include "database/sql/rows.h"
#include "database/sql/table.h"

#define RUN_JOB_SIZE  256
#define RUN_TEXT_SIZE (RUN_JOB_SIZE + 256)

enum run_outcome { RUN_RUNNING, RUN_GOOD, RUN_FAILED, RUN_KILLED, RUN_UNKNOWN };

const char *run_outcome_name(enum run_outcome outcome);

struct run {
    char job[RUN_JOB_SIZE], member[LEASE_NAME_MAX + 1];
    uint64_t epoch;
    uint64_t number;     /* rises within an epoch; 0: a command */
    uint64_t started_ms; /* wall time */
    enum run_outcome outcome;
    bool has_duration, has_status;
    uint64_t duration_ms;
    unsigned status;               /* 128 plus the number of a signal */
    char cause[ROWS_WORD_MAX + 1]; /* systemd's word for a failure that the status does not explain */
};

/* The answer is "changed" if the run is the job's first failure, or its first good run after one. */
int run_write_statement(char *buffer, size_t size, const char *lease, const struct run *run);

/* "failed with exit status 3 after 2.0s". Returns @ret. */
const char *run_describe(const struct run *run, char ret[RUN_TEXT_SIZE]);

#define RUN_MS_SQL(column) "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', " column ") DIV 1000"
#define RUN_COLUMNS_SQL                                                                                      \
    "job, member, " RUN_MS_SQL("started_at") ", duration_s * 1000 DIV 1, outcome, exit_status, cause"

/* For run_decode(), newest first. Takes the lease, an age in seconds, and a number of rows. */
#define RUNS_READ_SQL                                                                                        \
    "SELECT " RUN_COLUMNS_SQL ", epoch FROM galera_lease.runs WHERE lease = '%s' "                           \
    "AND started_at > UTC_TIMESTAMP(3) - INTERVAL %llu SECOND ORDER BY epoch DESC, started_at DESC LIMIT %u"

void run_decode(const struct table *table, size_t row, struct run *ret);

#define JOBS_MAX 32

struct job {
    struct run last;   /* its last result; before the first one, the run that is under way */
    uint64_t failures; /* in a row, and not acknowledged */
    uint64_t good_ms, running_since_ms, next_ms; /* wall times; 0: none */
    char running_on[LEASE_NAME_MAX + 1];
};

/* Those that fail come first, and then those that ran last. */
struct jobs {
    size_t count;
    struct job list[JOBS_MAX];
    size_t omitted;
};

/* For jobs_decode(). Takes the lease. */
// clang-format off
#define JOBS_READ_SQL                                                                                        \
    "SELECT " RUN_COLUMNS_SQL ", 0, failures, " RUN_MS_SQL("last_good_at") ", " RUN_MS_SQL("running_since")  \
    ", " RUN_MS_SQL("next_at") ", running_on FROM galera_lease.jobs WHERE lease = '%s' "                     \
    "ORDER BY failures > 0 DESC, COALESCE(running_since, started_at) DESC LIMIT 1000"
// clang-format on

void jobs_decode(const struct table *table, struct jobs *ret);

/* Has a row if the lease is for commands (R38.10). Takes the lease. */
#define COMMAND_LEASE_SQL "SELECT 1 FROM galera_lease.command_leases WHERE lease = '%s'"
