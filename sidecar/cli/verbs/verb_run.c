#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/inspect/hook_lint.h"
#include "cli/inspect/local_status.h"
#include "cli/print_config.h"
#include "cli/run_once.h"
#include "cli/sandbox.h"
#include "cli/session.h"
#include "config/running.h"
#include "config/watchdog.h"
#include "daemon/daemon.h"
#include "database/link/worker.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/unreadable.h"

/* Warns about settings that are allowed but risky. */
static void warn_about_risks(const struct config *c)
{
    if (config_unencrypted_endpoint(c))
        fprintf(stderr, "%s: warning: tls = false: traffic to %s can be read and changed on the network\n",
                c->file, config_unencrypted_endpoint(c));
    if (c->standalone)
        fprintf(stderr,
                "%s: warning: standalone = true: one server without a quorum decides; when it is down, "
                "nobody leads\n",
                c->file);
}

static int print_errors_json(const char *path, const struct config *c, const struct config_errors *errors)
{
    json_t *all_errors = json_array(), *warnings = json_array();

    for (size_t i = 0; i < errors->count; i++)
        json_array_append_new(all_errors, json_string(errors->list[i]));
    for (size_t i = 0; i < errors->nonfatal_count; i++)
        json_array_append_new(all_errors, json_string(errors->nonfatal[i]));
    for (size_t i = 0; i < errors->warning_count; i++)
        json_array_append_new(warnings, json_string(errors->warnings[i]));
    json_t *all = json_pack("{s:s, s:o, s:o}", "file", path, "mistakes", all_errors, "warnings", warnings);

    if (errors->count == 0)
        json_object_set_new(
            all, "silence_ms",
            json_integer((json_int_t)(lease_timing_silence_ns(&c->timing) / LEASE_NS_PER_MS)));
    if (output_json(stdout, all) != CLI_OK)
        return CLI_FAILED;
    return errors->count + errors->nonfatal_count == 0 ? CLI_OK : CLI_USAGE;
}

static void test_hook_configs(const struct config *c, struct config_errors *errors)
{
    _cleanup_(problems_deinit) struct problems found = hook_lint_test_configs(c);

    HEAP_FOREACH (p, found.list, found.count)
        if (p->code == HOOK_CONFIG_MISSING)
            config_errors_add(errors, CONFIG_WARNING, "warning: %s", p->text);
        else
            config_errors_add(errors, CONFIG_NONFATAL, "%s", p->text);
}

static void lint_hooks(const struct config *c, struct config_errors *errors)
{
    _cleanup_(hook_lint_deinit) struct hook_lint lint = hook_lint_run(c);

    HEAP_FOREACH (p, lint.errors.list, lint.errors.count)
        config_errors_add(errors, lint.only_warns ? CONFIG_WARNING : CONFIG_NONFATAL, "%s: %s%s: %s", c->file,
                          lint.only_warns ? "warning: " : "", p->text, p->remedy);
    if (lint.unsafe.text[0])
        config_errors_add(errors, CONFIG_WARNING, "%s: warning: %s: %s", c->file, lint.unsafe.text,
                          lint.unsafe.remedy);
    if (lint.escape.text[0] && !c->controller_untracked && !c->controller_accept_risk)
        config_errors_add(errors, CONFIG_WARNING, "%s: warning: %s: %s", c->file, lint.escape.text,
                          lint.escape.remedy);
}

static void verify_directory(const struct config *c, const char *option, const char *path,
                             struct config_errors *errors)
{
    int r = fsio_check_writable(FSIO_PATH(path, "probe"));

    /* With units the sidecar runs as root, so another user's lack of access is no error. */
    if (r < 0 && (geteuid() == 0 || !c->controller_unit[0]))
        config_errors_add(
            errors, CONFIG_NONFATAL,
            "%s: %s: this user cannot write to %s: %s. Choose another directory, or check as the "
            "sidecar's user",
            c->file, option, path, strerror(-r));
}

/* The checks that depend on this host. */
static void verify_host(const struct config *c, struct config_errors *errors)
{
    size_t nonfatal = errors->nonfatal_count, warnings = errors->warning_count;
    struct problem problem;

    verify_directory(c, "state_dir", c->state_dir, errors);
    verify_directory(c, "run_dir", c->run_dir, errors);
    test_hook_configs(c, errors);
    lint_hooks(c, errors);
    if (sandbox_is_outdated(c))
        config_errors_add(
            errors, CONFIG_WARNING,
            advise("%s: warning: a hook, command, directory or floating IP does not fit the sandbox of the "
                   "sidecar's unit, so the sidecar may not start. Run {enable} again before you restart it"),
            c->file);
    config_watchdog_check(c, errors);
    if (config_find_floating_ip_problem(c, &problem))
        config_errors_add(errors, CONFIG_WARNING, "%s: warning: %s, so this member cannot be elected: %s",
                          c->file, problem.text, problem.remedy);
    for (size_t i = nonfatal; i < errors->nonfatal_count; i++)
        fprintf(stderr, "%s\n", errors->nonfatal[i]);
    for (size_t i = warnings; i < errors->warning_count; i++)
        fprintf(stderr, "%s\n", errors->warnings[i]);
}

