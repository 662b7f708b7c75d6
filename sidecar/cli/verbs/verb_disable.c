/*
 * disable: this host no longer competes for the lease. While another member may lead, the controller's units
 * are stopped and blocked here. The last member retires the lease, and its units run on without it.
 */
#include <stdio.h>
#include <string.h>

#include "cli/files/files.h"
#include "cli/inspect/local_status.h"
#include "cli/service.h"
#include "cli/session.h"
#include "cli/setup/departure.h"
#include "cli/setup/enable_commands.h"
#include "cli/setup/floating_ip_setup.h"
#include "cli/setup/plan.h"
#include "cli/setup/service_files.h"
#include "cli/setup/start_as_before.h"
#include "cli/setup/units.h"
#include "cli/terminal.h"
#include "controller/unit.h"
#include "lease/state/state.h"
#include "optional/address/owned.h"
#include "util/cleanup.h"
#include "util/utf8.h"
#include "util/wordlist.h"

#define PLAN_AGAIN (-1) /* a step has found that the state has changed */

struct disable {
    struct session *session;
    const struct cli_options *options;
    struct config *config;
    struct units units;
    struct service service;
    struct departure_facts facts;
    enum departure departure;
    struct member_rows silent_members;
    struct lease_version watched_row; /* see membership_watch_free_row() */
    bool self_unelectable;            /* the sidecar said that it cannot lead, before we stopped it */
    bool retire_failed;
    bool ends_service; /* disable ends the service: the controller has no units, and no successor */
    bool had_files;    /* its sidecar led with synced files */
};

static int read_host(struct disable *d)
{
    const struct config *c = d->config;
    char role[ROWS_WORD_MAX + 1];
    const struct local_status status = local_status_running(c);

    if (status.exists && !status.fresh && status_file_disk_full(c->run_dir))
        return output_fail(CLI_FAILED,
                           "%s is full, so it is unknown whether this member leads\n"
                           "free some space there, and repeat this",
                           c->run_dir);
    units_deinit(&d->units);
    int r = c->controller_unit[0] ? units_read(d->options, c->controller_unit, &d->units) : CLI_OK;

    if (r != CLI_OK)
        return r;
    d->service = service_read(c);
    d->facts = (struct departure_facts){
        .member = c->member,
        .has_units = d->units.set.count > 0,
        .service_enabled = d->service.enabled || d->service.running,
        .units_gated = units_any_gated(c, &d->units),
        .units_blocked = units_are_blocked(c, &d->units),
        .units_detached = unit_is_detached(c->run_dir),
        .leads = wordlist_has("promoting leader demoting", service_read_role(c, role)),
        .may_lead = c->priority > 0 && !d->self_unelectable && units_all_loaded(&d->units)};
    return service_refuse_other_sidecar(c, &d->service) ?: session_require_readable_files(PLAN_UNKNOWN_TEXT);
}

/*
 * Reads the state, and decides what to do with the units. This also works if the database does not answer: we
 * then assume that another member may lead.
 */
static int decide(struct disable *d, bool *ret_look_again)
{
    struct session *s = d->session;
    struct departure_facts *f = &d->facts;
    int r = read_host(d);

    if (r != CLI_OK)
        return r;
    bool is_connected = f->has_units && !f->units_blocked && session_connect(s, SESSION_CURRENT) == CLI_OK;

    f->db_answered = is_connected && session_require_fresh(s, "The other members count as alive") == CLI_OK &&
                     membership_read(s, &f->lease) == CLI_OK;
    if (!f->db_answered)
        f->lease = (struct membership){};
    d->self_unelectable =
        d->self_unelectable || (f->lease.self_unelectable && d->service.running && !f->leads);
    f->lease.self_unelectable =
        d->self_unelectable; /* the row of a sidecar that has crashed is out of date */
    if (departure_decide(f) == DEPARTURE_UNDECIDED)
        f->successors = membership_watch_successors(s, &d->silent_members);
    if (departure_decide(f) == DEPARTURE_UNDECIDED)
        f->forgotten_holder =
            d->options->dry_run ? LIVENESS_NONE_ALIVE : membership_watch_free_row(s, &d->watched_row);
    /*
     * Look again after a failed query. Otherwise one failure could make the last member block its controller.
     */
    bool read_failed = is_connected && (!f->db_answered || f->successors == LIVENESS_UNKNOWN ||
                                        f->forgotten_holder == LIVENESS_UNKNOWN);

    *ret_look_again = read_failed || f->forgotten_holder == LIVENESS_ALIVE;
    blocking_disconnect(s->db);
    d->departure = departure_decide(f);
    if (d->departure == DEPARTURE_LAST_MEMBER && d->retire_failed)
        d->departure = DEPARTURE_OTHER_MAY_LEAD;
    return CLI_OK;
}

