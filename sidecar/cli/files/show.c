/* files show: gathers everything as JSON, and prints that or a text. Only names of files need the key. */
#include <ctype.h>
#include <inttypes.h>
#include <libsmartcols.h>

#include "cli/files/job.h"
#include "cli/inspect/lease_facts.h"
#include "cli/listing.h"
#include "cli/session.h"
#include "database/blocking/report_read.h"
#include "database/sql/sync_sql.h"
#include "report/sync_cost.h"
#include "report/view_json.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "report/findings.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"
#include "cli/inspect/json_field.h"

#define CHANGES_SHOWN 50

/* Sanitises @text, because file names and database rows are untrusted. NULL gives a JSON null. */
static json_t *text_json(const char *text)
{
    char printable[PATH_MAX];

    utf8_copy(printable, sizeof printable, text);
    return text ? json_string(printable) : json_null();
}

/* ------------------------------------------------------------------ the views */

struct column {
    const char *key;
    enum { COLUMN_TEXT, COLUMN_NUMBER, COLUMN_BOOLEAN } type;
};

static const struct column head_columns[] = {{"sync"},
                                             {"snapshot", COLUMN_NUMBER},
                                             {"owner"},
                                             {"restore_asked", COLUMN_BOOLEAN},
                                             {"table_bytes", COLUMN_NUMBER},
                                             {0}};
static const struct column snapshot_columns[] = {{"snapshot", COLUMN_NUMBER},
                                                 {"epoch", COLUMN_NUMBER},
                                                 {"member"},
                                                 {"stored_at"},
                                                 {"age_s", COLUMN_NUMBER},
                                                 {"files", COLUMN_NUMBER},
                                                 {"bytes", COLUMN_NUMBER},
                                                 {"torn", COLUMN_BOOLEAN},
                                                 {"head", COLUMN_BOOLEAN},
                                                 {"proven", COLUMN_BOOLEAN},
                                                 {0}};
static const struct column member_columns[] = {
    {"member"}, {"unstored_s", COLUMN_NUMBER}, {"problem"}, {"remedy"}, {0}};

/* A row beyond the table gives nulls. */
static json_t *row_json(const struct table *t, size_t row, const struct column *columns)
{
    json_t *object = json_object();

    for (size_t i = 0; columns[i].key; i++) {
        uint64_t number = 0;
        bool is_number = table_u64(t, row, i, &number) && number <= INT64_MAX;

        json_object_set_new(object, columns[i].key,
                            columns[i].type == COLUMN_TEXT      ? text_json(table_text_or_null(t, row, i))
                            : columns[i].type == COLUMN_BOOLEAN ? json_boolean(number != 0)
                            : is_number                         ? json_integer((json_int_t)number)
                                                                : json_null());
    }
    return object;
}

/* Appends an object for each row to @list. */
static int read_rows(struct session *s, const struct column *columns, const char *sql, json_t *list)
{
    _cleanup_(table_freep) struct table *t = NULL;
    int r = session_query(s, "cannot read the files", &t, "%s", sql);

    for (size_t i = 0; r == CLI_OK && i < t->rows; i++)
        json_array_append_new(list, row_json(t, i, columns));
    return r;
}

/* The loss, the cost and the near limits, as `list` has them. */
static int read_cost(struct session *s, const struct lease_row *row, json_t *overview)
{
    const struct config *c = s->config;
    static struct sync_summary summary;
    static struct lease_report findings;
    char text[SYNC_SUMMARY_TEXT_SIZE];
    uint64_t stall_ms = freshness_read(s->db, c->name, row, c->timing.ttl_ns / LEASE_NS_PER_MS).stale_ms;

    lease_facts_read_sync(s->db, c, &summary);
    findings.count = 0;
    sync_cost_add_findings(&summary, &findings);
    view_json_add_sync_cost(overview, &summary, row, stall_ms);
    view_json_add_report(overview, &findings, REPORT_FINDINGS_MAX);
    sync_cost_describe(&summary, row, stall_ms, text);
    text[0] = (char)toupper((unsigned char)text[0]);
    json_object_set_new(overview, "cost", text_json(summary.mode == SYNC_MODE_ON ? text : NULL));
    return session_require_reads(s, "cannot read the files");
}

