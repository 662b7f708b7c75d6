#include "database/link/worker.h"

#include <errno.h>
#include <mysql.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "database/link/admission.h"
#include "database/link/backoff.h"
#include "database/link/dump_load.h"
#include "database/link/link.h"
#include "database/link/local_account.h"
#include "database/link/replication.h"
#include "database/link/schema_age.h"
#include "database/link/send.h"
#include "database/link/session.h"
#include "util/clocks.h"
#include "util/macro.h"
#include "util/thread.h"

#define STACK_SIZE        ((size_t)512 * 1024)
#define ABANDONED_MAX     64 /* threads that are stuck in a call and will free themselves */
#define PREFIX_SIZE       (WORKER_TAG_SIZE + 64)
#define ABANDONED_POLL_NS 2000000

struct worker {
    struct worker_config config;
    struct link link; /* used only by the thread, except to cancel */
    struct thread thread;
    int event_fd;
    _Atomic enum answer_stage stage;

    /* shared, under lock; the link's own lock may be taken under it */
    bool has_op, has_result;
    uint32_t op_id;
    enum worker_kind op_kind;
    bool op_causal;
    char *op_sql; /* the thread uses it until the result is ready */
    struct worker_result result;

    /* used only by the owner */
    bool busy, connected;
    struct worker_facts facts;
};

static atomic_uint abandoned_count;
static pthread_once_t library_once = PTHREAD_ONCE_INIT;
static int library_init_error;

static void library_init(void)
{
    struct sigaction old;

    sigaction(SIGPIPE, NULL, &old);
    library_init_error = mysql_library_init(0, NULL, NULL);
    /* The connector ignores SIGPIPE process-wide. Undo that, or our children would inherit it. */
    sigaction(SIGPIPE, &old, NULL);
}

bool worker_init_library(void)
{
    pthread_once(&library_once, library_init);
    return library_init_error == 0;
}

static void *init_in_thread(void *)
{
    worker_init_library();
    return NULL;
}

void worker_begin_init_library(void)
{
    thread_start_detached(init_in_thread, NULL, STACK_SIZE); /* after a failure, the first worker does it */
}

static struct worker *destroy(struct worker *worker)
{
    worker_result_deinit(&worker->result);
    link_deinit(&worker->link);
    if (worker->event_fd >= 0)
        close(worker->event_fd);
    explicit_bzero(worker->config.password, sizeof(worker->config.password));
    free(worker->op_sql);
    free(worker);
    return NULL;
}

/* ------------------------------------------------------------------ the thread */

static bool connect_link(struct worker *worker, struct worker_result *result)
{
    worker->stage = ANSWER_STAGE_CONNECT;
    bool ok = link_open(&worker->link, result);

    if (ok)
        local_account_prefer_socket(&worker->link);
    return ok;
}

/* The server has been up for as long as the connection is open, so add that time. */
static struct worker_facts current_facts(const struct worker *worker)
{
    struct worker_facts facts = worker->link.facts;

    uint64_t now_ns = clocks_raw_ns();

    if (worker->link.mysql && now_ns > worker->link.session_raw_ns)
        facts.up_ns += now_ns - worker->link.session_raw_ns;
    return facts;
}

static void run_operation(struct worker *worker, enum worker_kind kind, bool causal,
                          struct worker_result *result)
{
    bool empty = kind == WORKER_EMPTY_WRITE;
    enum answer_stage stage = kind == WORKER_READ || empty ? ANSWER_STAGE_READ : ANSWER_STAGE_WRITE;
    char prefix[PREFIX_SIZE];
    bool writes = kind == WORKER_WRITE || kind == WORKER_LEASE_WRITE, waits = writes || causal, ok;

    result->outcome = LEASE_RESULT_OK;
    if (kind == WORKER_CLOSE) {
        link_close(&worker->link);
        return;
    }
    if ((!worker->link.mysql && !connect_link(worker, result)) || kind == WORKER_CONNECT)
        return;
    worker->stage = stage;
    if (!session_set_causal(&worker->link, causal, result))
        return;
    snprintf(prefix, sizeof(prefix), "%s%s", waits ? worker->config.tag : "",
             causal ? link_dialect(&worker->link)->causal_prefix : "");
    uint64_t started_ns = clocks_boot_ns();

