#include "cli/site/each_lease.h"

#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "cli/service.h"
#include "cli/terminal.h"
#include "config/options.h"
#include "database/link/worker.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/macro.h"

#define AT_ONCE_MAX 8 /* each child has a connection, and a busy host must go on renewing */

struct lease_child {
    struct site_lease *lease; /* NULL: the verb concerns the host */
    pid_t pid;                /* 0: it was not started */
    int out_fd, error_fd, code;
    bool is_printed;
};

struct children {
    struct lease_child *list;
    size_t count;
};

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @c
#define CHILDREN_FOREACH(c, all)                                                                             \
    for (struct lease_child *c = (all)->list; (c) < (all)->list + (all)->count; (c)++)
// NOLINTEND(bugprone-macro-parentheses)

static struct children children_of(const struct site *site)
{
    struct children all = {};

    signal(SIGCHLD, SIG_DFL); /* with SIG_IGN the exit codes are lost */
    SITE_FOREACH (lease, site)
        if (!lease->is_skipped)
            *HEAP_ADD(all.list, all.count) =
                (struct lease_child){.lease = lease, .out_fd = -1, .error_fd = -1, .code = CLI_SKIPPED};
    return all;
}

static void close_output(struct lease_child *c)
{
    closep(&c->out_fd);
    closep(&c->error_fd);
}

static void children_deinit(struct children *all)
{
    CHILDREN_FOREACH (c, all)
        close_output(c);
    free(all->list);
}

/* With @is_direct it prints to our own output, and may ask questions. */
static void start(struct lease_child *c, int (*verb)(struct session *), const struct cli_options *given,
                  bool is_direct)
{
    struct cli_options o = *given;

    close_output(c);
    c->out_fd = memfd_create("stdout", MFD_CLOEXEC);
    c->error_fd = memfd_create("stderr", MFD_CLOEXEC);
    fflush(NULL);
    c->pid = c->out_fd < 0 || c->error_fd < 0 ? -1 : fork();
    if (c->pid < 0)
        output_error("%s is left out: %m", c->lease ? c->lease->name : o.verb);
    if (c->pid != 0)
        return;
    if (!is_direct) {
        dup2(c->out_fd, STDOUT_FILENO);
        dup2(c->error_fd, STDERR_FILENO);
    }
    o.all = true;
    strcpy(o.config_path, c->lease ? c->lease->path : "");
    site_speak_of(c->lease);
    output_set_lease(NULL); /* the parent names it */
    int code = session_run_with(verb, &o, c->lease && !c->lease->path[0] ? &c->lease->config : NULL);

    worker_wait_abandoned(CLI_CLOSE_TIMEOUT_NS);
    fflush(NULL);
    _exit(code);
}

static void await(struct lease_child *c)
{
    int status;

    c->code =
        c->pid > 0 && waitpid(c->pid, &status, 0) > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : CLI_FAILED;
    lseek(c->out_fd, 0, SEEK_SET);
    lseek(c->error_fd, 0, SEEK_SET);
}

static void run_at_once(struct children *all, int (*verb)(struct session *), const struct cli_options *o)
{
    for (size_t i = 0; i < all->count + AT_ONCE_MAX; i++) {
        if (i >= AT_ONCE_MAX)
            await(&all->list[i - AT_ONCE_MAX]);
        if (i < all->count)
            start(&all->list[i], verb, o, false);
    }
}

static void run_alone(struct lease_child *c, int (*verb)(struct session *), const struct cli_options *o)
{
    if (!o->json)
        printf("Lease: %s\n", c->lease->name);
    start(c, verb, o, !o->json);
    await(c);
    terminal_copy(c->error_fd, STDERR_FILENO);
}

static json_t *result_json(const struct lease_child *c)
{
    c->lease->code = c->code;
    return site_result_json(c->lease, c->pid > 0 ? json_loadfd(c->out_fd, 0, NULL) : NULL);
}

static bool have_same_text(int a_fd, int b_fd)
{
    char a[BUFSIZ], b[BUFSIZ];
    ssize_t size = pread(a_fd, a, sizeof a, 0);

    return size >= 0 && size < BUFSIZ && pread(b_fd, b, sizeof b, 0) == size &&
           memcmp(a, b, (size_t)size) == 0;
}

