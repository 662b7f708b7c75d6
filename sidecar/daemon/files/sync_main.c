/*
 * The worker process of file sync: runs optional/files/protocol.h with optional/files/steps.h, and talks to
 * its sidecar. It may block on the disk or the database for any time. The kernel kills it when the sidecar
 * dies.
 *
 * The usage is what the snapshots cost the database, in space and writes.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <malloc.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "config/running.h"
#include "config/sandbox.h"
#include "config/sync.h"
#include "controller/proc/priority.h"
#include "controller/systemd/package_stop.h"
#include "daemon/files/sync_messages.h"
#include "daemon/files/sync_pause.h"
#include "optional/files/gaps.h"
#include "optional/files/local.h"
#include "optional/files/loss.h"
#include "optional/files/problem.h"
#include "optional/files/rotation.h"
#include "optional/files/steps.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/run_dir.h"

#define CLOSE_WAIT_NS     (100 * NS_PER_MS)
#define PROOF_NS          (60 * NS_PER_S)
#define STATEMENT_MIN_NS  (3 * NS_PER_S)
#define SETUP_RETRY_NS    (2 * NS_PER_S)
#define PROGRESS_EVERY_NS (250 * NS_PER_MS)
#define PUBLISH_EVERY_NS  (500 * NS_PER_MS)
#define USAGE_EVERY_NS    (30 * NS_PER_S) /* the usage is also read after each write of the files */
#define GAP_REST_FACTOR   1000            /* find_gap() rests 1000 times as long as it ran */
#define GAP_REST_MAX_NS   (60 * NS_PER_S)

struct sync_worker {
    struct config config;
    struct config_sync options;
    struct seal_key key;
    struct sync_protocol protocol;
    struct steps steps;
    struct sync_loss loss;
    /* Why the setup has failed. The worker then only reads the database, to see whether syncing is off. */
    struct problem setup_problem;
    int fifo_fd;
    size_t first_endpoint;
    struct sync_report sent;
    uint64_t sent_ns, setup_ns, published_ns;
    /*
     * When the usage was last read, and store.token at that time. Each write of the files changes the token.
     */
    uint64_t usage_ns, usage_token;
    struct {
        struct sync_gap found;
        struct sync_id root; /* identifies the snapshot that find_gap() searched last */
        bool as_owner;
        uint64_t due_ns;
    } gap;
    bool resting, needs_new_sandbox, rotation_due;
};

[[noreturn]] static void end_process(struct sync_worker *w)
{
    blocking_close(w->steps.store.db);
    worker_wait_abandoned(CLOSE_WAIT_NS);
    _exit(EXIT_SUCCESS);
}

/* ------------------------------------------------------------------ reports */

static struct statement_sync_report own_report(const struct sync_worker *w, const struct sync_status *status)
{
    return store_make_sync_report(status, sync_lineage_end(&w->protocol.record.stored), clocks_boot_ns());
}

static void make_report(const struct sync_worker *w, struct sync_report *ret)
{
    const struct store *store = &w->steps.store;

    memset(ret, 0, sizeof *ret);
    protocol_status(&w->protocol, &ret->status);
    if (w->setup_problem.text[0] && ret->status.state != SYNC_STATE_OFF) {
        ret->status.state = SYNC_STATE_BLOCKED;
        ret->status.fit = false;
        ret->status.preference = SYNC_PREFER_NONE;
        ret->status.problem = w->setup_problem;
    }
    ret->status.needs_new_sandbox = w->needs_new_sandbox;
    if (ret->status.owner && ret->status.state != SYNC_STATE_OFF && !w->protocol.seed.present)
        snprintf(ret->status.unseeded_path, SYNC_TEXT_SIZE, "%s", steps_unseeded_path(&w->steps));
    if (ret->status.state != SYNC_STATE_OFF && ret->status.owner == w->gap.as_owner)
        ret->status.gap = w->gap.found;
    ret->status.files = store->files;
    ret->status.bytes = store->bytes;
    ret->status.sent_bytes = store->sent_bytes;
    ret->answered_id = w->protocol.answered_id;
    ret->answered_ok = w->protocol.answered_ok;
    ret->corrected = w->protocol.edits.corrected;
    memcpy(ret->preferred, store->members.preferred, sizeof ret->preferred);
    memcpy(&ret->unstored, &store->members.unstored, sizeof ret->unstored);
    memcpy(&ret->usage, &store->usage, sizeof ret->usage);
    loss_amend_status(&w->loss, &ret->status);
    const struct statement_sync_report own = own_report(w, &ret->status);

    ret->published = own.unstored && store_has_sync_report(store, &own);
}