static int read_state_and_decide(struct disable *d)
{
    bool look_again = false;
    int r = decide(d, &look_again);

    return r == CLI_OK && look_again ? decide(d, &look_again) : r;
}

static int retire_lease(void *context)
{
    struct disable *d = context;
    bool retired = false;
    int r = membership_retire(d->session, &retired);

    if (r != CLI_OK) {
        output_error("the lease may be retired or not, and this host is as it was. Run disable again, or "
                     "enable to stay a member");
        return r;
    }
    d->retire_failed = !retired;
    return retired ? CLI_OK : PLAN_AGAIN;
}

static int detach_units(void *context)
{
    const struct disable *d = context;
    int r = unit_detach(d->config->run_dir);

    if (r < 0)
        output_error("warning: %s cannot be written: %s. The controller is restarted", d->config->run_dir,
                     strerror(-r));
    return CLI_OK;
}

/*
 * Decides again after our sidecar has stopped. Two hosts that are disabled at the same time each saw the
 * other alive. Without this step, both would block their units, and no host would run the controller.
 */
static int replan_if_last(void *context)
{
    struct disable *d = context;
    int r = read_state_and_decide(d);

    return r == CLI_OK && d->departure == DEPARTURE_LAST_MEMBER ? PLAN_AGAIN : r;
}

/*
 * Plans again if the units have stopped with the sidecar, so that the new plan starts them. The user's own
 * demote hook may stop them.
 */
static int replan_if_stopped(void *context)
{
    const struct disable *d = context;
    _cleanup_(units_deinit) struct units now = {};
    int r = units_read(d->options, d->config->controller_unit, &now);

    return r == CLI_OK && units_all_running(&d->units) && !units_all_running(&now) ? PLAN_AGAIN : r;
}

/* ------------------------------------------------------------------ synced files (R18) */

static int push_files(void *context)
{
    const struct disable *d = context;

    if (local_status_running(d->config).sync.withheld) /* R18.14: only the operator may store these */
        output_error("a package has changed the files since they were stored. If the next leader should get "
                     "them: {files push}");
    else if (files_push(d->config, LEASE_FLUSH_NS, false) == CLI_OK)
        return CLI_OK;
    return output_fail(CLI_FAILED,
                       "nothing was changed: the next leader would lack this host's changes\n"
                       "fix that, or give the changes up in one of two ways\n"
                       "Hand over with the last snapshot: galera-lease step-down --force --lease %s\n"
                       "Let each member use its own files: galera-lease files off --reason TEXT --lease %s",
                       d->config->name, d->config->name);
}

/*
 * If the sidecar reports that it cannot store its files, plans a push before the stop. The problem may be
 * over, or may be only the rate limit. So disable refuses only if that push fails.
 */
static void plan_push_if_failing(struct plan *plan, struct disable *d)
{
    const struct local_sync sync = local_status_fresh(d->config).sync;

    d->had_files = d->had_files || (sync.runs && d->facts.leads);
    if (sync.problem.text[0] && sync.unstored && (d->facts.leads || sync.owner)) {
        plan_call(plan, push_files, d, "store the files first: %s", sync.problem.text);
        plan_set_progress(plan, "storing the files");
    }
}

/*
 * The last member's controller will run on this host's files. So this refuses half-applied files, and warns
 * if another host has stored newer ones.
 */
static int verify_files_of_last_member(const struct disable *d)
{
    struct files f;

    if (d->config->sync.count == 0)
        return CLI_OK;
    files_init(&f, d->session);
    int r = files_require_whole(&f);

    if (r == CLI_OK && d->facts.db_answered && files_read(&f) == CLI_OK && files_are_on(&f) &&
        !files_owned_here(&f))
        output_error("warning: another host has stored the newest files, and this host's may be older\n"
                     "list the snapshots: galera-lease files --lease %s\n"
                     "Write one out: galera-lease files export N DIRECTORY --lease %s",
                     d->config->name, d->config->name);
    files_deinit(&f);
    return r;
}

