/* files restore: a sealed request makes the next start apply an older snapshot, on whichever host. */
#include <inttypes.h>
#include <mysqld_error.h>

#include "cli/database_error.h"
#include "cli/files/job.h"
#include "cli/membership.h"
#include "cli/outcome.h"
#include "cli/session_wait.h"
#include "database/blocking/blocking_request.h"
#include "database/sql/sync_sql.h"
#include "report/takeover.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/utf8.h"

#define POLL_NS        (100 * NS_PER_MS)
#define ASK_TRIES      20
#define HISTORY_LAG_NS (5 * LEASE_NS_PER_S)

struct restore {
    struct files_job *job;
    uint64_t epoch;        /* of the lease when we asked */
    uint64_t failed_epoch; /* of the last start that has failed without applying the snapshot */
    uint64_t last_event;   /* before that */
    uint64_t request;      /* the restart; 0: none */
    struct sync_selection only;
    bool restored, ended_backoff, warned;
    char refusal[ROWS_TEXT_MAX + 1];                          /* of the restart; empty: none */
    char member[LEASE_NAME_MAX + 1], text[ROWS_TEXT_MAX + 1]; /* of the last event; empty: none */
};

static const char *part_of(const struct sync_selection *only)
{
    return only->count > 0 ? "a part of " : "";
}

static int verify_snapshot(struct files_job *job, const struct manifest *manifest)
{
    _cleanup_(chunks_deinit) struct chunks damaged = {};
    struct problem problem;
    char path[PATH_MAX];
    int r =
        files_print_problem(store_verify(&job->files.store, manifest, &damaged, &problem), &problem, NULL);

    if (r != CLI_OK || damaged.count == 0)
        return r;
    utf8_copy(path, sizeof path, manifest_path_of_chunk(manifest, &chunks_next(&damaged, NULL)->id));
    return output_fail(CLI_FAILED,
                       "snapshot %" PRIu64 " is damaged%s%s. Nothing was changed\n"
                       "choose another snapshot",
                       job->number, path[0] ? ", at " : "", path);
}

static int read_last_event(struct restore *t)
{
    struct files *f = &t->job->files;
    _cleanup_(table_freep) struct table *rows = NULL;

    blocking_set_timeout(f->store.db, f->options->timeout_ns);
    int r =
        session_query(&f->session, "cannot read the history", &rows, SYNC_LAST_EVENT_SQL, f->config->name);

    table_u64(rows, 0, 0, &t->last_event);
    return r;
}

static int verify_request(struct restore *t, const struct sync_snapshot *snapshot, struct manifest *manifest)
{
    const struct sync_stored *stored = &t->job->files.store.stored;
    int r = t->job->path_count > 0 ? files_paths_select(t->job, manifest, &t->only)
                                   : files_paths_verify_journals(t->job, manifest);

    if (r == CLI_OK)
        r = verify_snapshot(t->job, manifest);
    if (r == CLI_OK && snapshot->head.torn)
        output_error("warning: snapshot %" PRIu64 " is torn, so a database in it can be damaged",
                     snapshot->number);
    if (r == CLI_OK && sync_restore_pending(stored))
        output_error("warning: this replaces the request for %ssnapshot %" PRIu64
                     ", which no start has applied",
                     part_of(&stored->restore.only), stored->restore.number);
    return r == CLI_OK ? read_last_event(t) : r;
}

/*
 * Writes the restore request. Each push changes the token that the write needs, so this retries. It verifies
 * the snapshot only once, because chunks are deleted only together with their snapshot.
 */
