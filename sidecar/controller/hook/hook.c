#include "controller/hook/hook.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/command.h"
#include "controller/controller.h"
#include "controller/controller_log.h"
#include "controller/hook/backup.h"
#include "controller/hook/program.h"
#include "controller/proc/cgroup.h"
#include "controller/proc/child.h"
#include "controller/proc/tree.h"
#include "controller/process.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/executable.h"
#include "util/format.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/wordlist.h"

#define HOOK_REAP_WAIT_MS    100
#define HOOK_STUCK_MAX       8 /* killed hooks that have not ended */
#define HOOK_STUCK_LOG_EVERY 50

/* ------------------------------------------------------------------ a hook's environment */

#define BUDGET_VARIABLE "GALERA_LEASE_BUDGET_MS"

static void add_variable(struct hook_run *run, const char *key, const char *value)
{
    unsigned n = 0;

    while (run->env[n])
        n++;
    if (n < HOOK_ENV_MAX && asprintf(&run->env[n], "%s=%s", key, value ? value : "") < 0)
        run->env[n] = NULL;
}

static void add_number(struct hook_run *run, const char *key, uint64_t value)
{
    char text[24];

    snprintf(text, sizeof text, "%" PRIu64, value);
    add_variable(run, key, text);
}

/* Fills run->env, which must be empty. Skips a variable if memory runs out. */
static void hook_environment_fill(struct hook_run *run, const struct hook_spec *s, const struct hook_facts *f)
{
    struct wordlist_cursor first_unit = {.rest = f->unit};
    char nonce[33] = "";

    if (f->nonce)
        format_hex(f->nonce, 16, nonce);
    add_variable(run, "PATH", EXECUTABLE_PATH);
    add_variable(run, "LANG", "C.UTF-8");
    add_variable(run, "GALERA_LEASE_HOOK", hook_kind_name(s->kind));
    add_variable(run, "GALERA_LEASE_NAME", f->lease);
    add_variable(run, "GALERA_LEASE_MEMBER", f->member);
    add_number(run, "GALERA_LEASE_EPOCH", f->epoch);
    add_variable(run, "GALERA_LEASE_NONCE", nonce);
    add_variable(run, "GALERA_LEASE_ROLE", f->role);
    add_variable(run, "GALERA_LEASE_REASON", f->reason);
    add_variable(run, "GALERA_LEASE_PREVIOUS", f->previous);
    add_number(run, BUDGET_VARIABLE, s->budget_ns / 1000000);
    add_variable(run, "GALERA_LEASE_CGROUP", f->promote_cgroup);
    add_variable(run, "GALERA_LEASE_RUNDIR", f->run_dir);
    add_variable(run, "GALERA_LEASE_STATEDIR", f->state_dir);
    if (f->libexec_dir && f->libexec_dir[0])
        add_variable(run, "GALERA_LEASE_LIBEXECDIR", f->libexec_dir);
    if (f->unit && wordlist_next(&first_unit)) {
        add_variable(run, "GALERA_LEASE_UNIT", first_unit.word);
        add_variable(run, "GALERA_LEASE_UNITS", f->unit);
    }
    if (f->command && f->command[0])
        add_variable(run, "GALERA_LEASE_COMMAND", f->command);
    if (s->kind == HOOK_PROMOTE && journal_is_used())
        add_variable(run, CONTROLLER_LOG_JOURNAL_VARIABLE, JOURNAL_STREAM_SOCKET);
    if (f->recycles)
        add_variable(run, "GALERA_LEASE_RECYCLES", "1");
    if (f->address && f->address[0])
        add_variable(run, "GALERA_LEASE_ADDRESS", f->address);
    for (enum script_option o = 0; f->scripts && o < SCRIPT_OPTIONS; o++)
        if (scripts_value(f->scripts, o)[0])
            add_variable(run, script_options[o].variable, scripts_value(f->scripts, o));
    if (f->event) {
        add_variable(run, "GALERA_LEASE_EVENT", f->event);
        add_variable(run, "GALERA_LEASE_FROM", f->from);
        add_variable(run, "GALERA_LEASE_TEXT", f->text);
        add_variable(run, "GALERA_LEASE_ALARM", f->alarm ? "1" : "0");
    }
}

/* Sets the budget variable for the next part. */
static void hook_environment_set_budget(struct hook_run *run, uint64_t budget_ns)
{
    char *text;

    for (unsigned i = 0; run->env[i]; i++) {
        if (!starts_with(run->env[i], BUDGET_VARIABLE "="))
            continue;
        if (asprintf(&text, BUDGET_VARIABLE "=%" PRIu64, budget_ns / 1000000) < 0)
            return; /* the old value is too large, but the part is still killed in time */
        free(run->env[i]);
        run->env[i] = text;
    }
}

