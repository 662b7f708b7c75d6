#include "cli/all_leases.h"

#include <libsmartcols/libsmartcols.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "cli/listing.h"
#include "cli/service.h"
#include "cli/session.h"
#include "cli/terminal.h"
#include "database/link/worker.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/utf8.h"
#include "cli/inspect/json_field.h"

#define SUFFIX ".conf"

/* One child, with what it has printed. */
struct child_run {
    char lease[CONFIG_PATH_MAX];
    pid_t pid;
    bool is_direct; /* it prints to our own output, and may ask questions */
    int out_fd, error_fd, code;
};

static bool is_check(const struct cli_verb *v)
{
    return v->run == verb_check;
}

static void start_run(int (*verb)(struct session *), struct cli_options *o, const char *path,
                      struct child_run *run)
{
    snprintf(run->lease, sizeof run->lease, "%.*s", (int)(strlen(basename(path)) - strlen(SUFFIX)),
             basename(path));
    utf8_sanitise(run->lease);
    run->out_fd = memfd_create("stdout", MFD_CLOEXEC);
    run->error_fd = memfd_create("stderr", MFD_CLOEXEC);
    fflush(NULL);
    run->pid = run->out_fd < 0 || run->error_fd < 0 ? -1 : fork();
    if (run->pid < 0)
        output_error("the lease %s is left out: %m", run->lease);
    if (run->pid != 0)
        return;
    if (!run->is_direct) {
        dup2(run->out_fd, STDOUT_FILENO);
        dup2(run->error_fd, STDERR_FILENO);
    }
    snprintf(o->config_path, sizeof o->config_path, "%s", path);
    if (o->json)
        terminal_pass_stdout();
    advice_set_config(path);
    int code = session_run(verb, o);

    worker_wait_abandoned(CLI_CLOSE_TIMEOUT_NS);
    fflush(NULL);
    _exit(code);
}

static void await_run(const struct cli_verb *v, struct child_run *run)
{
    int status;

    run->code = is_check(v) ? CHECK_UNKNOWN : CLI_FAILED;
    if (run->pid > 0 && waitpid(run->pid, &status, 0) > 0 && WIFEXITED(status))
        run->code = WEXITSTATUS(status);
    lseek(run->out_fd, 0, SEEK_SET);
    lseek(run->error_fd, 0, SEEK_SET);
}

/* A `check` that could not run must not hide one that has failed. */
static int worse_code(const struct cli_verb *v, int a, int b)
{
    if (is_check(v) && (a == CHECK_FAIL || b == CHECK_FAIL))
        return CHECK_FAIL;
    return a > b ? a : b;
}

/* Puts the result of every lease into the first line, because a monitoring system shows only that line. */
static void print_summary(const struct child_run *runs, size_t count, int code)
{
    printf("LEASE %s -", check_exit_name(code));
    for (size_t i = 0; i < count; i++)
        printf(" %s: %s%s", runs[i].lease, check_exit_name(runs[i].code), i + 1 < count ? "," : "\n\n");
}

static bool has_output(const struct child_run *run)
{
    char first;

    return pread(run->out_fd, &first, 1, 0) == 1;
}

static void print_text(const struct cli_verb *v, const struct child_run *runs, size_t count, int code)
{
    if (is_check(v))
        print_summary(runs, count, code);
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            putchar('\n');
        if (!terminal_is_stdout() ||
            !has_output(&runs[i])) /* on a terminal, the child has printed the lease's name */
            printf("Lease: %s\n", runs[i].lease);
        terminal_copy(runs[i].out_fd, STDOUT_FILENO);
        terminal_copy(runs[i].error_fd, STDERR_FILENO);
    }
}

static int print_json(const struct child_run *runs, size_t count)
{
    json_t *all = json_array();

    for (size_t i = 0; i < count; i++) {
        json_t *one = json_loadfd(runs[i].out_fd, 0, NULL);

        if (!one)
            one = json_pack("{s:s}", "lease", runs[i].lease);
        json_object_set_new(one, "exit", json_integer(runs[i].code));
        json_array_append_new(all, one);
        terminal_copy(runs[i].error_fd, STDERR_FILENO);
    }
    return output_json(stdout, all);
}

/* ---- list on a terminal: one row for each lease, made from the JSON of the children ---- */

