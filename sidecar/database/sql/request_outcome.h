#pragma once
/*
 * The outcome of a request. The table `request` stores it as a sentence for the operator, and leaders of the
 * last release write nothing else. So the phrases below are a stored format: they never change, and only
 * request_outcome_decode() looks for them. The view `requests` has the same standings. Pure. Thread: any.
 */
#include "database/sql/rows.h"

#define OUTCOME_JOB_REFUSAL      "refused: a job of a timer runs"
#define OUTCOME_NO_HOLD          "refused: there is no hold to end"
#define OUTCOME_NO_ALARM         "refused: there is no open alarm"
#define OUTCOME_UNSTORED_TEXT    "files are not stored"
#define OUTCOME_UNREHEARSED_TEXT "has failed to rehearse its claim on all its nodes"
#define OUTCOME_FORCED_TEXT      ". It was stopped by force: " /* ends an outcome, with the cause (R5.13) */

struct request_outcome {
    enum { OUTCOME_OPEN, OUTCOME_DONE, OUTCOME_REFUSED, OUTCOME_UNKNOWN } standing;
    enum {
        OUTCOME_CAUSE_OTHER,
        OUTCOME_CAUSE_JOB,         /* R37.6 */
        OUTCOME_CAUSE_UNSTORED,    /* R18.13; such a request may be done all the same */
        OUTCOME_CAUSE_UNREHEARSED, /* R36.7 */
        OUTCOME_CAUSE_NEEDLESS,    /* there was nothing to do */
    } cause;
    /* Sanitised. Each may be empty. */
    char text[ROWS_TEXT_MAX + 1];     /* the whole outcome */
    char unstored[ROWS_TEXT_MAX + 1]; /* why the files are not stored */
    char forced[ROWS_TEXT_MAX + 1];   /* why the stop needed force */
};

struct request_outcome request_outcome_decode(const char *text);

/* Is this error of write_request the refusal "the lease is free"? All its refusals have one error number. */
bool request_refusal_is_no_holder(const char *error_text);

/* Our procedures end some refusals with a query, for a user of SQL. A verb advises a verb instead. */
struct refusal_advice {
    size_t length; /* of the text before that query */
    enum { ADVISES_NOTHING, ADVISES_LEASES, ADVISES_MEMBERS } list;
};

struct refusal_advice request_refusal_advice(const char *error_text);
