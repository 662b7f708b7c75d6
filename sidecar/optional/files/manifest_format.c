/*
 * The stored layout of a manifest. Later releases must read it. A number after a field is its size in bytes.
 * An id names a stored chunk. The parents are the directories above the synced paths.
 *
 *   root     "GLM", version:1, count:4, then for each page: id:16, size:4
 *   page     whole records: first all paths, then all excludes, then all parents, then all entries
 *   record   'P' text | 'X' text | 'U' [acl] entry | [acl] entry
 *   acl      'A' text
 *   entry    'd' common | 'l' common, target | 'f' common, mtime_s:8, mtime_ns:4, size:8, ids
 *   ids      one for each 32 KB
 *   common   path, mode:2, user, group
 *   text     length:2, bytes without a NUL
 *
 * The first exclude may be the marker "/", which matches no path. The marker says that the manifest records
 * all ACLs: an entry without 'A' then has no ACL.
 *
 * Releases up to 0.7.0 have also stored manifests without the marker, and without any 'U' or 'A'.
 */
#include "optional/files/manifest_internal.h"
#include "optional/files/problem.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/hash.h"

#define MAGIC            0x474c4d
#define VERSION          1
#define ROOT_HEADER_SIZE 8
#define ROOT_ITEM_SIZE   (SYNC_ID_SIZE + 4)
#define PAGE_ENTRIES_MIN 8
#define PAGE_END_ONE_IN  32
#define ACCESS_SENTINEL  "/"

enum tag {
    TAG_PATH = 'P',
    TAG_EXCLUDE = 'X',
    TAG_PARENT = 'U',
    TAG_ACL = 'A',
    TAG_FILE = 'f',
    TAG_DIRECTORY = 'd',
    TAG_LINK = 'l'
};

/* ------------------------------------------------------------------ records */

void manifest_put_text(struct wire *w, const char *text)
{
    size_t length = strlen(text);

    wire_put(w, length, 2);
    wire_put_bytes(w, text, length);
}

bool manifest_get_text(struct wire *w, char *ret, size_t size)
{
    size_t length = wire_get(w, 2);

    if (length == 0 || length >= size)
        return false;
    wire_get_bytes(w, ret, length);
    ret[length] = '\0';
    return strlen(ret) == length;
}

size_t manifest_entry_size(const struct manifest_entry *entry)
{
    size_t size = 1 + 2 + strlen(entry->path) + 2 + 2 + strlen(entry->user) + 2 + strlen(entry->group);

    if (entry->kind == MANIFEST_LINK)
        return size + 2 + strlen(entry->target);
    return entry->kind == MANIFEST_FILE ? size + 8 + 4 + 8 + entry->chunk_count * SYNC_ID_SIZE : size;
}

void manifest_put_entry(struct wire *w, const struct manifest_entry *entry)
{
    static const uint8_t tags[] = {
        [MANIFEST_FILE] = TAG_FILE, [MANIFEST_DIRECTORY] = TAG_DIRECTORY, [MANIFEST_LINK] = TAG_LINK};

    wire_put(w, tags[entry->kind], 1);
    manifest_put_text(w, entry->path);
    wire_put(w, entry->mode, 2);
    manifest_put_text(w, entry->user);
    manifest_put_text(w, entry->group);
    if (entry->kind == MANIFEST_LINK)
        manifest_put_text(w, entry->target);
    if (entry->kind == MANIFEST_FILE) {
        wire_put(w, (uint64_t)entry->mtime_s, 8);
        wire_put(w, entry->mtime_ns, 4);
        wire_put(w, entry->size, 8);
        wire_put_bytes(w, entry->chunks, entry->chunk_count * SYNC_ID_SIZE);
    }
}

