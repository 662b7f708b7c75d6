#include "daemon/status/errors.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "daemon/sidecar.h"
#include "database/link/answer.h"
#include "database/link/worker.h"
#include "util/clocks.h"
#include "util/log.h"
#include "util/utf8.h"

#define ERROR_REPEAT_NS (30 * LEASE_NS_PER_S)

/* The status shows this error and its time until the next error. */
void errors_set_last(struct node *n, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(n->errors.last, sizeof n->errors.last, format, args);
    utf8_sanitise(n->errors.last);
    va_end(args);
    n->errors.last_at_s = (int64_t)time(NULL);
}

static bool throttle(struct node *n, const char *text, uint64_t repeat_ns)
{
    uint64_t now = clocks_boot_ns();
    unsigned oldest = 0;

    for (unsigned i = 0; i < ERRORS_RECENT_MAX; i++) {
        if (strcmp(n->errors.recent[i].text, text) == 0 && now - n->errors.recent[i].at_ns < repeat_ns)
            return true;
        if (n->errors.recent[i].at_ns < n->errors.recent[oldest].at_ns)
            oldest = i;
    }
    snprintf(n->errors.recent[oldest].text, sizeof n->errors.recent[oldest].text, "%s", text);
    n->errors.recent[oldest].at_ns = now;
    return false;
}

bool errors_throttle(struct node *n, const char *text)
{
    return throttle(n, text, ERROR_REPEAT_NS);
}

/* In a stall every write times out. With pulses, the stall has its own log lines. */
static bool admit_to_log(struct node *n)
{
    bool timeout = stall_status_is_stall_error(n->errors.database_code);
    bool long_stall = n->clocks.fast_ns - n->stall_status.written_fast_ns > ERROR_REPEAT_NS;

    if (timeout && lease_stalled(&n->lease))
        return false;
    return !throttle(n, n->errors.last, timeout && long_stall ? STALL_LOG_REPEAT_NS : ERROR_REPEAT_NS);
}

void errors_report_if_failed(struct node *n, const struct client_answer *a)
{
    if (a->error == 0)
        return;
    n->errors.database_code = a->error;
    errors_set_last(n, "%s: %u %s", a->endpoint ? a->endpoint : "", a->error, a->text ? a->text : "");
    if (admit_to_log(n))
        log_warning("database", "A database statement failed", NULL,
                    "lease=%s endpoint=%s error=%u text=%s answer=%s", n->config->name,
                    a->endpoint ? a->endpoint : "-", a->error, LOG_QUOTE(a->text ? a->text : ""),
                    lease_result_name(a->outcome));
}

void errors_report_timeout(struct node *n, const char *endpoint)
{
    if (!endpoint)
        return;
    n->errors.database_code = CR_SERVER_LOST;
    errors_set_last(n, "%s: no answer in time", endpoint);
    if (admit_to_log(n))
        log_warning("database", "The endpoint is silent. Trying another one", NULL,
                    "lease=%s endpoint=%s error=0 text=\"no answer in time\"", n->config->name, endpoint);
}
