/* The JSON of the dashboard. Markup in user texts is passed on: code that shows them must escape it. */
#include <stdlib.h>
#include <string.h>

#include "database/facts/reason.h"
#include "optional/web/http/dashboard.h"
#include "report/handover.h"
#include "report/member_status.h"
#include "report/takeover.h"
#include "report/view_json.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

#define EVENTS_MAX (STATEMENT_HISTORY_MAX + DASHBOARD_EVENTS_MAX)

/* Columns of statement_read_history(). */
enum { KIND, AT, MEMBER, EPOCH, WHAT, REASON, WHO, ALARM, NUMBER, ORIGIN, COLUMNS };

struct context {
    const struct dashboard *dashboard;
    size_t history_rows; /* 0 if that table has the wrong columns */
    const struct view *view;
    const struct view_now *now;
    struct rows_member *list; /* as last read, but with this member's current state */
    size_t count;
    struct freshness stall;
    struct member_context member_context;
    struct sync_summary *files; /* NULL: nothing is known */
};

/* Sanitises @text: JSON does not escape 8-bit control characters or bidirectional overrides. */
static json_t *text_json(const char *text)
{
    char clean[TABLE_CELL_MAX + 1];

    utf8_copy(clean, sizeof clean, text);
    return json_string(clean);
}

/* Seconds since then; null: never. */
static json_t *age_json(const struct context *s, uint64_t then_fast_ns)
{
    uint64_t now = s->now->clocks.fast_ns;

    if (then_fast_ns == 0)
        return json_null();
    return json_integer((json_int_t)(sub_u64(now, then_fast_ns) / LEASE_NS_PER_S));
}

/* ---------------------------------------------------------------- members */

static void decode_members(struct context *s)
{
    const struct table *t = &s->dashboard->members.table;

    s->list = calloc(t->rows + 1, sizeof *s->list);
    if (!s->list)
        return;
    s->count = rows_members_decode(t, s->list, t->rows);
    for (size_t i = 0; i < s->count; i++)
        sightings_correct_member(&s->dashboard->sightings, &s->list[i]);
    s->member_context = view_update_members(s->view, s->now, s->list, &s->count);
}

static const struct rows_member *find_member(const struct context *s, const char *name)
{
    for (size_t i = 0; i < s->count; i++)
        if (strcmp(s->list[i].member.name, name) == 0)
            return &s->list[i];
    return NULL;
}

/*
 * The promised failover time. It uses the row's TTL if that is longer than the configured one, as during a
 * hold: the operator has then asked the members to wait that long.
 */
static uint64_t failover_ms(const struct context *s)
{
    struct lease_timing t = s->view->timing;

    t.ttl_ns = max_u64(t.ttl_ns, s->view->row.ttl_ms * LEASE_NS_PER_MS);
    return lease_timing_failover_ns(&t) / LEASE_NS_PER_MS;
}

static json_t *member_json(const struct context *s, const struct rows_member *m)
{
    char page[REDIRECT_URL_MAX] = "";
    json_t *member = view_json_member(&s->member_context, m);
    const char *url = s->now->page_url
                          ?: s->view->constants.tls ? "https://{address}:{port}/"
                                                    : "http://{address}:{port}/";
    bool can_take_over = takeover_judge_standby(&s->member_context, m, failover_ms(s)) == TAKEOVER_READY;
    bool ready = can_take_over && rows_member_reason(m) == ROWS_REASON_HELD && !m->drift[0];

    if (redirect_format_url(url, m->address, m->http_port, page, sizeof page) < 0)
        page[0] = '\0';
    json_object_update_new(member, json_pack("{s:s, s:s, s:b, s:b}", "page", page, "sidecar", m->sidecar,
                                             "ready", ready, "can_take_over", can_take_over));
    return member;
}

static json_t *members_json(const struct context *s)
{
    json_t *list = json_array();

    for (size_t i = 0; i < s->count; i++)
        json_array_append_new(list, member_json(s, &s->list[i]));
    return list;
}

/* ---------------------------------------------------------------- who leads */