bool manifest_get_entry(struct wire *w, struct manifest_record *ret)
{
    struct manifest_entry *entry = &ret->entry;
    uint64_t tag = wire_get(w, 1);

    *entry = (struct manifest_entry){.path = ret->path, .user = ret->user, .group = ret->group};
    if (!manifest_get_text(w, ret->path, sizeof ret->path) || !sync_path_valid(ret->path))
        return false;
    entry->mode = (uint32_t)wire_get(w, 2);
    if (entry->mode > 07777 || !manifest_get_text(w, ret->user, sizeof ret->user) ||
        !manifest_get_text(w, ret->group, sizeof ret->group))
        return false;
    if (tag == TAG_DIRECTORY) {
        entry->kind = MANIFEST_DIRECTORY;
        return true;
    }
    if (tag == TAG_LINK) {
        entry->kind = MANIFEST_LINK;
        entry->target = ret->target;
        return manifest_get_text(w, ret->target, sizeof ret->target);
    }
    entry->kind = MANIFEST_FILE;
    entry->mtime_s = (int64_t)wire_get(w, 8);
    entry->mtime_ns = (uint32_t)wire_get(w, 4);
    entry->size = wire_get(w, 8);
    if (tag != TAG_FILE || entry->mtime_ns >= NS_PER_S || entry->size > SYNC_BYTES_MAX)
        return false;
    entry->chunk_count = manifest_chunk_count(entry->size);
    entry->chunks = (struct sync_id *)wire_take(w, entry->chunk_count * SYNC_ID_SIZE);
    return !w->overrun;
}

/* ------------------------------------------------------------------ encoding */

struct encoder {
    const struct seal_key *key;
    struct chunks *pages;
    struct wire page, root;
    size_t page_entries, total_size;
    bool failed;
};

static void add_chunk(struct encoder *e, const struct wire *w, struct sync_id *ret_id)
{
    if (w->overrun || !seal_name_chunk(e->key, w->data, w->at, ret_id) ||
        !chunks_add(e->pages, ret_id, w->data, w->at))
        e->failed = true;
}

static void end_page(struct encoder *e)
{
    struct sync_id id = {};

    if (e->page.at == 0)
        return;
    add_chunk(e, &e->page, &id);
    wire_put_bytes(&e->root, &id, sizeof id);
    wire_put(&e->root, e->page.at, 4);
    e->total_size += e->page.at;
    e->page.at = 0;
    e->page_entries = 0;
}

static void make_room(struct encoder *e, size_t size)
{
    if (size > e->page.size - e->page.at)
        end_page(e);
}

static void put_list(struct encoder *e, enum tag tag, char *const *texts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        make_room(e, 1 + 2 + strlen(texts[i]));
        wire_put(&e->page, tag, 1);
        manifest_put_text(&e->page, texts[i]);
    }
}

static bool has_acls_or_parents(const struct manifest *manifest)
{
    for (size_t i = 0; i < manifest->entry_count; i++)
        if (acl_present(manifest->entries[i].acl))
            return true;
    return manifest->parent_count > 0;
}

static void put_excludes(struct encoder *e, const struct manifest *m)
{
    if (m->has_access && (m->exclude_count < SYNC_EXCLUDES_MAX || has_acls_or_parents(m)) &&
        (m->exclude_count == 0 || strcmp(m->excludes[0], ACCESS_SENTINEL) != 0))
        put_list(e, TAG_EXCLUDE, (char *[]){(char[]){ACCESS_SENTINEL}}, 1);
    put_list(e, TAG_EXCLUDE, m->excludes, m->exclude_count);
}

static void put_record(struct encoder *e, const struct manifest_entry *entry, bool parent)
{
    make_room(e, parent + (acl_present(entry->acl) ? 1 + 2 + strlen(entry->acl) : 0) +
                     manifest_entry_size(entry));
    if (parent)
        wire_put(&e->page, TAG_PARENT, 1);
    if (acl_present(entry->acl)) {
        wire_put(&e->page, TAG_ACL, 1);
        manifest_put_text(&e->page, entry->acl);
    }
    manifest_put_entry(&e->page, entry);
}

enum sync_result manifest_encode(struct manifest *manifest, const struct seal_key *key,
                                 struct problem *ret_problem)
{
    _cleanup_(freep) uint8_t *memory = malloc(2 * SYNC_CHUNK_MAX);

