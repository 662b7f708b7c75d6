/* enable: this host competes for the lease from now on, after each boot, too. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/config_path.h"
#include "cli/inspect/local_status.h"
#include "cli/membership.h"
#include "cli/service.h"
#include "cli/session.h"
#include "cli/setup/admin.h"
#include "cli/setup/adopt.h"
#include "cli/setup/enable_commands.h"
#include "cli/setup/enable_drain.h"
#include "cli/setup/enable_hooks.h"
#include "cli/setup/enable_notes.h"
#include "cli/setup/enable_options.h"
#include "cli/setup/enable_proof.h"
#include "cli/setup/enable_reload.h"
#include "cli/setup/enable_result.h"
#include "cli/setup/enable_selftest.h"
#include "cli/setup/enable_sync.h"
#include "cli/setup/floating_ip_setup.h"
#include "cli/setup/plan.h"
#include "cli/setup/service_files.h"
#include "cli/setup/setup.h"
#include "cli/setup/units.h"
#include "config/running.h"
#include "config/watchdog.h"
#include "controller/unit.h"
#include "database/sql/offer.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/unreadable.h"
#include "util/wait.h"
#include "util/wordlist.h"

#define POLL_NS (100 * NS_PER_MS)

struct enable {
    struct session *session; /* with the sidecars' login */
    struct session admin;
    struct cli_options options; /* for both: choose_config() completes them */
    struct config *config;
    struct units requested_units; /* by --unit */
    struct units units;           /* by the configuration */
    struct first_host first_host;
    struct service service;
    struct membership lease;
    struct enable_config edit;
    struct enable_drain drain;
    struct enable_hooks hooks;
    struct enable_sync sync;
    struct enable_selftest selftest;
    struct enable_reload reload;
    struct floating_ip_setup floating_ips;
    struct config_changes edited; /* by hand, since the sidecar has read the file */
    bool is_first_host;           /* there is no configuration yet */
    bool is_alone;                /* the database has just shown that the lease has no other member */
};

static int verify_other_leases(const struct cli_options *o, const struct units *units)
{
    char other[CONFIG_PATH_MAX];
    const struct unit_info *unit = units_find_in_configs(units, o->config_path, other);

    if (unit)
        fprintf(stderr,
                "galera-lease enable: %s has the controller_unit %s already: a second lease would start it "
                "twice\n",
                other, unit->id);
    return unit ? CLI_USAGE : CLI_OK;
}

/* Sets the path of the configuration. On the first host also completes the set of units. */
static int choose_config(struct enable *e)
{
    struct cli_options *o = &e->options;
    char name[CONFIG_TEXT_MAX], lease[CONFIG_PATH_MAX];
    int r = enable_options_verify_usage(o) ?: enable_commands_verify_user(o->given->command_user);

    if (r == CLI_OK && o->given->controller_unit[0])
        r = units_read(o, o->given->controller_unit, &e->requested_units);
    if (r != CLI_OK)
        return r;
    if (o->config_path[0] == '\0' && !units_find_in_configs(&e->requested_units, "", o->config_path)) {
        setup_derive_lease_name(o, name, sizeof name);
        snprintf(o->config_path, sizeof o->config_path, SERVICE_CONFIG_DIR "%s.conf", name);
    }
    advice_set_config(o->config_path);
    e->is_first_host = !fsio_exists(o->config_path) && cli_describes_lease(o) &&
                       starts_with(o->config_path, SERVICE_CONFIG_DIR);
    r = session_require_readable_files(PLAN_UNKNOWN_TEXT);
    if (r == CLI_OK && !e->is_first_host && config_path_is_of_new_lease(o, lease))
        return output_fail(
            CLI_USAGE,
            "%s: cannot be read: No such file or directory\n"
            "copy it from a host that has the lease %s. For a new lease, name its controller with "
            "--unit, --command or --promote. For cron lines, give --for-commands USER",
            o->config_path, lease);
    if (r == CLI_OK && e->is_first_host && o->given->controller_unit[0])
        r = units_expand_and_verify(o, &e->requested_units);
    return r == CLI_OK ? verify_other_leases(o, &e->requested_units) : r;
}