static void send_report(struct sync_worker *w, const struct sync_report *report)
{
    if (send(SYNC_SOCKET_FD, report, sizeof *report, MSG_NOSIGNAL) < 0)
        end_process(w);
    memcpy(&w->sent, report, sizeof *report);
    w->sent_ns = clocks_boot_ns();
}

static void report_if_changed(struct sync_worker *w)
{
    struct sync_report report;

    make_report(w, &report);
    /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-exp42-c,cert-flp37-c): both were zeroed */
    if (memcmp(&report, &w->sent, sizeof report) != 0 ||
        clocks_boot_ns() - w->sent_ns >= SYNC_REPORT_EVERY_NS)
        send_report(w, &report);
}

static void on_progress(void *userdata, uint64_t done_bytes, uint64_t total_bytes)
{
    struct sync_worker *w = userdata;
    struct sync_report report;

    if (clocks_boot_ns() - max_u64(w->sent_ns, w->protocol.now_ns) < PROGRESS_EVERY_NS)
        return;
    make_report(w, &report);
    report.status.done_bytes = done_bytes;
    report.status.total_bytes = total_bytes;
    send_report(w, &report);
}

static void send_note(struct sync_worker *w, enum sync_note note, bool alarm, const struct problem *text)
{
    struct sync_report report;

    make_report(w, &report);
    report.has_note = true;
    report.note = note;
    report.alarm = alarm;
    report.text = *text;
    send_report(w, &report);
}

/*
 * Reports local files that were backed up before a snapshot replaced them. On a host that has never led,
 * these are usually just default files, so they raise an alarm only if they were edited.
 */
static void report_backup(struct sync_worker *w)
{
    const struct disk_kept *kept = &w->steps.kept;
    const struct sync_names *edited = &w->protocol.edits.names;
    bool has_led = w->protocol.record.stored.count > 0;
    struct problem text;

    w->rotation_due = w->rotation_due || kept->count > 0;
    if (kept->count > 0)
        sync_describe(&text, SYNC_COPY_REMEDY, ROTATION_EVENT_PREFIX "%s", kept->directory,
                      !has_led && edited->count > 0 ? edited->text : kept->names);
    else
        sync_describe(&text, "Remove them on the leader, if they should go",
                      "Removed on this host, but that was not stored: %s", kept->names);
    if (kept->count + kept->removed > 0)
        send_note(w, SYNC_NOTE_KEPT, has_led || edited->count > 0, &text);
}

static void report_old_files(struct sync_worker *w)
{
    struct problem text, ignored;
    struct sync_report report;
    uint64_t age_ms = loss_take_alarm(&w->loss, &w->protocol, &text);

    if (age_ms == 0)
        return;
    if (w->steps.store.db && !w->steps.store.usage.known)
        store_read_usage(&w->steps.store, &ignored);
    make_report(w, &report);
    report.has_note = report.alarm = true;
    report.note = SYNC_NOTE_OLD;
    report.text = text;
    report.files_age_ms = report.usage.known ? age_ms : 0;
    send_report(w, &report);
}

