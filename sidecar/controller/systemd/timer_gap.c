#include "controller/systemd/timer_gap.h"

#include <inttypes.h>
#include <string.h>
#include <time.h>

#include "util/format.h"
#include "util/macro.h"
#include "util/subprocess.h"

#define ANALYZE_TIMEOUT_MS 2000
#define SPEC_SIZE          512

/* ---------------------------------------------------------------- the decision */

/* A time that cannot be computed counts as one that has passed. */
static struct timer_span find_span(uint64_t after_ms, uint64_t until_ms, timer_next_fn next,
                                   const void *calendar)
{
    uint64_t first_ms = after_ms < until_ms ? next(calendar, after_ms) : TIMER_NEVER;

    if (first_ms > until_ms)
        return (struct timer_span){};
    if (first_ms == 0)
        return (struct timer_span){after_ms, until_ms};
    return (struct timer_span){first_ms, next(calendar, first_ms) > until_ms ? first_ms : until_ms};
}

void timer_gap_close(struct timer_run *run, uint64_t now_ms, timer_next_fn next, const void *calendar)
{
    /* systemd ignores a stamp in the future. A host whose clock is ahead may have recorded such a time. */
    uint64_t covered_ms = min_u64(run->covered_ms, now_ms);
    uint64_t quiet_ms = min_u64(max_u64(run->quiet_ms, covered_ms), now_ms);

    run->unknown = find_span(covered_ms, quiet_ms, next, calendar);
    run->missed = find_span(quiet_ms, now_ms, next, calendar);
    run->makes_up = run->makes_up && run->persistent;
    if (run->missed.first_ms != 0 && !run->makes_up)
        run->covered_ms = now_ms;
    else
        run->covered_ms = run->unknown.first_ms != 0 ? quiet_ms : covered_ms;
}

/* ---------------------------------------------------------------- the calendar */

/* It prints the time in this host's zone, and then in UTC if that differs. */
static uint64_t parse_next(const char *output)
{
    const char *line = strstr(output, "(in UTC): ") ?: strstr(output, "Next elapse: ");
    const char *time = line ? strchr(line, ':') + 2 : "";
    struct tm tm = {};

    if (starts_with(time, "never"))
        return TIMER_NEVER;
    const char *rest = strptime(time, "%a %Y-%m-%d %H:%M:%S", &tm);

    return rest && starts_with(rest, " UTC") ? (uint64_t)timegm(&tm) * 1000 : 0;
}

uint64_t timer_gap_ask_systemd(const void *calendar, uint64_t after_ms)
{
    const char *base = FORMAT(64, "--base-time=@%" PRIu64 ".%03" PRIu64, after_ms / 1000, after_ms % 1000);
    uint64_t first_ms = TIMER_NEVER;
    char output[2 * SPEC_SIZE + 512];

    /* Each line is "OnCalendar EXPRESSION". */
    for (const char *line = calendar; *line; line += strcspn(line, "\n"), line += *line == '\n') {
        const char *spec = line + strcspn(line, " \n");
        const char *const argv[] = {"systemd-analyze", "calendar", base,
                                    FORMAT(SPEC_SIZE, "%.*s", (int)strcspn(spec + 1, "\n"), spec + 1), NULL};

        if (*spec != ' ' ||
            subprocess_run(argv, SUBPROCESS_STDOUT(output, sizeof output, ANALYZE_TIMEOUT_MS)) != 0)
            return 0;
        first_ms = min_u64(first_ms, parse_next(output));
    }
    return first_ms;
}