    if (!memory)
        return sync_no_memory(ret_problem);

    struct wire header = {.data = memory, .size = ROOT_HEADER_SIZE};
    struct encoder e = {.key = key,
                        .pages = &manifest->pages,
                        .root = {.data = memory, .size = SYNC_CHUNK_MAX, .at = ROOT_HEADER_SIZE},
                        .page = {.data = memory + SYNC_CHUNK_MAX, .size = SYNC_CHUNK_MAX}};

    chunks_deinit(&manifest->pages);
    put_list(&e, TAG_PATH, manifest->paths, manifest->path_count);
    put_excludes(&e, manifest);
    for (size_t i = 0; i < manifest->parent_count; i++)
        put_record(&e, &manifest->parents[i], true);
    for (size_t i = 0; i < manifest->entry_count && e.total_size <= MANIFEST_SIZE_MAX; i++) {
        const struct manifest_entry *entry = &manifest->entries[i];

        put_record(&e, entry, false);
        if (++e.page_entries >= PAGE_ENTRIES_MIN && hash_text(entry->path) % PAGE_END_ONE_IN == 0)
            end_page(&e);
    }
    end_page(&e);
    if (e.total_size > MANIFEST_SIZE_MAX || e.root.overrun)
        return sync_fail(ret_problem, "sync fewer files, or leave some out with sync_exclude",
                         "the list of the synced files is larger than %zu MB", MANIFEST_SIZE_MAX >> 20);
    wire_put(&header, MAGIC, 3);
    wire_put(&header, VERSION, 1);
    wire_put(&header, (e.root.at - ROOT_HEADER_SIZE) / ROOT_ITEM_SIZE, 4);
    add_chunk(&e, &e.root, &manifest->root);
    return e.failed ? sync_no_memory(ret_problem) : SYNC_OK;
}

/* ------------------------------------------------------------------ parsing */

static enum sync_result damaged(struct problem *problem, const char *what)
{
    sync_describe(problem,
                  advise("run `{files push}` on the host that led last, or restore another snapshot"),
                  "the snapshot's list of files is damaged: %s", what);
    return SYNC_DAMAGED;
}

static bool comes_last(char *const *texts, size_t count, const char *text)
{
    return count == 0 || sync_path_compare(texts[count - 1], text) < 0;
}

static enum sync_result parse_path(struct wire *w, struct manifest *m, struct problem *problem)
{
    char path[PATH_MAX];

    if (!manifest_get_text(w, path, sizeof path) || !sync_path_valid(path) ||
        m->path_count == SYNC_PATHS_MAX || m->exclude_count > 0 || m->entry_count > 0 ||
        !comes_last(m->paths, m->path_count, path) ||
        (m->path_count > 0 && sync_path_within(path, m->paths[m->path_count - 1])))
        return damaged(problem, "a synced path is not valid");
    return manifest_add_path(m, path) ? SYNC_OK : sync_no_memory(problem);
}

static enum sync_result parse_exclude(struct wire *w, struct manifest *m, struct problem *problem)
{
    char pattern[PATH_MAX];

    if (!manifest_get_text(w, pattern, sizeof pattern) || m->exclude_count == SYNC_EXCLUDES_MAX ||
        m->entry_count > 0 || !comes_last(m->excludes, m->exclude_count, pattern))
        return damaged(problem, "an excluded pattern is not valid");
    if (strcmp(pattern, ACCESS_SENTINEL) == 0) {
        m->has_access = true;
        return SYNC_OK;
    }
    return manifest_add_exclude(m, pattern) ? SYNC_OK : sync_no_memory(problem);
}

/*
 * Is the entry a synced path, or in a directory that @m already lists? Each earlier entry has passed the same
 * test. So an accepted entry is within a synced path, and its path leads through no link.
 */
