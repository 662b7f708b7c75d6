/* Writes snapshots and the head, and prunes. The database accepts these writes only in the current epoch. */
#include <inttypes.h>
#include <poll.h>

#include "database/sql/drill.h"
#include "database/sql/node_sql.h"
#include "database/sql/sync_sql.h"
#include "optional/files/problem.h"
#include "optional/files/store_internal.h"
#include "optional/files/wire.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define MB (UINT64_C(1) << 20)
/* The bytes of chunks in one transaction. With its other rows, the transaction stays below 256 KB. */
#define BATCH_BYTES           ((size_t)240 << 10)
#define BATCH_CHUNKS          256
#define KEPT_BYTES            (192 * MB) /* a prune keeps optional snapshots up to this total size */
#define PRUNE_AT_BYTES        (224 * MB)
#define PRUNE_AT_SNAPSHOTS    64
#define FLOW_CONTROL_PAUSE_MS 100
#define FLOW_CONTROL_PAUSES   50

/* The arguments for one call of the stored procedure files_write. */
struct batch {
    struct store *store;
    uint64_t epoch;
    bool seeds, follows; /* follows: an earlier batch of this commit or prune was sent */
    size_t count, bytes;
    size_t new_size, old_size;
    uint8_t new_chunks[BATCH_BYTES], old_chunks[BATCH_CHUNKS * SYNC_ID_SIZE];
    char old_snapshots[SYNC_SNAPSHOTS_MAX * 21 + 1];
    char sql[WORKER_BULK_SQL_MAX];
};

static struct batch *batch_new(struct store *s, uint64_t epoch, bool seeds)
{
    struct batch *b = calloc(1, sizeof *b);

    if (b) {
        b->store = s;
        b->epoch = epoch;
        b->seeds = seeds;
    }
    return b;
}

/*
 * Waits while Galera's flow control is on, that is, while a slow node asks the cluster to pause. More chunks
 * would then delay the application's commits further.
 */
static enum sync_result wait_for_flow_control(struct store *s, struct problem *problem)
{
    for (unsigned i = 0; i < FLOW_CONTROL_PAUSES; i++) {
        _cleanup_(table_freep) struct table *t = NULL;
        enum sync_result r = store_run(s, false, NODE_FLOW_CONTROL_SQL, &t, problem);

        if (r != SYNC_OK || !table_equals(t, 0, 1, "true"))
            return r;
        poll(NULL, 0, FLOW_CONTROL_PAUSE_MS);
    }
    sync_describe(problem, advise("Find the slow node: {check}"), "The cluster is under flow control");
    return SYNC_RETRY;
}

static void add_bytes(struct strbuf *sql, const uint8_t *bytes, size_t size)
{
    strbuf_add(sql, "x'");
    if (!sql->overflow && 2 * size < sql->size - sql->length) { /* much faster than strbuf_add_hex() */
        format_hex(bytes, size, sql->text + sql->length);
        sql->length += 2 * size;
    }
    strbuf_add(sql, "', ");
}

static bool add_head(struct strbuf *sql, const struct store *s, const struct store_commit *c)
{
    uint8_t plain[SYNC_HEAD_MAX], sealed[SEAL_FINGERPRINT_SIZE + SYNC_HEAD_MAX + SEAL_OVERHEAD];
    size_t size = sync_head_encode(c->head, plain);

    memcpy(sealed, s->key->fingerprint, SEAL_FINGERPRINT_SIZE);
    if (!seal_close(s->key, SEAL_HEAD, NULL, plain, size, sealed + SEAL_FINGERPRINT_SIZE))
        return false;
    add_bytes(sql, sealed, SEAL_FINGERPRINT_SIZE + size + SEAL_OVERHEAD);
    strbuf_add(sql, "'%s', %" PRIu64 ", %" PRIu64 ", %d, ", s->member,
               sync_lineage_end(&c->head->lineage).number, c->head->proven, c->ends_restore);
    if (c->manifest)
        strbuf_add(sql, "%" PRIu64 ", %" PRIu64 ", %d)", c->manifest->files, c->manifest->bytes,
                   c->head->torn);
    else
        strbuf_add(sql, "NULL, NULL, NULL)");
    return true;
}

/* Sends the batch, and empties it. Also writes the head of @commit, unless @commit is NULL. */
static enum sync_result batch_send(struct batch *b, const struct store_commit *commit,
                                   struct problem *problem)
{
    struct store *s = b->store;
    struct strbuf sql;
    uint64_t token;
    enum sync_result r = store_new_token(&token, problem);

