#pragma once
/*
 * The data of the dashboard, as JSON: GET /status.json.
 *
 * The loop passes on what it already has: the raw member table and this member's own events. It reads
 * history, alarms and holds from the database only while the dashboard is open. The data reaches the HTTP
 * thread by atomic pointer exchange, so neither side waits. It is decoded only on request.
 */
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/lease.h"
#include "db/rows.h"
#include "http/handler.h"

struct client_answer;
struct client_event;
struct node;

#define DASHBOARD_NEWS 16

/* An answer of the database. */
struct dashboard_table {
    uint64_t at_fast_ns; /* when it came */
    struct table *table;
};

/* This member's events, newest first. The database may not have them yet. */
struct dashboard_news {
    size_t count;
    struct {
        uint64_t at_ms, epoch; /* wall time, as the history has it */
        bool alarm;
        char what[ROWS_WORD_MAX + 1], reason[ROWS_TEXT_MAX + 1];
    } list[DASHBOARD_NEWS];
};

struct dashboard {
    /* shared: the newest data that the HTTP thread has not taken yet */
    _Atomic(struct dashboard_table *) new_members, new_history;
    _Atomic(struct dashboard_news *) new_news;

    /* owned by the loop */
    bool on;      /* HTTP is enabled */
    int asked_fd; /* the HTTP thread signals a dashboard request here */
    struct dashboard_news news;

    /* owned by the HTTP thread */
    struct dashboard_table *members, *history; /* NULL: never read */
    struct dashboard_news *told;
    uint64_t asked_ns;
};

/* Loop. Without http_listen all of these do nothing. */
void dashboard_start(struct node *node);
void dashboard_end(struct node *node); /* after the HTTP thread has ended */
void dashboard_answer(struct node *node, const struct client_answer *answer); /* of members, or of history */
void dashboard_event(struct node *node, const struct client_event *event);

/* HTTP thread. */
void dashboard_reply(struct dashboard *dashboard, const struct handler_site *site, const struct view *view,
                     const struct handler_now *now, struct handler_reply *ret_reply);

/* Pure. Reads only the HTTP thread's part of @dashboard. The caller frees the result; NULL: no memory. */
char *dashboard_json(const struct dashboard *dashboard, const struct handler_site *site,
                     const struct view *view, const struct handler_now *now);