/* Has a flag or a manual edit of the file changed @option? Both get the same checks (R28). */
static bool is_changed(const struct enable *e, const char *option)
{
    return wordlist_has(e->edit.added, option) || wordlist_has(e->edited.need_setup, option);
}

/* The configuration alone does not show how slow this host's watchdog is. */
static int verify_watchdog(const struct config *c)
{
    struct problem problem;

    if (c->timing.quick_ttl_ns == 0 || config_watchdog_probe(c, &problem) != DEVICE_TOO_SLOW)
        return CLI_OK;
    return output_fail(CLI_USAGE, "the watchdog %s cannot keep a quick ttl of %s. Nothing was changed\n%s",
                       c->watchdog_device, FORMAT_DURATION(c->timing.quick_ttl_ns), problem.remedy);
}

/* A leader is only reloaded, and an older build would refuse the file. */
static int verify_running_build(const struct enable *e)
{
    struct config_changes changes;
    char role[ROWS_WORD_MAX + 1];

    if (!e->reload.changes_quick_ttl || !e->service.running || config_running_compare(e->config, &changes) ||
        strcmp(service_read_role(e->config, role), "follower") == 0)
        return CLI_OK;
    return output_fail(
        CLI_FAILED,
        "this host's sidecar runs another build, or has read another file. Nothing was changed\n"
        "galera-lease switchover --lease %s, and then repeat this command",
        e->config->name);
}

static int read_and_verify_host(struct enable *e)
{
    const struct cli_options *o = &e->options;
    const struct config *c = e->config;
    int r = c->controller_unit[0] ? units_read(o, c->controller_unit, &e->units) : CLI_OK;

    e->service = o->reload && geteuid() != 0 ? service_of_user_reload(c) : service_read(c);
    if (e->service.running)
        config_running_compare(c, &e->edited);
    e->sync.by_hand = is_changed(e, "sync") || is_changed(e, "sync_exclude");
    e->sync.old_paths = e->is_first_host || e->sync.by_hand ? 0 : c->sync.count;
    e->sync.old_excludes = e->is_first_host || e->sync.by_hand ? 0 : c->sync_exclude.count;
    if (r == CLI_OK && !e->is_first_host)
        r = enable_options_match_config(o, c, &e->units);
    if (r == CLI_OK && !e->is_first_host)
        r = enable_config_edit(&e->edit);
    e->sync.edited = is_changed(e, "sync") || is_changed(e, "sync_exclude");
    e->reload.changes_quick_ttl =
        wordlist_has(e->edit.added, "quick_ttl") ||
        (enable_options_has(o, "quick_ttl") && wordlist_has(e->edited.need_restart, "quick_ttl"));
    if (r == CLI_OK && !o->reload)
        r = verify_watchdog(c);
    if (r == CLI_OK)
        r = verify_running_build(e);
    if (r == CLI_OK)
        r = verify_other_leases(o, &e->units);
    if (r == CLI_OK && c->controller_unit[0])
        r = units_verify_configured(c, &e->units, e->is_first_host);
    if (r == CLI_OK)
        r = units_verify_tracked(o, c, e->is_first_host);
    if (r == CLI_OK)
        r = service_refuse_other_sidecar(c, &e->service);
    if (r == CLI_OK)
        r = session_require_readable_files(PLAN_UNKNOWN_TEXT);
    if (r == CLI_OK)
        r = enable_hooks_verify_host(&e->hooks);
    return r;
}

static bool retired_here(const struct enable *e)
{
    return membership_retired_here(&e->lease, e->config);
}

static int verify_retirement(const struct enable *e)
{
    if (!e->lease.retired || retired_here(e) || e->options.stopped_it)
        return CLI_OK;
    return output_fail(
        CLI_FAILED,
        "the lease %s is retired: its last member, %s, may run the controller without it. Nothing was "
        "changed\n"
        "on that host, first run: galera-lease enable --lease %s\n"
        "If that host is gone, or you have stopped and disabled the controller there, add "
        "--i-stopped-it here",
        e->config->name, e->lease.retired_by, e->config->name);
}

