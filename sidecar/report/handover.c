#include "report/handover.h"

#include <stdio.h>
#include <string.h>

#include "database/facts/reason.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"
#include "util/wordlist.h"

/* Texts for the causes of a handover. A cause that is not listed goes to reason_explain_row(). */
static const struct {
    const char *cause, *text;
    bool follows_name; /* the text is printed after the old leader's name */
} causes[] = {
    {"expired", "was lost: it stopped renewing the lease", true},
    {"deadline", "could not renew the lease in time", true},
    {"sidecar-died", "lost its sidecar, so the guardian stopped the controller", true},
    {"sigterm", "lost its sidecar, so the guardian stopped the controller", true},
    {"ordered", "stopped its controller by force", true},
    {"shutdown", "shut down, or its sidecar was stopped", true},
    {"release", "was declared stopped by an operator", true},
    {"switchover", "switchover"},
    {"step-down", "step-down"},
    {"drill", "drill"},
    {"failback", "failback to a preferred member"},
    {"stop", "the lease was stopped, and started again"},
    {"free", "the lease was free"},
    {"adopt", "the running controller was adopted"},
};

static bool is_true(const struct table *t, size_t row, enum handover_column column)
{
    return strcmp(table_text(t, row, column), "1") == 0;
}

const char *handover_format_span(uint64_t ms, bool estimated, char ret[HANDOVER_SPAN_SIZE])
{
    const char *about = estimated ? "about " : "";
    double s = (double)ms / 1000;

    if (s >= 7200)
        return format_text(ret, HANDOVER_SPAN_SIZE, "%s%.1f h", about, s / 3600);
    if (s >= 120)
        return format_text(ret, HANDOVER_SPAN_SIZE, "%s%.0f min", about, s / 60);
    return format_text(ret, HANDOVER_SPAN_SIZE, "%s%.*f s", about, (s < 1) + !estimated, s);
}

static void describe_cause(const char *cause, const char *from, char ret[HANDOVER_TEXT_SIZE])
{
    const char *name = from[0] ? from : "the last leader", *explanation = reason_explain_row(cause, "", "");

    snprintf(ret, HANDOVER_TEXT_SIZE, "on %s, %s", name, explanation[0] ? explanation : cause);
    for (size_t i = 0; i < ARRAY_SIZE(causes); i++)
        if (strcmp(cause, causes[i].cause) == 0)
            snprintf(ret, HANDOVER_TEXT_SIZE, "%s%s%s", causes[i].follows_name ? name : "",
                     causes[i].follows_name ? " " : "", causes[i].text);
}

static void describe_files(const struct table *t, size_t row, char ret[HANDOVER_TEXT_SIZE])
{
    const char *state = table_text(t, row, HANDOVER_FILES), *note = table_text(t, row, HANDOVER_FILES_NOTE);
    char span[HANDOVER_SPAN_SIZE];
    uint64_t age_ms;

    if (strcmp(state, "recent") != 0)
        snprintf(ret, HANDOVER_TEXT_SIZE, "%s", state); /* for old files, @note gives the age */
    else if (table_u64(t, row, HANDOVER_FILES_AGE_MS, &age_ms))
        snprintf(ret, HANDOVER_TEXT_SIZE, "%s old; the last seconds of changes on %s may be missing",
                 handover_format_span(age_ms, true, span), table_text(t, row, HANDOVER_FROM));
    else
        snprintf(ret, HANDOVER_TEXT_SIZE, "of unknown age; the last changes on %s may be missing",
                 table_text(t, row, HANDOVER_FROM));
    if (state[0] && note[0])
        strbuf_append_or_cut(ret, HANDOVER_TEXT_SIZE, ". %s", note);
}

static void describe_stop(const struct table *t, size_t row, char ret[HANDOVER_TEXT_SIZE])
{
    const char *force = table_text(t, row, HANDOVER_FORCED_STOP),
               *late = table_text(t, row, HANDOVER_LATE_FENCE);

    snprintf(ret, HANDOVER_TEXT_SIZE, "%s%s%s%s%s", force[0] ? "by force: " : "", force,
             force[0] && late[0] ? "; " : "", late[0] ? "too late: " : "", late);
    utf8_sanitise(ret);
}