/* Sets the field "started" of each snapshot. */
static int flag_started(struct session *session, json_t *snapshots)
{
    _cleanup_(table_freep) struct table *t =
        blocking_query_or_null(session->db, SYNC_SHOW_STARTED_SQL, session->config->name);
    uint64_t started = 0;

    if (t)
        table_u64(t, 0, 0, &started);
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        json_t *s = json_array_get(snapshots, i);

        json_object_set_new(s, "started", json_boolean(json_field_int(s, "snapshot") == (json_int_t)started));
    }
    return session_require_reads(session, "cannot read the files");
}

static int read_views(const struct files *f, json_t *overview, struct lease_row *ret_row)
{
    const char *lease = f->config->name;
    struct session *s = f->session.parent;
    json_auto_t *heads = json_array(), *snapshots = json_array(), *members = json_array();
    int r = session_connect(s, SESSION_READS) ?: session_read_lease(s, true, ret_row);

    if (r == CLI_OK)
        r = read_rows(s, head_columns, FORMAT(512, SYNC_SHOW_HEAD_SQL, lease), heads);
    if (r == CLI_OK)
        r = read_rows(s, snapshot_columns, FORMAT(512, SYNC_SHOW_SNAPSHOTS_SQL, lease), snapshots);
    if (r == CLI_OK)
        r = flag_started(s, snapshots);
    if (r == CLI_OK)
        r = read_rows(s, member_columns, FORMAT(1024, SYNC_SHOW_MEMBERS_SQL, lease, lease), members);
    if (r == CLI_OK)
        r = read_cost(s, ret_row, overview);
    blocking_disconnect(s->db);
    json_array_append_new(heads, row_json(NULL, 0, head_columns));
    json_object_update(overview, json_array_get(heads, 0));
    json_object_set(overview, "snapshots", snapshots);
    json_object_set(overview, "members", members);
    return r;
}

/* ------------------------------------------------------------------ this host */

const char *files_change_name(enum manifest_change change)
{
    static const char *const names[] = {
        [MANIFEST_ADDED] = "added", [MANIFEST_CHANGED] = "changed", [MANIFEST_REMOVED] = "removed"};

    return names[change];
}

static void add_change(void *list, enum manifest_change change, const struct manifest_entry *entry)
{
    json_array_append_new(
        list, json_pack("{s:s, s:o}", "change", files_change_name(change), "path", text_json(entry->path)));
}

/* Lists the configured paths that the newest snapshot lacks. Only a seed stores them; a push does not. */
static void add_new_paths(const struct files *f, json_t *list)
{
    for (size_t i = 0; i < f->config->sync.count; i++)
        if (!manifest_has_path(&f->head, f->config->sync.text[i]))
            json_array_append_new(list, text_json(f->config->sync.text[i]));
}

/* Sets the field "before_deletion" of each snapshot. That needs the names of its files, and so the key. */
static int flag_deletions(struct files *f, json_t *snapshots)
{
    static struct sync_snapshot list[SYNC_SNAPSHOTS_MAX];
    struct problem problem;
    size_t count = 0;
    enum sync_result r = f->store.stored.state == SYNC_HEAD_VALID
                             ? store_list_snapshots(&f->store, list, &count, &problem)
                             : SYNC_OK;

    if (r == SYNC_OK)
        r = store_count_deletions(&f->store, list, count, &problem);
    for (size_t i = 0; i < json_array_size(snapshots); i++) {
        json_t *s = json_array_get(snapshots, i);
        size_t k = 0;

        while (k < count && list[k].number != (uint64_t)json_field_int(s, "snapshot"))
            k++;
        json_object_set_new(s, "before_deletion",
                            k < count ? json_boolean(retention_precedes_deletion(list, count, k))
                                      : json_null());
    }
    return files_print_problem(r, &problem, NULL);
}