/* The table of the members calls it "not seen", and it has not renewed for half of that time. */
static bool is_gone(const struct context *s, const struct rows_member *holder)
{
    uint64_t unseen_ms = sub_u64(s->now->clocks.slow_ns, s->view->holder_seen_slow_ns) / LEASE_NS_PER_MS;

    return member_status_state_char(&s->member_context, holder) == '-' &&
           unseen_ms > rows_silence_ms(s->member_context.ttl_ms, &s->view->row) / 2;
}

static const char *holder_state(const struct context *s)
{
    const struct lease_row *row = &s->view->row;
    const struct rows_member *m = find_member(s, row->holder);
    /* Our own row never counts as silent: a member tracks only the renewals of other holders. */
    bool ours = strcmp(row->holder, s->view->constants.member) == 0 && s->view->role != LEASE_FOLLOWER;

    if (!ours && (view_holder_is_silent(s->view, s->now) || (m && is_gone(s, m))))
        return "silent";
    if (row->state == LEASE_ROW_HANDOVER)
        return "stopping";
    if (view_other_member_leads(s->view, s->now))
        return "leads";
    if (m && (strcmp(m->role, lease_role_name(LEASE_DEMOTING)) == 0 ||
              strcmp(m->role, lease_role_name(LEASE_FENCED)) == 0))
        return "stopping";
    return "starting";
}

/*
 * Returns "leads"; "starting" or "stopping" (the holder's controller); "silent" (the holder does not renew,
 * so another member will take the lease); "nobody"; or "unknown" (this sidecar cannot tell).
 */
static const char *lease_state(const struct context *s)
{
    if (view_is_leader(s->view, s->now))
        return "leads";
    if (view_is_stale(s->view, s->now) || view_database_is_silent(s->view, s->now))
        return "unknown";
    if (freshness_leader_unknown(&s->stall) && !view_other_member_leads(s->view, s->now))
        return "unknown";
    return s->view->row.state == LEASE_ROW_FREE ? "nobody" : holder_state(s);
}

/* ---------------------------------------------------------------- history */

static bool is_kind(const struct table *t, size_t row, const char *kind)
{
    return strcmp(table_text(t, row, KIND), kind) == 0;
}

/* @text: the columns AT to WHO, and ORIGIN. */
static json_t *event_json(const char *const text[], uint64_t epoch, bool alarm, bool stored)
{
    const struct event_words words = reason_describe_event(text[WHAT], text[REASON], text[WHO], text[ORIGIN]);

    return json_pack("{s:o, s:o, s:I, s:o, s:o, s:s, s:o, s:b, s:b, s:{s:o, s:o}}", "at", text_json(text[AT]),
                     "member", text_json(text[MEMBER]), "epoch", (json_int_t)epoch, "what",
                     text_json(text[WHAT]), "reason", text_json(text[REASON]), "explanation",
                     words.explanation, "who", text_json(text[WHO]), "alarm", alarm, "stored", stored, "text",
                     "what", text_json(words.what), "reason", text_json(words.reason));
}

static json_t *history_row_json(const struct table *t, size_t row)
{
    const char *text[COLUMNS];
    uint64_t epoch = 0;

    for (size_t column = 0; column < COLUMNS; column++)
        text[column] = table_text(t, row, column);
    table_u64(t, row, EPOCH, &epoch);
    return event_json(text, epoch, strcmp(text[ALARM], "1") == 0, true);
}

static json_t *alarms_json(const struct context *s)
{
    const struct table *t = &s->dashboard->history.table;
    json_t *list = json_array();

    for (size_t i = 0; i < s->history_rows; i++)
        if (is_kind(t, i, "alarm"))
            json_array_append_new(list, history_row_json(t, i));
    return list;
}

/* Returns JSON null if the handovers have not been read. */
static json_t *handovers_json(const struct context *s)
{
    const struct table *t = &s->dashboard->handovers.table;

    if (t->columns != HANDOVER_COLUMNS)
        return json_null();
    json_t *list = json_array();

    for (size_t i = 0; i < t->rows; i++)
        json_array_append_new(list, handover_json(t, i));
    return list;
}

struct event {
    char at[FORMAT_TIME_SIZE];
    uint64_t number;
    json_t *json; /* owned */
};

