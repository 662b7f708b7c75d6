#include "daemon/status/errors.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "daemon/status/stall_status.h"
#include "database/link/answer.h"
#include "database/link/remedy.h"
#include "database/link/worker.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/log.h"
#include "util/utf8.h"

#define ERROR_REPEAT_NS (30 * LEASE_NS_PER_S)

/* The status shows this error, with its time, until the next error replaces it. */
void errors_set_last(struct errors *e, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(e->last, sizeof e->last, format, args);
    utf8_sanitise(e->last);
    va_end(args);
    e->last_at_s = (int64_t)time(NULL);
}

static bool throttle(struct errors *e, const char *text, uint64_t repeat_ns)
{
    uint64_t now = clocks_boot_ns();
    unsigned oldest = 0;

    for (unsigned i = 0; i < ERRORS_RECENT_MAX; i++) {
        if (strcmp(e->recent[i].text, text) == 0 && now - e->recent[i].at_ns < repeat_ns)
            return true;
        if (e->recent[i].at_ns < e->recent[oldest].at_ns)
            oldest = i;
    }
    snprintf(e->recent[oldest].text, sizeof e->recent[oldest].text, "%s", text);
    e->recent[oldest].at_ns = now;
    return false;
}

bool errors_throttle(struct errors *e, const char *text)
{
    return throttle(e, text, ERROR_REPEAT_NS);
}

/*
 * Should the last error be logged? In a write stall every write times out, so timeouts are logged less often.
 * They are not logged at all while the leader keeps its lease through the stall (R15): that case has its own
 * log lines.
 */
static bool admit_to_log(struct errors *e)
{
    bool timeout = stall_status_is_stall_error(e->database_code);
    bool long_stall =
        e->ctx->clocks.fast_ns - stall_status_written_fast_ns(e->uses.stall_status) > ERROR_REPEAT_NS;

    if (timeout && lease_stalled(e->ctx->lease))
        return false;
    return !throttle(e, e->last, timeout && long_stall ? STALL_LOG_REPEAT_NS : ERROR_REPEAT_NS);
}

/* Each login fails until init has run, so this is logged seldom, and not for each endpoint. */
static void log_old_schema(struct errors *e, const struct client_answer *a)
{
    if (!throttle(e, a->text, STALL_LOG_REPEAT_NS))
        log_error("schema",
                  "This sidecar cannot use the database schema. It keeps running, but does not lead",
                  advise("Run {init} on one host. This member then joins by itself"),
                  "lease=%s endpoint=%s why=%s", e->ctx->config->name, a->endpoint, LOG_QUOTE(a->text));
}

/* Early in a load, the lease can still be read. So only a write proves that such a load is over. */
static bool shows_open_lease(const struct errors *e, const struct client_answer *a)
{
    if (a->kind == CLIENT_READ)
        return a->outcome == LEASE_RESULT_NO_ROW ||
               (a->outcome == LEASE_RESULT_OK && e->load_code == WORKER_ERROR_RESTORED);
    return (a->kind == CLIENT_WRITE || a->statement.is_heartbeat) &&
           (a->outcome == LEASE_RESULT_OK || a->outcome == LEASE_RESULT_MISMATCH);
}

/* Logs the begin of a load, its end, and the reopening of the lease, once each. */
static void track_load(struct errors *e, const struct client_answer *a)
{
    unsigned code = answer_closed_by_load(a->error) ? a->error : shows_open_lease(e, a) ? 0 : e->load_code;

    if (code == e->load_code)
        return;
    e->load_code = code;
    e->ctx->status_due = true;
    if (code == 0) {
        e->ctx->heartbeat_due = true;
        log_info("reopened", "The load of a dump no longer closes the lease", NULL, "lease=%s",
                 e->ctx->config->name);
        return;
    }
    log_error(code == WORKER_ERROR_LOADING ? "loading" : "restored",
              code == WORKER_ERROR_LOADING ? "A dump is being loaded. No member can renew or take the lease"
                                           : "A dump has set the lease back. No member can renew or take it",
              remedy_for(code), "lease=%s endpoint=%s", e->ctx->config->name,
              a->endpoint ? a->endpoint : "-");
}

void errors_report_if_failed(struct errors *e, const struct client_answer *a)
{
    track_load(e, a);
    if (a->error == 0 || answer_closed_by_load(a->error))
        return;
    e->database_code = a->error;
    e->database_stage = a->stage;
    errors_set_last(e, "%s: %u %s", a->endpoint ? a->endpoint : "", a->error, a->text ? a->text : "");
    if (a->error == WORKER_ERROR_OLD_SCHEMA)
        log_old_schema(e, a);
    else if (admit_to_log(e))
        log_warning("database", "A database statement failed", NULL,
                    "lease=%s endpoint=%s error=%u text=%s answer=%s", e->ctx->config->name,
                    a->endpoint ? a->endpoint : "-", a->error, LOG_QUOTE(a->text ? a->text : ""),
                    lease_result_name(a->outcome));
}

const char *errors_database_remedy(const struct errors *errors)
{
    return remedy_at(errors->database_stage, errors->database_code);
}

void errors_report_timeout(struct errors *e, const char *endpoint, enum answer_stage stage)
{
    if (!endpoint)
        return;
    e->database_code = CR_SERVER_LOST;
    e->database_stage = stage;
    errors_set_last(e, "%s: no answer in time", endpoint);
    if (admit_to_log(e))
        log_warning("database", "The endpoint is silent. Trying another one", NULL,
                    "lease=%s endpoint=%s error=0 text=\"no answer in time\"", e->ctx->config->name,
                    endpoint);
}
