#include "cli/setup/enable_hooks.h"

#include <inttypes.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <systemd/sd-journal.h>

#include "cli/inspect/hook_lint.h"
#include "cli/inspect/hook_probe.h"
#include "cli/inspect/local_status.h"
#include "cli/inspect/rival_units.h"
#include "cli/session_wait.h"
#include "cli/setup/stray_command.h"
#include "cli/terminal.h"
#include "controller/command.h"
#include "controller/hook/hook.h"
#include "controller/proc/pidref.h"
#include "controller/systemd/unit_name.h"
#include "lease/state/adoption.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/log.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define POLL_NS   (250 * NS_PER_MS)
#define SETTLE_NS (3 * LEASE_NS_PER_S) /* a daemon that lacks something often ends this soon */
#define CLAIM_NS  (2 * LEASE_NS_PER_S) /* for a member that need not be the one to claim */

#define LINES_MAX       10
#define LINE_SIZE       2048
#define ENTRIES_MAX     200
#define JOURNAL_REST_NS (300 * NS_PER_MS) /* journald announces its writes every 250 ms */
#define JOURNAL_WAIT_NS LEASE_NS_PER_S

/* ---------------------------------------------------------------- the scripts' output */

/* What the user's scripts have printed. Only this host has it, because it may hold secrets. */

struct last_lines {
    size_t count;
    char list[LINES_MAX][LINE_SIZE]; /* the newest first */
};

/* Each retry repeats the lines. */
static void add_line(struct last_lines *lines, const char *text)
{
    char line[LINE_SIZE];

    utf8_copy(line, sizeof line, text);
    for (size_t i = 0; i < lines->count; i++)
        if (strcmp(lines->list[i], line) == 0)
            return;
    if (line[0] && lines->count < LINES_MAX)
        strcpy(lines->list[lines->count++], line);
}

static void add_match(sd_journal *journal, const char *field, const char *value)
{
    sd_journal_add_match(journal, FORMAT(PATH_MAX, "%s=%s", field, value), 0);
}

/* What the units have printed, and what systemd has said about them. */
static void match_units(sd_journal *journal, const char *units)
{
    WORDLIST_FOREACH (unit, units) {
        add_match(journal, unit_name_has_type(unit.word, "slice") ? "_SYSTEMD_SLICE" : "_SYSTEMD_UNIT",
                  unit.word);
        sd_journal_add_disjunction(journal);
        add_match(journal, "_PID", "1");
        add_match(journal, "UNIT", unit.word);
        sd_journal_add_disjunction(journal);
    }
}

static bool is_our_notice(const char *field, const char *line)
{
    return strcmp(field, JOURNAL_LINE_FIELD) == 0 &&
           (starts_with(line, SCRIPTS_NOTICE) || starts_with(line, SCRIPTS_REMARK));
}

/* Adds the @field of each matching entry, back to @since_ms of the wall clock. */
static void read_journal(sd_journal *journal, const char *field, uint64_t since_ms, struct last_lines *ret)
{
    size_t name_size = strlen(field) + 1, size;
    const void *data;
    uint64_t at_us;

    sd_journal_seek_tail(journal);
    for (int i = 0; i < ENTRIES_MAX && sd_journal_previous(journal) > 0; i++) {
        if (sd_journal_get_realtime_usec(journal, &at_us) < 0 || at_us / 1000 < since_ms)
            break;
        if (sd_journal_get_data(journal, field, &data, &size) < 0)
            continue;
        const char *line = FORMAT(LINE_SIZE, "%.*s", (int)(size - name_size), (const char *)data + name_size);

        if (!is_our_notice(field, line))
            add_line(ret, line);
    }
}

/* The last lines may still be in the journal's queue. So this waits a little for its files to rest. */
static sd_journal *open_journal(void)
{
    uint64_t end_ns = clocks_boot_ns() + JOURNAL_WAIT_NS;
    sd_journal *journal;

    if (sd_journal_open(&journal, SD_JOURNAL_LOCAL_ONLY) < 0)
        return NULL;
    while (clocks_boot_ns() < end_ns && sd_journal_wait(journal, JOURNAL_REST_NS / 1000) > SD_JOURNAL_NOP)
        continue;
    return journal;
}