/* A missing leader alone gives WARN, not FAIL, because the lease may be stopped on purpose. */
static const char *overview_level(const struct child_run *run, const json_t *warnings)
{
    for (size_t i = 0; i < json_array_size(warnings); i++)
        if (strcmp(json_field_text(json_array_get(warnings, i), "level"), "FAIL") == 0)
            return "FAIL";
    if (run->code != CLI_OK && run->code != CLI_NO_LEADER)
        return "FAIL";
    return run->code == CLI_OK && json_array_size(warnings) == 0 ? "OK" : "WARN";
}

static bool add_overview_row(struct libscols_table *table, const struct child_run *run, const json_t *list)
{
    const json_t *warnings = json_object_get(list, "warnings");
    const char *addresses = json_field_text(list, "floating_ip");
    const char *holder = json_field_text(list, "holder");
    const char *leader = run->code == CLI_OK          ? (holder[0] ? holder : "-")
                         : run->code == CLI_NO_LEADER ? "-"
                                                      : "?";
    char comment[1024];
    const char *cells[] = {overview_level(run, warnings), run->lease, leader, comment};
    struct libscols_line *line = scols_table_new_line(table, NULL);
    bool ok = line != NULL;

    snprintf(comment, sizeof comment, "%s%s%s",
             json_field_true(list, "for_commands") ? "commands" : json_field_text(list, "controller"),
             addresses[0] ? " at " : "", addresses);
    for (size_t c = 0; ok && c < ARRAY_SIZE(cells); c++)
        ok = listing_set_cell(line, c, cells[c]) == 0;
    return ok;
}

static int print_overview(const struct child_run *runs, size_t count)
{
    static const char *const titles[] = {"STATE", "LEASE", "LEADER", "SERVICE"};
    struct libscols_table *table = listing_new_table(stdout);
    const char *unwell = NULL;
    bool ok = table != NULL;

    for (size_t c = 0; ok && c < ARRAY_SIZE(titles); c++)
        ok = scols_table_new_column(table, titles[c], 0, 0) != NULL;
    for (const struct child_run *run = runs; ok && run < runs + count; run++) {
        json_auto_t *list = json_loadfd(run->out_fd, 0, NULL);

        ok = add_overview_row(table, run, list);
        if (!unwell && strcmp(overview_level(run, json_object_get(list, "warnings")), "OK") != 0)
            unwell = run->lease;
        terminal_copy(run->error_fd, STDERR_FILENO);
    }
    ok = ok && scols_print_table(table) == 0;
    scols_unref_table(table);
    if (unwell)
        printf("For the problems of a lease: galera-lease list --lease %s\n", unwell);
    return ok ? CLI_OK : CLI_FAILED;
}

/* ---- step-down ---- */

/* Afterwards each code is that of verb_request_is_held_here(). */
static void find_held_here(const struct cli_verb *v, struct cli_options *o, const glob_t *found,
                           struct child_run *ret)
{
    for (size_t i = 0; i < found->gl_pathc; i++)
        start_run(verb_request_is_held_here, o, found->gl_pathv[i], &ret[i]);
    for (size_t i = 0; i < found->gl_pathc; i++)
        await_run(v, &ret[i]);
}

static json_t *held_or_null(const struct child_run *probe)
{
    return probe->code == CLI_FAILED ? json_null() : json_boolean(probe->code == CLI_OK);
}

static json_t *describe_move(const struct child_run *before, const struct child_run *move,
                             const struct child_run *after)
{
    json_t *one = (move->pid > 0 ? json_loadfd(move->out_fd, 0, NULL) : NULL) ?: json_object();

    json_object_set_new(one, "lease", json_string(before->lease));
    json_object_set_new(one, "led", held_or_null(before));
    json_object_set_new(one, "left", held_or_null(after));
    json_object_set_new(one, "exit", move->pid != 0 ? json_integer(move->code) : json_null());
    return one;
}

/* Returns the number of leases that this host holds, or may hold. */
static size_t print_left(const struct child_run *after, size_t count, bool json)
{
    size_t left = 0;

    for (const struct child_run *run = after; run < after + count; run++) {
        terminal_copy(run->error_fd, STDERR_FILENO);
        if (run->code == CLI_NO_LEADER)
            continue;
        left++;
        output_error("left: %s %s",
                     run->code == CLI_OK ? "this host still leads" : "it is unknown whether this host leads",
                     run->lease);
    }
    if (left == 0 && !json)
        printf("This host leads no lease. It can be elected again while its sidecars run.\n");
    return left;
}