static int require_all_verified(void)
{
    return session_require_readable_files("it is unknown whether the configuration has mistakes");
}

/* Names the changed options that need a restart. We say it here, as `systemctl reload` shows no output. */
static void announce_restart(const struct config *c)
{
    struct config_changes changes;

    if (access(c->run_dir, W_OK) < 0) /* only the sidecar's user may read its options */
        return;
    if (config_running_compare(c, &changes) && changes.need_restart[0] && local_status_running(c).exists)
        problem_print(
            stderr,
            "Note: a reload does not change %s. That needs a restart of the sidecar, which moves the "
            "controller if this host leads\n"
            "systemctl restart galera-lease@%s",
            changes.need_restart, c->name);
}

static int verify_config(struct session *s)
{
    const struct cli_options *o = s->options;
    _cleanup_(config_errors_deinit) struct config_errors errors = {};
    const struct config *c = s->config;
    int r = session_load_with_errors(s, true, &errors);

    if (r == CLI_OK)
        verify_host(c, &errors);
    if (o->json && o->config_path[0])
        return print_errors_json(o->config_path, c, &errors) ?: require_all_verified();
    if (r != CLI_OK || errors.nonfatal_count > 0)
        return CLI_USAGE;
    announce_restart(c);
    if (require_all_verified() != CLI_OK)
        return CLI_FAILED;
    const struct lease_timing shortest = lease_timing_shortest(&c->timing);

    printf("%s: no mistakes found; the database may be silent for %llu ms without harm\n", c->file,
           (unsigned long long)(lease_timing_silence_ns(&c->timing) / LEASE_NS_PER_MS));
    if (c->timing.quick_ttl_ns != 0)
        printf("with quick_ttl, most of its nodes may be out of reach for only %llu ms\n",
               (unsigned long long)(lease_timing_silence_ns(&shortest) / LEASE_NS_PER_MS));
    warn_about_risks(c);
    return CLI_OK;
}

/*
 * For a refused configuration, prints the times if they are readable: they may be the cause. Does not check
 * this host's hooks and files; --check-config does that.
 */
static int print_config(struct session *s)
{
    _cleanup_(config_errors_deinit) struct config_errors errors = {};
    int r = session_load_with_errors(s, false, &errors);

    if (r != CLI_OK && errors.timing_invalid)
        return r;
    if ((s->options->json ? print_config_json : print_config_text)(s->config, r == CLI_OK, stdout) < 0)
        return CLI_FAILED;
    if (r == CLI_OK)
        warn_about_risks(s->config);
    return r;
}

/*
 * daemon_run() leaves hanging threads behind (the file poller, a delivery queue, a reload). Skip the exit
 * handlers: they would shut down libraries that those threads may still use.
 */
[[noreturn]] static void exit_now(int code)
{
    worker_wait_abandoned(CLI_CLOSE_TIMEOUT_NS);
    fflush(NULL);
    _exit(code);
}

int verb_run(struct session *s)
{
    const struct cli_options *o = s->options;

    if (!o->check_config)
        unreadable_keep_notes(NULL);
    if (o->has_command)
        return run_once(s);
    if (o->once_key || o->once_per_ns != 0 || o->timeout_given || !o->wait)
        return output_verb_fail(CLI_USAGE, "run",
                                "--once, --once-per, --timeout and --no-wait need a COMMAND after --");
    if (o->json && !o->print_config && !o->check_config)
        return output_verb_fail(CLI_USAGE, "run", "--json is for --print-config and --check-config");
    if (o->print_config && o->check_config)
        return output_verb_fail(CLI_USAGE, "run", "--check-config or --print-config: give one of them");
    if (o->print_config)
        return print_config(s);
    if (o->check_config)
        return verify_config(s);
    int r = session_load(s, true);

    if (r != CLI_OK)
        return r;
    if (config_driver(s->config)->starts_once)
        return output_fail(CLI_USAGE, "the lease %s is for commands, and has no daemon\n{run} -- COMMAND",
                           s->config->name);
    exit_now(daemon_run(s->config, o->trace, NULL));
}
