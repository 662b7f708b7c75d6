#pragma once
/*
 * The data of the dashboard, as JSON: GET /status.json.
 *
 * The loop passes on what it already has: the raw member table and this member's own events. It reads
 * history, alarms and holds from the database only while the dashboard is open. The data reaches the HTTP
 * process on the board, and is decoded only on request.
 */
#include <stdbool.h>
#include <stdint.h>

#include "core/lease.h"
#include "db/rows.h"
#include "http/double_buffer.h"
#include "http/handler.h"

struct client_answer;
struct client_event;
struct node;

#define DASHBOARD_EVENTS_MAX 16

/* An answer of the database. */
struct dashboard_table {
    uint64_t at_fast_ns; /* when it came */
    struct table *table;
};

/* This member's events, newest first. The database may not have them yet. */
struct dashboard_events {
    size_t count;
    struct {
        uint64_t at_ms, epoch; /* wall time, as the history has it */
        bool alarm;
        char what[ROWS_WORD_MAX + 1], reason[ROWS_TEXT_MAX + 1];
    } list[DASHBOARD_EVENTS_MAX];
};

struct dashboard {
    const struct dashboard_table *members, *history; /* NULL: never read */
    const struct dashboard_events *own_events;
};

/* A table on the board. Rows that do not fit are left out. */
struct dashboard_packed {
    uint64_t at_fast_ns;
    size_t rows, columns;
    char
        cells[BUFFER_PART_MAX - 3 * sizeof(uint64_t)]; /* each: its size (int32_t; -1: NULL), its text, NUL */
};

/* What the HTTP process has taken from the board. It begins as zero. */
struct dashboard_reader {
    struct dashboard_copy {
        uint64_t version;
        struct dashboard_packed packed;
        struct table table; /* points into packed */
        struct dashboard_table part;
    } members, history;
    struct dashboard_events own_events;
    uint64_t own_events_version, queried_ns;
};

/* The sidecar's loop. Without http_listen these do nothing. */
void dashboard_post_table(struct node *node,
                          const struct client_answer *answer); /* of members, or of history */
void dashboard_post_event(struct node *node, const struct client_event *event);

/* The HTTP process, for each request. True: ask the sidecar for the history now. */
bool dashboard_wants_history(struct dashboard_reader *reader);

/* The HTTP process. False: no reply yet, because the history is being read. That lasts a second at most. */
bool dashboard_reply(struct dashboard_reader *reader, const struct double_buffer *double_buffer,
                     const struct handler_site *site, const struct view *view, const struct view_now *now,
                     struct handler_reply *ret_reply);

/* Pure. The caller frees the result; NULL: no memory. */
char *dashboard_json(const struct dashboard *dashboard, const struct handler_site *site,
                     const struct view *view, const struct view_now *now);