    if (r == SYNC_OK && b->follows)
        r = wait_for_flow_control(s, problem);
    if (r != SYNC_OK)
        return r;
    strbuf_init(&sql, b->sql, sizeof b->sql);
    strbuf_add(&sql, SYNC_WRITE_PREFIX, s->lease, b->epoch, s->token, token, b->seeds);
    add_bytes(&sql, b->new_chunks, b->new_size);
    add_bytes(&sql, b->old_chunks, b->old_size);
    strbuf_add(&sql, "'%s', ", b->old_snapshots);
    if (!commit)
        strbuf_add(&sql, "NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)");
    else if (!add_head(&sql, s, commit))
        return sync_no_memory(problem);

    r = store_run(s, false, b->sql, NULL, problem);
    s->sent_bytes += b->new_size;
    if (r == SYNC_OK) {
        s->ids_token = s->ids_token == s->token ? token : 0;
        s->token = token;
    }
    b->count = b->bytes = b->new_size = b->old_size = 0;
    b->old_snapshots[0] = '\0';
    b->follows = true;
    return r;
}

/*
 * Sends the batch if a chunk of @size does not fit. A chunk to delete also counts with its full size, because
 * Galera may replicate the whole deleted row.
 */
static enum sync_result batch_make_room(struct batch *b, size_t size, struct problem *problem)
{
    size_t bytes = size + SEAL_OVERHEAD + STORE_ROW_BYTES;
    bool full = b->count == BATCH_CHUNKS || (b->count > 0 && b->bytes + bytes > BATCH_BYTES);
    enum sync_result r = full ? batch_send(b, NULL, problem) : SYNC_OK;

    b->count++;
    b->bytes += bytes;
    return r;
}

/* ------------------------------------------------------------------ pruning */

/*
 * Adds the chunks of the snapshot @root to @live, the chunks to keep. Sets *@retention to RETENTION_DROP
 * instead if the snapshot is damaged, or if it is optional and @live would exceed KEPT_BYTES.
 */
static enum sync_result keep_snapshot(struct store *s, const struct sync_id *root, enum retention *retention,
                                      struct manifest *previous, struct chunks *live, struct problem *problem)
{
    _cleanup_(chunks_deinit) struct chunks needed = {};
    const struct chunk_source source = store_source(s);
    struct manifest manifest = {};
    uint64_t bytes = live->bytes + live->count * STORE_ROW_BYTES;
    enum sync_result r = manifest_load(root, &source, previous, &manifest, problem);

    if (r != SYNC_OK) {
        *retention = RETENTION_DROP;
        return r == SYNC_DAMAGED ? SYNC_OK : r;
    }
    manifest_deinit(previous);
    *previous = manifest;
    if (!manifest_list_chunks(previous, &needed))
        return sync_no_memory(problem);
    for (const struct chunk *c = NULL; (c = chunks_next(&needed, c));)
        bytes += chunks_find(live, &c->id) ? 0 : c->size + STORE_ROW_BYTES;
    if (*retention != RETENTION_KEEP && bytes > KEPT_BYTES)
        *retention = RETENTION_DROP;
    else if (!manifest_list_chunks(previous, live))
        return sync_no_memory(problem);
    return SYNC_OK;
}

/*
 * A drill tests a failover, and may kill the controller for that. Keeps the snapshot from before each such
 * kill, in case the kill has damaged the files (R33). Only the last kill can have failed the drill, so the
 * snapshots of earlier ones stay only if there is room.
 */
static enum sync_result keep_for_drills(struct store *s, const struct sync_snapshot *list, size_t count,
                                        enum retention *retention, struct problem *problem)
{
    _cleanup_(table_freep) struct table *t = NULL;
    enum sync_result r =
        store_run(s, false, FORMAT(WORKER_SQL_MAX, DRILL_ANSWERS_SQL, s->lease), &t, problem);

    for (size_t row = 0; t && count > 0 && row < t->rows; row++) {
        const char *outcome = table_text(t, row, 0);
        /*
         * A drill that is still under way has not named its snapshot yet. Keep the last consistent one before
         * the head's snapshot, which may have been stored after the drill killed the controller.
         */
        uint64_t number = outcome[0] ? drill_answer_decode(outcome).snapshot
                                     : retention_last_whole(list, count, list[0].number - 1);

        for (size_t i = 0; i < count; i++)
            if (list[i].number == number)
                retention_raise(&retention[i], row == 0 ? RETENTION_KEEP : RETENTION_IF_ROOM);
    }
    return r;
}

