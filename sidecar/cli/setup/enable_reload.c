#include "cli/setup/enable_reload.h"

#include <poll.h>
#include <string.h>

#include "cli/files.h"
#include "cli/sandbox.h"
#include "config/running.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"

#define RELOAD_TIMEOUT_NS (10 * LEASE_NS_PER_S)
#define POLL_MS           20

static int write_mark(void *context)
{
    const struct enable_reload *r = context;

    return service_write_file(FSIO_PATH(r->config->run_dir, CONFIG_RESTART_FILE), "", 0600);
}

/* The mark lasts until the next start. So a second run also knows that a restart is due. */
void enable_reload_plan_mark(struct plan *plan, struct enable_reload *r)
{
    const struct config *c = r->config;

    if (!r->service->running)
        return;
    r->restarts = fsio_exists(FSIO_PATH(c->run_dir, CONFIG_RESTART_FILE));
    bool lacks_rights = !r->restarts && service_lacks_network_rights(c);

    if (!lacks_rights && !sandbox_would_change(c))
        return;
    if (!lacks_rights && c->sync.count == 0 && !sandbox_is_outdated(c)) {
        printf("a change of the sidecar's sandbox takes effect at its next restart\n");
        return;
    }
    r->restarts = r->new_mark = true;
    plan_call_quietly(plan, write_mark, r);
}

static bool follows(const struct config *c)
{
    char role[ROWS_WORD_MAX + 1];

    return strcmp(service_read_role(c, role), "follower") == 0;
}

static bool needs_reload(const struct config *c)
{
    struct config_changes changes;

    return config_running_compare(c, &changes) && changes.need_reload[0];
}

static int reload_sidecar(void *context)
{
    const struct enable_reload *r = context;
    uint64_t until_ns = clocks_boot_ns() + RELOAD_TIMEOUT_NS;
    int result = plan_run_command_now(FORMAT(PATH_MAX, "systemctl reload %s", r->service->name));

    for (; result == CLI_OK && needs_reload(r->config); poll(NULL, 0, POLL_MS))
        if (clocks_boot_ns() >= until_ns)
            return output_fail(CLI_FAILED, "the sidecar has not taken the new options, and runs on with the "
                                           "old ones: galera-lease status says why");
    return result;
}

static int restart_follower(void *context)
{
    const struct enable_reload *r = context;

    if (follows(r->config))
        return plan_run_command_now(FORMAT(PATH_MAX, "systemctl restart %s", r->service->name));
    printf("this member leads now, so its sidecar only reloads\n");
    return reload_sidecar(context);
}

void enable_reload_plan(struct plan *plan, struct enable_reload *r)
{
    const struct config *c = r->config;

    if (!r->service->running)
        return;
    if (r->restarts && follows(c)) {
        plan_call(plan, restart_follower, r, "systemctl restart %s", r->service->name);
        return;
    }
    if (r->new_mark)
        printf("the controller keeps running. The sidecar restarts in its new sandbox once another member "
               "leads\n");
    if (r->new_mark || needs_reload(c) || (c->sync.count > 0 && !files_worker_is_current(c)))
        plan_call(plan, reload_sidecar, r, "systemctl reload %s", r->service->name);
}

void enable_reload_print_note(const struct enable_reload *r, const char *added)
{
    struct config_changes changes;

    if (!r->service->running)
        return;
    const char *waiting = config_running_compare(r->config, &changes) ? changes.need_restart : added;

    if (waiting[0])
        printf("Note: the sidecar keeps the old value of %s until it is restarted\n"
               "      do: systemctl restart %s. On the leader that moves the controller\n",
               waiting, r->service->name);
}