/*
 * Compares this host's files with the newest snapshot, if it owns them or holds the lease. Returns why they
 * cannot be compared, or NULL.
 */
static const char *compare_with_head(struct files *f, bool holds, json_t *overview, struct problem *problem)
{
    _cleanup_(disk_scan_deinit) struct disk_scan scan = {};

    if (!f->has_key)
        return f->key_problem.text;
    if (files_read(f) != CLI_OK)
        return "The head cannot be read";
    if (f->store.stored.state != SYNC_HEAD_VALID)
        return f->store.stored.state == SYNC_HEAD_WRONG_KEY
                   ? "This host has another key. Copy the key file from the leader"
                   : advise("The head is damaged. Run {files seed} on the host that led last");
    json_object_set_new(overview, "restore_asked", json_boolean(sync_restore_pending(&f->store.stored)));
    if (sync_restore_pending(&f->store.stored)) {
        json_object_set_new(overview, "restore_snapshot",
                            json_integer((json_int_t)f->store.stored.restore.number));
        json_object_set_new(overview, "restore_partial",
                            json_boolean(f->store.stored.restore.only.count > 0));
    }
    if (f->record_problem.text[0])
        return f->record_problem.text;
    if (f->record.applying)
        return "They are half-applied. A start on this host completes them";
    if (!files_owned_here(f) && !holds)
        return NULL;
    if (files_load_head(f) != CLI_OK || f->head.path_count == 0)
        return advise("The newest snapshot cannot be read. Run {files push} on the owner");
    add_new_paths(f, json_object_get(overview, "new_paths"));
    if (files_scan(f, true, DISK_FINAL, &scan, problem) != SYNC_OK)
        return problem->text;
    json_t *changes = json_array();

    manifest_compare(&f->head, &scan.manifest, add_change, changes);
    json_object_set_new(overview, "unstored", changes);
    return NULL;
}

/* ------------------------------------------------------------------ text */