static void read_hook_lines(const struct enable_hooks *h, enum hook_kind hook, struct last_lines *ret)
{
    _cleanup_(sd_journal_closep) sd_journal *journal = open_journal();

    if (!journal)
        return;
    add_match(journal, "_SYSTEMD_UNIT", FORMAT(PATH_MAX, "galera-lease@%s.service", h->config->name));
    add_match(journal, JOURNAL_HOOK_FIELD, hook_kind_name(hook));
    read_journal(journal, JOURNAL_LINE_FIELD, h->began_ms, ret);
}

static void read_unit_lines(const struct enable_hooks *h, struct last_lines *ret)
{
    _cleanup_(sd_journal_closep) sd_journal *journal = open_journal();

    if (!journal)
        return;
    match_units(journal, h->config->controller_unit);
    read_journal(journal, "MESSAGE", h->began_ms, ret);
}

/* Skips a log that only an earlier start has written. */
static void read_log(const char *path, uint64_t since_ms, struct last_lines *ret)
{
    char text[LINES_MAX * LINE_SIZE];
    struct stat st;

    if (stat(path, &st) < 0 || (uint64_t)st.st_mtime < since_ms / 1000)
        return;
    fsio_read_end(path, text, sizeof text);
    for (char *newline; (newline = strrchr(text, '\n')); *newline = '\0')
        add_line(ret, newline + 1);
    add_line(ret, text);
}

/* Prints on stderr. Returns where all output is, in @ret_log. */
static void print_last_lines(const struct enable_hooks *h, enum hook_kind hook, char ret_log[PATH_MAX])
{
    static struct last_lines lines;
    const struct config *c = h->config;
    const char *source = c->controller_unit[0] ? "unit" : c->driver == DRIVER_COMMAND ? "command" : "script";
    char units[PATH_MAX] = "", path[PATH_MAX];

    WORDLIST_FOREACH (unit, c->controller_unit)
        strbuf_append_or_cut(units, sizeof units, " -u %s", unit.word);
    snprintf(ret_log, PATH_MAX, "journalctl -u galera-lease@%s%s", c->name, units);
    command_read_log_path(c->run_dir, path, sizeof path);
    if (units[0])
        read_unit_lines(h, &lines);
    else if (hook == HOOK_PROMOTE)
        read_log(path, h->began_ms, &lines);
    if (lines.count > 0 && strcmp(path, FSIO_PATH(c->run_dir, RUN_CONTROLLER_LOG)) != 0)
        strcpy(ret_log, path); /* the user's own LOG */
    if (lines.count == 0 || config_driver(c)->has_start_script)
        read_hook_lines(h, hook, &lines);
    fprintf(stderr,
            lines.count > 0 ? "      The %s's last lines:\n" : "      No output of the %s was found.\n",
            source);
    while (lines.count > 0)
        fprintf(stderr, "      | %s\n", lines.list[--lines.count]);
}

/* ---------------------------------------------------------------- the kind of controller */

static bool uses_scripts(const struct config *c)
{
    return config_driver(c)->wraps_scripts;
}

/*
 * Must we ask the check hook whether the controller already runs? Not for units, which systemd knows. Not for
 * the shipped hooks/process either: it finds only what it has started itself.
 */
static bool can_ask_check_hook(const struct config *c)
{
    return !c->controller_unit[0] && !config_is_address_only(c) &&
           (config_has_own_check(c) || config_driver(c)->has_start_script);
}

static int refuse(const struct problem *problem, const char *more)
{
    return output_fail(CLI_FAILED, "%s. Nothing was changed\n%s%s", problem->text, problem->remedy, more);
}

static void warn(const struct problem *problem)
{
    output_error("warning: %s\n%s", problem->text, problem->remedy);
}