static int ask(struct restore *t)
{
    struct files *f = &t->job->files;
    _cleanup_(manifest_deinit) struct manifest manifest = {};
    struct sync_snapshot snapshot;
    struct problem problem;
    enum sync_result result = SYNC_RETRY;

    for (unsigned tries = 0; result == SYNC_RETRY && tries < ASK_TRIES; tries++) {
        int r = files_job_load_snapshot(t->job, &snapshot, &manifest);

        if (r == CLI_OK)
            r = files_are_on(f) ? files_require_valid_head(f) : files_refuse_as_off(f);
        if (r == CLI_OK && tries == 0)
            r = verify_request(t, &snapshot, &manifest);
        if (r != CLI_OK)
            return r;
        if (tries == 0) /* verify_request() has read a newer token: find the snapshot again */
            continue;
        t->epoch = f->store.stored.epoch;
        result = store_ask_restore(&f->store, &snapshot, &t->only, &problem);
    }
    return files_print_problem(result, &problem, advise("{files} shows whether the restore is requested"));
}

/* Files a request for @action. Its reason names no path, because the history is not encrypted. */
static int submit(struct restore *t, enum action action, const char *target, uint64_t *ret_request)
{
    struct files *f = &t->job->files;
    const char *given = f->options->reason;
    char reason[ROWS_TEXT_MAX + 1];
    const struct blocking_request_args request = {
        .action = action, .lease = f->config->name, .target = target, .reason = reason};

    utf8_copy(reason, sizeof reason,
              FORMAT((size_t)2 * ROWS_TEXT_MAX, "files restore %" PRIu64 "%s%s%s", t->job->number,
                     t->only.count > 0 ? " --path" : "", given ? ": " : "", given ? given : ""));
    if (blocking_submit_request(f->store.db, &request, ret_request) == BLOCKING_OK)
        return CLI_OK;
    const struct blocking_error error = blocking_take_error(f->store.db);

    if (action == ACTION_SWITCHOVER && error.error == ER_SIGNAL_EXCEPTION) /* the back-off has ended */
        return CLI_OK;
    if (blocking_request_found_no_holder(&error))
        return CLI_OK;
    return database_error_print("the next start applies the snapshot, but the restart failed", &error);
}

/* Might @m start the controller next, at least if we name it? */
static bool may_start(const struct config *c, const struct rows_member *m)
{
    const struct takeover_question q = {.occasion = OCCASION_SWITCHOVER,
                                        .ignores_rehearsal = true,
                                        .patience_ms =
                                            lease_timing_peer_timeout_ns(&c->timing) / LEASE_NS_PER_MS};

    return takeover_is_ready(&q, m);
}

/*
 * After failed starts, all members may back off for minutes. This names one as the next leader: if it can,
 * the one that stored the head, because it may have newer files (R24). *@ret_starts: some member will take
 * the free row.
 */
static int end_backoff(struct restore *t, bool *ret_starts)
{
    struct files *f = &t->job->files;
    uint64_t request = 0;
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    _cleanup_(table_freep) struct table *storer = NULL;
    const char *next = NULL;
    int r = session_read_members(&f->session, true, &members);

    if (r == CLI_OK)
        r = session_query(&f->session, "cannot read the files", &storer, SYNC_STORER_SQL, f->config->name);
    for (size_t i = 0; r == CLI_OK && i < members.count; i++) {
        const struct rows_member *m = &members.list[i];

        /* Without a takeover time it does not compete for this row, as if the lease is retired. */
        if (!may_start(f->config, m) || !(m->has_takeover || m->member.cannot_claim))
            continue;
        *ret_starts = true;
        if (m->member.priority != 0)
            return CLI_OK;
        if (!next || table_equals(storer, 0, 0, m->member.name))
            next = m->member.name;
    }
    if (next)
        r = submit(t, ACTION_SWITCHOVER, next, &request);
    t->ended_backoff = request != 0;
    if (t->ended_backoff)
        output_error("ending the back-off of %s", next);
    return r;
}

/* Ends a back-off that begins while we wait: a start that was under way at our request may fail, too. */
static int end_later_backoff(struct restore *t)
{
    struct lease_row row;
    bool starts = false;
    int r = session_read_lease(&t->job->files.session, true, &row);

    return r == CLI_OK && row.state == LEASE_ROW_FREE && !row.stopped ? end_backoff(t, &starts) : r;
}