/* Prints the output of @first, and names all leases that have the same. */
static void print_output(struct children *all, struct lease_child *first)
{
    _cleanup_(freep) char *names = heap_format("%s", first->lease->name);

    CHILDREN_FOREACH (c, all)
        if (c > first && c->code == first->code && have_same_text(c->out_fd, first->out_fd) &&
            have_same_text(c->error_fd, first->error_fd)) {
            heap_append_item(&names, c->lease->name);
            c->is_printed = true;
        }
    printf("Lease%s: %s\n", strchr(names, ',') ? "s" : "", names);
    terminal_copy(first->out_fd, STDOUT_FILENO);
    terminal_copy(first->error_fd, STDERR_FILENO);
}

/* ---------------------------------------------------------------- step-down */

static json_t *held_or_null(const struct lease_child *probe)
{
    return probe->code == CLI_FAILED ? json_null() : json_boolean(probe->code == CLI_OK);
}

/* Returns the number of leases that the host holds, or may hold. */
static size_t print_left(const struct children *after, const char *host)
{
    size_t left = 0;

    CHILDREN_FOREACH (c, after) {
        terminal_copy(c->error_fd, STDERR_FILENO);
        if (c->code == CLI_OK)
            output_error("left: %s still leads %s", host, c->lease->name);
        else if (c->code != CLI_NO_LEADER)
            output_error("left: it is unknown whether %s leads %s", host, c->lease->name);
        left += c->code != CLI_NO_LEADER;
    }
    return left;
}

/* A lease that tracks a unit can move only after the lease that starts that unit (R26.7). */
static int move_held(const struct children *probes, struct children *moves, bool tracks,
                     const struct cli_options *o)
{
    int code = CLI_OK;

    for (size_t i = 0; i < moves->count; i++) {
        struct lease_child *move = &moves->list[i];

        if (probes->list[i].code != CLI_OK || tracks != (move->lease->config.track_unit[0] != '\0'))
            continue;
        run_alone(move, verb_request, o);
        code = move->code == CLI_TIMEOUT || move->code == CLI_FAILED ? move->code : code;
    }
    return code;
}

int each_lease_move(const struct site *site, json_t **ret_results)
{
    const struct cli_options *o = site->session->options;

    SITE_FOREACH (lease, site)
        lease->is_skipped |= lease->group && config_driver(&lease->config)->starts_once;
    _cleanup_(children_deinit) struct children before = children_of(site);
    _cleanup_(children_deinit) struct children moves = children_of(site);
    _cleanup_(children_deinit) struct children after = children_of(site);

    run_at_once(&before, verb_request_is_held_here, o);
    int first_code = move_held(&before, &moves, false, o);
    int code = move_held(&before, &moves, true, o) ?: first_code;

    run_at_once(&after, verb_request_is_held_here, o);
    if (print_left(&after, o->member ?: "this host") > 0)
        code = CLI_FAILED;
    *ret_results = o->json ? json_array() : NULL;
    for (size_t i = 0; o->json && i < moves.count; i++) {
        json_t *one = result_json(&moves.list[i]);

        json_object_set_new(one, "led", held_or_null(&before.list[i]));
        json_object_set_new(one, "left", held_or_null(&after.list[i]));
        json_array_append_new(*ret_results, one);
    }
    return code;
}

static int step_down_all(const struct site *site)
{
    json_t *results;
    int code = each_lease_move(site, &results);

    if (results)
        return output_json(stdout, results) ?: code;
    if (code == CLI_OK)
        printf("This host leads no lease. It can be elected again. To prevent that: galera-lease drain "
               "--reason TEXT\n");
    return code;
}

/* ---------------------------------------------------------------- the other verbs */

/* NULL: each flag of enable fits all leases. */
static const char *find_flag_of_one_lease(const struct cli_options *o)
{
    OPTION_FOREACH (row)
        if (o->given_texts[row - option_rows] && row->flag.group != GROUP_DATABASE)
            return row->flag.name;
    return o->adopt ? "adopt" : o->stopped_it ? "i-stopped-it" : o->reload ? "reload" : NULL;
}