/* ---------------------------------------------------------------- mistakes */

/*
 * Refuses mistakes in scripts, and in hooks with run_as, unless the sidecar runs: a reload must not fail.
 * verify_new_lease() judges all others.
 */
static int verify_mistakes(struct enable_hooks *h)
{
    const struct config *c = h->config;
    const struct hook_lint *lint = &h->lint;

    hook_lint_deinit(&h->lint);
    h->lint = hook_lint_run(c);
    bool refuses = !h->service->running && !lint->only_warns && (uses_scripts(c) || c->scripts.run_as[0]);

    if (lint->errors.count > 0 && (refuses || (h->options->adopt && !h->service->running)))
        return refuse(&lint->errors.list[0], "");
    if (!lint->escape.text[0])
        return CLI_OK;
    if (refuses && !c->controller_accept_risk && !c->controller_untracked)
        return refuse(&lint->escape, ". If that call does not concern the controller, add --accept-risk");
    problem_print(stdout, "Note: %s\n%s", lint->escape.text, lint->escape.remedy);
    return CLI_OK;
}

static const char *find_adoption_obstacle(const struct config *c)
{

    if (!config_has_own_check(c) || !config_has_own_fence(c))
        return "your own check and your own fence (--check and --fence)";
    if (uses_scripts(c) && strcmp(c->scripts.fence_command, c->scripts.demote_command) == 0)
        return "a fence that kills, but yours is the graceful stop";
    _cleanup_(hook_lint_deinit) struct hook_lint lint = hook_lint_run(c);

    return lint.errors.count > 0 ? "hooks without mistakes" : NULL;
}

int enable_hooks_verify_host(struct enable_hooks *h)
{
    const struct config *c = h->config;
    bool unknown = true; /* stays true if only process.conf has the command */
    int r = verify_mistakes(h);

    if (r != CLI_OK || h->service->running)
        return r;
    const char *obstacle = h->options->adopt ? find_adoption_obstacle(c) : NULL;

    if (obstacle)
        return output_fail(CLI_USAGE,
                           "--adopt needs %s. Nothing was changed\n"
                           "correct that, or leave out --adopt",
                           obstacle);
    if (c->controller_command[0])
        r = stray_command_refuse(c->controller_command, &unknown);
    if (unknown && c->driver == DRIVER_COMMAND) {
        h->state = CONTROLLER_UNKNOWN;
        strcpy(h->unknown_reason, "the configuration does not show its program");
    }
    return r;
}

/* ---------------------------------------------------------------- does it run? */

static const struct rows_member *find_self(const struct config *c, const struct member_rows *members)
{
    for (size_t i = 0; i < members->count; i++)
        if (strcmp(members->list[i].member.name, c->member) == 0)
            return &members->list[i];
    return NULL;
}

static int read_pid_file(struct enable_hooks *h, const char *identity)
{
    const struct hook_scripts *s = &h->config->scripts;
    struct pid_file *f = &h->pid_file;
    struct problem problem = {};

    *f = pid_file_probe(s->pid_file, s->run_as, h->config->run_dir, identity);
    /*
     * The process looks foreign, but a reused pid would be younger than the pid file, and this one is not.
     * The recorded program may be wrong, from a failed start. So treat the owner as unknown.
     */
    if (f->owner == PID_FOREIGN && f->evidence.start_fits && f->evidence.file_fits)
        f->owner = PID_UNKNOWN;
    if (f->owner == PID_NONE || f->owner == PID_FOREIGN)
        return CLI_OK;
    h->state = CONTROLLER_RUNNING;
    if (f->owner == PID_UNKNOWN ||
        (f->owner == PID_PROBABLE && !(f->evidence.user_fits && f->evidence.file_fits))) {
        h->state = CONTROLLER_UNKNOWN;
        pid_file_explain(f, s->pid_file, &problem);
        return refuse(&problem, f->error == 0 ? ". Or correct --pid-file or --run-as" : "");
    }
    if (f->owner == PID_PROBABLE && !s->run_as[0] && !f->evidence.is_root)
        return output_fail(
            CLI_FAILED,
            "the controller runs as %s, but root would run its scripts. Nothing was changed\n"
            "add --run-as with that user. If the start changes the user itself, add --run-as root",
            pid_file_describe(f, problem.text));
    return CLI_OK;
}

