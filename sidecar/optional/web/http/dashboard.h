#pragma once
/*
 * The data of the dashboard, as JSON: GET /status.json.
 *
 * The loop passes on what it already has: the raw member table and this member's own events. It reads
 * history, alarms and holds from the database only while the dashboard is open. The data reaches the HTTP
 * process in the double buffer, and is decoded only on request.
 */
#include "database/client/client.h"
#include "optional/web/http/double_buffer.h"
#include "optional/web/http/handler.h"

#define DASHBOARD_EVENTS_MAX   16
#define DASHBOARD_SUMMARY_PATH "/summary.json"

struct dashboard_table {
    uint64_t read_at_fast_ns; /* when it was read; 0: never */
    struct table table;
};

struct dashboard_event {
    uint64_t at_ms, epoch; /* wall time, as the history has it */
    bool alarm;
    char what[ROWS_WORD_MAX + 1], origin[ROWS_WORD_MAX + 1], reason[ROWS_TEXT_MAX + 1];
};

/* This member's events, newest first. The database may not have them yet. */
struct dashboard_events {
    size_t count;
    struct dashboard_event list[DASHBOARD_EVENTS_MAX];
};

struct dashboard {
    struct dashboard_table members, history, handovers;
    struct sightings sightings;
    struct dashboard_events own_events;
};

/* A table in the double buffer. Rows that do not fit are left out. */
struct dashboard_packed_table {
    uint64_t read_at_fast_ns;
    size_t rows, columns;
    char
        cells[BUFFER_PART_MAX - 3 * sizeof(uint64_t)]; /* each: its size (int32_t; -1: NULL), its text, NUL */
};

/* What the HTTP process has read from the double buffer. It begins as zero. */
struct dashboard_reader {
    struct dashboard data; /* its tables point into the packed ones */
    struct dashboard_packed_table members, history, handovers;
    uint64_t versions[BUFFER_PARTS];
    uint64_t history_requested_ns;
};

/* For the sidecar's loop. These do nothing if @buffer or @table is NULL. */
void dashboard_post_table(struct double_buffer *buffer, enum double_buffer_part part,
                          const struct table *table, uint64_t now_fast_ns);
void dashboard_post_event(struct double_buffer *buffer, struct dashboard_events *events,
                          const struct statement_event *event);

/* For the HTTP process, on each request. True: the sidecar should read the history now. */
bool dashboard_claim_history_read(struct dashboard_reader *reader);

/* For the HTTP process. False: no reply yet, because the history is being read (for at most a second). */
bool dashboard_reply(struct dashboard_reader *reader, const struct double_buffer *buffer,
                     const struct view *view, const struct view_now *now, struct handler_reply *ret_reply);

/* For the overview: the same without the history, so it causes no query. */
void dashboard_reply_summary(struct dashboard_reader *reader, const struct double_buffer *buffer,
                             const struct view *view, const struct view_now *now,
                             struct handler_reply *ret_reply);

/* Pure. Returns a new reference. */
json_t *dashboard_json(const struct dashboard *dashboard, const struct view *view,
                       const struct view_now *now);
