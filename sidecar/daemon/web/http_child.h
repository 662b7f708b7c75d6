#pragma once
/*
 * Starts the HTTP process, and starts it again when it has ended. Also starts a relay when `galera-lease web`
 * connects. These processes parse what any client sends, so nothing here trusts them or waits for them. Their
 * messages to us can only cause a log line, a heartbeat or a read of the history, each at a limited rate.
 */
#include <stdint.h>

#include "daemon/child_process.h"
#include "daemon/context.h"
#include "optional/web/http/double_buffer.h"

struct keypair_reader;

struct http_child {
    struct context *ctx;
    struct {
        struct errors *errors;
        const struct guardian_link *guardian;
    } uses;

    struct double_buffer *double_buffer; /* NULL: HTTP is off */
    struct double_buffer *mapped;        /* the same buffer; it stays mapped while HTTP is off */
    int buffer_fd, page_fd;              /* read-only: that buffer; the guardian's page */
    struct keypair_reader *keypair;

    struct child_process process;
    bool serves;
    uint64_t started_ns, restart_ns;
    unsigned pause_s;                     /* before the next start */
    unsigned report_count, outcome_count; /* messages from the process in this second */
    int outcome;                          /* of the process's last try to serve: 0 or -errno */
    bool gaps_logged;

    struct child_process relay; /* for galera-lease web (relay_protocol.h) */
    int relay_listen_fd;
    bool has_had_relay;

    uint64_t history_read_ns; /* when the history was last read for the dashboard */
};

/* With http_listen, creates the shared memory (double buffer) through which the process gets our status. */
void http_child_init(struct http_child *http_child);
/* Starts the process if it is due. Call once a second, after the status was written to the buffer. */
void http_child_supervise(struct http_child *http_child);
/* Ends the process. The next one starts with the new options. */
void http_child_reload(struct http_child *http_child);
void http_child_end(struct http_child *http_child);

/* Passes the result of a read to the dashboard. */
void http_child_post_table(struct http_child *http_child, enum double_buffer_part part,
                           const struct client_answer *answer);

/* The HTTP port to publish in the member table; 0: HTTP is not served. */
uint16_t http_child_port(const struct http_child *http_child);

/* ---------------------------------------------------------------- accessors for other files */

static inline struct double_buffer *http_child_buffer(const struct http_child *child)
{
    return child->double_buffer;
}