static void read_event(struct restore *t)
{
    const struct files *f = &t->job->files;
    _cleanup_(table_freep) struct table *rows = blocking_query_or_null(
        f->store.db, SYNC_RESTORE_EVENT_SQL, sync_note_name(SYNC_NOTE_RESTORED), f->config->name,
        t->last_event, t->epoch, sync_note_name(SYNC_NOTE_RESTORED), sync_note_name(SYNC_NOTE_FAILED));

    t->restored = table_equals(rows, 0, 0, "1");
    utf8_copy(t->member, sizeof t->member, table_text(rows, 0, 1));
    utf8_copy(t->text, sizeof t->text, table_text(rows, 0, 2));
}

static bool restart_was_refused(struct restore *t)
{
    struct blocking *db = t->job->files.store.db;
    struct request_state request;

    if (blocking_read_request(db, t->request, &request) != BLOCKING_OK && !t->warned) {
        output_error("warning: cannot read the answer to the restart: %s", blocking_error(db)->text);
        t->warned = true;
    }
    if (request.outcome.standing != OUTCOME_REFUSED)
        return false;
    strcpy(t->refusal, request.outcome.text);
    return true;
}

/* Waits for the result of the start that has applied the snapshot. */
static int await_start(const struct restore *t)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    struct session *s = &t->job->files.session;
    uint64_t leads_since_ns = 0;

    fflush(stdout);
    SESSION_WAIT (wait, s, clocks_boot_ns() + s->limit_ns, POLL_NS) {
        blocking_read_members(s->db, false, s->config->name, &members);
        const struct rows_member *failed =
            start_find_failed(members.list, members.count, max_u64(t->epoch, t->failed_epoch));

        if (failed)
            return start_print_failure(failed);
        for (const struct rows_member *m = members.list; m < members.list + members.count; m++)
            if (rows_member_has_role(m, "leader") && m->member.epoch_seen > t->epoch &&
                start_has_settled(s->config, m, 1, m->member.name, &leads_since_ns))
                return CLI_OK;
    }
    session_require_reads(s, "cannot read the members");
    output_error("warning: it is not known yet whether the controller starts: {list} shows who leads");
    return CLI_OK;
}

/* Call while the request is open. Fails after a failed start, unless another member may still apply it. */
static int note_failed_starts(struct restore *t, const struct member_rows *members)
{
    const struct rows_member *failed = start_find_failed(members->list, members->count, t->epoch);
    bool another_may = false;

    for (const struct rows_member *m = members->list; m < members->list + members->count; m++)
        if (start_find_failed(m, 1, t->epoch))
            t->failed_epoch = max_u64(t->failed_epoch, m->detail.start.epoch);
        else if (may_start(t->job->files.config, m))
            another_may = true;
    if (!failed || another_may)
        return CLI_OK;
    output_error("the snapshot is not restored yet. The request stays: the next start applies it");
    return start_print_failure(failed);
}

/* Like files_read(), but keeps its failure for the wait. */
static bool look_at_files(struct files *f)
{
    struct blocking_error error = {.result = BLOCKING_FAILED};
    struct problem problem;

    snprintf(error.endpoint, sizeof error.endpoint, "%s", blocking_endpoint(f->store.db));
    f->store.limit_ns = blocking_time_left_ns(f->store.db); /* of this look */
    enum sync_result r = store_read(&f->store, true, &problem);

    f->store.limit_ns = f->session.limit_ns;
    if (r == SYNC_OK)
        return true;
    f->store.broken = false; /* the wait replaces the connection */
    utf8_copy(error.text, sizeof error.text, problem.text);
    blocking_keep_error(f->store.db, &error);
    return false;
}

/*
 * Waits until a start has applied the snapshot, or all have failed. After a refused restart it waits one more
 * ttl: in a crash loop a start comes anyway.
 */
