/* The controller's units: can anything but the lease start them, and can we prove their stop? */
#include <string.h>

#include "cli/check/check.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/wordlist.h"

#define REMEDY_SIZE (UNIT_NAME_SIZE + 128)

#define TOPIC "boot"

/*
 * Reports a unit that runs although this member does not lead. Disabling a unit does not stop it, and hooks
 * that check only their own processes do not see it.
 */
static void check_active_without_lease(const struct host_facts *h, const struct unit_facts *u,
                                       struct findings *f)
{
    if (!wordlist_has("active activating reloading", u->active_state) ||
        (h->status.fresh && strcmp(h->status.role, "follower") != 0))
        return;
    if (facts_role_is_unknown(h))
        findings_add(f, FINDING_SKIP, "unit", u->name, NULL,
                     "the controller's unit is %s, and this member's role is unknown", u->active_state);
    else
        findings_add(f, FINDING_FAIL, "unit", u->name, FORMAT(REMEDY_SIZE, "systemctl stop %s", u->name),
                     "the controller's unit is %s, and this member does not lead", u->active_state);
}

/* With the drop-in of `galera-lease enable`, systemd starts the unit only for the lease. */
static void check_gate(const struct check_facts *facts, const struct unit_facts *u, struct findings *f)
{
    const char *remedy =
        FORMAT(REMEDY_SIZE, "%sgalera-lease enable --lease %s",
               facts->host.old_build ? "restart the sidecar, and then: " : "", facts->config->name);

    if (u->needs_reload)
        findings_add(f, FINDING_FAIL, "unit", u->name, "systemctl daemon-reload",
                     "systemd has not read the newest files of the controller's unit: the unit might start "
                     "without the lease");
    else if (u->unsafe_hold)
        findings_add(f, FINDING_FAIL, "unit", u->name, remedy,
                     "its drop-in runs a command as root, and the unit's environment or root directory could "
                     "now choose the code of that command");
    else if (u->loses_files)
        findings_add(f, FINDING_FAIL, "unit", u->name,
                     u->outdated ? remedy : "remove RuntimeDirectoryPreserve= from the unit's other drop-ins",
                     "systemd removes its synced RuntimeDirectory= at each stop: a planned move would lose "
                     "the last changes");
    else if (u->lacks_hold)
        findings_add(f, FINDING_WARN_EXIT_0, "unit", u->name, remedy,
                     "its drop-in does not store the synced files when a package stops the unit: a standby "
                     "could lack the last changes");
    else if (u->outdated)
        findings_add(f, FINDING_WARN, "unit", u->name, remedy,
                     "its drop-in no longer fits the unit or the configuration");
    else if (u->lacks_spare)
        findings_add(f, FINDING_WARN_EXIT_0, "unit", u->name, remedy,
                     "its drop-in has no spare in /usr/lib/systemd/system: if configuration management "
                     "deletes the drop-in, the unit can start without the lease");
    else
        findings_add(f, FINDING_OK, "unit", u->name, NULL, "only galera-lease starts the controller's unit");
}

/* The systemd hook relies on the gate. */
static bool needs_gate(const struct check_facts *facts)
{
    return config_driver(facts->config)->needs_drop_ins;
}

/* R11: reports a unit that cannot start. With a custom promote hook it only warns: the hook may fix that. */
static void check_startable(const struct check_facts *facts, const struct unit_facts *u, struct findings *f)
{
    const struct problem *problem = &u->start_problem;

    if (u->startable == STARTABLE_NO && needs_gate(facts))
        findings_add(f, FINDING_FAIL, "unit", u->name, problem->remedy,
                     "%s: the controller cannot start here, so this member is not eligible", problem->text);
    else if (u->startable != STARTABLE_YES)
        findings_add(f, FINDING_WARN_EXIT_0, "unit", u->name, problem->remedy,
                     "%s: the unit fails here, unless its start provides that program", problem->text);
}

/* systemd starts an enabled unit at boot, even without the lease. */
static void check_autostart(const struct check_facts *facts, const struct unit_facts *u, struct findings *f)
{
    if (u->file_state[0] == '\0')
        findings_add(f, FINDING_SKIP, "unit", u->name, NULL, "cannot query systemctl: not checked");
    else if (u->gated)
        check_gate(facts, u, f);
    else if (strcmp(u->file_state, "not-found") == 0)
        findings_add(f, FINDING_WARN, "unit", u->name, "set controller_unit to the controller's unit",
                     "there is no such unit on this host (%s)", u->file_state);
    else if (needs_gate(facts))
        findings_add(f, FINDING_FAIL, "unit", u->name, advise("{enable}"),
                     "its drop-in is missing: systemd may start the controller's unit on a member that does "
                     "not lead, and this member cannot start it");
    else if (wordlist_has("enabled enabled-runtime alias generated", u->file_state))
        findings_add(f, FINDING_FAIL, "unit", u->name, FORMAT(REMEDY_SIZE, "systemctl disable %s", u->name),
                     "the controller's unit is %s: it starts at boot, even if another member leads",
                     u->file_state);
    else
        findings_add(f, FINDING_OK, "unit", u->name, NULL,
                     "the controller's unit is %s: it does not start by itself", u->file_state);
}

