/* Gives orders to the worker of the local sidecar, and reads the results from status.json. */
#include <inttypes.h>
#include <poll.h>

#include "cli/files.h"
#include "cli/service.h"
#include "doctor/status_file.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/utf8.h"

#define POLL_MS          50
#define PROBLEM_LASTS_NS (4 * LEASE_NS_PER_S) /* the worker tries again after 2 s */
#define WORKER_START_NS  (10 * LEASE_NS_PER_S)
#define MARK_SIZE        64

/* One look at the status. */
struct worker_view {
    bool runs, owner, stored, push_ok;
    uint64_t snapshot, done_bytes, total_bytes, push_ns;
    struct sync_problem problem;
    char holder[LEASE_NAME_MAX + 1];
};

static uint64_t number_of(const json_t *object, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(object, key));
}

static struct worker_view look_at_worker(const struct config *c)
{
    json_auto_t *status = service_read_last_status(c);
    const json_t *sync = json_object_get(status, "sync"), *push = json_object_get(sync, "last_push");
    struct worker_view v = {.runs = sync != NULL,
                            .owner = json_is_true(json_object_get(sync, "owner")),
                            .stored = strcmp(status_file_text(sync, "state"), "stored") == 0,
                            .push_ok = json_is_true(json_object_get(push, "ok")),
                            .snapshot = number_of(sync, "snapshot"),
                            .done_bytes = number_of(sync, "done_bytes"),
                            .total_bytes = number_of(sync, "total_bytes"),
                            .push_ns = number_of(push, "boot_ns")};

    utf8_copy(v.problem.reason, sizeof v.problem.reason, status_file_text(sync, "problem"));
    utf8_copy(v.problem.remedy, sizeof v.problem.remedy, status_file_text(sync, "remedy"));
    utf8_copy(v.holder, sizeof v.holder, status_file_text(status, "holder"));
    return v;
}

/* Each new worker writes another mark. */
static const char *read_mark(const struct config *c, char ret[MARK_SIZE])
{
    if (fsio_read(FSIO_PATH(c->run_dir, SYNC_WORKER_FILE), ret, MARK_SIZE, NULL) < 0)
        ret[0] = '\0';
    return ret;
}

bool files_worker_is_current(const struct config *c)
{
    char mark[MARK_SIZE];

    return look_at_worker(c).runs && strtoull(read_mark(c, mark), NULL, 16) == config_sync_digest(c);
}

int files_await_worker(const struct files *f)
{
    const struct config *c = f->config;
    char mistake[CONFIG_MESSAGE_SIZE];

    for (uint64_t until_ns = clocks_boot_ns() + WORKER_START_NS; clocks_boot_ns() < until_ns;
         poll(NULL, 0, POLL_MS)) {
        if (files_worker_is_current(c))
            return CLI_OK;
        if (session_require_readable_files("it is unknown which files the sidecar syncs") != CLI_OK)
            return CLI_FAILED;
    }
    json_auto_t *status = service_read_last_status(c);

    utf8_copy(mistake, sizeof mistake, status_file_text(json_object_get(status, "reload"), "mistake"));
    return output_fail(CLI_FAILED,
                       "the sidecar does not sync the files that %s names%s%s\n"
                       "      do: galera-lease enable reloads it, and its log shows the result. A sidecar of "
                       "an earlier version needs a restart. Then repeat this",
                       c->file, mistake[0] ? ": " : "", mistake);
}

/* The default time limit counts from the last progress. */
struct wait {
    uint64_t limit_ns, until_ns, done_bytes;
    bool fixed;
};

static bool keep_waiting(struct wait *w, const struct worker_view *v)
{
    if (w->until_ns == 0 || (!w->fixed && v->done_bytes != w->done_bytes))
        w->until_ns = clocks_boot_ns() + w->limit_ns;
    w->done_bytes = v->done_bytes;
    if (v->total_bytes != 0)
        files_show_progress((void *)"storing", v->done_bytes, v->total_bytes);
    poll(NULL, 0, POLL_MS);
    return clocks_boot_ns() < w->until_ns;
}

static int report_timeout(const struct worker_view *v)
{
    return output_fail(CLI_TIMEOUT,
                       "the files are not stored within the time limit%s%s. The sidecar keeps trying: "
                       "galera-lease files shows when they are",
                       v->problem.reason[0] ? ": " : "", v->problem.reason);
}

static int report_no_worker(void)
{
    if (session_require_readable_files("it is unknown whether the files are stored") != CLI_OK)
        return CLI_FAILED;
    return output_fail(CLI_NO_LEADER, "no sidecar syncs files on this host, so nothing was stored\n"
                                      "      do: start it: galera-lease enable. Then repeat this");
}

/* The worker removes the seed when all its paths are stored, or when another member has led. */
int files_await_seed(struct files *f)
{
    const struct config *c = f->config;
    const struct cli_options *o = f->options;
    struct wait wait = {.limit_ns = o->timeout_ns + (o->timeout_given ? 0 : 2 * c->timing.ttl_ns),
                        .fixed = o->timeout_given};
    uint64_t before = files_head_number(f), well_ns = clocks_boot_ns();

    local_tell_worker(c->run_dir, SYNC_FIFO_SEED); /* a new worker reads the seed anyway */
    for (;;) {
        bool spent = !local_load_seed(c->state_dir).present;
        struct worker_view v = look_at_worker(c);
        bool other_holds = v.holder[0] && strcmp(v.holder, c->member) != 0;

        if (session_require_readable_files("it is unknown whether the files are stored") != CLI_OK)
            return CLI_FAILED;
        if (spent && v.owner && (v.stored || v.snapshot != before))
            break;
        if (v.runs && !other_holds && !v.problem.remedy[0])
            well_ns = clocks_boot_ns();
        if (clocks_boot_ns() - well_ns < PROBLEM_LASTS_NS) {
            if (!keep_waiting(&wait, &v))
                return report_timeout(&v);
        } else if (other_holds) {
            return output_fail(CLI_FAILED,
                               "%s has taken the lease, so this host's files are not stored. Repeat this on "
                               "the leader",
                               v.holder);
        } else {
            return v.runs ? files_report(SYNC_FAILED, &v.problem,
                                         "The files are not stored. The sidecar keeps trying")
                          : report_no_worker();
        }
    }
    return files_read(f);
}

int files_push(const struct config *c, uint64_t timeout_ns, bool fixed)
{
    struct wait wait = {.limit_ns = timeout_ns, .fixed = fixed};
    char told[MARK_SIZE] = "", mark[MARK_SIZE];
    uint64_t asked_ns = clocks_boot_ns();
    struct worker_view v;

    while ((v = look_at_worker(c)).runs && v.push_ns < asked_ns) {
        if (strcmp(read_mark(c, mark), told) != 0 && local_tell_worker(c->run_dir, SYNC_FIFO_PUSH))
            strcpy(told, mark);
        if (!told[0] && session_require_readable_files("the sidecar got no order") != CLI_OK)
            return CLI_FAILED;
        if (!keep_waiting(&wait, &v))
            return report_timeout(&v);
    }
    if (!v.runs)
        return report_no_worker();
    if (!v.problem.reason[0])
        v.problem = (struct sync_problem){"This host may not store files now", "Run galera-lease files"};
    return files_report(v.push_ok ? SYNC_OK : SYNC_FAILED, &v.problem, "The files are not stored");
}

bool files_flush_was_missed(const struct config *c)
{
    json_auto_t *status = status_file_read_any(c);

    return json_is_true(json_object_get(json_object_get(status, "sync"), "missed_flush"));
}