/* Lists the snapshots to delete in @b, and adds the chunks of the others to @live. */
static enum sync_result choose_snapshots(struct batch *b, uint64_t keep, struct chunks *live,
                                         struct problem *problem)
{
    static struct sync_snapshot list[SYNC_SNAPSHOTS_MAX];
    _cleanup_(manifest_deinit) struct manifest previous = {};
    struct store *s = b->store;
    enum retention retention[SYNC_SNAPSHOTS_MAX], of_head = RETENTION_KEEP;
    size_t count;
    enum sync_result r = store_list_snapshots(s, list, &count, problem);

    if (r == SYNC_OK)
        r = store_count_deletions(s, list, count, problem);
    if (r == SYNC_OK && s->stored.state == SYNC_HEAD_VALID) /* the head may be missing from the list */
        r = keep_snapshot(s, &s->stored.head.root, &of_head, &previous, live, problem);
    retention_choose(list, count, &s->stored, keep, retention);
    if (r == SYNC_OK)
        r = keep_for_drills(s, list, count, retention, problem);
    for (enum retention pass = RETENTION_KEEP; pass >= RETENTION_IF_ROOM; pass--)
        for (size_t i = 0; r == SYNC_OK && i < count; i++)
            if (retention[i] == pass && list[i].valid)
                r = keep_snapshot(s, &list[i].head.root, &retention[i], &previous, live, problem);
    for (size_t i = 0; r == SYNC_OK && i < count; i++)
        if (retention[i] == RETENTION_DROP)
            strbuf_append_or_cut(b->old_snapshots, sizeof b->old_snapshots, "%" PRIu64 ",", list[i].number);
    return r;
}

/*
 * Deletes the snapshots before their chunks, so that no listed snapshot ever lacks a chunk. On entry, @live
 * has the chunks of a snapshot that is about to be stored. They are kept, too.
 */
static enum sync_result prune(struct batch *b, uint64_t keep, struct chunks *live, struct problem *problem)
{
    _cleanup_(chunks_deinit) struct chunks left = {};
    struct store *s = b->store;
    enum sync_result r = store_list_chunks(s, problem);

    if (r == SYNC_OK)
        r = choose_snapshots(b, keep, live, problem);
    chunks_sort(&s->ids);
    for (const struct chunk *c = NULL; r == SYNC_OK && (c = chunks_next(&s->ids, c));) {
        if (chunks_find(live, &c->id)) {
            r = chunks_add(&left, &c->id, NULL, c->size) ? SYNC_OK : sync_no_memory(problem);
            continue;
        }
        r = batch_make_room(b, c->size, problem);
        memcpy(b->old_chunks + b->old_size, &c->id, SYNC_ID_SIZE);
        b->old_size += SYNC_ID_SIZE;
    }
    if (r == SYNC_OK && (b->count > 0 || b->old_snapshots[0]))
        r = batch_send(b, NULL, problem);
    if (r != SYNC_OK) {
        s->ids_token = 0;
        return r;
    }
    chunks_deinit(&s->ids);
    s->ids = left;
    left = (struct chunks){};
    s->snapshot_count = 0; /* unknown until the next read */
    s->table_bytes = s->ids.bytes + s->ids.count * STORE_ROW_BYTES;
    return SYNC_OK;
}

bool store_wants_prune(const struct store *s)
{
    return s->snapshot_count >= PRUNE_AT_SNAPSHOTS || s->table_bytes >= PRUNE_AT_BYTES;
}

enum sync_result store_prune(struct store *s, uint64_t epoch, uint64_t keep, struct problem *problem)
{
    _cleanup_(chunks_deinit) struct chunks live = {};
    struct batch *b = batch_new(s, epoch, false);
    enum sync_result r = b ? prune(b, keep, &live, problem) : sync_no_memory(problem);

    free(b);
    return r;
}

/* ------------------------------------------------------------------ a snapshot */

static enum sync_result add_chunk(struct batch *b, const struct chunk *c, struct problem *problem)
{
    enum sync_result r = batch_make_room(b, c->size, problem);
    struct wire w = {.data = b->new_chunks, .size = sizeof b->new_chunks, .at = b->new_size};

    if (r != SYNC_OK)
        return r;
    wire_put_bytes(&w, &c->id, SYNC_ID_SIZE);
    wire_put(&w, c->size + SEAL_OVERHEAD, 4);
    uint8_t *sealed = wire_take(&w, c->size + SEAL_OVERHEAD);

    if (!sealed || !seal_close(b->store->key, SEAL_CHUNK, &c->id, c->data, c->size, sealed) ||
        !chunks_add(&b->store->ids, &c->id, NULL, c->size))
        return sync_no_memory(problem);
    b->new_size = w.at;
    b->store->table_bytes += c->size + STORE_ROW_BYTES;
    return SYNC_OK;
}