static int compare_newest_first(const void *a, const void *b)
{
    const struct event *x = a, *y = b;
    int order = strcmp(y->at, x->at);

    return order != 0 ? order : (y->number > x->number) - (y->number < x->number);
}

/*
 * Is the event in the database's history? If the read hit its row limit, an event that is older than all rows
 * counts as stored, too.
 */
static bool event_is_stored(const struct context *s, const char *at, const char *what)
{
    const struct table *t = &s->dashboard->history.table;
    bool has_older = false;

    for (size_t i = 0; i < s->history_rows; i++) {
        if (!is_kind(t, i, "event"))
            continue;
        int order = strcmp(table_text(t, i, AT), at);

        if (order == 0 && strcmp(table_text(t, i, WHAT), what) == 0 &&
            strcmp(table_text(t, i, MEMBER), s->view->constants.member) == 0)
            return true;
        has_older = has_older || order < 0;
    }
    return s->history_rows >= STATEMENT_HISTORY_MAX && !has_older;
}

/* The events in the database, plus those that this member could not write yet. */
static json_t *events_json(const struct context *s)
{
    _cleanup_(freep) struct event *list = calloc(EVENTS_MAX, sizeof *list);
    const struct table *t = &s->dashboard->history.table;
    json_t *sorted = json_array();
    size_t count = 0;

    for (size_t i = 0; list && i < s->history_rows && count < STATEMENT_HISTORY_MAX; i++) {
        if (!is_kind(t, i, "event"))
            continue;
        snprintf(list[count].at, FORMAT_TIME_SIZE, "%s", table_text(t, i, AT));
        table_u64(t, i, NUMBER, &list[count].number);
        list[count++].json = history_row_json(t, i);
    }
    for (size_t i = 0; list && i < s->dashboard->own_events.count; i++) {
        const struct dashboard_event *own = &s->dashboard->own_events.list[i];
        struct event *e = &list[count];
        const char *text[COLUMNS] = {[AT] = e->at,       [MEMBER] = s->view->constants.member,
                                     [WHAT] = own->what, [REASON] = own->reason,
                                     [WHO] = "",         [ORIGIN] = own->origin};

        format_utc_ms(own->at_ms, ' ', e->at);
        if (event_is_stored(s, e->at, own->what))
            continue;
        e->number = UINT64_MAX - i;
        e->json = event_json(text, own->epoch, own->alarm, false);
        count++;
    }
    if (list)
        qsort(list, count, sizeof *list, compare_newest_first);
    for (size_t i = 0; list && i < count; i++)
        json_array_append_new(sorted, list[i].json);
    return sorted;
}

/* The current hold. The leader knows about it at once; the reason comes from the database. */
static json_t *hold_json(const struct context *s)
{
    const struct table *t = &s->dashboard->history.table;

    for (size_t i = 0; i < s->history_rows; i++)
        if (is_kind(t, i, "lease") && table_text(t, i, WHO)[0])
            return json_pack("{s:o, s:o}", "until", text_json(table_text(t, i, WHO)), "reason",
                             text_json(table_text(t, i, REASON)));
    if (s->view->hold_left_ns == 0)
        return json_null();
    char until[FORMAT_TIME_SIZE];

    format_utc_ms(((uint64_t)s->now->wall_s + s->view->hold_left_ns / LEASE_NS_PER_S) * 1000, ' ', until);
    return json_pack("{s:s, s:s}", "until", until, "reason", "");
}

/* When the current epoch began. Empty unless the row that was read has the current epoch. */
static json_t *held_since_json(const struct context *s)
{
    const struct table *t = &s->dashboard->history.table;
    uint64_t epoch;

    for (size_t i = 0; i < s->history_rows; i++)
        if (is_kind(t, i, "lease") && table_u64(t, i, EPOCH, &epoch) && epoch == s->view->row.version.epoch)
            return text_json(table_text(t, i, AT));
    return json_string("");
}

/* ---------------------------------------------------------------- the whole object */