/* ------------------------------------------------------------------ running a hook */

static const struct {
    const char *name;
    bool urgent;      /* runs with a raised priority */
    bool keeps_going; /* the other parts of a directory run after one has failed */
    /*
     * Each part gets a share of the budget, in case one hangs. A demote needs no shares: if it hangs, a fence
     * follows.
     */
    bool splits_budget;
    bool optional; /* is refused first when killed hooks pile up in the kernel */
} kinds[HOOK_KINDS] = {
    [HOOK_PROMOTE] = {"promote"},
    [HOOK_DEMOTE] = {"demote", .urgent = true, .keeps_going = true},
    [HOOK_FENCE] = {"fence", .urgent = true, .keeps_going = true, .splits_budget = true},
    [HOOK_CHECK] = {"check", .urgent = true},
    [HOOK_PRECHECK] = {"precheck", .optional = true},
    [HOOK_NOTIFY] = {"notify", .keeps_going = true, .splits_budget = true, .optional = true},
    [HOOK_CHECK_CONFIG] = {"check-config"},
};

const char *hook_kind_name(enum hook_kind kind)
{
    return (unsigned)kind < HOOK_KINDS ? kinds[kind].name : "?";
}

const char *hook_outcome_name(enum hook_outcome outcome)
{
    static const char *const names[] = {"running", "ok", "stopped", "failed", "timed-out", "not-run"};

    return (unsigned)outcome < ARRAY_SIZE(names) ? names[outcome] : "?";
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static int by_name_reversed(const void *a, const void *b)
{
    return by_name(b, a);
}

static int not_hidden(const struct dirent *e)
{
    return e->d_name[0] != '.';
}

/*
 * Lists the whole directory or fails: a check that skips a part could report a running controller as stopped.
 * Leaves out backup copies, because an operator may edit a hook at any time.
 */
static int list_dir(struct hook_run *run, const char *dir)
{
    struct dirent **files;
    int count = scandir(dir, &files, not_hidden, NULL), r = 0;

    if (count < 0)
        return -errno;
    char **paths = calloc((size_t)count + 1, sizeof *paths);

    for (int i = 0; i < count; i++) {
        if (paths && asprintf(&paths[i], "%s/%s", dir, files[i]->d_name) < 0)
            paths[i] = NULL;
        if (!paths || !paths[i])
            r = -ENOMEM;
        free(files[i]);
    }
    free(files);
    unsigned left = r == 0 ? backup_filter(paths, (unsigned)count) : (unsigned)count;

    if (r == 0 && run->part_count + left > HOOK_PARTS_MAX)
        r = -E2BIG;
    for (unsigned i = 0; paths && i < left; i++) {
        if (r == 0)
            run->parts[run->part_count++] = paths[i];
        else
            free(paths[i]);
    }
    free(paths);
    return r;
}

bool hook_is_empty(const char *path)
{
    struct dirent **files = NULL;
    int count = path[0] ? scandir(path, &files, not_hidden, NULL) : 0;

    for (int i = 0; i < count; i++)
        free(files[i]);
    free(files);
    return count == 0;
}

static int add_parts(struct hook_run *run, const char *path)
{
    unsigned first = run->part_count;
    struct stat st;

    if (first == HOOK_PARTS_MAX)
        return -E2BIG;
    if (stat(path, &st) < 0)
        return -errno;
    if (!S_ISDIR(st.st_mode)) {
        run->parts[run->part_count++] = strdup(path);
        return run->parts[first] ? 0 : -ENOMEM;
    }
    int r = list_dir(run, path);

    if (r < 0)
        return r;
    qsort(run->parts + first, run->part_count - first, sizeof run->parts[0],
          run->kind == HOOK_DEMOTE || run->kind == HOOK_FENCE ? by_name_reversed : by_name);
    const char *backup =
        run->kind == HOOK_PROMOTE ? backup_find_first(run->parts + first, run->part_count - first) : NULL;

    if (backup) {
        snprintf(run->backup_name, sizeof run->backup_name, "%s", backup);
        return -ETXTBSY;
    }
    return run->part_count > first ? 0 : -ENOENT;
}

static int list_parts(struct hook_run *run, const struct hook_spec *s)
{
    bool has_extra = s->extra && s->extra[0];
    int r = has_extra && s->kind == HOOK_PROMOTE ? add_parts(run, s->extra) : 0;

    if (r == 0)
        r = add_parts(run, s->path);
    if (r < 0 || !has_extra || s->kind != HOOK_DEMOTE)
        return r;
    run->extra_part = run->part_count;
    /*
     * If the extra hooks cannot be listed, the demote will fail. But its own parts still run, so that the
     * controller stops gracefully.
     */
    if (add_parts(run, s->extra) < 0)
        run->failed_code = CHILD_EXIT_EXEC;
    return 0;
}

static bool explain_unlisted(const struct hook_run *run, const char *what, const char *path, int error,
                             struct problem *ret)
{
    if (error == -ETXTBSY)
        return problem_set(ret,
                           "%s %s/%s is named like a backup, and its original is missing\n"
                           "rename it if it is the hook, else move it out of the directory",
                           what, path, run->backup_name);
    if (error == -E2BIG)
        return problem_set(ret,
                           "the promote hook and the extra hooks have more than %d parts\n"
                           "merge some of them",
                           HOOK_PARTS_MAX);
    if (error != -ENOENT && error != -ENOTDIR && error != -EACCES && error != -ELOOP)
        return false; /* the error may be temporary, like a lack of memory */
    return problem_set(ret, "%s %s %s\nrestore %s, and make it executable", what, path,
                       error != -ENOENT      ? "cannot be read"
                       : hook_is_empty(path) ? "is an empty directory"
                                             : "is missing",
                       path);
}

static bool parts_would_fail(struct hook_run *run, const char *what, const char *path, struct problem *ret)
{
    unsigned first = run->part_count;
    int r = add_parts(run, path);

    if (r < 0)
        return explain_unlisted(run, what, path, r, ret);
    for (unsigned i = first; i < run->part_count; i++)
        if (program_would_fail(what, run->parts[i], i == first, ret))
            return true;
    return false;
}

bool hook_promote_would_fail(const char *path, const char *extra, struct problem *ret)
{
    struct hook_run run = {.kind = HOOK_PROMOTE, .child = CHILD_NONE};
    bool fails = (!hook_is_empty(extra) && parts_would_fail(&run, "the extra hook", extra, ret)) ||
                 parts_would_fail(&run, "the promote hook", path, ret);

    hook_deinit(&run);
    return fails;
}

/*
 * If killed hooks hang in the kernel, new hooks would hang too, until no process can start. Optional hooks
 * are refused first, to leave room for the hooks that stop the controller.
 */
static int check_stuck_limit(struct hook_run *run)
{
    static atomic_uint refused;
    bool essential = !kinds[run->kind].optional;
    unsigned stuck = reap_and_count_left();
    char line[160];

    if (stuck < (essential ? HOOK_STUCK_MAX : HOOK_STUCK_MAX / 2)) {
        atomic_store(&refused, 0);
        return 0;
    }
    if (run->output.line_fn && atomic_fetch_add(&refused, 1) % HOOK_STUCK_LOG_EVERY == 0) {
        snprintf(line, sizeof line,
                 "%s not started: %u killed hooks hang in the kernel: is a file system unavailable?",
                 hook_kind_name(run->kind), stuck);
        run->output.line_fn(run->output.userdata, line);
    }
    return -EBUSY;
}

/* What is left of the budget, or this part's share of it. */
static void set_part_budget(struct hook_run *run)
{
    uint64_t now = clocks_boot_ns(), left = sub_u64(run->deadline_ns, now);

    run->part_deadline_ns = run->deadline_ns;
    if (run->part_count == 1)
        return;
    if (kinds[run->kind].splits_budget) {
        left /= run->part_count - run->next_part;
        run->part_deadline_ns = now + left;
    }
    hook_environment_set_budget(run, left);
}

static int start_part(struct hook_run *run)
{
    char record[PATH_MAX];
    int r = check_stuck_limit(run);

    if (r < 0)
        return r;
    set_part_budget(run);
    struct child_request request = {.launcher = run->launcher,
                                    .path = run->parts[run->next_part],
                                    .envp = run->env,
                                    .cgroup = run->cgroup,
                                    .record = run->kind == HOOK_PROMOTE ? record : NULL,
                                    .urgent = kinds[run->kind].urgent,
                                    .scan_env_tags = run->scan_env_tags,
                                    .page_fd = run->page_fd,
                                    .epoch = run->epoch,
                                    .parked = run->next_part + 1 == run->part_count ? run->parked : NULL};

    run->current_part = run->next_part++;
    tree_record_path(run->run_dir, run->current_part, record);
    return child_start(&request, &run->child);
}

const char *hook_part_name(const struct hook_run *run)
{
    return run->current_part < run->part_count && run->parts[run->current_part]
               ? basename(run->parts[run->current_part])
               : "-";
}

int hook_start(struct hook_run *run, const struct hook_spec *s, const struct hook_facts *f,
               hook_line_fn line_fn, void *userdata)
{
    *run = (struct hook_run){.kind = s->kind,
                             .page_fd = s->page_fd,
                             .parked = s->parked,
                             .scan_env_tags =
                                 s->kind == HOOK_CHECK && command_rogue_possible(f->role, f->reason),
                             .epoch = f->epoch,
                             .child = CHILD_NONE,
                             .deadline_ns = clocks_boot_ns() + s->budget_ns,
                             .output = {.line_fn = line_fn, .userdata = userdata},
                             .run_dir = strdup(f->run_dir ? f->run_dir : ""),
                             .launcher = strdup(s->launcher),
                             .cgroup = s->cgroup ? strdup(s->cgroup) : NULL};
    hook_environment_fill(run, s, f);
    bool copied = run->run_dir && run->launcher && (run->cgroup || !s->cgroup);
    int r = copied ? list_parts(run, s) : -ENOMEM;

    /* A failure is ignored: the guardian also finds the cgroup on its page. */
    if (r == 0 && s->kind == HOOK_PROMOTE)
        process_write_record(run->run_dir, s->cgroup, 0);
    if (r == 0)
        r = start_part(run);
    if (r < 0) {
        char backup[sizeof run->backup_name];

        memcpy(backup, run->backup_name, sizeof backup);
        hook_deinit(run);
        memcpy(run->backup_name, backup, sizeof backup);
    }
    return r;
}

static void close_child(struct child *c)
{
    closep(&c->out_fd);
    closep(&c->pidfd);
    closep(&c->report_fd);
    *c = CHILD_NONE;
}

/* A part has ended. Starts the next part, or returns the outcome of the whole hook. */
static enum hook_outcome finish_part(struct hook_run *run, int code, bool timed_out)
{
    if (code > run->highest_code)
        run->highest_code = code;
    if (run->kind == HOOK_CHECK && code == HOOK_EXIT_STOPPED) {
        run->stopped_parts++;
        code = 0;
    } else if (run->kind == HOOK_CHECK && code == 0 && run->stopped_parts > 0) {
        code = 1; /* one part runs, another does not */
        run->parts_disagree = true;
    }
    run->code = code;
    /* If any part fails, the stop has failed, even if the last part succeeds. */
    if (run->failed_code == 0) {
        run->failed_code = code;
        run->failed_part = run->current_part;
        run->part_timed_out = timed_out;
    }
    if (code != 0 && !kinds[run->kind].keeps_going)
        return HOOK_FAILED;
    /* After a failed demote, skip the extra hooks: the controller may still use what they would remove. */
    if (run->failed_code != 0 && run->next_part == run->extra_part)
        run->next_part = run->part_count;
    if (run->next_part < run->part_count) {
        int r = start_part(run);

        run->code = -r;
        return r < 0 ? HOOK_NOT_RUN : HOOK_PENDING;
    }
    if (run->kind == HOOK_CHECK && run->stopped_parts > 0) {
        run->parts_disagree = run->stopped_parts != run->part_count;
        return run->parts_disagree ? HOOK_FAILED : HOOK_STOPPED;
    }
    run->code = run->failed_code;
    if (run->failed_code == 0)
        return HOOK_OK;
    run->current_part = run->failed_part;
    return run->part_timed_out ? HOOK_TIMED_OUT : HOOK_FAILED;
}

static enum hook_outcome on_part_exit(struct hook_run *run, int status)
{
    int code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);

    hook_output_drain(&run->output, &run->child.out_fd);
    hook_output_flush(&run->output);
    closep(&run->child.out_fd);
    if (run->child.has_descendants) {
        run->trees[run->current_part] =
            run->child; /* this tree keeps running, or is killed with the others */
        run->child = CHILD_NONE;
    } else if (run->child.report_fd >= 0) {
        reap_later(run->child.pid); /* the outer supervisor is about to exit */
    }
    close_child(&run->child);
    return finish_part(run, code, false);
}

