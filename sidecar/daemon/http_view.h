#pragma once
/*
 * The loop's side of HTTP. It fills and posts a view after every step of the core, before the commands are
 * performed. So /leader says no before a demote hook starts. Nothing here waits for the HTTP process.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "http/view.h"

struct client_answer;
struct node;

struct http_view {
    struct view view; /* as posted last */
    uint64_t answered_fast_ns;
};

/* Without http_listen all of these do nothing. */
void http_view_start(struct node *node);
void http_view_step(struct node *node);
bool http_view_answer(struct node *node, const struct client_answer *answer); /* of a lease statement */
void http_view_status(struct node *node, const char *text);
void http_view_tick(struct node *node); /* once a second */