    ok = schema_age_test_if_due(&worker->link, empty, result) &&
         (!waits || admission_wait(&worker->link, writes, result)) &&
         (!writes || replication_test_before_write(&worker->link, kind == WORKER_LEASE_WRITE, result)) &&
         send_statement(&worker->link, stage, prefix, worker->op_sql, result,
                        writes || empty ? NULL : &result->table) &&
         (kind != WORKER_LEASE_WRITE || replication_confirm_write(&worker->link, result));
    session_complete_error(&worker->link, result);
    schema_age_explain_error(&worker->link, result);
    if (dump_load_explain(&worker->link, worker->op_sql, result))
        ok = false;
    if (ok && !causal)
        result->took_ns = clocks_boot_ns() - started_ns;
    if (writes)
        admission_record_write(&worker->link, ok);
    if (ok && writes && result->changed_rows == 0)
        result->outcome = LEASE_RESULT_MISMATCH;
    if (!ok && (worker_result_suspects_node(result) || answer_must_close(result->error) ||
                send_left_transaction(&worker->link, worker->op_sql, result->error))) {
        link_close(&worker->link);
        backoff_allow_one_try(&worker->config);
    }
}

/* Waits for the next operation and copies it. False: the thread must stop. */
static bool wait_for_op(struct worker *worker, struct worker_result *result, bool *ret_causal)
{
    bool more;

    thread_lock(&worker->thread);
    while (!worker->has_op && !worker->thread.stopping)
        thread_wait_for_wake(&worker->thread);
    more = !worker->thread.stopping;
    if (more) {
        *result = (struct worker_result){.id = worker->op_id, .kind = worker->op_kind};
        *ret_causal = worker->op_causal;
        worker->has_op = false;
    }
    thread_unlock(&worker->thread);
    return more;
}

static void worker_main(void *userdata)
{
    struct worker *worker = userdata;
    struct worker_result result;
    bool causal;

    mysql_thread_init();
    while (wait_for_op(worker, &result, &causal)) {
        run_operation(worker, result.kind, causal, &result);
        result.stage = worker->stage;
        result.facts = current_facts(worker);
        result.connected = worker->link.mysql != NULL;
        thread_lock(&worker->thread);
        worker->result = result;
        worker->has_result = true;
        eventfd_write(worker->event_fd, 1); /* under the lock: readable exactly while there is a result */
        thread_unlock(&worker->thread);
    }
    link_close(&worker->link);
    mysql_thread_end();
}

/* ------------------------------------------------------------------ the owner's side */

static size_t sql_max(const struct worker_config *config)
{
    return config->bulk ? WORKER_BULK_SQL_MAX : WORKER_SQL_MAX;
}

int worker_new(const struct worker_config *config, struct worker **ret_worker)
{
    struct worker *worker;
    int r;

    if (!worker_init_library())
        return -ENOMEM;
    if (atomic_load(&abandoned_count) >= ABANDONED_MAX)
        return -EAGAIN;
    worker = calloc(1, sizeof(*worker));
    if (!worker)
        return -ENOMEM;
    worker->config = *config;
    link_init(&worker->link, &worker->config);
    worker->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    r = worker->event_fd < 0 ? -errno : 0;
    worker->op_sql = malloc(sql_max(config) + 1);
    if (r == 0)
        r = worker->op_sql ? thread_start(&worker->thread, worker_main, worker, STACK_SIZE) : -ENOMEM;
    if (r < 0) {
        destroy(worker);
        return r;
    }
    *ret_worker = worker;
    return 0;
}

/*
 * Cuts the connection only if an operation runs. The thread closes an idle one properly, with COM_QUIT,
 * because the server logs a warning for each cut connection.
 */
static void cancel_op(struct worker *worker)
{
    thread_lock(&worker->thread);
    if (worker->busy && !worker->has_result)
        link_cancel(&worker->link);
    worker->has_op = false;
    thread_unlock(&worker->thread);
}

static void release_abandoned(void *userdata)
{
    destroy(userdata);
    atomic_fetch_sub(&abandoned_count, 1);
}