/*
 * A killed process ends at once, unless it hangs in the kernel (a dead network file system). The loop and the
 * guardian must not wait for such a process, so it is reaped later.
 */
static void reap_killed(struct child *child)
{
    struct pollfd ended = {.fd = child->pidfd, .events = POLLIN};

    poll(&ended, 1, HOOK_REAP_WAIT_MS);
    if (waitpid(child->pid, NULL, WNOHANG) == 0)
        reap_later(child->pid);
    close_child(child);
}

/*
 * Reads the pending reports, to learn the supervisor of the running part, and closes the pipe. A supervisor
 * that has not reported yet sees the closed pipe, and kills its tree by itself.
 */
static void close_report(struct child *outer)
{
    int status;

    child_poll_exit(outer, &status);
    closep(&outer->report_fd);
}

/*
 * A failed promote may leave a process that is about to start the controller. Demote and check cannot see
 * that controller yet, and it would run beside the next leader's (R9).
 */
static void kill_trees(struct hook_run *run)
{
    struct controller_ref ref = {.run_dir = run->run_dir, .cgroup = run->cgroup};

    if (run->child.pid > 0) {
        close_report(&run->child);
        run->trees[run->current_part] = run->child;
        run->child = CHILD_NONE;
    }
    for (unsigned i = 0; i < run->next_part; i++)
        ref.trees[i].supervisor = run->trees[i].supervisor;
    controller_kill(&ref);
    for (unsigned i = 0; i < run->next_part; i++)
        if (run->trees[i].pid > 0)
            reap_killed(&run->trees[i]);
}

