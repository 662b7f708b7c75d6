#pragma once
/*
 * What the sidecar (sync_child.c) and its worker for files (sync_main.c) send each other. The worker is the
 * sidecar's own program under another name, so both are always of the same build.
 *
 * The sidecar sends a struct lease_sync_order (the worker's task, and the controller's state) whenever it
 * changes. The worker sends a struct sync_report.
 */
#include "database/facts/sync_summary.h"
#include "optional/files/protocol.h"

#define SYNC_PROGRAM "galera-lease-sync"

/* The worker's descriptors. */
enum {
    SYNC_CONFIG_FD = 3, /* a struct config */
    SYNC_PAUSE_FD,
    SYNC_SOCKET_FD,
};

/* The worker sends one of these bytes to SYNC_PAUSE_FD. The sidecar answers with a struct sync_pause. */
enum { SYNC_PAUSE_BEGIN, SYNC_PAUSE_END };

/* The worker reports at least this often, unless it is blocked on the disk or the database. */
#define SYNC_REPORT_EVERY_NS (5 * LEASE_NS_PER_S)

struct sync_report {
    struct sync_status status;
    uint32_t answered_id;
    bool answered_ok;
    bool corrected; /* files were edited after a failed start, so a new start is worth trying (R24) */
    char preferred[LEASE_PREFERRED_MAX][LEASE_NAME_MAX + 1];
    struct sync_member unstored; /* the lease holder's report of unstored changes, or else the owner's */
    struct sync_usage usage;
    bool published; /* the database has this host's report of unstored changes */

    bool has_note, alarm;
    enum sync_note note;
    struct problem text;
    /*
     * For SYNC_NOTE_OLD (a start without the last leader's latest changes): how old the files are. 0 if the
     * history table has no column for that.
     */
    uint64_t files_age_ms;
};

/* The main() of SYNC_PROGRAM. */
[[noreturn]] void sync_main(void);