static void report_notes(struct sync_worker *w, const struct sync_restore *restored)
{
    struct sync_protocol *p = &w->protocol;
    uint64_t number = sync_lineage_end(&p->stored.head.lineage).number;
    struct problem text;

    for (enum sync_note note = 0; note < SYNC_NOTES; note++) {
        if (!(p->notes >> note & 1))
            continue;
        if (note == SYNC_NOTE_CORRECTED)
            text = p->note_problem;
        else if (note == SYNC_NOTE_RESTORED)
            sync_describe(&text, "", "%ssnapshot %" PRIu64 ", stored again as %" PRIu64,
                          restored->only.count > 0 ? "a part of " : "", restored->number, number);
        else
            sync_describe(&text, "", "snapshot %" PRIu64 "%s", number,
                          p->stored.head.torn ? ", which is torn" : "");
        send_note(w, note, note >= SYNC_NOTE_KEPT, note >= SYNC_NOTE_KEPT ? &p->note_problem : &text);
    }
    p->notes = 0;
}

/* ------------------------------------------------------------------ the database */

/*
 * Tries the endpoints from first_endpoint on. That index advances after each broken connection, so a dead
 * endpoint does not delay every reconnect.
 */
static enum sync_result connect_store(struct sync_worker *w, struct problem *problem)
{
    const struct config *c = &w->config;
    struct store *store = &w->steps.store;
    char password[ENDPOINT_PASSWORD_MAX + 1] = "";
    struct blocking_error error;
    struct blocking_config k;

    config_get_connection(c, NULL, &k);
    k.password = password;
    k.limit_ns = store->limit_ns * c->endpoint_count;
    k.prefer_writable = k.bulk = k.for_sidecar = true;
    for (size_t i = 0; i < c->endpoint_count; i++)
        endpoint_parse(c->endpoints[(w->first_endpoint + i) % c->endpoint_count], &k.endpoints[i]);
    if (c->password_file[0])
        endpoint_password_read(c->password_file, password); /* the sidecar reports a failure */
    int r = blocking_open(&k, &store->db, &error);

    explicit_bzero(password, sizeof password);
    store->broken = false;
    if (r == BLOCKING_OK)
        return SYNC_OK;
    sync_describe(problem, advise("Run {check}"), "The database cannot be reached: %s: %s", error.endpoint,
                  r < 0 ? strerror(-r) : error.text);
    return SYNC_RETRY;
}

static void close_if_broken(struct sync_worker *w)
{
    struct store *store = &w->steps.store;

    if (!store->broken || !store->db)
        return;
    store->db = blocking_close(store->db);
    w->first_endpoint++;
    protocol_note_disconnect(&w->protocol);
}

static bool has_task(const struct sync_protocol *p)
{
    return p->order.task != LEASE_SYNC_NONE && p->order.id != p->answered_id;
}

/*
 * Writes this host's status to the database, but only while idle and after a successful read. That write must
 * neither delay a task of the sidecar, nor pile up while the database's writes stall.
 */
static void publish(struct sync_worker *w)
{
    const struct sync_protocol *p = &w->protocol;
    const struct statement_sync_report own = own_report(w, &w->sent.status);
    struct store *store = &w->steps.store;
    uint64_t now_ns = clocks_boot_ns();
    struct problem ignored;

    if (!store->db || p->needs_causal_read || p->order.stalled || has_task(p))
        return;
    if (!store_has_sync_report(store, &own) && now_ns - w->published_ns >= PUBLISH_EVERY_NS) {
        w->published_ns = now_ns;
        store_send_sync_report(store, &own, &ignored);
    }
    if (!store->broken && (store->token != w->usage_token || now_ns - w->usage_ns >= USAGE_EVERY_NS)) {
        w->usage_ns = now_ns;
        w->usage_token = store->token;
        store_read_usage(store, &ignored);
    }
    report_if_changed(w);
    close_if_broken(w);
}

/* ------------------------------------------------------------------ the setup */

static enum sync_result load_setup(struct sync_worker *w, struct seal_key *key, struct sync_record *record,
                                   struct disk **disk, struct problem *problem)
{
    enum sync_result r = local_load_record(w->config.state_dir, record, problem);