static enum sync_result add_missing_chunks(struct batch *b, const struct store_commit *commit,
                                           const struct chunks *needed, struct problem *problem)
{
    struct store *s = b->store;
    enum sync_result r = SYNC_OK;
    uint64_t done = 0;

    for (const struct chunk *n = NULL; r == SYNC_OK && (n = chunks_next(needed, n));) {
        const struct chunk *c = chunks_find(&commit->manifest->pages, &n->id);

        if (chunks_find(&s->ids, &n->id))
            continue;
        c = c ? c : chunks_find(commit->contents, &n->id);
        if (!c || !c->data) {
            sync_describe(problem, "", "The stored chunks have changed since the files were read");
            return SYNC_RETRY;
        }
        r = add_chunk(b, c, problem);
        done += c->size;
        if (s->progress && b->follows)
            s->progress(s->userdata, done, max_u64(done, commit->contents->bytes));
    }
    return r;
}

/*
 * Loads from the database which file causes the most writes. Does so once in each epoch, because another
 * leader may have updated that value. It is only for display, so a refusal is no failure.
 */
static enum sync_result load_busiest(struct store *s, uint64_t epoch, struct problem *problem)
{
    _cleanup_(table_freep) struct table *t = NULL;

    if (s->busiest_epoch == epoch)
        return SYNC_OK;
    if (store_run(s, false, FORMAT(256, SYNC_BUSIEST_SQL, s->lease), &t, problem) == SYNC_RETRY)
        return SYNC_RETRY;
    const struct table_cell *cell = table_cell(t, 0, 0);

    if (cell)
        busiest_open(s->key, cell->data, cell->size, &s->busiest);
    s->busiest_epoch = epoch;
    return SYNC_OK;
}

/*
 * Sends the number of directories, and the file that causes the most writes, for display. They are session
 * variables, which the next call of files_write stores.
 */
static enum sync_result describe_snapshot(struct store *s, const struct manifest *m, struct problem *problem)
{
    uint8_t sealed[BUSIEST_SEALED_MAX];
    char hex[2 * sizeof sealed + 1] = "";

    format_hex(sealed, busiest_seal(&s->busiest, s->key, sealed), hex);
    return store_run(s, false, FORMAT(1024, SYNC_DESCRIBE_SQL, m->entry_count - (size_t)m->files, hex), NULL,
                     problem);
}

static enum sync_result add_snapshot(struct batch *b, const struct store_commit *commit,
                                     struct problem *problem)
{
    _cleanup_(chunks_deinit) struct chunks needed = {}, live = {};
    struct store *s = b->store;
    uint64_t new_bytes = commit->contents->bytes + commit->manifest->pages.bytes +
                         (commit->contents->count + commit->manifest->pages.count) * 2 * STORE_ROW_BYTES;
    enum sync_result r = store_list_chunks(s, problem);

    if (r == SYNC_OK && !manifest_list_chunks(commit->manifest, &needed))
        r = sync_no_memory(problem);
    if (r == SYNC_OK &&
        (s->table_bytes + new_bytes > SYNC_TABLES_MAX - MB || s->snapshot_count + 8 > SYNC_SNAPSHOTS_MAX))
        r = manifest_list_chunks(commit->manifest, &live) ? prune(b, commit->keep, &live, problem)
                                                          : sync_no_memory(problem);
    if (r == SYNC_OK)
        r = load_busiest(s, commit->epoch, problem);
    if (r != SYNC_OK)
        return r;
    /* The bytes that `files seed` stores count for no file, because they do not come from changes. */
    if (!commit->seeds)
        busiest_count(&s->busiest, commit->manifest, &s->ids, commit->head->stored_s);
    chunks_sort(&needed);
    r = add_missing_chunks(b, commit, &needed, problem);
    return r == SYNC_OK ? describe_snapshot(s, commit->manifest, problem) : r;
}

enum sync_result store_commit(struct store *s, const struct store_commit *commit, struct problem *problem)
{
    struct batch *b = batch_new(s, commit->epoch, commit->seeds);
    enum sync_result r = SYNC_OK;

    if (!b)
        return sync_no_memory(problem);
    if (commit->manifest)
        r = add_snapshot(b, commit, problem);
    if (r == SYNC_OK)
        r = batch_send(b, commit, problem);
    free(b);
    if (r != SYNC_OK) {
        s->ids_token = 0; /* invalidate s->ids: it may list chunks that were not stored */
        return r;
    }
    s->stored.head = *commit->head;
    s->stored.state = SYNC_HEAD_VALID;
    if (commit->ends_restore)
        s->stored.restore = (struct sync_restore){};
    if (commit->manifest) {
        s->snapshot_count++;
        s->files = commit->manifest->files;
        s->bytes = commit->manifest->bytes;
    }
    return SYNC_OK;
}
