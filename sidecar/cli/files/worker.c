/* Gives orders to the worker of the local sidecar, and reads the results from status.json. */
#include <inttypes.h>

#include "cli/files/files.h"
#include "cli/inspect/local_status.h"
#include "cli/session.h"
#include "util/advice.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/wait.h"
#include "util/run_dir.h"

#define POLL_NS          (50 * NS_PER_MS)
#define PROBLEM_LASTS_NS (4 * LEASE_NS_PER_S) /* the worker tries again after 2 s */
#define WORKER_START_NS  (10 * LEASE_NS_PER_S)
#define WORKER_ID_SIZE   64

/* Each new worker writes another id. */
static const char *read_worker_id(const struct config *c, char ret[WORKER_ID_SIZE])
{
    if (fsio_read(FSIO_PATH(c->run_dir, RUN_SYNC_WORKER), ret, WORKER_ID_SIZE, NULL) < 0)
        ret[0] = '\0';
    return ret;
}

bool files_worker_is_current(const struct config *c)
{
    char id[WORKER_ID_SIZE];

    return local_status_running(c).sync.runs &&
           strtoull(read_worker_id(c, id), NULL, 16) == config_sync_digest(c);
}

int files_await_worker(const struct files *f)
{
    const struct config *c = f->config;
    const struct wait wait = wait_for(WORKER_START_NS, POLL_NS);

    do {
        if (files_worker_is_current(c))
            return CLI_OK;
        if (session_require_readable_files("it is unknown which files the sidecar syncs") != CLI_OK)
            return CLI_FAILED;
    } while (wait_again(&wait));
    const struct local_status status = local_status_running(c);

    return output_fail(CLI_FAILED,
                       "the sidecar does not sync the files that %s names%s%s\n"
                       "{enable} reloads it, and its log shows the result. A sidecar of an earlier "
                       "version needs a restart. Then repeat this",
                       c->file, status.reload_error[0] ? ": " : "", status.reload_error);
}

/* The default time limit counts from the last progress. */
struct store_wait {
    struct wait wait; /* begins at the first keep_waiting() */
    uint64_t limit_ns, done_bytes;
    bool fixed;
};

static bool keep_waiting(struct store_wait *w, const struct local_sync *v)
{
    if (w->wait.until_ns == 0 || (!w->fixed && v->done_bytes != w->done_bytes))
        w->wait = wait_for(w->limit_ns, POLL_NS);
    w->done_bytes = v->done_bytes;
    if (v->total_bytes != 0)
        files_show_progress((void *)"storing", v->done_bytes, v->total_bytes);
    return wait_again(&w->wait);
}

static int print_timeout(const struct local_sync *v)
{
    return output_fail(CLI_TIMEOUT,
                       "the files are not stored within the time limit%s%s. The sidecar keeps trying: "
                       "{files} shows when they are",
                       v->problem.text[0] ? ": " : "", v->problem.text);
}

static int print_no_worker(void)
{
    if (session_require_readable_files("it is unknown whether the files are stored") != CLI_OK)
        return CLI_FAILED;
    return output_fail(CLI_NO_LEADER, "no sidecar syncs files on this host, so nothing was stored\n"
                                      "start it: {enable}. Then repeat this");
}

/* The worker removes the seed when all its paths are stored, or when another member has led. */
int files_await_seed(struct files *f)
{
    const struct config *c = f->config;
    const struct cli_options *o = f->options;
    struct store_wait wait = {.limit_ns = o->timeout_ns + (o->timeout_given ? 0 : 2 * c->timing.ttl_ns),
                              .fixed = o->timeout_given};
    uint64_t before = files_head_number(f), well_ns = clocks_boot_ns();

    local_notify_worker(c->run_dir, SYNC_FIFO_SEED); /* a new worker reads the seed anyway */
    for (;;) {
        struct sync_seed seed;

        if (files_load_seed(c, &seed, "It is unknown whether the files are stored") != CLI_OK)
            return CLI_FAILED;
        const struct local_status status = local_status_running(c);
        const struct local_sync v = status.sync;
        bool other_holds = status.holder[0] && strcmp(status.holder, c->member) != 0;

        if (session_require_readable_files("it is unknown whether the files are stored") != CLI_OK)
            return CLI_FAILED;
        if (!seed.present && v.owner && (v.stored || v.snapshot != before))
            break;
        if (v.runs && !other_holds && !v.problem.remedy[0])
            well_ns = clocks_boot_ns();
        if (clocks_boot_ns() - well_ns < PROBLEM_LASTS_NS) {
            if (!keep_waiting(&wait, &v))
                return print_timeout(&v);
        } else if (other_holds) {
            return output_fail(CLI_FAILED,
                               "%s has taken the lease, so this host's files are not stored. Repeat this on "
                               "the leader",
                               status.holder);
        } else {
            return v.runs ? files_print_problem(SYNC_FAILED, &v.problem,
                                                "The files are not stored. The sidecar keeps trying")
                          : print_no_worker();
        }
    }
    return files_read(f);
}

int files_push(const struct config *c, uint64_t timeout_ns, bool fixed)
{
    struct store_wait wait = {.limit_ns = timeout_ns, .fixed = fixed};
    char told[WORKER_ID_SIZE] = "", id[WORKER_ID_SIZE];
    uint64_t asked_ns = clocks_boot_ns();
    struct local_sync v;

    while ((v = local_status_running(c).sync).runs && v.push_ns < asked_ns) {
        if (strcmp(read_worker_id(c, id), told) != 0 && local_notify_worker(c->run_dir, SYNC_FIFO_PUSH))
            strcpy(told, id);
        if (!told[0] && session_require_readable_files("the sidecar got no order") != CLI_OK)
            return CLI_FAILED;
        if (!keep_waiting(&wait, &v))
            return print_timeout(&v);
    }
    if (!v.runs)
        return print_no_worker();
    if (!v.problem.text[0])
        problem_set(&v.problem, advise("This host may not store files now\nRun {files}"));
    return files_print_problem(v.push_ok ? SYNC_OK : SYNC_FAILED, &v.problem, "The files are not stored");
}

bool files_flush_was_missed(const struct config *c)
{
    return local_status_last(c).sync.missed_flush;
}