/*
 * Refuses if a sidecar on another host uses this member's name. Our sidecar would notice that and exit (R10),
 * but only after it has stopped a controller that runs here.
 */
static int verify_duplicate_name(const struct enable *e, struct session *reader)
{
    const struct config *c = e->config;

    if (e->service.running || !e->lease.exists)
        return CLI_OK;
    enum liveness duplicate = membership_watch_own_name(reader);

    if (duplicate == LIVENESS_NONE_ALIVE)
        return CLI_OK;
    if (duplicate != LIVENESS_ALIVE)
        return output_fail(CLI_FAILED,
                           "it is unknown whether another host uses this member's name, %s. Nothing was "
                           "changed: enable again",
                           c->member);
    return output_fail(CLI_DUPLICATE_NAME,
                       "a sidecar on another host has this member's name, %s. Nothing was changed\n"
                       "set member to another name in %s",
                       c->member, c->file);
}

/*
 * Will a new sidecar adopt what runs here? A running sidecar with detached units counts as stopped, because
 * plan_attach() stops it first. A lease without a controller adopts only the floating IPs.
 */
static bool will_adopt(const struct enable *e)
{
    if (enable_hooks_adoption_flags(&e->hooks) != 0)
        return true;
    if (config_is_address_only(e->config))
        return !e->service.running && !e->lease.stopped && e->floating_ips.taken_over.count > 0;
    return (!e->service.running || unit_is_detached(e->config->run_dir)) && !e->lease.stopped &&
           units_any_active(&e->units);
}

static bool lacks_offers(const struct enable *e, struct blocking *db)
{
    if (e->options.given->timing.quick_ttl_ns == 0 || e->is_first_host || e->config->standalone ||
        !blocking_dialect(db)->has_pulses)
        return false;
    _cleanup_(table_freep) struct table *t =
        blocking_query_or_null(db, OFFER_HAS_COLUMN_SQL, e->config->name);

    blocking_take_error(db); /* if that is unknown, init finds out */
    return !table_equals(t, 0, 0, "1");
}

/* Checks that the sidecar's account can read the lease. So far, perhaps only the administrator's has. */
static int require_lease(void *context)
{
    const struct enable *e = context;
    struct lease_row row;

    return session_connect(e->session, SESSION_READS) ?: session_read_lease(e->session, true, &row);
}

/*
 * Reads and checks the lease before any change. A sidecar that cannot read the lease would stop a running
 * controller, and no member would start it again.
 */
static int read_and_verify_lease(struct enable *e, struct plan *plan)
{
    int r = e->is_first_host ? CLI_OK : enable_options_plan_init(plan, &e->admin);
    bool needs_admin = e->is_first_host || blocking_is_connected(e->admin.db);
    struct session *s = needs_admin ? &e->admin : e->session;

    if (r == CLI_OK && !needs_admin)
        r = require_lease(e);
    r = r ?: membership_read(s, &e->lease);
    e->is_alone = r == CLI_OK && !e->lease.held && !e->lease.retired && !e->lease.has_other_members;
    r = r ?: enable_config_verify_endpoints(&e->edit, s);
    r = r ?: enable_hooks_find_controller(&e->hooks, s);
    r = r ?: verify_retirement(e);
    r = r ?: verify_duplicate_name(e, s);
    r = r ?: floating_ip_setup_verify(&e->floating_ips, s, e->is_first_host || is_changed(e, "floating_ip"));
    r = r ?: enable_sync_verify(&e->sync, s, will_adopt(e));
    /* A plan with changes has init already. */
    if (r == CLI_OK && lacks_offers(e, s->db) && !plan_has_changes(plan)) {
        enable_options_plan_schema(plan, &e->admin);
        r = admin_connect(&e->admin) ?: verb_init_preview(&e->admin);
    }
    if (r == CLI_OK && !e->options.reload)
        r = enable_selftest_plan(plan, &e->selftest, s, e->service.running);
    if (r == CLI_OK && !e->options.reload && !e->service.running)
        r = enable_drain_plan(plan, &e->drain, s, !e->lease.has_other_members && !e->lease.stopped);
    r = r ?: session_require_reads(s, "cannot read the lease, so nothing was changed");
    blocking_disconnect(e->session->db); /* init may follow */
    if (!e->is_first_host)
        blocking_disconnect(e->admin.db);
    return r;
}

