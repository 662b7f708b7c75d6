#include "database/facts/reason.h"

#include <string.h>

#include "util/macro.h"
#include "util/wordlist.h"

static const char *const explanations[LEASE_REASONS] = {
    [LEASE_REASON_START] = "its sidecar was launched",
    [LEASE_REASON_RESUME] = "it kept the lease through a restart of its sidecar",
    [LEASE_REASON_FREE] = "it took the free lease",
    [LEASE_REASON_EXPIRED] = "it took over an expired lease",
    [LEASE_REASON_STEP_DOWN] = "an operator asked it to give up the lease",
    [LEASE_REASON_SWITCHOVER] = "an operator chose another leader",
    [LEASE_REASON_SHUTDOWN] = "its sidecar was told to end",
    [LEASE_REASON_DEADLINE] = "it could not renew the lease in time",
    [LEASE_REASON_LOST] = "the lease is free, or another member has it",
    [LEASE_REASON_CLONE] = "a second sidecar uses the same state",
    [LEASE_REASON_ROW_MISSING] = "the row of the lease is gone",
    [LEASE_REASON_REGRESSION] = "the database lost commits",
    [LEASE_REASON_HIGHER_EPOCH] = "a member remembers a higher epoch",
    [LEASE_REASON_PROMOTE_FAILED] = "the promote hook failed or timed out",
    [LEASE_REASON_UNVERIFIED] = "the new epoch did not reach its database node in time",
    [LEASE_REASON_UNHEALTHY] = "the controller died or failed its checks",
    [LEASE_REASON_GUARDIAN] = "the guardian died repeatedly or fenced the controller",
    [LEASE_REASON_ROGUE] = "a controller ran on it without the lease",
    [LEASE_REASON_HOLD] = "an operator began or ended a hold",
    [LEASE_REASON_DUPLICATE] = "another sidecar has the same name",
    [LEASE_REASON_ADOPT] = "it adopted the running controller",
    [LEASE_REASON_RESTART] = "an operator or the host asked for a restart of the controller",
    [LEASE_REASON_SYNC] = "the controller's files could not be applied or stored",
    [LEASE_REASON_ADDRESS] = "the leader had lost a floating IP, or the network of one",
    [LEASE_REASON_TRACKED_UNIT] = "a tracked unit was down on the leader",
};

const char *reason_explain(enum lease_reason reason)
{
    return (unsigned)reason < LEASE_REASONS && explanations[reason] ? explanations[reason] : "";
}

const char *reason_origin_label(enum action_origin origin)
{
    return origin == ORIGIN_FAILBACK ? " (failback)" : origin == ORIGIN_DRILL ? " (drill)" : "";
}

/*
 * Does @reason have the label of @origin, such as " (drill)", right before its first ": "? The rest is free
 * text, which could contain the label by chance.
 */
static bool has_label(const char *reason, enum action_origin origin)
{
    const char *label = reason_origin_label(origin), *found = strstr(reason, label);

    return found && found + strlen(label) == strstr(reason, ": ");
}

/* Recognises a failback by its text, because the oldest stored events lack the label " (failback)". */
static bool is_unlabelled_failback(const char *reason)
{
    static const char prefix[] = ": " ACTION_FAILBACK_PREFIX;
    const char *text = strstr(reason, ": ");

    return text && starts_with(text, prefix) &&
           strcmp(strchrnul(text + strlen(prefix), ' '), ACTION_FAILBACK_SUFFIX) == 0;
}

/* An event that an earlier release has stored may have no @origin. Then the text of @reason decides. */
static bool has_origin(const char *reason, const char *origin, enum action_origin wanted)
{
    if (origin[0])
        return strcmp(origin, action_origin_names[wanted]) == 0;
    return has_label(reason, wanted) || (wanted == ORIGIN_FAILBACK && is_unlabelled_failback(reason));
}

const char *reason_explain_row(const char *reason, const char *who, const char *origin)
{
    size_t length = strcspn(reason, ",:");

    if (who[0] == '\0' && has_origin(reason, origin, ORIGIN_DRILL))
        return starts_with(reason, "restart") ? "a drill tested the fence" : "a drill moved the controller";
    if (who[0] == '\0' && has_origin(reason, origin, ORIGIN_FAILBACK))
        return "a preferred member asked for the lease";
    for (enum lease_reason r = 0; r < LEASE_REASONS && who[0] == '\0'; r++)
        if (strlen(lease_reason_name(r)) == length && strncmp(reason, lease_reason_name(r), length) == 0)
            return reason_explain(r);
    return "";
}

struct event_words reason_describe_event(const char *what, const char *reason, const char *who,
                                         const char *origin)
{
    static const char *const restarts[LEASE_REASONS] = {
        [LEASE_REASON_UNHEALTHY] = "its last run had died or failed its checks",
        [LEASE_REASON_SYNC] = "the files of its last run could not be stored",
    };
    struct event_words words = {what, reason, reason_explain_row(reason, who, origin)};

    if (strcmp(what, "stopped") == 0 && strcmp(reason, lease_reason_name(LEASE_REASON_START)) == 0)
        words.what = REASON_LAUNCHED;
    for (enum lease_reason r = 0; r < LEASE_REASONS; r++)
        if (restarts[r] && strcmp(reason, lease_reason_name(r)) == 0 &&
            wordlist_has("promoting leading starting started", what))
            words = (struct event_words){what, "restarted", restarts[r]};
    return words;
}
