#pragma once
/* The lease and its members, read from the most current endpoint. No read waits for a stalled node. */
#include "cli/cli.h"
#include "cli/listing.h"
#include "doctor/local_status.h"

struct snapshot {
    struct blocking *db; /* open, for further reads on the same node */
    struct lease_row row;
    struct rows_member *members;
    size_t count;
    struct freshness freshness;
};

/* @snapshot must be zeroed. Returns CLI_OK, or an exit code after a line on stderr. */
int snapshot_read(const struct cli_options *options, const struct config *config, struct snapshot *snapshot);
void snapshot_deinit(struct snapshot *snapshot);

/* Borrows from both arguments. */
struct listing snapshot_listing(const struct snapshot *snapshot, const struct config *config);

/* The report of a snapshot, and what its facts point to. It is too large for the stack. */
struct snapshot_report {
    struct lease_facts facts;
    struct lease_summary summary;
    struct files_summary files;
    struct blocking_error obstacle;
    struct local_status local;
    struct lease_report report;
};

/* Reads the other facts. Returns as snapshot_read() does. The connection may be unusable afterwards. */
int snapshot_make_report(const struct snapshot *snapshot, const struct config *config,
                         struct snapshot_report *ret);
