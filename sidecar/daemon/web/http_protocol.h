#pragma once
/*
 * The protocol between the sidecar (http_child.c) and its HTTP process (http_main.c). The HTTP process is the
 * sidecar's own program under another name, so both are always of the same build.
 */
#include <stdint.h>

#define HTTP_PROGRAM       "galera-lease-http"
#define HTTP_RELAY_PROGRAM "galera-lease-relay" /* relay_protocol.h */

/* The descriptors of the HTTP process. The first three are /dev/null. */
enum {
    HTTP_BUFFER_FD = 3, /* shared memory with the sidecar's status, read-only */
    HTTP_PAGE_FD,       /* shared memory that shows whether the controller is being killed, read-only */
    HTTP_REPORT_FD,     /* a socket for sending struct http_report to the sidecar */
    HTTP_RELAY_FD,      /* only for a relay: its connection */
};

enum http_report_kind {
    HTTP_REPORT_OUTCOME,      /* value 0: the server runs, or has loaded a renewed certificate; else -errno */
    HTTP_REPORT_CONFINE_GAPS, /* the value says what the sandbox lacks: enum confine_gap */
    HTTP_REPORT_VIEWER,       /* the dashboard is open, and needs the history */
};

/* The only thing that the sidecar reads from the HTTP process. */
struct http_report {
    uint32_t kind;
    int32_t value;
};

/* The first step of a child that serves HTTP. */
void http_detach(const char *name);

/* The main() of each. */
[[noreturn]] void http_main(void);
[[noreturn]] void http_relay_main(void);
