#pragma once
/*
 * File sync (R18) in the simulated world. The protocol and the retention are real. Only the profile `files`
 * has this state.
 *
 * Each file is a synced path of its own, and one chunk. Each write gives it a version that is new in the
 * whole world. A manifest is one more chunk.
 */
#include "optional/files/protocol.h"
#include "optional/files/retention.h"
#include "world.h"

#define FILES          3
#define ALL_FILES      ((1u << FILES) - 1)
#define VERSIONS_MAX   8192
#define SNAPSHOTS_MAX  32
#define CHUNKS_MAX     192
#define CHUNK_DAMAGED  (UINT64_C(1) << 62)
#define STORES_MAX     (2 * HISTORY_MAX)
#define FILE_STMTS_MAX 64

struct tree {
    uint32_t version[FILES]; /* 0: a manifest lacks this path */
};

struct snapshot {
    uint64_t number, stored_s;
    struct tree tree;
    bool torn;
};

/* The head, and what only the checkers know about it. */
struct head_row {
    enum sync_head_state state;
    struct sync_head head;
    uint64_t disk, generation; /* of the writer */
};

struct report_row {
    enum sync_preference preference;
    struct sync_position record;
};

/* The files' tables at one entry of the total order. It never changes. */
struct file_store {
    uint64_t token;
    bool closed;
    struct head_row row;
    struct sync_restore restore;
    struct sync_starts starts;
    struct report_row reports[HOSTS_MAX];
    unsigned snapshot_count, chunk_count;
    struct snapshot snapshots[SNAPSHOTS_MAX]; /* the newest first */
    uint64_t chunks[CHUNKS_MAX];
};

enum file_stmt_kind { STMT_PLAIN, STMT_CAUSAL, STMT_GUARDED, STMT_REPORT, STMT_START };

struct file_stmt {
    bool used, ok, broken;
    enum file_stmt_kind kind;
    unsigned host, node;
    uint32_t serial;
    uint64_t instance, view, give_up_at;
    struct write_set seen; /* by a read */
    uint64_t epoch, old_token;
    bool seeds, moves_head;
    struct file_store wanted; /* of a report or a start: only that row */
};

/* A rollback or a copy takes all of it. */
struct file_disk {
    uint64_t id;         /* a copy or a new installation gets another one */
    uint64_t generation; /* rises with each change of the tree */
    struct tree tree, known, staged;
    bool backed_up, half_applied;
    struct sync_record record;
    struct sync_seed seed;
    uint64_t seed_at;
    struct tree baseline; /* as optional/files/disk/edits.c */
    uint64_t baseline_tag;
    bool chosen; /* for the checkers: edited, trusted or stored since the last apply */
};

struct file_worker {
    bool alive, busy, waits_for_answer;
    uint32_t wake, serial;
    struct sync_protocol protocol;
    struct sync_step step;
    struct sync_outcome outcome;
    unsigned phase, steps_in_a_row;
    uint64_t published_at, causal_read_at;

    /* what waits to be passed on */
    struct lease_sync_order orders[8];
    unsigned order_count;
    bool changed, push_asked, seed_asked;

    unsigned node;
    uint64_t connection;
    struct file_store read, seen; /* at the last READ, with its own writes; at the last statement */
    struct tree loaded, scanned;
    uint32_t newest_at_start; /* version */
    uint64_t scanned_generation;
    uint64_t resend[FILES + 1]; /* damaged chunks */
    bool watches;
    char preferred[LEASE_PREFERRED_MAX][LEASE_NAME_MAX + 1];
};

struct file_report {
    bool fit, push_fails, ok, corrected;
    uint32_t id;
    char preferred[LEASE_PREFERRED_MAX][LEASE_NAME_MAX + 1];
};

/* What the checkers remember of a host. */
struct file_facts {
    bool scanned_package; /* the last scan came after a package's stop */
    uint64_t prepared_at, flush_at, push_at;
    struct file_store final; /* when its start began */
    struct file_disk before;
    bool ran_last, restore_failed;
    bool must_flush; /* a controller has run under this lease, and no flush has ended since */
    bool check_good, health_good;
    uint64_t trusted_epoch;
};

struct file_host {
    bool package_stopped; /* the flag file in run_dir (R25) */
    unsigned configured;  /* one bit for each path */
    struct file_disk disk, image;
    struct file_worker worker;
    struct file_report report, accepted;
    struct lease_sync_order order;
    struct file_facts facts;
};

struct file_version {
    uint64_t disk;      /* whose controller wrote it */
    uint64_t stored_in; /* the entry of the total order; 0: none that survives */
    bool recorded;      /* its host has saved that */
    bool backed_up;
    bool typo; /* each start on it fails */
};