static int step_down_all(const struct cli_verb *v, struct cli_options *o, const glob_t *found)
{
    size_t count = found->gl_pathc;
    _cleanup_(freep) struct child_run *before = calloc(3 * count, sizeof *before);
    int code = CLI_OK;

    if (!before)
        return output_fail(CLI_FAILED, "out of memory");
    struct child_run *moves = before + count, *after = moves + count;

    find_held_here(v, o, found, before);
    for (size_t i = 0; i < count; i++) {
        if (before[i].code != CLI_OK)
            continue;
        moves[i].is_direct = !o->json;
        if (!o->json)
            printf("Lease: %s\n", before[i].lease);
        start_run(v->run, o, found->gl_pathv[i], &moves[i]);
        await_run(v, &moves[i]);
        terminal_copy(moves[i].error_fd, STDERR_FILENO);
        code = moves[i].code == CLI_TIMEOUT || moves[i].code == CLI_FAILED ? moves[i].code : code;
    }
    find_held_here(v, o, found, after);
    if (print_left(after, count, o->json) > 0)
        code = CLI_FAILED;
    if (!o->json)
        return code;
    json_t *all = json_array();

    for (size_t i = 0; i < count; i++)
        json_array_append_new(all, describe_move(&before[i], &moves[i], &after[i]));
    return output_json(stdout, all) == CLI_OK ? code : CLI_FAILED;
}

/* ---- all verbs ---- */

/* Does @path name no controller? With @is_any false, a file with command_user does not count. */
static bool is_for_commands(const char *path, bool is_any)
{
    static struct config c;

    return config_is_for_run(path) && (is_any || config_load(path, NULL, &c, NULL) != 0);
}

/*
 * No command is moved. Without command_user, the password file may be one that only its user reads. Returns
 * the number of the other leases.
 */
static size_t drop_commands(const struct cli_verb *v, glob_t *found)
{
    size_t count = 0;

    for (size_t i = 0; i < found->gl_pathc; i++)
        if (is_for_commands(found->gl_pathv[i], v->run == verb_request))
            free(found->gl_pathv[i]);
        else
            found->gl_pathv[count++] = found->gl_pathv[i];
    return found->gl_pathc = count;
}

int all_leases_run(const struct cli_verb *v, struct cli_options *o)
{
    _cleanup_(globfree) glob_t found = {};
    int usage = is_check(v) ? CHECK_UNKNOWN : CLI_USAGE, failed = is_check(v) ? CHECK_UNKNOWN : CLI_FAILED,
        code = CLI_OK;

    if (o->config_path[0] || o->watch || !o->wait)
        return output_verb_fail(usage, v->name, "--all or %s: give one of them",
                                o->watch  ? "--watch"
                                : o->wait ? "a single lease"
                                          : "--no-wait");
    if (fsio_glob(SERVICE_CONFIG_DIR, "*" SUFFIX, 0, &found) != 0 || drop_commands(v, &found) == 0)
        return output_verb_fail(usage, v->name, "no configuration was found in " SERVICE_CONFIG_DIR);
    signal(SIGCHLD, SIG_DFL); /* with SIG_IGN the exit codes are lost */
    if (v->run == verb_request)
        return step_down_all(v, o, &found);
    _cleanup_(freep) struct child_run *runs = calloc(found.gl_pathc, sizeof *runs);

    if (!runs)
        return output_fail(failed, "out of memory");
    bool overview = !is_check(v) && !o->json && !o->long_list && terminal_is_stdout();

    o->json = o->json || overview;
    for (size_t i = 0; i < found.gl_pathc; i++)
        start_run(v->run, o, found.gl_pathv[i], &runs[i]);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        await_run(v, &runs[i]);
        code = worse_code(v, code, runs[i].code);
    }
    if (overview)
        return print_overview(runs, found.gl_pathc) == CLI_OK ? code : failed;
    if (o->json)
        return print_json(runs, found.gl_pathc) == CLI_OK ? code : failed;
    print_text(v, runs, found.gl_pathc, code);
    return code;
}