static int print_unstored_files(const struct disable *d)
{
    if (!d->had_files || d->options->dry_run || d->departure == DEPARTURE_LAST_MEMBER)
        return CLI_OK;
    if (!files_flush_was_missed(d->config))
        return session_require_readable_files("this host is disabled, but it is unknown whether its last "
                                              "changes of the synced files are stored");
    return output_fail(
        CLI_FAILED,
        "this host is disabled, but its last changes of the synced files are not stored. The next "
        "leader starts without them\n"
        "they are still on this host: copy what is needed to the leader. To see why they were not "
        "stored: galera-lease history --lease %s",
        d->config->name);
}

/* ------------------------------------------------------------------ the plans */

static void plan_disable_sidecar(struct plan *plan, const struct disable *d)
{
    if (d->facts.service_enabled) {
        plan_systemctl(plan, ARGV("disable", "--now", d->service.name));
        plan_set_progress(plan, "stopping the sidecar");
    }
}

/* The file of detach_units() stays until the last step. So a second run knows that the first one did not
 * finish. */
static void plan_leave_as_last(struct plan *plan, struct disable *d)
{
    const struct membership *lease = &d->facts.lease;

    if (lease->retired)
        plan_call_quietly(plan, retire_lease, d); /* undoes an enable that did not finish */
    else if (d->facts.db_answered)
        plan_call(plan, retire_lease, d, "retire the lease %s: no other member can lead", d->config->name);
    plan_call_quietly(plan, detach_units, d);
    if (d->facts.leads) /* the floating IPs could expire while the sidecar ends */
        plan_call_quietly(plan, floating_ip_setup_make_permanent, d->config);
    plan_disable_sidecar(plan, d);
    plan_call_quietly(plan, detach_units, d);
    if (d->config->floating_ip.count > 0)
        plan_call(plan, floating_ip_setup_make_permanent, d->config, "keep the floating IPs on this host");
    plan_call_quietly(plan, replan_if_stopped, d);
    units_plan_enable(plan, &d->units);
    bool reload = service_plan_remove_files(plan, d->config);

    if (units_plan_remove_drop_ins(plan, d->config, &d->units) || reload)
        plan_systemctl(plan, ARGV("daemon-reload"));
    units_plan_start(plan, &d->units);
    plan_call_with_path(plan, owned_forget_all, d->config->run_dir);
    plan_call_with_path(plan, unit_remove_records, d->config->run_dir);
}

static enum liveness find_successor(struct disable *d)
{
    if (session_connect(d->session, SESSION_CURRENT) != CLI_OK)
        return LIVENESS_UNKNOWN;
    return membership_watch_successors(d->session, &d->silent_members);
}

/* The removal of our package calls disable, and takes the verbs with it. */
static const char *advise_start(const struct config *c)
{
    if (config_driver(c)->wraps_scripts && !getenv("DPKG_MAINTSCRIPT_NAME"))
        return "to start it again without the lease, add --start-as-before";
    if (config_driver(c)->wraps_scripts)
        return "if no other host runs it, start it again with your start script";
    return c->driver == DRIVER_COMMAND
               ? "to run it without the lease, give its command a systemd unit on one host"
               : "";
}

/*
 * Only a controller made of systemd units keeps running after disable. Any other is stopped, even on the last
 * member. So this warns, and asks for a confirmation, if no other member is known to take over.
 */
static int confirm_loss(struct disable *d)
{
    const struct config *c = d->config;

    if (d->facts.has_units || !d->facts.leads || !d->facts.service_enabled)
        return CLI_OK;
    enum liveness successor = find_successor(d);

    blocking_disconnect(d->session->db);
    d->ends_service = successor == LIVENESS_NONE_ALIVE;
    printf("Note: this member leads, so disable %s here\n",
           config_is_address_only(c)  ? "removes the floating IP"
           : c->floating_ip.count > 0 ? "stops the controller and removes its floating IP"
                                      : "stops the controller");
    fflush(stdout);
    if (successor == LIVENESS_ALIVE)
        return CLI_OK;
    output_error("warning: %s no host %s %s afterwards\n%s",
                 d->ends_service ? "no other member can lead, so" : "if no other member can lead,",
                 config_driver(c)->words->runs, config_driver(c)->words->subject, advise_start(c));
    if (terminal_may_ask(d->options) && !terminal_confirm("Disable anyway?"))
        return output_fail(CLI_FAILED, "not confirmed. Nothing was changed");
    return CLI_OK;
}

