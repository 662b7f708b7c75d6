/* The lease's units, from systemd. Where it does not run, systemctl can still read the unit files. */
#include <errno.h>
#include <string.h>
#include <sys/wait.h>

#include "cli/check/collect.h"
#include "config/sync.h"
#include "controller/systemd/dependencies.h"
#include "controller/systemd/drop_in.h"
#include "controller/systemd/inspect.h"
#include "controller/systemd/timer_run.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/subprocess.h"
#include "util/wordlist.h"

#define SYSTEMD_TIMEOUT_MS 3000
#define OUTPUT_SIZE        512

/* Returns the last line of the output, or NULL if systemctl does not answer. */
static const char *query_systemctl(const char *verb, const char *unit, char output[OUTPUT_SIZE])
{
    int status = subprocess_run(ARGV("systemctl", verb, "--no-pager", "--no-legend", "--", unit),
                                SUBPROCESS_STDOUT(output, OUTPUT_SIZE, SYSTEMD_TIMEOUT_MS));

    if (status < 0 || !WIFEXITED(status) || WEXITSTATUS(status) == 127) /* 127: it could not be loaded */
        return NULL;
    for (size_t end = strlen(output); end > 0 && output[end - 1] == '\n'; end--)
        output[end - 1] = '\0';
    const char *newline = strrchr(output, '\n');

    return newline ? newline + 1 : output;
}

/*
 * Before systemd 253, is-enabled prints no state for a missing unit. list-unit-files then tells a missing
 * unit from an unreadable one, which it still lists.
 */
static void read_file_state(const char *unit, char *state, size_t size)
{
    char output[OUTPUT_SIZE];
    const char *word = query_systemctl("is-enabled", unit, output);

    if (!word)
        return;
    if (word[0] && word[strspn(word, "abcdefghijklmnopqrstuvwxyz-")] == '\0')
        snprintf(state, size, "%s", word);
    else if (!word[0] && query_systemctl("list-unit-files", unit, output) && !output[0])
        snprintf(state, size, "not-found");
}

static void collect_unit_facts(const struct config *c, struct manager *m, const struct unit_set *set,
                               struct host_facts *h)
{
    struct drop_in_settings settings = {c->name, c->run_dir, c->controller_accept_risk,
                                        c->sync.count > 0 ? config_libexec_dir(c) : NULL,
                                        c->controller_recycles};
    const struct drop_in_settings without_hold = {c->name, c->run_dir, c->controller_accept_risk, NULL,
                                                  c->controller_recycles};
    char gated[UNIT_SET_NAMES_SIZE] = "";

    drop_in_list_units(c->name, gated);
    WORDLIST_FOREACH (name, gated)
        if (!unit_set_find(set, name.word))
            strcpy(h->unlisted_gated_unit, name.word);
    UNIT_SET_FOREACH (u, set) {
        if (unit_set_role(set, u) == UNIT_SLICE)
            continue;
        struct unit_facts *d = HEAP_ADD(h->units, h->unit_count);

        settings.syncs_runtime_directory = config_syncs_runtime_directory(c, u->runtime_directory);
        *d = (struct unit_facts){.gated = drop_in_is_loaded(u),
                                 .is_volatile = unit_info_is_volatile(u),
                                 .needs_reload = u->need_daemon_reload,
                                 .outdated = !drop_in_up_to_date(&settings, set, u)};
        d->unsafe_hold = geteuid() == 0 && drop_in_has_unsafe_hold(c->run_dir, u);
        d->loses_files = settings.syncs_runtime_directory && drop_in_loses_runtime_directory(u);
        d->blocked = drop_in_probe_file(u->id, c->name) == DROP_IN_FILE_BLOCK;
        d->lacks_spare = !drop_in_has_spare(u->id);
        d->lacks_hold = d->outdated && drop_in_up_to_date(&without_hold, set, u);
        snprintf(d->name, sizeof d->name, "%s", u->id);
        snprintf(d->file_state, sizeof d->file_state, "%s",
                 u->unit_file_state[0] ? u->unit_file_state : u->load_state);
        snprintf(d->active_state, sizeof d->active_state, "%s", u->active_state);
        d->unloaded = startable_find_load_problem(u, &d->start_problem);
        d->startable = d->unloaded ? STARTABLE_NO : startable_check_programs(m, set, u, &d->start_problem);
    }
}

void collect_units(struct check_facts *facts)
{
    const struct config *c = facts->config;
    struct host_facts *h = &facts->host;
    _cleanup_(manager_close) struct manager m = {.deadline_ns =
                                                     clocks_boot_ns() + SYSTEMD_TIMEOUT_MS * LEASE_NS_PER_MS};
    _cleanup_(unit_set_deinit) struct unit_set set = {};
    struct shape shape = {.set = &set, .excluded = c->controller_exclude};
    int r = unit_set_read(&set, &m, c->controller_unit);

    if (r < 0) {
        if (r != -EHOSTDOWN && r != -EINVAL)
            unreadable_note(c->controller_unit, -r);
        WORDLIST_FOREACH (name, c->controller_unit) {
            struct unit_facts *d = HEAP_ADD(h->units, h->unit_count);

            if (!unit_name_complete(name.word, d->name))
                strcpy(d->file_state, "not-found");
            else if (r == -EHOSTDOWN && !unreadable_any()) /* else systemd may run */
                read_file_state(d->name, d->file_state, sizeof d->file_state);
        }
        return;
    }
    collect_unit_facts(c, &m, &set, h);
    inspect_shape(&shape, &m, c->run_dir);
    h->shape = shape_check(&shape);
    dependencies_find_stopped_required(&m, &set, c->run_dir, h->stopped_requirement);
}

static bool read_units(struct unit_set *set, struct manager *m, const char *names)
{
    int r = unit_set_read(set, m, names);

    if (r < 0 && r != -EHOSTDOWN && r != -EINVAL)
        unreadable_note(names, -r);
    return r == 0;
}

static void collect_service(const struct config *c, struct manager *m, struct host_facts *h)
{
    _cleanup_(unit_set_deinit) struct unit_set set = {};
    bool known = read_units(&set, m, FORMAT(UNIT_NAME_SIZE, "galera-lease@%s.service", c->name));
    const struct unit_info *u = known ? &set.units[0] : NULL;

    if (u && h->status.exists && u->main_pid == (uint64_t)h->status.pid)
        snprintf(h->service_state, sizeof h->service_state, "%s", u->unit_file_state);
    else
        h->outside_service = h->status.exists && (u || !fsio_exists(UNIT_RUNTIME_DIR));
    h->service_installed = u && strcmp(u->load_state, "not-found") != 0 &&
                           strcmp(c->file, FORMAT(PATH_MAX, ADVICE_CONFIG_DIR "%s.conf", c->name)) == 0;
    h->service_enabled = u && strcmp(u->unit_file_state, "enabled") == 0;
}

void collect_other_units(struct check_facts *facts)
{
    const struct config *c = facts->config;
    struct host_facts *h = &facts->host;
    _cleanup_(manager_close) struct manager m = {.deadline_ns =
                                                     clocks_boot_ns() + SYSTEMD_TIMEOUT_MS * LEASE_NS_PER_MS};
    _cleanup_(unit_set_deinit) struct unit_set set = {};

    collect_service(c, &m, h);
    if (read_units(&set, &m, c->track_unit))
        UNIT_SET_FOREACH (u, &set)
            trackable_check(&set, u, HEAP_ADD(h->tracked, h->tracked_count));
    if (h->service_state[0])
        proxies_find(c, "", &h->proxies);
    h->rivals = rival_units_find(c);
}