    w->setup_ns = clocks_boot_ns();
    w->options.disk.without_enable =
        geteuid() != 0 || !fsio_exists(FORMAT(PATH_MAX, SANDBOX_MOUNTS_PATH, w->config.name));
    w->options.disk.in_service = !w->options.disk.without_enable;
    if (r == SYNC_OK)
        r = local_load_key(w->options.key_file, w->config.name, key, problem);
    return r == SYNC_OK ? disk_new(&w->options.disk, disk, problem) : r;
}

/*
 * Exits if the encryption key has changed, or if a failed setup works now. The sidecar then starts a new
 * worker. That is needed because all data that this worker has read depends on the key.
 */
static void exit_if_setup_changed(struct sync_worker *w)
{
    struct seal_key key = {};
    struct sync_record record;
    struct problem problem;
    struct disk *disk = NULL;
    bool works = load_setup(w, &key, &record, &disk, &problem) == SYNC_OK;

    if (works && (w->setup_problem.text[0] ||
                  memcmp(key.fingerprint, w->key.fingerprint, sizeof key.fingerprint) != 0))
        end_process(w);
    explicit_bzero(&key, sizeof key);
    disk_free(disk);
}

/*
 * Sets up this process and takes the worker's lock. Taking the lock waits for the worker of an earlier
 * sidecar, which may be stuck in a write.
 */