static int adopt_controller(void *context)
{
    const struct enable *e = context;

    return adopt_and_start(e->config, e->service.name,
                           e->units.set.count > 0 ? e->units.set.units[0].id : setup_subject(e->config),
                           enable_hooks_adoption_flags(&e->hooks));
}

static int await_start(void *context)
{
    const struct enable *e = context;

    return service_await_start(e->config);
}

static int revive_for_this_member(void *context)
{
    const struct enable *e = context;

    return membership_revive(e->session, false);
}

static int revive_for_all(void *context)
{
    const struct enable *e = context;

    return membership_revive(e->session, true);
}

/* Other members may claim only once this sidecar has adopted the controller, or has confirmed its stop. */
static int revive_when_controlled(void *context)
{
    const struct enable *e = context;
    const struct config *c = e->config;
    const struct wait wait = wait_for(c->stop_timeout_ns + c->timing.ttl_ns, POLL_NS);
    char role[ROWS_WORD_MAX + 1];

    do {
        if (wordlist_has("follower promoting leader", service_read_role(c, role)))
            return revive_for_all(context);
    } while (wait_again(&wait));
    return output_fail(CLI_TIMEOUT,
                       "the sidecar has neither taken over nor stopped the controller, so no other member "
                       "may lead yet\n"
                       "remove the cause, and enable again. To see it: galera-lease status --lease %s",
                       c->name);
}

static void plan_files(struct plan *plan, struct enable *e)
{
    const struct config *c = e->config;

    enable_sync_plan_files(plan, &e->sync);
    enable_config_plan(plan, &e->edit);
    if (e->service.unprivileged) { /* the other files belong to root */
        if (is_changed(e, "sync"))
            printf(
                "with User=, add the file systems of new paths to the unit's RequiresMountsFor yourself\n");
        return;
    }
    enable_reload_plan_restart_file(plan, &e->reload);
    bool reload = service_plan_files(plan, c, e->options.dry_run);

    reload = reload || e->service.need_daemon_reload;
    if (c->controller_unit[0])
        units_plan_gate(plan, c, &e->units, reload);
    else if (reload)
        plan_systemctl(plan, ARGV("daemon-reload"));
}

static void plan_attach(struct plan *plan, struct enable *e)
{
    const struct config *c = e->config;

    if (e->service.running && unit_is_detached(c->run_dir)) { /* a disable did not finish */
        plan_systemctl(plan, ARGV("stop", e->service.name));
        plan_set_progress(plan, "stopping the sidecar");
        e->service.running = false;
    }
    plan_call_with_path(plan, unit_attach, c->run_dir);
}

static void plan_start(struct plan *plan, struct enable *e)
{
    const struct config *c = e->config;
    bool adopts = will_adopt(e);

    e->units.config = c;
    enable_hooks_plan_records(plan, &e->hooks);
    if (adopts && config_is_address_only(c))
        plan_call_quietly(plan, units_open_gate_for_adoption, &e->units);
    if (retired_here(e) && adopts)
        plan_call_quietly(plan, revive_for_this_member, e);
    if (e->lease.retired && !retired_here(e)) {
        plan_call(plan, revive_for_all, e, "revive the lease %s", c->name);
        plan_set_progress(plan, "reviving the lease");
    }
    if (adopts)
        plan_call(plan, adopt_controller, e, "systemctl enable --now %s", e->service.name);
    else if (!e->service.running || !e->service.enabled)
        plan_systemctl(plan, ARGV("enable", "--now", e->service.name));
    if (!e->service.running)
        plan_set_progress(plan, "starting the sidecar");
    plan_call_quietly(plan, await_start, e);
    if (retired_here(e)) {
        plan_call(plan, revive_when_controlled, e, "revive the lease %s", c->name);
        plan_set_progress(plan, "reviving the lease");
    }
}

