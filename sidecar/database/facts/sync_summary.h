#pragma once
/*
 * The state of the synced files (R18), for the verbs and the dashboard. Nothing here is authenticated, so it
 * is only for display. A snapshot's age is no problem by itself: a failover loses only the changes that are
 * not stored yet. Pure. Thread: any.
 */
#include "database/sql/rows.h"

#define SYNC_SUMMARY_TEXT_SIZE 512

/* Unstored changes count as late after this time. Storing them usually takes much less. */
#define SYNC_SUMMARY_LATE_MS 10000

/* The owner reports changes only once they are unstored for this long. */
#define SYNC_SUMMARY_USUAL_MS 3000

#define SYNC_SUMMARY_SEED_REMEDY "run {files seed} on the host that has the right files"
#define SYNC_SUMMARY_JOIN_REMEDY "copy /etc/galera-lease from the leader, and run {enable}"

enum sync_mode {
    SYNC_MODE_UNKNOWN,  /* not read, or file sync is on neither for the lease nor on this host */
    SYNC_MODE_UNSEEDED, /* nothing was ever stored */
    SYNC_MODE_ON,
    SYNC_MODE_OFF,
};

/* What a member says about its files. Texts are sanitised. */
struct sync_member {
    char name[LEASE_NAME_MAX + 1];
    bool unstored;
    uint64_t unstored_ms;
    char problem[ROWS_TEXT_MAX + 1], remedy[ROWS_TEXT_MAX + 1]; /* empty: none */
};

/* What file sync costs. The view `files` explains the columns. */
struct sync_usage {
    bool known; /* false: only table_bytes is valid */
    uint64_t table_bytes, bytes_per_day, rate_percent;
    bool has_directories;
    uint64_t directories;
};

struct sync_summary {
    enum sync_mode mode;
    uint64_t snapshot, proven; /* the newest, and the last that was followed by a healthy minute; 0: none */
    uint64_t age_ms, files, bytes;
    bool torn, restore_asked;
    char owner[LEASE_NAME_MAX + 1];
    struct sync_usage usage;
    /* The most written file; empty: there is none, or we lack the key to decrypt it. Never sent by HTTP. */
    char busiest[ROWS_TEXT_MAX + 1];
    size_t member_count; /* only those with a problem or with unstored changes */
    struct sync_member members[LEASE_MEMBERS_MAX];
};

/* Takes the answer to SYNC_USAGE_SQL, or NULL. Leaves table_bytes alone. */
void sync_usage_decode(const struct table *table, struct sync_usage *usage);

/* Adds @member, or replaces the entry with its name. */
void sync_summary_set_member(struct sync_summary *summary, const struct sync_member *member);
const struct sync_member *sync_summary_find(const struct sync_summary *summary, const char *name);

/*
 * Returns the holder or the owner, if it has file changes that are not in the database; else NULL. Other
 * members do not count: they put such changes into a local backup.
 */
const struct sync_member *sync_summary_unstored(const struct sync_summary *summary,
                                                const struct lease_row *row);

/* "snapshot 7, stored 3h ago: 12 file(s), 39.1 KB". Returns @ret. */
const char *sync_summary_describe(const struct sync_summary *summary, char ret[SYNC_SUMMARY_TEXT_SIZE]);
