#pragma once
/*
 * The synced files in the database (sql/70_sync.sql). Encrypts what it writes, and trusts only what it can
 * authenticate. All calls block, each statement for at most limit_ns.
 *
 * The head has a random *token*. A write of the head or of snapshots succeeds only if the token is still the
 * one that we last read or wrote, and it sets a new token. After SYNC_RETRY, call store_read() again. The
 * field `broken` says whether the connection must be replaced.
 */

#include "database/blocking/blocking.h"
#include "database/facts/sync_summary.h"
#include "database/sql/statement.h"
#include "optional/files/busiest.h"
#include "optional/files/manifest.h"
#include "optional/files/retention.h"
#include "optional/files/status.h"

/* The members' sync reports: their rows in the table file_member. */
struct store_members {
    char preferred[LEASE_PREFERRED_MAX][LEASE_NAME_MAX + 1];
    uint64_t own_digest;         /* a hash of this member's own row, for store_has_sync_report() */
    struct sync_member unstored; /* for display: the lease holder or owner, if it has unstored changes */

    /* The changes that the head's owner has reported as unstored. */
    struct store_loss {
        struct sync_member owner;
        uint64_t span_ms; /* from the oldest change to the owner's last heartbeat */
    } loss;
};

/* The caller sets the fields down to userdata. The rest begins as zero. */
struct store {
    struct blocking *db; /* opened with the option `bulk`, for long statements */
    const char *lease, *member;
    const struct seal_key *key;
    uint64_t limit_ns;
    void (*progress)(void *userdata, uint64_t done_bytes, uint64_t total_bytes); /* may be NULL */
    void *userdata;

    bool broken;
    uint64_t sent_bytes;
    struct sync_stored stored; /* as last read or written */
    uint64_t files, bytes;     /* the head's totals; not authenticated */
    struct store_members members;
    struct sync_usage usage; /* see store_read_usage() */

    uint64_t token, snapshot_count, table_bytes;
    struct chunks ids; /* all stored chunks; valid while ids_token equals token */
    uint64_t ids_token;
    struct busiest busiest;
    uint64_t busiest_epoch; /* the epoch in which `busiest` was loaded */
    struct sync_starts starts;
    uint64_t starts_epoch, starts_age; /* the epoch in which `starts` was read; the reads skipped since */
    bool lease_is_free;
};

void store_deinit(struct store *store);

enum sync_result store_read(struct store *store, bool causal, struct problem *ret_problem);

/*
 * Reads the controller's last two successful starts into store->stored.starts. Reuses the previous result if
 * the table cannot have changed; @causal forces a read. Call after store_read(), which clears that field.
 */
enum sync_result store_read_starts(struct store *store, bool causal, struct problem *ret_problem);

/* Writes @starts to the table file_start, unless a start after @epoch is recorded there. */
enum sync_result store_record_starts(struct store *store, uint64_t epoch, const struct sync_starts *starts,
                                     struct problem *ret_problem);

/* Lists the newest snapshot first. */
enum sync_result store_list_snapshots(struct store *store, struct sync_snapshot ret[SYNC_SNAPSHOTS_MAX],
                                      size_t *ret_count, struct problem *ret_problem);

/* Reads the manifests of the @list, and fills in what each has lost. Skips a damaged one. */
enum sync_result store_count_deletions(struct store *store, struct sync_snapshot *list, size_t count,
                                       struct problem *ret_problem);

struct chunk_source store_source(struct store *store);

/* Reads the ids of all stored chunks (pieces of snapshots) into store->ids, unless that list is current. */
enum sync_result store_list_chunks(struct store *store, struct problem *ret_problem);

/* Reads all chunks of @manifest. Adds those that are missing or damaged to @ret_damaged. */
enum sync_result store_verify(struct store *store, const struct manifest *manifest,
                              struct chunks *ret_damaged, struct problem *ret_problem);

/* Stores a request to restore @snapshot before the controller's next start. */
enum sync_result store_ask_restore(struct store *store, const struct sync_snapshot *snapshot,
                                   const struct sync_selection *only, struct problem *ret_problem);

/* Fills store->usage. If the view cannot be read, it succeeds, too, but leaves store->usage.known false. */
enum sync_result store_read_usage(struct store *store, struct problem *ret_problem);

/* Builds the sync report of a member with @status. The result points into @status. */
struct statement_sync_report store_make_sync_report(const struct sync_status *status,
                                                    struct sync_position record, uint64_t now_ns);

/* Does this member's row already hold @report, as of the last read? unstored_ms is not compared. */
bool store_has_sync_report(const struct store *store, const struct statement_sync_report *report);
enum sync_result store_send_sync_report(struct store *store, const struct statement_sync_report *report,
                                        struct problem *ret_problem);

/* ------------------------------------------------------------------ writes that check the epoch */

struct store_commit {
    uint64_t epoch;
    const struct sync_head *head;
    const struct manifest *manifest; /* NULL unless a new snapshot is stored */
    const struct chunks *contents;   /* the data of the manifest's chunks that store->ids lacks */
    bool seeds, ends_restore;
    uint64_t keep; /* a snapshot to keep if the commit must prune first */
};

/* Sends the chunks in small transactions. The last transaction also writes the new head. */
enum sync_result store_commit(struct store *store, const struct store_commit *commit,
                              struct problem *ret_problem);

bool store_wants_prune(const struct store *store);

/* Deletes old snapshots, and the chunks that only they need. @keep: one more snapshot to keep. */
enum sync_result store_prune(struct store *store, uint64_t epoch, uint64_t keep, struct problem *ret_problem);