static bool has_its_place(const struct manifest *m, struct manifest_record *record)
{
    size_t depth = 0;

    if (manifest_has_path(m, record->path))
        return record->entry.kind != MANIFEST_LINK;
    for (size_t i = 0; i < m->path_count; i++)
        if (sync_path_within(record->path, m->paths[i]))
            for (const char *c = record->path + strlen(m->paths[i]); *c != '\0'; c++)
                depth += *c == '/';

    char *slash = strrchr(record->path, '/');

    *slash = '\0';
    const struct manifest_entry *parent = manifest_find(m, record->path);
    *slash = '/';
    return parent && parent->kind == MANIFEST_DIRECTORY && depth <= MANIFEST_DEPTH_MAX;
}

static bool get_record(struct wire *w, const struct manifest *m, struct manifest_record *ret)
{
    bool has_acl = w->at < w->size && w->data[w->at] == TAG_ACL;

    ret->acl[0] = '\0';
    w->at += has_acl;
    if ((has_acl && !manifest_get_text(w, ret->acl, sizeof ret->acl)) || !manifest_get_entry(w, ret))
        return false;
    ret->entry.acl = has_acl || m->has_access ? ret->acl : NULL;
    return !has_acl || (ret->entry.kind != MANIFEST_LINK &&
                        acl_is_valid(ret->acl, ret->entry.kind == MANIFEST_DIRECTORY));
}

/*
 * Parses the record of a directory above a synced path. It does not check that the directory really is above
 * one. That is safe: a host looks up only the directories above its own synced paths in this list.
 */
static enum sync_result parse_parent(struct wire *w, struct manifest *m, struct problem *problem)
{
    struct manifest_record record;

    if (!m->has_access || m->entry_count > 0 || !get_record(w, m, &record) ||
        record.entry.kind != MANIFEST_DIRECTORY ||
        (m->parent_count > 0 && sync_path_compare(m->parents[m->parent_count - 1].path, record.path) >= 0))
        return damaged(problem, "a directory above a synced path is not valid");
    return manifest_add_parent(m, &record.entry) ? SYNC_OK : sync_no_memory(problem);
}

static enum sync_result parse_entry(struct wire *w, struct manifest *m, struct problem *problem)
{
    struct manifest_record record;

    if (!get_record(w, m, &record))
        return damaged(problem, "an entry is not valid");
    if (m->entry_count > 0 && sync_path_compare(m->entries[m->entry_count - 1].path, record.path) >= 0)
        return damaged(problem, "its entries are not in order");
    if (!has_its_place(m, &record))
        return damaged(problem, "an entry is outside the synced directories");
    if (!manifest_add(m, &record.entry))
        return sync_no_memory(problem);
    if (m->files > SYNC_ENTRIES_MAX || m->entry_count - m->files > SYNC_ENTRIES_MAX ||
        m->bytes > SYNC_BYTES_MAX)
        return damaged(problem, "it exceeds the limits");
    return SYNC_OK;
}

static enum sync_result parse_page(const struct chunk *page, struct manifest *m, struct problem *problem)
{
    struct wire w = {.data = page->data, .size = page->size};
    enum sync_result r = SYNC_OK;

    while (r == SYNC_OK && w.at < w.size) {
        uint8_t tag = w.data[w.at];

        w.at += tag == TAG_PATH || tag == TAG_EXCLUDE || tag == TAG_PARENT;
        r = tag == TAG_PATH      ? parse_path(&w, m, problem)
            : tag == TAG_EXCLUDE ? parse_exclude(&w, m, problem)
            : tag == TAG_PARENT  ? parse_parent(&w, m, problem)
                                 : parse_entry(&w, m, problem);
    }
    return r;
}

/* One id must not stand for chunks of two sizes. */
static enum sync_result check_chunk_sizes(const struct manifest *m, struct problem *problem)
{
    _cleanup_(chunks_deinit) struct chunks all = {};

    if (!manifest_list_chunks(m, &all))
        return sync_no_memory(problem);
    for (size_t i = 0; i < m->entry_count; i++)
        for (size_t k = 0; k < m->entries[i].chunk_count; k++)
            if (chunks_find(&all, &m->entries[i].chunks[k])->size != manifest_chunk_size(&m->entries[i], k))
                return damaged(problem, "a chunk has two sizes");
    return SYNC_OK;
}