static void enter_process(struct sync_worker *w)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    prctl(PR_SET_NAME, SYNC_PROGRAM);
    signal(SIGPIPE, SIG_IGN);
    umask(022);
    if (getpriority(PRIO_PROCESS, 0) == PRIORITY_NICE)
        setpriority(PRIO_PROCESS, 0, 0);
    priority_oom_unprotect();
    mallopt(M_ARENA_MAX, 1);
    if (pread(SYNC_CONFIG_FD, &w->config, sizeof w->config, 0) != (ssize_t)sizeof w->config)
        _exit(EXIT_FAILURE);
    close(SYNC_CONFIG_FD);
    config_set_sidecar_advice(&w->config);
    advice_set_user(w->config.user);

    int lock_fd = open(FSIO_PATH(w->config.run_dir, RUN_SYNC_LOCK), O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    struct pollfd sidecar = {.fd = SYNC_SOCKET_FD};

    /* poll() reports a hang-up if the sidecar has died. */
    if (lock_fd < 0 || flock(lock_fd, LOCK_EX) < 0 || poll(&sidecar, 1, 0) != 0)
        _exit(EXIT_FAILURE);
    const char *fifo = FSIO_PATH(w->config.run_dir, RUN_SYNC_FIFO);

    mkfifo(fifo, 0600);
    w->fifo_fd = open(fifo, O_RDWR | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    fsio_replace_printf(FSIO_PATH(w->config.run_dir, RUN_SYNC_WORKER), 0644, "%" PRIx64 " %d\n",
                        config_sync_digest(&w->config), (int)getpid());
}

static void on_pause(void *userdata, bool begin)
{
    struct sync_worker *w = userdata;

    if (begin)
        sync_pause_begin(w->config.run_dir, &w->steps.pause);
    else
        sync_pause_end(w->config.run_dir, &w->steps.pause);
}

static void load_seed(struct sync_worker *w)
{
    struct sync_seed seed;
    struct problem problem;

    if (local_load_seed(w->config.state_dir, &seed, &problem) != SYNC_OK)
        send_note(w, SYNC_NOTE_FAILED, true, &problem);
    w->steps.seed_id = seed.id;
    protocol_set_seed(&w->protocol, &seed);
}

static void set_up(struct sync_worker *w)
{
    const struct config *c = &w->config;
    struct sync_record record = {};
    struct problem problem;

    config_get_sync(c, &w->options);
    w->options.disk.key = &w->key;
    w->options.disk.progress = on_progress;
    w->options.disk.pause = on_pause;
    w->options.disk.userdata = w;
    w->steps = (struct steps){
        .store = {.lease = c->name,
                  .member = c->member,
                  .key = &w->key,
                  .limit_ns = max_u64(STATEMENT_MIN_NS, lease_timing_endpoint_timeout_ns(&c->timing)),
                  .progress = on_progress,
                  .userdata = w},
        .paths = w->options.disk.paths,
        .state_dir = c->state_dir};
    if (load_setup(w, &w->key, &record, &w->steps.disk, &problem) != SYNC_OK)
        w->setup_problem = problem;
    protocol_init(&w->protocol, &record, min_u64(PROOF_NS, c->restart_window_ns));
    load_seed(w);
}

/* ------------------------------------------------------------------ the loop */

static void read_commands(struct sync_worker *w)
{
    for (char command; read(w->fifo_fd, &command, 1) == 1;) {
        if (command == SYNC_FIFO_PUSH)
            protocol_request_push(&w->protocol, clocks_boot_ns());
        if (command == SYNC_FIFO_SEED) {
            exit_if_setup_changed(w);
            load_seed(w);
        }
    }
}

static enum sync_package read_package_stop(const char *run_dir)
{
    if (!package_stop_has(run_dir, PACKAGE_STOPPED))
        return SYNC_PACKAGE_NONE;
    if (!package_stop_is_held(run_dir))
        return SYNC_PACKAGE_STOPPED;
    return package_stop_has(run_dir, PACKAGE_OTHERS_RUN) ? SYNC_PACKAGE_HELD_EARLY : SYNC_PACKAGE_HELD;
}

static void release_package_if_done(const struct sync_worker *w)
{
    if (w->protocol.package >= SYNC_PACKAGE_HELD_EARLY && w->protocol.capture_ns == 0)
        package_stop_set(w->config.run_dir, PACKAGE_RELEASED);
}

/*
 * Waits for input until @until_ns. Passes the sidecar's orders, commands from the FIFO and file changes to
 * w->protocol.
 */
static void take_input(struct sync_worker *w, uint64_t until_ns)
{
    const struct sync_scan *scan = &w->protocol.scan;
    /* If a scan is already due, do not poll for file changes: a busy writer would wake us all the time. */
    bool scan_soon = scan->change_ns != 0;
    int watch_fd = w->steps.disk && !scan_soon ? disk_watch_fd(w->steps.disk) : -1;
    struct pollfd fds[] = {{SYNC_SOCKET_FD, POLLIN}, {w->fifo_fd, POLLIN}, {watch_fd, POLLIN}};
    struct lease_sync_order order;
    ssize_t size;

    poll(fds, ARRAY_SIZE(fds), (int)((clocks_until_ns(until_ns) + NS_PER_MS - 1) / NS_PER_MS));
    if (fds[0].revents) {
        while ((size = recv(SYNC_SOCKET_FD, &order, sizeof order, MSG_DONTWAIT)) == sizeof order)
            protocol_set_order(&w->protocol, &order, clocks_boot_ns());
        if (size >= 0 || errno != EAGAIN)
            end_process(w);
    }
    if (fds[1].revents)
        read_commands(w);
    if ((fds[2].revents || (scan_soon && w->steps.disk)) && disk_take_changes(w->steps.disk))
        protocol_note_change(&w->protocol, clocks_boot_ns());
    protocol_set_package(&w->protocol, read_package_stop(w->config.run_dir), clocks_boot_ns());
}

/*
 * After `enable --sync`, the leader's sidecar still has its old systemd sandbox, which may forbid writing the
 * synced files. If a write fails then, ask the sidecar to restart, and retry instead of giving up a restore.
 * The restart does no harm, because the controller is stopped while files are written.
 */
static void retry_in_new_sandbox(struct sync_worker *w, const struct sync_step *step, struct sync_outcome *o)
{
    if (step->kind != SYNC_STAGE || o->result != SYNC_FAILED ||
        !fsio_exists(FSIO_PATH(w->config.run_dir, RUN_RESTART)))
        return;
    w->needs_new_sandbox = true;
    o->result = SYNC_RETRY;
}

static void perform(struct sync_worker *w, struct sync_step *step)
{
    struct sync_outcome outcome = {};
    const struct sync_restore restored = w->protocol.stored.restore;

    w->steps.kept = (struct disk_kept){};
    if (w->setup_problem.text[0] && step->kind != SYNC_READ)
        outcome = (struct sync_outcome){.result = SYNC_FAILED, .problem = w->setup_problem};
    else if (!w->steps.store.db && steps_need_database(step->kind))
        outcome.result = connect_store(w, &outcome.problem);
    if (outcome.result == SYNC_OK)
        steps_perform(&w->steps, step, &w->protocol.record, &outcome);
    close_if_broken(w);
    retry_in_new_sandbox(w, step, &outcome);
    protocol_done(&w->protocol, step, &outcome, clocks_boot_ns());
    if (step->kind == SYNC_READ && outcome.result == SYNC_OK)
        loss_note_read(&w->loss, &w->protocol, &w->steps.store);
    report_old_files(w);
    report_backup(w);
    report_notes(w, &restored);
    w->resting = w->resting && step->kind == SYNC_READ;
}

/*
 * Looks for a gap: something that file sync would miss or damage (R18.28). It searches again only for a new
 * snapshot, or when this host becomes or stops being the owner. Changed settings start a new worker anyway.
 */
static void find_gap(struct sync_worker *w)
{
    const struct sync_protocol *p = &w->protocol;
    const struct sync_id *root = &p->stored.head.root;
    bool owner = w->sent.status.owner;
    uint64_t began_ns = clocks_boot_ns();

    if (!w->steps.disk || p->stored.state != SYNC_HEAD_VALID || p->stored.closed || has_task(p) ||
        (owner == w->gap.as_owner && (began_ns < w->gap.due_ns || sync_id_equal(root, &w->gap.root))) ||
        (!owner && !sync_id_equal(root, &w->steps.head.root)))
        return;
    if (owner != w->gap.as_owner)
        w->gap.found = (struct sync_gap){};
    if (owner)
        gaps_find_on_disk(&w->options.disk, &w->gap.found);
    else
        gaps_find_in_head(&w->options.disk, &w->steps.head, &w->gap.found);
    w->gap.root = *root;
    w->gap.as_owner = owner;
    w->gap.due_ns = began_ns + min_u64(GAP_REST_FACTOR * (clocks_boot_ns() - began_ns), GAP_REST_MAX_NS);
    report_if_changed(w);
}

/* Runs after a new backup, but only while idle: it must not delay a start. */
static void rotate_backups(struct sync_worker *w)
{
    if (!w->rotation_due || !w->steps.store.db || w->protocol.order.stalled || has_task(&w->protocol))
        return;
    w->rotation_due = false;
    rotation_run(w->steps.disk, &w->steps.store);
    close_if_broken(w);
}

static void rest(struct sync_worker *w)
{
    const struct sync_status *status = &w->sent.status;

    publish(w);
    find_gap(w);
    rotate_backups(w);
    if ((w->setup_problem.text[0] || w->protocol.stored.state == SYNC_HEAD_WRONG_KEY) &&
        clocks_boot_ns() - w->setup_ns >= SETUP_RETRY_NS)
        exit_if_setup_changed(w);
    if (w->resting || status->state == SYNC_STATE_UNSTORED)
        return;
    if (!status->owner && w->protocol.order.epoch == 0)
        steps_rest(&w->steps);
    malloc_trim(0);
    w->resting = true;
}

[[noreturn]] void sync_main(void)
{
    static struct sync_worker worker;
    struct sync_worker *w = &worker;

    enter_process(w);
    set_up(w);
    if (w->steps.disk)
        disk_record_new_mounts(w->steps.disk);
    for (uint64_t until_ns = 0;;) {
        take_input(w, until_ns);
        struct sync_step step = protocol_next(&w->protocol, clocks_boot_ns());

        release_package_if_done(w);
        report_notes(w, &w->protocol.stored.restore);
        report_if_changed(w);
        until_ns = step.kind == SYNC_WAIT ? step.until_ns : 0;
        if (step.kind == SYNC_WAIT)
            rest(w);
        else
            perform(w, &step);
    }
}