/* A reload takes the same steps, but it neither starts the sidecar nor joins a lease. */
static void plan_host(struct plan *plan, struct enable *e)
{
    if (plan_has_changes(plan))
        plan_call_quietly(plan, require_lease, e);
    if (!e->options.reload)
        plan_attach(plan, e);
    plan_files(plan, e);
    enable_reload_plan(plan, &e->reload);
    floating_ip_setup_plan_takeover(plan, &e->floating_ips);
    if (!e->options.reload)
        plan_start(plan, e);
    enable_hooks_plan_wait(plan, &e->hooks);
    enable_sync_plan_wait(plan, &e->sync);
    floating_ip_setup_plan_wait(plan, &e->floating_ips);
}

/* What the plan does to the controller, if the operator may not expect it. */
static void warn_about_side_effects(const struct enable *e)
{
    const struct config *c = e->config;
    const char *controller = c->controller_unit[0] ? e->units.set.units[0].id : setup_subject(c);
    bool may_run = units_any_active(&e->units) || e->hooks.state != CONTROLLER_STOPPED;

    if (e->service.running)
        return;
    enable_hooks_announce(&e->hooks);
    if (e->lease.stopped)
        output_error("warning: the lease %s is stopped, so %s %s\n"
                     "to end the stop: galera-lease start --lease %s",
                     c->name, controller,
                     config_is_address_only(c) ? "is on no host"
                     : may_run                 ? "is stopped here, too"
                                               : "does not run",
                     c->name);
    else if (!e->lease.held && !e->lease.has_other_members && !config_is_address_only(c) && !may_run &&
             c->priority > 0)
        output_error("warning: %s does not run here, and no other host is enabled. This host will start it. "
                     "If it runs on another host, two run until you enable that host, too",
                     controller);
}

/*
 * Does another member hold the lease? On a host without a configuration, enable may have failed before it
 * read the lease. Then this reads it through the connection of the setup.
 */
static bool other_member_holds(struct enable *e)
{
    struct membership lease;

    if (e->config->name[0] || !blocking_is_connected(e->admin.db))
        return membership_other_holds(&e->lease, e->config);
    blocking_take_error(e->admin.db); /* enable has failed already */
    strcpy(e->config->name, e->first_host.name);
    bool is_held = membership_read(&e->admin, &lease) == CLI_OK && lease.held;

    e->config->name[0] = '\0';
    return is_held;
}

/* @units: as they were before the plan. */
static void warn_about_two_controllers(struct enable *e, const struct units *units)
{
    _cleanup_(units_deinit) struct units now = {};
    char role[ROWS_WORD_MAX + 1];

    enable_hooks_warn_about_two(&e->hooks);
    if (!units_any_active(units) || retired_here(e) ||
        (e->config->name[0] &&
         (service_read_role(e->config, role)[0] || local_status_running(e->config).unreadable)) ||
        units_read(&e->options, units->names, &now) != CLI_OK || !units_any_active(&now))
        return;
    bool other_holds = other_member_holds(e);

    /* A real run warns even without a known holder: a playbook may be enabling other hosts right now. */
    if (!other_holds && (e->options.dry_run || e->is_alone))
        return;
    output_error(
        "WARNING: %s runs on this host, and the lease does not control it. %s TWO CONTROLLERS MAY RUN NOW\n"
        "fix the above and enable again at once, or: systemctl stop %s",
        now.set.units[0].id, other_holds ? "Another host holds the lease, so" : "If another host is enabled,",
        now.names);
}