static void check_shape(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;

    HEAP_FOREACH (p, h->shape.list, h->shape.count) {
        bool refuses = shape_problem_refuses(p, facts->config->controller_accept_risk);

        findings_add(f, refuses ? FINDING_FAIL : FINDING_WARN_EXIT_0, "unit", p->unit, p->problem.remedy,
                     "%sit %s",
                     refuses || p->problem.code == SHAPE_ADVICE ? "" : "accepted risk: ", p->problem.text);
    }
    if (h->stopped_requirement[0])
        findings_add(
            f, FINDING_WARN, "unit", h->stopped_requirement,
            FORMAT(REMEDY_SIZE, "systemctl start %s", h->stopped_requirement),
            "the controller requires this service, which was stopped here: this member cannot start the "
            "controller");
    if (h->unlisted_gated_unit[0])
        findings_add(f, FINDING_WARN, "unit", h->unlisted_gated_unit,
                     "add it to controller_unit, or remove its zz-galera-lease.conf in /etc and /usr/lib",
                     "it has our drop-in, but is not in controller_unit: it can start on the leader, and "
                     "nothing stops it");
    if (h->units_changed)
        findings_add(
            f, FINDING_FAIL, "unit", NULL,
            FORMAT(REMEDY_SIZE, "systemctl restart galera-lease@%s", facts->config->name),
            "controller_unit has changed since the sidecar started: it would not stop the new units");
}

/*
 * After `disable`, the last member runs the controller without the lease, and the others block their units.
 * True: this host has left in one of those ways, so the rules for a member do not apply.
 */
static bool check_departure(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;
    const struct database_facts *d = &facts->database;
    const struct unit_facts *first = h->unit_count > 0 ? &h->units[0] : &(struct unit_facts){};

    if (h->status.exists || h->status.unreadable || h->service_enabled || first->gated)
        return false;
    if (first->blocked && !first->needs_reload) {
        findings_add(f, FINDING_OK, "unit", first->name, NULL,
                     "this host has left the lease, and the controller's unit is blocked here");
        for (size_t i = 0; i < h->unit_count; i++)
            check_active_without_lease(h, &h->units[i], f);
        return true;
    }
    if (h->unit_count > 0 && h->service_installed && !d->lease_found &&
        !(d->connected && facts_know(facts, FACTS_PART_LEASE))) {
        findings_add(f, FINDING_SKIP, "unit", first->name, NULL,
                     "the lease cannot be read, so it is unknown whether the unit may run here without it");
        return true;
    }
    if (!d->lease_found || !d->row.retired || strcmp(d->row.retired_by, facts->config->member) != 0)
        return false;
    findings_add(f, FINDING_OK, "unit", NULL, NULL,
                 "this host has retired the lease, so the controller may run here without it");
    return true;
}

void check_units(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;

    if (check_departure(facts, f))
        return;
    for (size_t i = 0; i < h->unit_count; i++) {
        const struct unit_facts *u = &h->units[i];

        check_active_without_lease(h, u, f);
        if (needs_gate(facts) || !u->unloaded)
            check_startable(facts, u, f);
        if (!needs_gate(facts) || !u->unloaded) /* systemd shows no drop-in for an unloaded unit */
            check_autostart(facts, u, f);
    }
    HEAP_FOREACH (r, h->rivals.list, h->rivals.count)
        findings_add(f, FINDING_WARN, "unit", r->name, r->problem.remedy, "%s", r->problem.text);
    if (needs_gate(facts) || (h->unit_count > 0 && h->units[0].gated))
        check_shape(facts, f);
    HEAP_FOREACH (t, h->tracked, h->tracked_count)
        if (t->process.text[0])
            findings_add(f,
                         facts->config->health_url[0] ? FINDING_NOTE
                         : t->hides_parts             ? FINDING_WARN
                                                      : FINDING_WARN_EXIT_0,
                         "unit", NULL, t->process.remedy, "%s", t->process.text);
}

/* ---------------------------------------------------------------- shutdown and boot */

/* What works on this host now, but not in its next shutdown, or after the boot. */

static bool is_volatile(const char *path)
{
    static const char *const directories[] = {"/run/", "/var/run/", "/tmp/", "/dev/shm/"};

    for (size_t i = 0; i < ARRAY_SIZE(directories); i++)
        if (starts_with(path, directories[i]))
            return !starts_with(path, "/run/credentials/"); /* systemd fills it at each start */
    return false;
}

