#pragma once
/*
 * The state of the synced files (R18), for `list`, `check` and the dashboard. Nothing here is authenticated,
 * so it serves only displays. An old snapshot is healthy: what a failover loses are the unstored changes.
 * All but files_summary_read() is pure. Thread: any.
 */
#include "db/sql/rows.h"

#define FILES_SUMMARY_TEXT_SIZE 512

/* A usual push ends much sooner. */
#define FILES_SUMMARY_LATE_MS 10000

/* An owner reports only the changes that have waited for this long. */
#define FILES_SUMMARY_USUAL_MS 3000

#define FILES_SUMMARY_SEED_REMEDY "run galera-lease files seed on the host that has the right files"
#define FILES_SUMMARY_JOIN_REMEDY "copy /etc/galera-lease from the leader, and run galera-lease enable"

enum files_mode {
    FILES_UNKNOWN,  /* not read, or neither the lease nor this host syncs */
    FILES_UNSEEDED, /* nothing was ever stored */
    FILES_ON,
    FILES_OFF,
};

/* What a member says about its files. Texts are sanitised. */
struct files_member {
    char name[LEASE_NAME_MAX + 1];
    bool unstored;
    uint64_t unstored_ms;
    char problem[ROWS_TEXT_MAX + 1], remedy[ROWS_TEXT_MAX + 1]; /* empty: none */
};

/* What file sync costs. The view `files` explains the columns. */
struct files_usage {
    bool known; /* a schema before revision 13 has only table_bytes */
    uint64_t table_bytes, bytes_per_day, rate_percent;
    bool has_directories;
    uint64_t directories;
};

struct files_summary {
    enum files_mode mode;
    uint64_t snapshot, proven; /* 0: none */
    uint64_t age_ms, files, bytes;
    bool torn, restore_asked;
    char owner[LEASE_NAME_MAX + 1];
    struct files_usage usage;
    char busiest[ROWS_TEXT_MAX + 1]; /* empty: none, or the reader has no key. HTTP never gets it */
    size_t member_count;             /* only those with a problem or with unstored changes */
    struct files_member members[LEASE_MEMBERS_MAX];
};

/* Takes the answer to FILES_USAGE_SQL, or NULL. Leaves table_bytes alone. */
void files_usage_decode(const struct table *table, struct files_usage *usage);

/* Adds @member, or replaces the entry with its name. */
void files_summary_set_member(struct files_summary *summary, const struct files_member *member);
const struct files_member *files_summary_find(const struct files_summary *summary, const char *name);

/* The holder or the owner, if it has unstored changes; else NULL. Other members have set theirs aside. */
const struct files_member *files_summary_unstored(const struct files_summary *summary,
                                                  const struct lease_row *row);

/* "snapshot 7, stored 3h ago: 12 file(s), 39.1 KB". Returns @ret. */
const char *files_summary_describe(const struct files_summary *summary, char ret[FILES_SUMMARY_TEXT_SIZE]);