static int await_restore(struct restore *t)
{
    struct files *f = &t->job->files;
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    struct session *s = &f->session;
    uint64_t limit_ns = s->limit_ns + (f->options->timeout_given ? 0 : session_stop_time_ns(s));
    bool pending = true, is_read = false;

    SESSION_WAIT (wait, s, clocks_boot_ns() + limit_ns, POLL_NS) {
        /* The members come first: if the request is still open then, no start of theirs has applied it. */
        is_read =
            blocking_read_members(s->db, false, f->config->name, &members) == BLOCKING_OK && look_at_files(f);
        if (!is_read)
            continue;
        is_read =
            !sync_restore_pending(&f->store.stored) || t->ended_backoff || end_later_backoff(t) == CLI_OK;
        if (!is_read)
            break;
        if (pending && !sync_restore_pending(&f->store.stored))
            wait.until_ns = clocks_boot_ns() + HISTORY_LAG_NS;
        pending = sync_restore_pending(&f->store.stored);
        read_event(t);
        if (t->restored)
            return CLI_OK;
        if (!pending && t->member[0])
            return output_fail(CLI_FAILED, "the snapshot could not be restored on %s: %s", t->member,
                               t->text);
        if (pending && note_failed_starts(t, &members) != CLI_OK)
            return CLI_FAILED;
        if (pending && t->request != 0 && !t->refusal[0] && restart_was_refused(t))
            wait.until_ns = min_u64(wait.until_ns, clocks_boot_ns() + f->config->timing.ttl_ns);
    }
    session_require_reads(s, is_read ? "cannot read the history" : "cannot follow the restore");
    if (!is_read)
        return output_fail(
            CLI_TIMEOUT,
            "it is unknown whether the snapshot is restored yet: {history} will show the result");
    if (t->refusal[0])
        output_error("the restart was %s", t->refusal);
    if (t->member[0])
        output_error("%s could not apply the files: %s", t->member, t->text);
    return output_fail(CLI_TIMEOUT, "%s",
                       pending
                           ? "the snapshot is not restored yet. The request stays: the next start applies it"
                           : advise("the request has ended: {history} will show its result"));
}

static int print_result(const struct restore *t, const struct lease_row *row)
{
    const struct files *f = &t->job->files;

    if (f->options->json)
        return output_json(stdout, json_pack("{s:s, s:I, s:b, s:s?}", "lease", f->config->name, "snapshot",
                                             (json_int_t)t->job->number, "done", t->restored, "member",
                                             t->restored ? t->member : NULL));
    if (t->restored)
        printf("%s has restored %s\n", t->member, t->text);
    else
        printf("%s: the next start applies %ssnapshot %" PRIu64 "%s\n",
               row->stopped ? "the lease is stopped" : "no member leads", part_of(&t->only), t->job->number,
               row->stopped ? "" : advise(". {switchover --to MEMBER} ends a back-off"));
    return CLI_OK;
}

int files_restore(struct files_job *job)
{
    struct files *f = &job->files;
    struct restore t = {.job = job};
    struct lease_row row;
    bool starts = false;
    int r = ask(&t);

    if (r == CLI_OK)
        r = session_read_lease(&f->session, true, &row);
    if (r == CLI_OK && row.state != LEASE_ROW_FREE && !row.stopped)
        r = submit(&t, ACTION_RESTART, NULL, &t.request);
    if (r == CLI_OK && t.request != 0)
        output_error("restarting the controller on %s with %ssnapshot %" PRIu64, row.holder, part_of(&t.only),
                     job->number);
    else if (r == CLI_OK && !row.stopped)
        r = end_backoff(&t, &starts);
    if (r == CLI_OK && (t.request != 0 || starts))
        r = await_restore(&t);
    if (r == CLI_OK)
        r = print_result(&t, &row);
    return r == CLI_OK && t.restored ? await_start(&t) : r;
}