/* The core keeps the reason of an election after the member has stopped leading. It is not shown then. */
static const char *role_explanation(const struct view *v)
{
    bool elected = v->reason == LEASE_REASON_FREE || v->reason == LEASE_REASON_EXPIRED ||
                   v->reason == LEASE_REASON_RESUME || v->reason == LEASE_REASON_ADOPT;
    bool leads = v->role == LEASE_LEADER || v->role == LEASE_PROMOTING;

    return v->reason == LEASE_REASON_START || (elected && !leads) ? "" : reason_explain(v->reason);
}

static json_t *dashboard_object(const struct context *s)
{
    const struct view_fault *fault = view_fault(s->view, s->now);
    const char *state = lease_state(s);
    bool held = view_is_leader(s->view, s->now) || s->view->row.state != LEASE_ROW_FREE;
    char at[FORMAT_TIME_SIZE], url[REDIRECT_URL_MAX];
    json_t *root = json_object();

    format_utc_ms((uint64_t)s->now->wall_s * 1000, ' ', at);
    at[strlen("2026-01-02 03:04:05")] = '\0';
    json_object_set_new(root, "lease", json_string(s->view->constants.lease));
    json_object_set_new(root, "member", json_string(s->view->constants.member));
    json_object_set_new(root, "version", json_string(s->view->constants.version));
    json_object_set_new(root, "now", json_string(at));
    json_object_set_new(root, "has_overview", json_boolean(s->now->page_url != NULL));
    json_object_set_new(root, "state", json_string(state));
    json_object_set_new(root, "holder", json_string(held ? s->view->row.holder : ""));
    json_object_set_new(root, "epoch", json_integer((json_int_t)s->view->row.version.epoch));
    json_object_set_new(root, "since", held_since_json(s));
    json_object_set_new(
        root, "redirect",
        json_boolean(strcmp(state, "leads") == 0 &&
                     redirect_format_url(s->view->constants.redirect_template, s->view->leader_address,
                                         s->view->leader_port, url, sizeof url) == 0));
    json_object_set_new(root, "unwell", json_string(fault ? fault->text : ""));
    json_object_set_new(root, "health_code", json_string(fault ? fault->code : ""));
    json_object_set_new(root, "database_heard_s", age_json(s, s->view->db_answered_fast_ns));
    json_object_set_new(root, "members_read_s", age_json(s, s->dashboard->members.read_at_fast_ns));
    json_object_set_new(root, "history_read_s", age_json(s, s->dashboard->history.read_at_fast_ns));
    json_object_set_new(root, "members", members_json(s));
    json_object_set_new(root, "hold", hold_json(s));
    json_object_set_new(root, "stopped", json_boolean(s->view->row.stopped));
    json_object_set_new(root, "retired_by",
                        json_pack("s?", s->view->row.retired ? s->view->row.retired_by : NULL));
    json_object_set_new(root, "write_stall", view_json_write_stall(&s->stall, &s->view->row));
    if (s->files)
        json_object_set_new(root, "sync", view_json_sync(s->files, &s->view->row, s->stall.stale_ms));
    view_json_add_report(root, view_report(s->view, s->now), REPORT_FINDINGS_MAX);
    json_object_set_new(root, "alarms", alarms_json(s));
    json_object_set_new(root, "jobs", view_json_jobs(&s->view->jobs));
    json_object_set_new(root, "handovers", handovers_json(s));
    json_object_set_new(root, "events", events_json(s));
    json_object_set_new(root, "role_explanation", json_string(role_explanation(s->view)));
    json_object_set_new(root, "status", json_pack("o?", view_json_for_request(s->view, s->now)));
    return root;
}

json_t *dashboard_json(const struct dashboard *d, const struct view *v, const struct view_now *now)
{
    struct context s = {.dashboard = d, .view = v, .now = now, .stall = view_write_stall(v, now)};
    _cleanup_(freep) struct sync_summary *files = malloc(sizeof *files);

    s.history_rows = d->history.table.columns == COLUMNS ? d->history.table.rows : 0;
    decode_members(&s);
    s.files = files && view_summarise_sync(v, now, files) ? files : NULL;
    json_t *root = dashboard_object(&s);

    free(s.list);
    return root;
}
