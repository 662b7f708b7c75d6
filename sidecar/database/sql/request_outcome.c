#include "database/sql/request_outcome.h"

#include "util/macro.h"
#include "util/utf8.h"

/* Ends @text where @phrase begins, and returns what followed it. NULL: it has no such phrase. */
static const char *split_at(char *text, const char *phrase)
{
    char *at = strstr(text, phrase);

    if (!at)
        return NULL;
    *at = '\0';
    return at + strlen(phrase);
}

struct request_outcome request_outcome_decode(const char *text)
{
    struct request_outcome o = {.standing = !text[0]                       ? OUTCOME_OPEN
                                            : starts_with(text, "done")    ? OUTCOME_DONE
                                            : starts_with(text, "unknown") ? OUTCOME_UNKNOWN
                                                                           : OUTCOME_REFUSED};
    char rest[sizeof o.text];

    utf8_copy(o.text, sizeof o.text, text);
    strcpy(rest, o.text);
    strcpy(o.forced, split_at(rest, OUTCOME_FORCED_TEXT) ?: "");
    const char *unstored = split_at(rest, OUTCOME_UNSTORED_TEXT);

    if (unstored) {
        o.cause = OUTCOME_CAUSE_UNSTORED;
        strcpy(o.unstored, unstored + strspn(unstored, ".: "));
    } else if (strcmp(rest, OUTCOME_JOB_REFUSAL) == 0) {
        o.cause = OUTCOME_CAUSE_JOB;
    } else if (strcmp(rest, OUTCOME_NO_HOLD) == 0 || strcmp(rest, OUTCOME_NO_ALARM) == 0) {
        o.cause = OUTCOME_CAUSE_NEEDLESS;
    } else if (o.standing == OUTCOME_REFUSED && strstr(rest, OUTCOME_UNREHEARSED_TEXT)) {
        o.cause = OUTCOME_CAUSE_UNREHEARSED;
    }
    return o;
}

bool request_refusal_is_no_holder(const char *error_text)
{
    return strstr(error_text, ": nobody holds the lease ");
}

struct refusal_advice request_refusal_advice(const char *error_text)
{
    const char *query = strstr(error_text, "; SELECT ");

    if (!query)
        return (struct refusal_advice){strlen(error_text), ADVISES_NOTHING};
    return (struct refusal_advice){(size_t)(query - error_text),
                                   strstr(query, ".controllers") ? ADVISES_MEMBERS : ADVISES_LEASES};
}