/* ------------------------------------------------------------------ loading */

struct loader {
    const struct chunk_source *source;
    const struct manifest *similar;
    struct manifest *manifest;
    struct problem *problem;
};

static enum sync_result fetch_pages(const struct loader *l, const struct sync_id *ids, size_t count)
{
    _cleanup_(freep) struct sync_id *missing = sync_array(count, sizeof *missing);
    struct chunks *pages = &l->manifest->pages;
    size_t missing_count = 0;
    enum sync_result r = SYNC_OK;

    if (!missing)
        return sync_no_memory(l->problem);
    for (size_t i = 0; i < count; i++) {
        const struct chunk *page = l->similar ? chunks_find(&l->similar->pages, &ids[i]) : NULL;

        if (!page)
            missing[missing_count++] = ids[i];
        else if (!chunks_add(pages, &page->id, page->data, page->size))
            return sync_no_memory(l->problem);
    }
    if (missing_count > 0)
        r = l->source->fetch(l->source->userdata, missing, missing_count, pages, l->problem);
    for (size_t i = 0; r == SYNC_OK && i < count; i++) {
        const struct chunk *page = chunks_find(pages, &ids[i]);

        if (!page || !page->data)
            return damaged(l->problem, "a part is missing, or is not authentic");
    }
    return r;
}

/* The read position of @root is at the start of its list of pages. */
static enum sync_result load_pages(const struct loader *l, struct wire root, size_t count)
{
    _cleanup_(freep) struct sync_id *ids = sync_array(count, sizeof *ids);
    _cleanup_(freep) uint32_t *sizes = sync_array(count, sizeof *sizes);
    uint64_t total_size = 0;

    if (!ids || !sizes)
        return sync_no_memory(l->problem);
    for (size_t i = 0; i < count; i++) {
        wire_get_bytes(&root, &ids[i], sizeof ids[i]);
        sizes[i] = (uint32_t)wire_get(&root, 4);
        total_size += sizes[i];
        if (sizes[i] == 0 || sizes[i] > SYNC_CHUNK_MAX || total_size > MANIFEST_SIZE_MAX)
            return damaged(l->problem, "it exceeds the limits");
    }

    enum sync_result r = fetch_pages(l, ids, count);

    for (size_t i = 0; r == SYNC_OK && i < count; i++) {
        const struct chunk *page = chunks_find(&l->manifest->pages, &ids[i]);

        r = page->size == sizes[i] ? parse_page(page, l->manifest, l->problem)
                                   : damaged(l->problem, "a part has the wrong size");
    }
    return r == SYNC_OK ? check_chunk_sizes(l->manifest, l->problem) : r;
}

enum sync_result manifest_load(const struct sync_id *root, const struct chunk_source *source,
                               const struct manifest *similar, struct manifest *ret,
                               struct problem *ret_problem)
{
    _cleanup_(manifest_deinit) struct manifest manifest = {.root = *root};
    struct loader l = {.source = source, .similar = similar, .manifest = &manifest, .problem = ret_problem};
    enum sync_result r = fetch_pages(&l, root, 1);

    if (r != SYNC_OK)
        return r;

    const struct chunk *chunk = chunks_find(&manifest.pages, root);
    struct wire w = {.data = chunk->data, .size = chunk->size};
    uint64_t magic = wire_get(&w, 3), version = wire_get(&w, 1), count = wire_get(&w, 4);

    if (magic == MAGIC && version > VERSION)
        return sync_fail(ret_problem, "upgrade galera-lease on this host",
                         "a later version of galera-lease has stored the snapshot, in format %u",
                         (unsigned)version);
    if (w.overrun || magic != MAGIC || version != VERSION || count * ROOT_ITEM_SIZE != w.size - w.at)
        return damaged(ret_problem, "its first part is not valid");
    r = load_pages(&l, w, (size_t)count);
    if (r == SYNC_OK) {
        *ret = manifest;
        manifest = (struct manifest){};
    }
    return r;
}