/*
 * The pid file names a running controller. Refuses unless the user's check command agrees. With a wrong
 * check, enable would stop the controller, and could not confirm that stop.
 */
static int compare_check_hook_with_pid_file(const struct enable_hooks *h)
{
    struct config without_pid_file;
    char reason[PROBLEM_TEXT_SIZE];

    without_pid_file = *h->config;
    without_pid_file.scripts.pid_file[0] = '\0';
    enum controller_state state = hook_probe_without_sidecar(&without_pid_file, reason);

    if (state == CONTROLLER_RUNNING)
        return CLI_OK;
    return output_fail(CLI_FAILED,
                       "%s names a running controller, but %s. Nothing was changed\n"
                       "correct --check, or leave it out",
                       h->config->scripts.pid_file,
                       state == CONTROLLER_STOPPED ? "its check says that it is stopped" : reason);
}

/*
 * R32.13: refuses a new lease whose command or hook cannot work, or can be changed by another user. A lease
 * that has had a member only gets a warning: its hosts must still join, and start again.
 */
static int verify_new_lease(const struct enable_hooks *h, const struct member_rows *members)
{
    bool is_in_use = h->service->running || h->lease->held || h->lease->has_other_members ||
                     (members->count > 0 && fsio_exists(h->config->file));
    const struct problem *first = h->lint.errors.count > 0 ? &h->lint.errors.list[0] : &h->lint.unsafe;

    if (!first->text[0])
        return CLI_OK;
    if (!is_in_use)
        return refuse(first, "");
    for (size_t i = 0; i < h->lint.errors.count; i++)
        warn(&h->lint.errors.list[i]);
    if (h->lint.unsafe.text[0])
        warn(&h->lint.unsafe);
    return CLI_OK;
}

int enable_hooks_find_controller(struct enable_hooks *h, struct session *reader)
{
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    const struct config *c = h->config;

    if (h->service->running)
        return verify_new_lease(h, &members);
    int r = h->lease->exists ? session_read_members(reader, false, &members) : CLI_OK;
    const struct rows_member *self = find_self(c, &members);

    h->last_start_epoch = self ? self->detail.start.epoch : 0;
    if (r == CLI_OK)
        r = verify_new_lease(h, &members);
    if (r == CLI_OK && c->scripts.pid_file[0])
        r = read_pid_file(h, rows_controller_identity(members.list, members.count));
    if (r != CLI_OK || !can_ask_check_hook(c))
        return r;
    if (c->scripts.check_command[0] && h->state == CONTROLLER_RUNNING)
        return compare_check_hook_with_pid_file(h);
    if (!c->scripts.pid_file[0] || c->scripts.check_command[0])
        h->state = hook_probe_without_sidecar(c, h->unknown_reason);
    if (!uses_scripts(c) || h->state == CONTROLLER_RUNNING)
        return CLI_OK;
    if (h->state == CONTROLLER_STOPPED)
        return stray_command_refuse_for_scripts(c);
    return output_fail(CLI_FAILED,
                       "cannot tell whether the controller runs here: %s. Nothing was changed\n"
                       "let it exit with 0 if the controller runs, and with 3 if it is stopped. If "
                       "a stale pid file is the cause, add --pid-file",
                       h->unknown_reason);
}

/* ---------------------------------------------------------------- what happens to it */

/* R32: we cannot kill an adopted controller. So adopt only if the user declares that their own fence can. */
static bool can_adopt(const struct enable_hooks *h)
{
    bool declared = h->options->adopt || h->config->controller_untracked;

    return declared && h->state == CONTROLLER_RUNNING && !find_adoption_obstacle(h->config);
}

