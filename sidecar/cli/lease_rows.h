#pragma once
/* The lease and its members, read from the most current endpoint. No read waits for a stalled node. */
#include "cli/inspect/local_status.h"
#include "cli/listing.h"
#include "cli/session.h"

struct lease_rows {

    struct lease_row row;
    struct member_rows members;
    struct freshness freshness;
};

/* Leaves the session connected to that endpoint. Returns CLI_OK, or an exit code after a line on stderr. */
int lease_rows_read(struct session *session, struct lease_rows *rows);
void lease_rows_deinit(struct lease_rows *rows);

/* Borrows from both arguments. */
struct listing lease_rows_listing(const struct lease_rows *rows, const struct config *config);

/* The report of these rows, and what its facts point to. It is too large for the stack. */
struct lease_rows_report {
    struct lease_facts facts;
    struct lease_summary summary;
    struct sync_summary files;
    struct blocking_error obstacle;
    struct local_status local;
    struct lease_report report;
};

/* Reads the other facts. Returns as lease_rows_read() does. The connection may be unusable afterwards. */
int lease_rows_make_report(struct session *session, const struct lease_rows *rows,
                           struct lease_rows_report *ret);

/* Reads all that `list` shows, and passes it to @show with that verb's exit @code. False from it: a failure.
 */
typedef bool (*lease_rows_show_fn)(const struct listing *listing, int code, void *context);
int lease_rows_show(struct session *session, lease_rows_show_fn show, void *context);