static void plan_leave_to_others(struct plan *plan, struct disable *d)
{
    bool blocks = d->departure != DEPARTURE_NOT_UNDER_LEASE;

    plan_push_if_failing(plan, d);
    plan_call_with_path(plan, unit_attach, d->config->run_dir);
    plan_disable_sidecar(plan, d);
    plan_call_quietly(plan, floating_ip_setup_remove, d->config);
    if (blocks && d->facts.service_enabled)
        plan_call_quietly(plan, replan_if_last, d);
    bool reload = service_plan_remove_files(plan, d->config) || d->service.need_daemon_reload;

    if ((blocks && units_plan_block(plan, d->config, &d->units)) || reload)
        plan_systemctl(plan, ARGV("daemon-reload"));
    if (!blocks)
        return;
    units_plan_stop(plan, d->config, &d->units, d->facts.service_enabled);
    plan_call_with_path(plan, unit_remove_records, d->config->run_dir);
}

static const char *departure_text(enum departure departure)
{
    switch (departure) {
    case DEPARTURE_HAS_SUCCESSOR: return " Another member can run it.";
    case DEPARTURE_LEASE_STOPPED: return " The lease is stopped, so no host runs it.";
    case DEPARTURE_RETIRED_BY_OTHER: return " The last member may run it without the lease.";
    case DEPARTURE_CANNOT_LEAD: return " This host could not lead, and it is not known whether another does.";
    case DEPARTURE_OTHER_MAY_LEAD: return " It is not known whether another member runs it.";
    case DEPARTURE_UNDECIDED:
    case DEPARTURE_NOT_UNDER_LEASE:
    case DEPARTURE_LAST_MEMBER:
    case DEPARTURE_ALREADY_BLOCKED: break;
    }
    return "";
}

static void print_next_step(const struct disable *d)
{
    const char *lease = d->config->name;

    if (d->departure == DEPARTURE_LAST_MEMBER)
        printf("\nTo use the lease again: galera-lease enable --lease %s\n", lease);
    else if (d->ends_service)
        printf("\nNo member leads now. To use the lease again: galera-lease enable --lease %s\n", lease);
    else if (d->departure == DEPARTURE_LEASE_STOPPED)
        printf("\nTo let another member run it: galera-lease start --lease %s\n", lease);
    else
        printf("\nNext, see who leads: galera-lease list --lease %s\n", lease);
}

static void print_result(const struct disable *d, bool changed)
{
    const char *unit = d->units.set.units[0].id, *lease = d->config->name;
    char path[PATH_MAX];

    if (!changed)
        printf("Nothing to change: this host does not compete for the lease %s\n", lease);
    if (changed && d->options->dry_run)
        return;
    if (changed)
        plan_begin_result();
    if (d->departure == DEPARTURE_LAST_MEMBER)
        printf("%s keeps running here without a lease: no other member was there to take it. No member can "
               "lead until this host is enabled again\n",
               unit);
    else if (d->departure != DEPARTURE_NOT_UNDER_LEASE)
        printf("%s is stopped and blocked here: nothing can start it, also after a boot or apt purge.%s\n"
               "To run it without the lease, make sure that no other host does, and remove %s\n",
               unit, departure_text(d->departure), units_block_path(&d->units, path));
    else if (changed)
        printf("This host no longer competes for the lease %s%s\n", lease,
               d->facts.has_units                  ? ""
               : config_is_address_only(d->config) ? ", and has given up the floating IP"
                                                   : ", and its controller is stopped here");
    if (d->departure == DEPARTURE_LAST_MEMBER)
        floating_ip_setup_print_kept(d->config);
    /* Give no advice if dpkg has called us: it is removing this program. */
    if (changed && !getenv("DPKG_MAINTSCRIPT_NAME"))
        print_next_step(d);
}