unsigned enable_hooks_adoption_flags(const struct enable_hooks *h)
{
    if (h->state == CONTROLLER_STOPPED || !can_ask_check_hook(h->config))
        return 0;
    if (!uses_scripts(h->config) && fsio_exists(FSIO_PATH(h->config->run_dir, RUN_PROCESS_STARTED)))
        /*
         * These hooks call hooks/process, which searches for a copy only if the sidecar starts without
         * adoption.
         */
        return 0;
    return can_adopt(h) ? ADOPTION_GRACEFUL : ADOPTION_GRACEFUL | ADOPTION_RESTART;
}

static bool will_lead(const struct enable_hooks *h)
{
    return !h->lease->held && !h->lease->has_other_members && !h->lease->stopped && h->config->priority > 0;
}

/*
 * An untracked controller does not count: another daemon starts it, so it inherits nothing from the scripts.
 */
static bool has_old_daemon(const struct enable_hooks *h)
{
    return h->state == CONTROLLER_RUNNING && !h->config->controller_untracked;
}

static bool stops_old_daemon(const struct enable_hooks *h)
{
    return has_old_daemon(h) && !(will_lead(h) && can_adopt(h));
}

static bool pid_file_names_it(const struct enable_hooks *h)
{
    return h->pid_file.owner == PID_COPY || h->pid_file.owner == PID_PROBABLE;
}

static void announce_running(const struct enable_hooks *h)
{
    const char *limit = FORMAT_DURATION(h->config->stop_timeout_ns);
    bool has_pid = pid_file_names_it(h);
    char process[PROBLEM_TEXT_SIZE];

    printf("Note: the controller runs here%s%s. ", has_pid ? " as " : "",
           has_pid ? pid_file_describe(&h->pid_file, process) : "");
    if (!will_lead(h))
        printf("It will be stopped, because only the leader may run it. The stop may take %s\n", limit);
    else if (can_adopt(h))
        printf("It will keep running under the lease. Until its next start, your own fence must stop it\n");
    else
        printf("It will be restarted once, under the lease, so that a fence can find all its processes. The "
               "stop may take %s\n",
               limit);
    if (will_lead(h) && !can_adopt(h) && !find_adoption_obstacle(h->config))
        problem_print_remedy(stdout,
                             "if your fence kills all its processes at once, --adopt avoids that restart");
}

void enable_hooks_announce(const struct enable_hooks *h)
{
    const struct config *c = h->config;

    if (h->service->running || c->controller_unit[0] || config_is_address_only(c))
        return;
    if (h->state == CONTROLLER_RUNNING)
        announce_running(h);
    if (h->state == CONTROLLER_UNKNOWN)
        output_error("warning: cannot tell whether the controller runs here: %s. If it does, %s",
                     h->unknown_reason,
                     can_ask_check_hook(c) ? "it will be stopped" : "stop it first, or two will run");
    problem_print(stdout,
                  "Note: only galera-lease may start the controller from now on\n"
                  "turn its old start off on each host: a unit, an init script, rc.local or a cron job");
    fflush(stdout);
}

int enable_hooks_confirm_stop(struct enable_hooks *h, struct blocking *db)
{
    pid_t pid = pid_file_names_it(h) ? pidref_pid(h->pid_file.process) : 0;
    bool differs = has_old_daemon(h) && old_daemon_inspect(&h->old, h->config, pid);

    if (!stops_old_daemon(h))
        return CLI_OK;
    if (pid == 0)
        output_error("warning: no pid file names the controller, so only your scripts can end its processes\n"
                     "%smake sure afterwards that none of the old ones is left",
                     uses_scripts(h->config) ? "name it with --pid-file, or " : "");
    if (!differs || !terminal_may_ask(h->options))
        return CLI_OK;
    uint64_t left_ns = blocking_time_left_ns(db);

    if (!terminal_confirm("Stop the controller now?"))
        return output_fail(CLI_FAILED, "not confirmed. Nothing was changed, and the controller runs on\n"
                                       "prepare the scripts, and repeat this command");

    blocking_set_timeout(db, left_ns);
    return CLI_OK;
}

