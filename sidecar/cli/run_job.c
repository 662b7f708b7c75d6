#include "cli/run_job.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "util/hash.h"
#include "util/utf8.h"

#define HOUR_S         3600
#define DAY_S          86400
#define FIRST_MONDAY_S (INT64_C(4) * DAY_S) /* 1970-01-05 */

void run_job_name(char *const *words, char ret[ONCE_NAME_SIZE])
{
    uint64_t digest = HASH_INIT;
    char program[64];

    utf8_copy(program, sizeof program, basename(words[0]));
    for (char *const *word = words; *word; word++)
        digest = hash_bytes(digest, *word, strlen(*word) + 1);
    snprintf(ret, ONCE_NAME_SIZE, "%s#%08" PRIx32, program, (uint32_t)(digest ^ digest >> 32));
}

/*
 * Periods of up to a day count from local midnight, and longer ones from a Monday. When the clocks go back,
 * an hour comes twice. Its short periods are new ones, as they are for cron, so UTC names them. A longer
 * period only lasts longer, so local time names it.
 */
struct once_key run_job_period_key(const char *name, uint64_t length_s, time_t at)
{
    struct once_key key = {.keep_s = (uint32_t)(length_s + HOUR_S + 2 * RUN_JOB_WAIT_MAX_S)};
    struct tm tm = {};

    localtime_r(&at, &tm);
    int64_t local_s = at + tm.tm_gmtoff, length = (int64_t)length_s;
    int64_t elapsed_s = length > DAY_S ? (local_s - FIRST_MONDAY_S) % length : local_s % DAY_S % length;

    key.period = (uint64_t)((length > HOUR_S ? local_s : at) - elapsed_s) ?: 1;
    snprintf(key.name, sizeof key.name, "%.200s/%" PRIu64 "s", name, length_s);
    return key;
}
