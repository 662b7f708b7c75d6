#pragma once
/* The requests of operators, which arrive through the database. */
#include <stdbool.h>
#include <stdint.h>

#include "db/client.h"

struct node;

struct requests {
    uint64_t id;               /* claimed and not finished; 0: none */
    struct rows_request asked; /* that request, as read */
    bool claiming;             /* a claim of it is under way */
    bool released;             /* the lease was released since */
    enum {
        REQUEST_CLAIMING,
        REQUEST_UNSETTLED, /* a claim may have been applied, or may still be */
        REQUEST_ACTED_ON
    } state;
    uint64_t acted_ns;                   /* when it was acted on, by hook_now_ns() */
    uint64_t told_ns;                    /* when a renewal's answer last said whether there is a request */
    bool none_left;                      /* every request that a previous sidecar claimed has an outcome */
    uint64_t hold_id;                    /* the request behind the current hold */
    char hold_reason[ROWS_TEXT_MAX + 1]; /* who asked for that hold, and why */
};

void requests_poll(void *node);
void requests_told(struct node *node, const struct client_answer *answer); /* of a write of the lease */
void requests_read(struct node *node, const struct client_answer *answer);
void requests_claimed(struct node *node, const struct client_answer *answer);
void requests_look_back(struct node *node); /* after each read of the member table */
void requests_left(struct node *node, const struct client_answer *answer);
void requests_noted(struct node *node, const struct lease_command *note);
const char *requests_hold_reason(const struct node *node, const struct lease_row *wanted);