void enable_hooks_warn_about_rivals(const struct config *c)
{
    _cleanup_(rival_units_deinit) struct rival_units rivals = rival_units_find(c);

    HEAP_FOREACH (r, rivals.list, rivals.count)
        output_error("warning: %s: %s\n%s", r->name, r->problem.text, r->problem.remedy);
}

void enable_hooks_warn_about_two(const struct enable_hooks *h)
{
    if (h->state == CONTROLLER_RUNNING && membership_other_holds(h->lease, h->config) &&
        !local_status_running(h->config).exists)
        output_error(
            "WARNING: the controller runs on this host, and the lease does not control it. Another host "
            "holds the lease, so TWO CONTROLLERS MAY RUN NOW\n"
            "fix the above and enable again at once, or stop it here");
}

static int record_identity(void *context)
{
    const struct enable_hooks *h = context;

    if (fsio_mkdir_p(h->config->run_dir, 0755) == 0)
        identity_record(h->config->run_dir, h->pid_file.process, IDENTITY_MIN_AGE_MS, h->pid_file.writer);
    return CLI_OK;
}

void enable_hooks_plan_records(struct plan *plan, struct enable_hooks *h)
{
    h->began_ms = clocks_wall_ms();
    if (stops_old_daemon(h))
        plan_call_quietly(plan, old_daemon_record, &h->old);
    if (h->pid_file.owner == PID_COPY)
        plan_call_quietly(plan, record_identity, h);
}

/* ---------------------------------------------------------------- the first start */

static void print_way_back(const struct enable_hooks *h)
{
    if (h->state != CONTROLLER_RUNNING)
        return;
    if (uses_scripts(h->config))
        fputs(advise(PROBLEM_INDENT "To get the controller back as it was, without the lease: {disable} "
                                    "--start-as-before\n"),
              stderr);
    else
        fputs(advise(PROBLEM_INDENT "Before you start the controller by hand: {disable}\n"), stderr);
}

static int print_failure(const struct enable_hooks *h, enum hook_kind hook, const char *cause)
{
    const struct config *c = h->config;
    bool is_start = hook == HOOK_PROMOTE;
    char log[PATH_MAX];

    if (config_is_address_only(c))
        return output_fail(CLI_FAILED,
                           "this host cannot serve the floating IP: %s\n"
                           "correct that. The sidecar keeps trying: {status} shows the result",
                           cause);
    output_error("%s: %s",
                 is_start ? "the controller's start has failed"
                          : "the restart has failed, because the stop is not confirmed",
                 cause);
    print_last_lines(h, hook, log);
    problem_print_remedy(
        stderr,
        "%s. Its log has all output: %s\n"
        "After a change of %s: systemctl restart galera-lease@%s",
        is_start ? "correct the start. The sidecar keeps trying"
                 : "correct the scripts, and stop the controller by hand. The sidecar then starts it",
        log, c->file, c->name);
    if (is_start && c->driver == DRIVER_COMMAND)
        fputs(PROBLEM_INDENT "The command starts in /, without the variables of your shell\n", stderr);
    if (is_start)
        print_way_back(h);
    return CLI_FAILED;
}

/* -1: there is no result yet. *@good_ns: when the first good start was seen. */
static int evaluate_start(const struct enable_hooks *h, const struct rows_member *self, uint64_t *good_epoch,
                          uint64_t *good_ns)
{
    const struct member_start *start = &self->detail.start;

    if (will_lead(h) && rows_member_reason(self) == ROWS_REASON_CANNOT_START &&
        member_detail_has(&self->detail, CONDITION_START_CHECK))
        return print_failure(h, HOOK_PROMOTE, self->why_not);
    if (start->epoch <= h->last_start_epoch)
        return -1;
    if (start->result == START_FAILED)
        return print_failure(h, HOOK_PROMOTE, start->cause);
    if (*good_ns == 0) {
        *good_epoch = start->epoch;
        *good_ns = clocks_boot_ns();
    }
    if (start->epoch != *good_epoch)
        return print_failure(h, HOOK_PROMOTE, "it ended just after its start");
    if ((h->state == CONTROLLER_RUNNING || config_driver(h->config)->passes_check_at_once) &&
        clocks_boot_ns() < *good_ns + SETTLE_NS)
        return -1;
    if (member_detail_has(&self->detail, CONDITION_DECLARATION) ||
        member_detail_has(&self->detail, CONDITION_PID_FILE))
        output_error("warning: the controller has escaped from galera-lease, or from its pid file\n"
                     "see galera-lease check --lease %s",
                     h->config->name);
    return CLI_OK;
}