void handover_describe(const struct table *t, size_t row, struct handover_text *ret)
{
    const char *from = table_text(t, row, HANDOVER_FROM), *reason = table_text(t, row, HANDOVER_REASON),
               *login = table_text(t, row, HANDOVER_LOGIN);
    uint64_t down_ms, lost_ms;

    utf8_copy(ret->at, sizeof ret->at, table_text(t, row, HANDOVER_AT));
    utf8_copy(ret->from, sizeof ret->from, from[0] ? from : "-");
    utf8_copy(ret->to, sizeof ret->to, table_text(t, row, HANDOVER_TO));
    if (table_u64(t, row, HANDOVER_DOWNTIME_MS, &down_ms))
        handover_format_span(down_ms, is_true(t, row, HANDOVER_DOWNTIME_ESTIMATED), ret->downtime);
    else
        strcpy(ret->downtime, from[0] ? "unknown" : "-");
    describe_cause(table_text(t, row, HANDOVER_CAUSE), from, ret->why);
    if (reason[0])
        strbuf_append_or_cut(ret->why, sizeof ret->why, ": %s", reason);
    if (table_u64(t, row, HANDOVER_NO_QUORUM_MS, &lost_ms))
        strbuf_append_or_cut(ret->why, sizeof ret->why,
                             "; for %s of the downtime %s reached no database quorum",
                             handover_format_span(lost_ms, true, (char[HANDOVER_SPAN_SIZE]){""}), ret->to);
    snprintf(ret->asked_by, sizeof ret->asked_by, "%s%s%s", login, login[0] ? " as " : "",
             table_text(t, row, HANDOVER_WHO));
    describe_stop(t, row, ret->stop);
    describe_files(t, row, ret->files);
    utf8_sanitise(ret->why);
    utf8_sanitise(ret->asked_by);
    utf8_sanitise(ret->files);
}

bool handover_is_failover(const struct table *t, size_t row)
{
    return table_text(t, row, HANDOVER_FROM)[0] &&
           !wordlist_has("switchover step-down drill failback stop shutdown restart free adopt",
                         table_text(t, row, HANDOVER_CAUSE));
}

void handover_sentence(const struct table *t, size_t row, char *buf, size_t size)
{
    const char *from = table_text(t, row, HANDOVER_FROM);
    struct handover_text text;

    handover_describe(t, row, &text);
    snprintf(buf, size, "%s leads %s%s", text.to,
             !from[0]                     ? "now"
             : strcmp(from, text.to) == 0 ? "again"
                                          : "in place of ",
             from[0] && strcmp(from, text.to) != 0 ? text.from : "");
    if (table_cell(t, row, HANDOVER_DOWNTIME_MS))
        strbuf_append_or_cut(buf, size, ", after a downtime of %s", text.downtime);
    strbuf_append_or_cut(buf, size, ". Why: %s%s%s", text.why, text.asked_by[0] ? "; asked by " : "",
                         text.asked_by);
    utf8_sanitise(buf);
}

static json_t *cell_json(const struct table *t, size_t row, enum handover_column column)
{
    char text[HANDOVER_TEXT_SIZE];
    uint64_t number;

    if (column == HANDOVER_EPOCH || column == HANDOVER_DOWNTIME_MS || column == HANDOVER_FILES_AGE_MS ||
        column == HANDOVER_NO_QUORUM_MS)
        return table_u64(t, row, column, &number) ? json_integer((json_int_t)number) : json_null();
    if (column == HANDOVER_DOWNTIME_ESTIMATED || column == HANDOVER_FILES_AGE_ESTIMATED)
        return json_boolean(is_true(t, row, column));
    utf8_copy(text, sizeof text, table_text(t, row, column));
    return table_cell(t, row, column) ? json_string(text) : json_null();
}

json_t *handover_json(const struct table *t, size_t row)
{
    static const char *const keys[HANDOVER_COLUMNS] = {
        [HANDOVER_AT] = "at",
        [HANDOVER_EPOCH] = "epoch",
        [HANDOVER_FROM] = "from_member",
        [HANDOVER_TO] = "to_member",
        [HANDOVER_CAUSE] = "cause",
        [HANDOVER_REASON] = "reason",
        [HANDOVER_WHO] = "who",
        [HANDOVER_LOGIN] = "login",
        [HANDOVER_DOWNTIME_MS] = "downtime_ms",
        [HANDOVER_DOWNTIME_ESTIMATED] = "downtime_estimated",
        [HANDOVER_FILES] = "files",
        [HANDOVER_FILES_AGE_MS] = "files_age_ms",
        [HANDOVER_FILES_AGE_ESTIMATED] = "files_age_estimated",
        [HANDOVER_FILES_NOTE] = "files_note",
        [HANDOVER_FORCED_STOP] = "forced_stop",
        [HANDOVER_LATE_FENCE] = "late_fence",
        [HANDOVER_NO_QUORUM_MS] = "no_quorum_ms",
    };
    json_t *object = json_object();
    struct handover_text text;

    for (enum handover_column column = 0; column < HANDOVER_COLUMNS; column++)
        json_object_set_new(object, keys[column], cell_json(t, row, column));
    handover_describe(t, row, &text);
    json_object_set_new(object, "text",
                        json_pack("{s:s, s:s, s:s, s:s, s:s}", "why", text.why, "asked_by", text.asked_by,
                                  "downtime", text.downtime, "files", text.files, "stop", text.stop));
    return object;
}
