#pragma once
/* Keeps the last error for the status, and keeps repeated errors out of the log. */
#include <stdint.h>

#include "daemon/context.h"
#include "database/client/client.h"

#define ERRORS_RECENT_MAX 16
#define ERRORS_TEXT_SIZE  256

struct errors {
    struct context *ctx;
    struct {
        const struct stall_status *stall_status;
    } uses;

    char last[ERRORS_TEXT_SIZE];
    int64_t last_at_s;      /* seconds since 1970; 0: there was none */
    unsigned database_code; /* of the last database error */
    enum answer_stage database_stage;
    unsigned load_code; /* the error with which the load of a dump has closed the lease; 0: it is open */
    struct {
        char text[ERRORS_TEXT_SIZE];
        uint64_t at_ns;
    } recent[ERRORS_RECENT_MAX];
};

[[gnu::format(printf, 2, 3)]] void errors_set_last(struct errors *errors, const char *format, ...);
bool errors_throttle(struct errors *errors, const char *text); /* true: a repeat; false: log it now */
void errors_report_if_failed(struct errors *errors, const struct client_answer *answer);
/* Reports that @endpoint did not answer in time. Does nothing for NULL. */
void errors_report_timeout(struct errors *errors, const char *endpoint, enum answer_stage stage);
const char *errors_database_remedy(const struct errors *errors); /* for the last one; may be NULL */

/* ---------------------------------------------------------------- accessors for other files */

static inline const char *errors_last(const struct errors *errors)
{
    return errors->last;
}

static inline int64_t errors_last_at_s(const struct errors *errors)
{
    return errors->last_at_s;
}

static inline unsigned errors_load_code(const struct errors *errors)
{
    return errors->load_code;
}