static bool is_set(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

/* Like format_age(), but without fractions: the SQL views give whole seconds. */
static const char *format_seconds(uint64_t seconds, char ret[FORMAT_AGE_SIZE])
{
    return seconds < 600 ? format_text(ret, FORMAT_AGE_SIZE, "%" PRIu64 "s", seconds)
                         : format_age(seconds * 1000, ret);
}

static bool add_line(struct libscols_table *t, const json_t *s)
{
    static const char *const labels[] = {"head", "proven", "torn", "started", "before_deletion"};
    char age[FORMAT_AGE_SIZE], size[FORMAT_BYTES_SIZE], comment[64] = "";
    const char *cells[] = {FORMAT(24, "%" PRIu64, (uint64_t)json_field_int(s, "snapshot")),
                           FORMAT(24, "%.19s", json_field_text(s, "stored_at")),
                           format_seconds((uint64_t)json_field_int(s, "age_s"), age),
                           FORMAT(24, "%" PRIu64, (uint64_t)json_field_int(s, "files")),
                           format_bytes((uint64_t)json_field_int(s, "bytes"), size),
                           json_field_text(s, "member"),
                           comment};
    struct libscols_line *line = scols_table_new_line(t, NULL);
    bool ok = line != NULL;

    for (size_t i = 0; i < ARRAY_SIZE(labels); i++)
        if (is_set(s, labels[i]))
            strbuf_append_or_cut(comment, sizeof comment, "%s%s", comment[0] ? ", " : "", labels[i]);
    for (size_t i = 0; ok && i < ARRAY_SIZE(cells); i++)
        ok = listing_set_cell(line, i, cells[i]) == 0;
    return ok;
}

static bool print_snapshots(const json_t *snapshots)
{
    static const char *const titles[] = {"SNAPSHOT", "STORED (UTC)", "AGE",    "FILES",
                                         "SIZE",     "MEMBER",       "COMMENT"};
    struct libscols_table *t = listing_new_table(stdout);
    bool ok = t != NULL;

    for (size_t i = 0; ok && i < ARRAY_SIZE(titles); i++)
        ok = scols_table_new_column(t, titles[i], 0, i != 1 && i < 5 ? SCOLS_FL_RIGHT : 0) != NULL;
    for (size_t i = 0; ok && i < json_array_size(snapshots); i++)
        ok = add_line(t, json_array_get(snapshots, i));
    ok = ok && scols_print_table(t) == 0;
    scols_unref_table(t);
    return ok;
}

static void print_changes(const json_t *changes, bool has_new_paths)
{
    size_t count = json_array_size(changes);

    if (count > 0 || !has_new_paths)
        puts(count > 0 ? "Not stored yet:" : "All files of this host are stored");
    for (size_t i = 0; i < min_u64(count, CHANGES_SHOWN); i++)
        printf("  %-8s %s\n", json_field_text(json_array_get(changes, i), "change"),
               json_field_text(json_array_get(changes, i), "path"));
    if (count > CHANGES_SHOWN)
        printf("  and %zu more: --json lists all\n", count - CHANGES_SHOWN);
}

static void print_member(const json_t *m)
{
    const char *problem = json_field_text(m, "problem"), *remedy = json_field_text(m, "remedy");
    char age[FORMAT_AGE_SIZE];

    printf("%s", json_field_text(m, "member"));
    if (json_is_integer(json_object_get(m, "unstored_s")))
        printf(" has had unstored changes for %s",
               format_seconds((uint64_t)json_field_int(m, "unstored_s"), age));
    printf("%s%s\n", problem[0] ? ": " : "", problem);
    if (remedy[0])
        problem_print_remedy(stdout, "%s", REPORT_ATTRIBUTE(json_field_text(m, "member"), remedy));
}

static void print_cost(const json_t *overview)
{
    const json_t *warnings = json_object_get(overview, "warnings");

    if (json_field_text(overview, "cost")[0])
        puts(json_field_text(overview, "cost"));
    if (json_field_text(overview, "busiest_file")[0])
        printf("The busiest file is %s\n", json_field_text(overview, "busiest_file"));
    for (size_t i = 0; i < json_array_size(warnings); i++)
        problem_print(stdout, "WARN  %s\n%s", json_field_text(json_array_get(warnings, i), "text"),
                      json_field_text(json_array_get(warnings, i), "action"));
}

static int print_overview(const json_t *overview, const struct config *c)
{
    const json_t *snapshots = json_object_get(overview, "snapshots"),
                 *members = json_object_get(overview, "members"),
                 *new_paths = json_object_get(overview, "new_paths");
    const char *sync = json_field_text(overview, "sync"),
               *obstacle = json_field_text(overview, "local_problem");
    char size[FORMAT_BYTES_SIZE];

    if (strcmp(sync, "on") == 0)
        printf("%s owns the files of the lease %s. The snapshots take %s in the database\n",
               json_field_text(overview, "owner"), c->name,
               format_bytes((uint64_t)json_field_int(overview, "table_bytes"), size));
    else if (sync[0])
        printf(advise("File sync is off: each member leads with its own files. {files seed} turns it on\n"));
    else
        printf("The lease %s has no stored files. To store this host's: %s\n", c->name,
               c->sync.count > 0 ? advise("{files seed}") : advise("{enable --sync PATH}"));
    if (json_array_size(snapshots) > 0 && !print_snapshots(snapshots))
        return output_fail(CLI_FAILED, "the table cannot be printed");
    print_cost(overview);
    if ((uint64_t)json_field_int(overview, "restore_snapshot") != 0)
        printf("A restore is requested: the next start applies %ssnapshot %" PRIu64 "\n",
               is_set(overview, "restore_partial") ? "a part of " : "",
               (uint64_t)json_field_int(overview, "restore_snapshot"));
    else if (is_set(overview, "restore_asked"))
        printf("A restore is requested: the next start applies it\n");
    if (json_is_array(json_object_get(overview, "unstored")))
        print_changes(json_object_get(overview, "unstored"), json_array_size(new_paths) > 0);
    for (size_t i = 0; i < json_array_size(new_paths); i++) {
        const char *path = json_string_value(json_array_get(new_paths, i));

        problem_print(stdout,
                      advise("%s does not move with the lease: the stored files lack that path\n"
                             "{enable --sync %s}, on the leader"),
                      path, SHELL_PATH(path));
    }
    if (obstacle[0])
        printf("This host's files are not compared: %s\n", obstacle);
    for (size_t i = 0; i < json_array_size(members); i++)
        print_member(json_array_get(members, i));
    return CLI_OK;
}

/* ------------------------------------------------------------------ one snapshot */

json_t *files_entry_json(const struct manifest_entry *e)
{
    static const char *const kinds[] = {
        [MANIFEST_FILE] = "file", [MANIFEST_DIRECTORY] = "directory", [MANIFEST_LINK] = "link"};

    return json_pack("{s:o, s:s, s:s, s:o, s:o, s:I, s:o, s:o, s:o}", "path", text_json(e->path), "kind",
                     kinds[e->kind], "mode", FORMAT(16, "%04o", e->mode), "user", text_json(e->user), "group",
                     text_json(e->group), "bytes", (json_int_t)e->size, "modified",
                     e->kind == MANIFEST_FILE ? json_integer(e->mtime_s) : json_null(), "target",
                     text_json(e->kind == MANIFEST_LINK ? e->target : NULL), "acl", text_json(e->acl));
}

static void print_entry(const json_t *e)
{
    const json_t *modified = json_object_get(e, "modified");
    const char *target = json_field_text(e, "target");
    char time[FORMAT_TIME_SIZE] = "";

    if (json_is_integer(modified))
        format_utc((time_t)json_integer_value(modified), "%Y-%m-%d %H:%M:%S", time);
    printf("%c %s %-8s %-8s %8" PRIu64 " %-19s %s%s%s\n", json_field_text(e, "kind")[0],
           json_field_text(e, "mode"), json_field_text(e, "user"), json_field_text(e, "group"),
           (uint64_t)json_field_int(e, "bytes"), time, json_field_text(e, "path"), target[0] ? " -> " : "",
           target);
}

static int show_snapshot(struct files_job *job)
{
    const struct files *f = &job->files;
    _cleanup_(manifest_deinit) struct manifest manifest = {};
    json_auto_t *entries = json_array();
    struct sync_snapshot snapshot;
    int r = files_job_load_snapshot(job, &snapshot, &manifest);

    if (r != CLI_OK)
        return r;
    for (size_t i = 0; i < manifest.entry_count; i++)
        if (json_array_append_new(entries, files_entry_json(&manifest.entries[i])) < 0)
            return output_fail(CLI_FAILED, "out of memory");
    if (f->options->json)
        return output_json(stdout, json_pack("{s:s, s:I, s:O}", "lease", f->config->name, "snapshot",
                                             (json_int_t)job->number, "entries", entries));
    for (size_t i = 0; i < json_array_size(entries); i++)
        print_entry(json_array_get(entries, i));
    return CLI_OK;
}

int files_show(struct files_job *job)
{
    struct files *f = &job->files;
    struct problem problem;
    const char *obstacle = NULL;

    if (job->number != 0)
        return show_snapshot(job);
    json_auto_t *overview = json_pack("{s:s, s:n, s:[], s:n, s:n}", "lease", f->config->name, "unstored",
                                      "new_paths", "restore_snapshot", "restore_partial");
    struct lease_row row;
    int r = read_views(f, overview, &row);

    if (r != CLI_OK)
        return r;
    if (f->config->sync.count > 0 && strcmp(json_field_text(overview, "sync"), "on") == 0)
        obstacle = compare_with_head(
            f, row.state != LEASE_ROW_FREE && strcmp(row.holder, f->config->member) == 0, overview, &problem);
    r = flag_deletions(f, json_object_get(overview, "snapshots"));
    if (r != CLI_OK)
        return r;
    json_object_set_new(overview, "local_problem", text_json(obstacle));
    r = f->options->json ? output_json(stdout, json_incref(overview)) : print_overview(overview, f->config);
    return r == CLI_OK && !json_field_text(overview, "sync")[0] ? CLI_NO_LEADER : r;
}