/*
 * Is no start of this member to be expected? The result of enable then names its role. @waited_ns: since the
 * sidecar has started.
 */
static bool will_not_start(const struct enable_hooks *h, const struct rows_member *self, uint64_t waited_ns)
{
    const struct local_status status = local_status_fresh(h->config);
    struct conditions all = {};

    if (self && self->detail.start.epoch > h->last_start_epoch)
        return false;
    if (status.adoption.done || (status.holder[0] && strcmp(status.holder, h->config->member) != 0))
        return true;
    if (self)
        member_detail_conditions(&self->detail, &all);
    bool may_claim = will_lead(h) && !conditions_first(&all, EFFECT_UNFIT);

    return !status.holder[0] &&
           waited_ns >= (may_claim ? lease_adoption_timeout_ns(&h->config->timing) : CLAIM_NS);
}

/* adopt_and_start() has waited for the stop of the old daemon, so one read is enough. */
static bool restart_is_stuck(const struct config *c)
{
    const struct local_status status = local_status_running(c);

    return status.adoption.restarted && !status.adoption.stopped;
}

/* Polls this member's row, which has the result of its last start. */
static int await_first_start(void *context)
{
    const struct enable_hooks *h = context;
    const struct config *c = h->config;

    if (local_status_fresh(c).adoption.done)
        return CLI_OK;
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    struct session *s = h->session;
    uint64_t good_epoch = 0, good_ns = 0, began_ns = clocks_boot_ns();
    uint64_t until_ns = began_ns + lease_adoption_timeout_ns(&c->timing) + c->timing.promote_budget_ns;
    bool is_stuck = restart_is_stuck(c);

    SESSION_WAIT (wait, s, until_ns, POLL_NS) {
        if (blocking_read_members(s->db, false, c->name, &members) != BLOCKING_OK)
            continue;
        const struct rows_member *self = find_self(c, &members);

        if (self && is_stuck)
            return print_failure(h, HOOK_DEMOTE, self->why_not);
        int verdict = self ? evaluate_start(h, self, &good_epoch, &good_ns) : -1;

        if (verdict >= 0)
            return verdict;
        if (will_not_start(h, self, clocks_boot_ns() - began_ns))
            return CLI_OK;
    }
    session_require_reads(s, "cannot read the members");
    output_error("warning: the controller has not passed its check yet\n"
                 "see galera-lease status --lease %s",
                 c->name);
    print_way_back(h);
    return CLI_OK;
}

void enable_hooks_plan_wait(struct plan *plan, struct enable_hooks *h)
{
    bool awaits_stop = stops_old_daemon(h) && enable_hooks_adoption_flags(h) != 0;

    if (awaits_stop)
        plan_call_quietly(plan, old_daemon_name_leftovers, &h->old);
    if (h->service->running || h->options->reload || h->lease->held || h->lease->stopped ||
        h->config->priority == 0 || can_adopt(h))
        return;
    /* The wait is no change. The plan names it only if a start is certain. */
    if (will_lead(h) && (config_driver(h->config)->finds_copies || awaits_stop))
        plan_call(plan, await_first_start, h, "wait for the controller's start");
    else
        plan_call_quietly(plan, await_first_start, h);
    plan_set_progress(plan, config_is_address_only(h->config) ? "adding the floating IP"
                                                              : "starting the controller");
}