static int verify_usage(const struct cli_verb *v, const struct cli_options *o)
{
    const char *flag = v->run == verb_enable ? find_flag_of_one_lease(o) : o->wait ? NULL : "no-wait";

    if (flag)
        return output_verb_fail(CLI_USAGE, v->name, "--all or --%s: give one of them", flag);
    return v->run == verb_request ? verb_request_verify_usage(o)
           : v->run == verb_forget && !o->member
               ? output_verb_fail(CLI_USAGE, v->name, "give --member NAME: {list} shows them")
               : CLI_OK;
}

static int choose_leases(const struct cli_verb *v, struct site *site)
{
    const struct cli_options *o = site->session->options;
    int r = v->run == verb_forget ? site_add_leases_of(site, o->member) : CLI_OK;

    SITE_FOREACH (lease, site) {
        if (!lease->group) /* its child prints the errors */
            continue;
        lease->is_skipped = v->run == verb_forget ? !lease->lists_member
                            : v->run == verb_drill
                                ? config_driver(&lease->config)->starts_once
                                : v->run == verb_enable && service_has_left(&lease->config);
        if (lease->is_skipped && v->run == verb_enable)
            output_error("skipped: this host has left %s. To join it again: galera-lease enable --lease %s",
                         lease->name, lease->name);
    }
    return r == CLI_USAGE ? CLI_OK : r;
}

static int print_results(const struct cli_verb *v, const struct cli_options *o, struct children *all)
{
    _cleanup_(freep) char *failed = NULL;
    json_auto_t *results = json_array();
    size_t done = 0;
    int code = CLI_OK;

    CHILDREN_FOREACH (c, all) {
        if (o->json) {
            json_array_append_new(results, result_json(c));
            terminal_copy(c->error_fd, STDERR_FILENO);
        } else if (c->code != CLI_SKIPPED && !c->is_printed) {
            print_output(all, c);
        }
        done += c->code == CLI_OK;
        if (c->code != CLI_OK && c->code != CLI_SKIPPED) {
            heap_append_item(&failed, c->lease->name);
            code = c->code > code ? c->code : code;
        }
    }
    fflush(stdout);
    if (failed)
        output_message(v->name, "done for %zu lease(s), but not for: %s", done, failed);
    else if (done == 0 && v->run == verb_forget)
        code = output_verb_fail(CLI_NO_LEADER, v->name, "no lease has a member %s", o->member);
    else if (done == 0 && !o->json)
        printf("Nothing to do: no lease needs that.\n");
    return o->json ? output_json(stdout, json_incref(results)) ?: code : code;
}

/* A new host gets the settings of `web` with the configurations. The JSON has only the leases. */
static int enable_web(const struct cli_options *given)
{
    const struct cli_options o = {.verb = "web", .dry_run = given->dry_run, .given = given->given};

    if (!fsio_exists(SERVICE_WEB_SETTINGS))
        return CLI_OK;
    _cleanup_(children_deinit) struct children one = {heap_new(1, sizeof *one.list), 1};

    *one.list = (struct lease_child){.out_fd = -1, .error_fd = -1};
    start(one.list, verb_web, &o, !given->json);
    await(one.list);
    terminal_copy(one.list->error_fd, STDERR_FILENO);
    return one.list->code;
}

static int run_for_each(const struct cli_verb *v, struct site *site)
{
    const struct cli_options *o = site->session->options;
    int r = choose_leases(v, site);

    if (r != CLI_OK)
        return r;
    _cleanup_(children_deinit) struct children all = children_of(site);

    if (v->run != verb_enable && v->run != verb_drill) {
        run_at_once(&all, v->run, o);
        return print_results(v, o, &all);
    }
    CHILDREN_FOREACH (c, &all) {
        run_alone(c, v->run, o);
        c->is_printed = true;
    }
    r = v->run == verb_enable ? enable_web(o) : CLI_OK;
    return print_results(v, o, &all) ?: r;
}

int each_lease_run(const struct cli_verb *v, const struct cli_options *o)
{
    _cleanup_(session_end) struct session s = session_new(o);
    _cleanup_(site_deinit) struct site site = {};
    int r = verify_usage(v, o) ?: site_load_files(&s, true, &site);

    if (r != CLI_OK)
        return r;
    return o->action == ACTION_STEP_DOWN && v->run == verb_request ? step_down_all(&site)
                                                                   : run_for_each(v, &site);
}