/*
 * Fails if the sidecar has ended in the middle of a stop, and state_dir is still locked. That means that
 * systemd has killed the sidecar, and the guardian is still trying to stop the controller.
 */
static int require_confirmed_stop(const struct config *c)
{
    const struct local_status status = local_status_last(c);
    _cleanup_(closep) int lock = -1;

    if (!wordlist_has("demoting fenced", status.role) || state_lock(c->state_dir, &lock) != STATE_LOCKED)
        return CLI_OK;
    return output_fail(CLI_FAILED, "this host is disabled, but the stop of its controller is not confirmed. "
                                   "Another host may start a second one\n"
                                   "stop the controller here by hand now");
}

static void warn_of_forced_stop(const struct config *c)
{
    const struct local_status status = local_status_last(c);

    if (status.forced_stop[0])
        output_error("warning: the controller was stopped by force: %s", status.forced_stop);
}

static int retire_before_start(void *context)
{
    const struct disable *d = context;

    return start_as_before_retire(d->session);
}

static int leave_and_start_as_before(struct disable *d, json_t *lines)
{
    _cleanup_(plan_deinit) struct plan plan = {.lines = lines};
    struct config *c = d->config;
    int r = read_host(d) ?: start_as_before_verify(d->session, &d->service);

    units_deinit(&d->units);
    d->facts.db_answered = r == CLI_OK;
    if (r != CLI_OK || (r = verify_files_of_last_member(d)) != CLI_OK)
        return r;
    plan_call(&plan, retire_before_start, d, "retire the lease %s: it has no other member", c->name);
    plan_disable_sidecar(&plan, d);
    if (service_plan_remove_files(&plan, c))
        plan_systemctl(&plan, ARGV("daemon-reload"));
    if (c->floating_ip.count > 0)
        plan_call(&plan, floating_ip_setup_make_permanent, c, "keep the floating IPs on this host");
    plan_call_with_path(&plan, owned_forget_all, c->run_dir);
    plan_call(&plan, start_as_before_run, c, "run promote_command without the lease");
    plan_set_progress(&plan, "starting the controller");
    r = plan_run(&plan, d->options->dry_run);
    if (r != CLI_OK || d->options->dry_run)
        return r;
    plan_begin_result();
    printf("The controller runs here without a lease. No member can lead until this host is enabled again\n");
    floating_ip_setup_print_kept(c);
    printf("\nTo use the lease again, correct the scripts or %s, and run: galera-lease enable --lease %s\n",
           c->file, c->name);
    return CLI_OK;
}

static int disable(struct session *s, json_t *lines)
{
    const struct cli_options *o = s->options;
    struct disable d = {.session = s, .options = o, .config = s->config};
    bool changed = false, led = false;
    int r = service_load_config(s, false);

    if (r == CLI_OK && s->config->command_user[0])
        return disable_commands(s, lines);
    if (r == CLI_OK && o->start_as_before)
        return leave_and_start_as_before(&d, lines);
    /* The loop is finite: the sidecar stops only once, and a refused retirement is not tried again. */
    while (r == CLI_OK && (r = read_state_and_decide(&d)) == CLI_OK) {
        _cleanup_(plan_deinit) struct plan plan = {.lines = lines};

        r = d.departure == DEPARTURE_LAST_MEMBER ? verify_files_of_last_member(&d) : confirm_loss(&d);
        if (r != CLI_OK)
            break;
        if (d.departure == DEPARTURE_LAST_MEMBER)
            plan_leave_as_last(&plan, &d);
        else
            plan_leave_to_others(&plan, &d);
        changed = changed || plan_has_changes(&plan);
        led = led || (d.facts.leads && d.facts.service_enabled);
        r = plan_run(&plan, o->dry_run);
        if (r != PLAN_AGAIN)
            break;
        puts("the state has changed meanwhile, so the plan changes");
        r = CLI_OK;
    }
    if (r == CLI_OK && !o->dry_run)
        r = require_confirmed_stop(d.config);
    if (r == CLI_OK) {
        print_result(&d, changed);
        fflush(stdout);
        if (led && !o->dry_run)
            warn_of_forced_stop(d.config);
        r = print_unstored_files(&d);
    }
    units_deinit(&d.units);
    member_rows_deinit(&d.silent_members);
    return r;
}

int verb_disable(struct session *s)
{
    return plan_json_run_verb(s, disable);
}