static void print_result(const struct enable *e, bool changed)
{
    bool new_paths = e->sync.seeds && (e->options.given->sync.count > 0 || !e->sync.was_seeded);
    const struct enable_result result = {.config = e->config,
                                         .lease = &e->lease,
                                         .key_file =
                                             new_paths || (e->is_first_host && e->config->sync.count > 0)
                                                 ? e->sync.files.settings.key_file
                                                 : NULL,
                                         .added = e->edit.added,
                                         .is_first_host = e->is_first_host,
                                         .started_sidecar = !e->service.running};

    blocking_disconnect(e->session->db);
    if (e->is_first_host && e->options.dry_run)
        enable_notes_print_planned(e->config);
    else
        enable_notes_print(e->config);
    enable_hooks_warn_about_rivals(e->config);
    if (!changed)
        enable_result_print_unchanged(e->config);
    enable_sync_print_note(&e->sync);
    enable_reload_print_note(&e->reload, e->edit.added);
    if (changed && !e->options.dry_run)
        enable_result_print(&result);
}

static int plan_and_run(struct enable *e, json_t *lines)
{
    _cleanup_(plan_deinit) struct plan plan = {.lines = lines};
    const struct cli_options *o = &e->options;

    if (o->given->command_user[0]) /* that user reads the configuration and the CA */
        umask(022);
    int r = e->is_first_host ? setup_plan(&plan, &e->first_host, &e->requested_units)
                             : service_load_config(e->session, true);

    if (r == CLI_OK && !o->reload)
        r = admin_refuse_short_password(e->config);
    if (r == CLI_OK && e->config->command_user[0])
        return (e->is_first_host ? CLI_OK : enable_options_plan_init(&plan, &e->admin))
                   ?: enable_commands(&plan, e->session, e->is_first_host ? &e->first_host : NULL, &e->edit);
    if (r == CLI_OK)
        r = read_and_verify_host(e);
    if (r == CLI_OK)
        r = read_and_verify_lease(e, &plan);
    if (r != CLI_OK)
        return r;
    if (!e->is_first_host && !o->reload)
        enable_proof_add_option(&e->edit, e->service.running);
    plan_host(&plan, e);
    if (!plan.refused && !unreadable_any()) {
        warn_about_side_effects(e);
        if (enable_hooks_confirm_stop(&e->hooks, e->admin.db) != CLI_OK)
            return CLI_FAILED;
    }
    e->is_alone = false; /* another host may be enabled while the plan runs */
    r = plan_run(&plan, o->dry_run);
    if (r == CLI_OK && !o->reload)
        print_result(e, plan_has_changes(&plan));
    return r;
}

static int prepare_reload(void *context)
{
    return plan_and_run(context, NULL);
}

static int enable(struct session *s, json_t *lines)
{
    const struct cli_options *given = s->options;
    struct config *c = s->config;

    if (service_require_root(given) != CLI_OK)
        return CLI_FAILED;
    struct enable e = {
        .session = s,
        .options = *given,
        .config = c,
        .first_host = {.admin = &e.admin},
        .drain = {.session = s},
        .edit = {.options = &e.options, .config = c},
        .floating_ips = {.config = c, .lease = &e.lease, .service = &e.service},
        .hooks = {.session = s, .options = &e.options, .config = c, .lease = &e.lease, .service = &e.service},
        .selftest = {.options = &e.options, .config = c},
        .reload = {.config = c, .service = &e.service},
        .sync = {.options = &e.options, .config = c, .lease = &e.lease, .service = &e.service}};

    s->options = &e.options;
    e.admin = session_beside(s);
    int r = given->reload ? enable_reload_serve(given, &e.reload, prepare_reload, &e) : choose_config(&e);

    if (r == CLI_OK && !given->reload && (r = plan_and_run(&e, lines)) != CLI_OK)
        warn_about_two_controllers(&e, e.units.set.count > 0 ? &e.units : &e.requested_units);
    free(e.edit.text);
    hook_lint_deinit(&e.hooks.lint);
    enable_sync_deinit(&e.sync);
    session_end(&e.admin);
    units_deinit(&e.requested_units);
    units_deinit(&e.units);
    s->options = given;
    return r;
}

int verb_enable(struct session *s)
{
    return plan_json_run_verb(s, enable);
}