struct worker *worker_free(struct worker *worker)
{
    if (!worker)
        return NULL;
    cancel_op(worker);
    thread_stop_and_join(&worker->thread, THREAD_FOREVER);
    return destroy(worker);
}

struct worker *worker_abandon(struct worker *worker)
{
    if (!worker)
        return NULL;
    atomic_fetch_add(&abandoned_count, 1);
    cancel_op(worker);
    thread_abandon(&worker->thread, release_abandoned); /* the worker may be freed from here on */
    return NULL;
}

bool worker_wait_abandoned(uint64_t limit_ns)
{
    const struct timespec pause = {.tv_nsec = ABANDONED_POLL_NS};

    for (uint64_t waited = 0; atomic_load(&abandoned_count) > 0; waited += ABANDONED_POLL_NS) {
        if (waited >= limit_ns)
            return false;
        nanosleep(&pause, NULL);
    }
    return true;
}

int worker_fd(const struct worker *worker)
{
    return worker->event_fd;
}

int worker_submit(struct worker *worker, uint32_t id, enum worker_kind kind, bool causal, const char *sql)
{
    if (worker->busy)
        return -EBUSY;
    if (sql && strlen(sql) > sql_max(&worker->config))
        return -E2BIG;
    thread_lock(&worker->thread);
    worker->op_id = id;
    worker->op_kind = kind;
    worker->op_causal = causal;
    strcpy(worker->op_sql, sql ? sql : "");
    worker->has_op = true;
    link_clear_cancel(&worker->link);
    thread_unlock(&worker->thread);
    thread_wake(&worker->thread); /* after the unlock, or the thread would wait for the lock */
    worker->busy = true;
    return 0;
}

int worker_take_result(struct worker *worker, struct worker_result *ret_result)
{
    eventfd_t count;
    int taken = 0;

    thread_lock(&worker->thread);
    if (worker->has_result) {
        eventfd_read(worker->event_fd, &count);
        *ret_result = worker->result;
        worker->result.table = NULL;
        worker->has_result = false;
        taken = 1;
    }
    thread_unlock(&worker->thread);
    if (taken) {
        worker->busy = false;
        worker->connected = ret_result->connected;
        worker->facts = ret_result->facts;
    }
    return taken;
}

void worker_cancel(struct worker *worker)
{
    if (!worker->busy)
        return;
    thread_lock(&worker->thread);
    if (!worker->has_result)
        link_cancel(&worker->link);
    thread_unlock(&worker->thread);
}

enum worker_scope worker_error_scope(unsigned error)
{
    if (error == 0 || error == ER_LOCK_DEADLOCK)
        return WORKER_SCOPE_NONE;
    if (answer_permanent(error) || answer_closed_by_load(error) || error == WORKER_ERROR_SCHEMA_VERSION ||
        error == WORKER_ERROR_PARTIAL_SCHEMA || error == WORKER_ERROR_OLD_SCHEMA ||
        error == WORKER_ERROR_MALFORMED || error == WORKER_ERROR_ENGINE)
        return WORKER_SCOPE_DATABASE;
    return WORKER_SCOPE_ENDPOINT;
}

uint64_t worker_login_silence_ns(const struct worker *worker)
{
    uint64_t step_ns = worker->link.login_step_ns;

    return step_ns != 0 ? clocks_boot_ns() - step_ns : UINT64_MAX;
}

enum answer_stage worker_stage(const struct worker *worker)
{
    return worker ? worker->stage : ANSWER_STAGE_CONNECT;
}

bool worker_busy(const struct worker *worker)
{
    return worker->busy;
}

bool worker_awaits_answer(struct worker *worker)
{
    thread_lock(&worker->thread);
    bool waits = worker->busy && !worker->has_result;

    thread_unlock(&worker->thread);
    return waits;
}

bool worker_connected(const struct worker *worker)
{
    return worker->connected;
}

const struct worker_facts *worker_facts(const struct worker *worker)
{
    return &worker->facts;
}

const struct worker_config *worker_config(const struct worker *worker)
{
    return &worker->config;
}

void worker_result_deinit(struct worker_result *result)
{
    result->table = table_free(result->table);
}