/* Warns of paths that a boot empties. The exit code stays 0: another service may write them at each boot. */
static void warn_if_volatile(const char *path, struct findings *f)
{
    if (is_volatile(path))
        findings_add(f, FINDING_WARN_EXIT_0, TOPIC, path, "move it, unless something writes it at each boot",
                     "the configuration needs it, but a boot empties that directory");
}

static void check_paths(const struct config *c, struct findings *f)
{
    const char *const paths[] = {
        c->password_file, c->tls_ca,        c->tls_cert, c->tls_key,   c->http_tls_cert, c->http_tls_key,
        c->health_ca,     c->sync_key_file, c->promote,  c->demote,    c->fence,         c->check,
        c->extra_hooks,   c->precheck,      c->notify,   c->state_dir, c->libexec_dir};

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
        if (i == 0 || strcmp(paths[i], paths[i - 1]) != 0)
            warn_if_volatile(paths[i], f);
    for (const struct config_webhook *w = c->webhooks.list; w < c->webhooks.list + c->webhooks.count; w++) {
        warn_if_volatile(w->secret_file, f);
        warn_if_volatile(w->ca_file, f);
    }
    const struct hook_scripts commands = config_user_commands(c);

    for (enum script_option i = 0; i < SCRIPT_COMMANDS; i++) {
        const char *command = scripts_value(&commands, i);
        int length = (int)strcspn(command, " \t"); /* only the program: an argument may be a password */

        if (i == 0 || strncmp(command, scripts_value(&commands, i - 1), (size_t)length + 1) != 0)
            warn_if_volatile(FORMAT(HOOK_COMMAND_SIZE, "%.*s", length, command), f);
    }
}

/* R10.4: warns if the member is named after its host, and will come back under another name. */
static void check_name(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;
    bool renamed = strcmp(h->running_member, facts->config->member) != 0;
    const char *next = renamed ? facts->config->member : h->boot_member;

    if (h->running_member[0] && next[0] && strcmp(next, h->running_member) != 0)
        findings_add(f, FINDING_WARN, TOPIC, h->running_member,
                     FORMAT(FINDING_TEXT_SIZE,
                            "to keep its name, add this to this host's configuration: member = \"%s\";",
                            h->running_member),
                     "%s is now %s: after %s this host comes back as another member",
                     renamed ? "the host name" : "the name in /etc/hostname", next,
                     renamed ? "a restart of the sidecar" : "a boot");
}

static void check_proxy(const struct proxy *p, struct findings *f)
{
    const char *remedy =
        !p->obstacle[0]
            ? FORMAT(FINDING_TEXT_SIZE, advise("this adds After=%s to the sidecar's unit: {enable}"), p->unit)
        : strcmp(p->obstacle, p->unit) == 0
            ? "it belongs to this lease: list the database nodes themselves in endpoints"
            : FORMAT(FINDING_TEXT_SIZE,
                     advise("it starts after %s, so the sidecar cannot wait for it. Remove that order, and "
                            "run: {enable}"),
                     p->obstacle);

    if (!p->ordered || p->obstacle[0])
        findings_add(
            f, FINDING_WARN, TOPIC, p->unit, remedy,
            "the sidecar reaches the database through it, but a shutdown may stop it first. A leader then "
            "cannot release the lease, or store its last changes of synced files");
}

void check_boot(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;
    const char *service = FORMAT(UNIT_NAME_SIZE, "galera-lease@%s", facts->config->name);

    HEAP_FOREACH (t, h->tracked, h->tracked_count)
        if (t->boot.text[0])
            findings_add(f, FINDING_WARN, TOPIC, NULL, t->boot.remedy, "%s", t->boot.text);
    HEAP_FOREACH (u, h->units, h->unit_count)
        if (u->is_volatile)
            findings_add(f, FINDING_WARN, TOPIC, u->name, "put its file into /etc/systemd/system",
                         "the controller's unit exists only until the next boot");
    check_name(facts, f);
    for (size_t i = 0; i < h->proxies.count; i++)
        check_proxy(&h->proxies.list[i], f);
    if (!h->service_state[0])
        return;
    if (strcmp(h->service_state, "enabled") == 0)
        findings_add(f, FINDING_OK, TOPIC, service, NULL, "the sidecar starts at boot");
    else
        findings_add(f, FINDING_WARN, TOPIC, service,
                     FORMAT(FINDING_TEXT_SIZE, "%ssystemctl enable %s",
                            starts_with(h->service_state, "masked") ? "unmask it, and then: " : "", service),
                     "it is %s: after a boot this host cannot take over", h->service_state);
    check_paths(facts->config, f);
}
