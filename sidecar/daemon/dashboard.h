#pragma once
/*
 * What the page on / shows, as JSON: GET /status.json.
 *
 * The loop hands over what it knows anyway: the answer about the members, as it was read, and this member's
 * own news. History, alarms and holds are read from the database only while somebody looks at the page. All
 * of it goes to the HTTP thread through pointers that are exchanged: neither side waits, and nothing is
 * decoded before somebody asks.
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

/* What happened here, newest first: the database may not have it yet. */
struct dashboard_news {
    size_t count;
    struct {
        uint64_t at_ms, epoch; /* wall time, as the history has it */
        bool alarm;
        char what[ROWS_WORD_MAX + 1], reason[ROWS_TEXT_MAX + 1];
    } list[DASHBOARD_NEWS];
};

struct dashboard {
    /* in between: the newest that the HTTP thread has not taken */
    _Atomic(struct dashboard_table *) new_members, new_history;
    _Atomic(struct dashboard_news *) new_news;

    /* the loop's */
    bool on;      /* there is HTTP */
    int asked_fd; /* the HTTP thread says here that somebody looks */
    struct dashboard_news news;

    /* the HTTP thread's */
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

/* Pure; of @dashboard the HTTP thread's part. NULL: no memory. To be freed. */
char *dashboard_json(const struct dashboard *dashboard, const struct handler_site *site,
                     const struct view *view, const struct handler_now *now);