enum hook_outcome hook_dispatch(struct hook_run *run)
{
    int status;

    hook_output_read(&run->output, &run->child.out_fd);
    if (run->child.pidfd >= 0 && child_poll_exit(&run->child, &status)) {
        enum hook_outcome outcome = on_part_exit(run, status);

        if (run->kind == HOOK_PROMOTE && outcome != HOOK_OK && outcome != HOOK_PENDING)
            kill_trees(run);
        return outcome;
    }
    if (clocks_boot_ns() >= run->part_deadline_ns) {
        hook_kill(run);
        return kinds[run->kind].splits_budget ? finish_part(run, 128 + SIGKILL, true) : HOOK_TIMED_OUT;
    }
    return HOOK_PENDING;
}

void hook_kill(struct hook_run *run)
{
    if (run->child.pid <= 0)
        return;
    if (run->kind == HOOK_PROMOTE) {
        kill_trees(run);
        return;
    }
    if (run->cgroup)
        cgroup_kill(run->cgroup);
    scan_kill(&(struct scan){.session = run->child.pid});
    kill(run->child.pid, SIGKILL);
    reap_killed(&run->child);
}

void hook_deinit(struct hook_run *run)
{
    hook_kill(run);
    hook_output_forward_tail(&run->output);
    close_child(&run->child);
    for (unsigned i = 0; i < HOOK_PARTS_MAX; i++) {
        if (run->trees[i].pid > 0)
            close_child(&run->trees[i]); /* the caller did not take this tree; it keeps running */
        free(run->parts[i]);
    }
    for (unsigned i = 0; i < HOOK_ENV_MAX; i++)
        free(run->env[i]);
    free(run->launcher);
    free(run->cgroup);
    free(run->run_dir);
    *run = (struct hook_run){.child = CHILD_NONE};
}

/* ------------------------------------------------------------------ for callers that may block */

enum hook_outcome hook_run_blocking_into(struct hook_run *run, const struct hook_spec *spec,
                                         const struct hook_facts *facts, hook_line_fn line_fn, void *userdata)
{
    enum hook_outcome outcome = HOOK_PENDING;

    if (hook_start(run, spec, facts, line_fn, userdata) < 0)
        return HOOK_NOT_RUN;
    while (outcome == HOOK_PENDING) {
        struct pollfd fds[] = {{.fd = hook_exit_fd(run), .events = POLLIN},
                               {.fd = run->child.out_fd, .events = POLLIN}};
        struct timespec wait = clocks_timespec(clocks_until_ns(hook_deadline_ns(run)));

        ppoll(fds, 2, &wait, NULL);
        outcome = hook_dispatch(run);
    }
    int code = run->code;
    int highest_code = run->highest_code;

    hook_deinit(run);
    run->code = code;
    run->highest_code = highest_code;
    return outcome;
}

enum hook_outcome hook_run_blocking(const struct hook_spec *spec, const struct hook_facts *facts,
                                    hook_line_fn line_fn, void *userdata)
{
    struct hook_run run;

    return hook_run_blocking_into(&run, spec, facts, line_fn, userdata);
}