enum file_drill { DRILL_STORE, DRILL_REST, DRILL_CHANGE, DRILL_RECOVER, DRILL_OVER };

/* The last drill: a typo, a restart, and a correction. */
struct typo_drill {
    enum { TYPO_NONE, TYPO_MADE, TYPO_FAILS, TYPO_CORRECTED, TYPO_RUNS, TYPO_OVER } step;
    unsigned host, failed; /* that is edited; a bit for each one whose start has failed */
    unsigned other_starts; /* since the correction */
    uint32_t version;
    uint64_t due_at;
    struct tree expected;
};

struct files {
    struct file_host hosts[HOSTS_MAX];
    uint32_t newest; /* version */
    struct file_version versions[VERSIONS_MAX];
    struct file_stmt stmts[FILE_STMTS_MAX];
    struct head_row old_head; /* for a replay */
    uint64_t disturbed_at;    /* the last loss, edit or operator's write */
    uint64_t lost_at, written_at, other_start_at[HOSTS_MAX];
    uint64_t last_writer, last_runner; /* disks */
    bool seed_may_be_lost;
    enum file_drill drill;
    uint64_t drill_at;
    uint64_t healthy_at; /* since then the same controller leads, and is known to be healthy */
    struct tree expected;
    struct typo_drill typo;
};

static inline struct file_host *files_of(const struct world *w, const struct host *h)
{
    return &w->files->hosts[h->index];
}

static inline const struct file_store *files_head(const struct world *w)
{
    return database_head(w)->files;
}

static inline struct sync_id tree_root(const struct tree *tree)
{
    struct sync_id root = {{0}};

    memcpy(root.bytes, tree, sizeof *tree);
    return root;
}

static inline struct tree tree_of(const struct sync_id *root)
{
    struct tree tree;

    memcpy(&tree, root->bytes, sizeof tree);
    return tree;
}

static inline unsigned tree_paths(const struct tree *tree)
{
    unsigned paths = 0;

    for (unsigned i = 0; i < FILES; i++)
        paths |= (unsigned)(tree->version[i] != 0) << i;
    return paths;
}

/* Does @disk have all of @manifest? */
static inline bool tree_has(const struct tree *disk, const struct tree *manifest)
{
    for (unsigned i = 0; i < FILES; i++)
        if (manifest->version[i] != 0 && manifest->version[i] != disk->version[i])
            return false;
    return true;
}

/* Chunk FILES is the manifest. 0: none. */
static inline uint64_t tree_chunk(const struct tree *t, unsigned i)
{
    if (i < FILES)
        return t->version[i];
    return UINT64_C(1) << 63 | (uint64_t)t->version[0] << 40 | (uint64_t)t->version[1] << 20 | t->version[2];
}

#define TREE_FORMAT  "%u/%u/%u"
#define TREE_ARGS(t) (t).version[0], (t).version[1], (t).version[2]

/* files_store.c */
int store_find_chunk(const struct file_store *s, uint64_t chunk);
bool store_chunk_sound(const struct file_store *s, uint64_t chunk);
bool store_has_tree(const struct file_store *s, const struct tree *tree, bool sound);
const struct snapshot *store_find_snapshot(const struct file_store *s, uint64_t number);
void store_append(struct world *w, const struct file_store *s, bool syncs);
struct file_stmt *store_send(struct world *w, struct host *h, enum file_stmt_kind kind);
void store_on_arrival(struct world *w, struct file_stmt *s);
void store_on_order(struct world *w, struct file_stmt *s);

/* files_worker.c */
void worker_start(struct world *w, struct host *h);
void worker_wake_in(struct world *w, struct host *h, uint64_t delay);
void worker_notify(struct world *w, struct host *h);

/* files_steps.c. True: the step has ended. */
bool steps_continue(struct world *w, struct host *h);
void steps_on_answer(struct world *w, struct host *h, const struct file_stmt *s);

/* files_fault.c */
void files_write(struct world *w, struct host *h);
uint32_t files_write_one(struct world *w, struct host *h, unsigned file);

/* files_edits.c */
bool edits_inject(struct world *w, struct host *h, bool typo);
void edits_find(struct world *w, struct host *h, const struct tree *head);

/* files_check.c */
void files_check_order(struct world *w, struct host *h, const struct lease_sync_order *order);
void files_check_apply(struct world *w, struct host *h, unsigned file);
void files_check_step(struct world *w, struct host *h, const struct sync_step *step);
void files_check_commit(struct world *w, const struct file_stmt *s);
void files_check_flushed(struct world *w, struct host *h);
bool files_check_stored(struct world *w, const struct host *leader, uint64_t limit_at);
