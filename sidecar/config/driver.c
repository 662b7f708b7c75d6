#include "config/driver.h"

#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "util/format.h"

static const struct driver_words controller = {"the controller", "stops", "stopped", "keeps running", "runs"};
static const struct driver_words address = {"the floating IP", "removes", "removed", "stays here", "has"};

const struct driver driver_rows[DRIVERS] = {
    [DRIVER_HOOKS] = {NULL, "promote", &controller, .has_start_script = true},
    [DRIVER_UNIT] = {"systemd", "controller_unit", &controller, .program = "galera-lease-unit",
                     .needs_drop_ins = true, .prints_no_secret = true, .fits_sandbox = true,
                     .can_recycle = true, .has_conf_file = true, .passes_check_at_once = true},
    [DRIVER_COMMAND] = {"process", "controller_command", &controller, .program = "galera-lease-process",
                        .takes_run_as = true, .can_recycle = true, .finds_copies = true,
                        .has_conf_file = true, .passes_check_at_once = true},
    [DRIVER_SCRIPTS] = {"scripts", "promote_command", &controller, .program = "galera-lease-process",
                        .takes_run_as = true, .finds_copies = true, .has_start_script = true,
                        .wraps_scripts = true},
    [DRIVER_ADDRESS_ONLY] = {"address-only", "track_unit", &address, .address_only = true,
                             .fits_sandbox = true},
    [DRIVER_ONCE] = {"once", NULL, &controller, .program = "galera-lease-process", .starts_once = true},
};

static bool is_shipped_as(const char *hook, const char *libexec_dir, const char *name)
{
    const char *path = FORMAT(PATH_MAX, "%s/hooks/%s", libexec_dir, name);
    struct stat given, shipped;

    return strcmp(hook, path) == 0 || (stat(hook, &given) == 0 && stat(path, &shipped) == 0 &&
                                       given.st_dev == shipped.st_dev && given.st_ino == shipped.st_ino);
}

bool driver_hook_is_shipped(const char *hook, const char *libexec_dir)
{
    for (const struct driver *d = driver_rows; d < driver_rows + DRIVERS; d++)
        if (d->hook && is_shipped_as(hook, libexec_dir, d->hook))
            return true;
    return is_shipped_as(hook, libexec_dir, "event-scheduler");
}

enum driver_id driver_of_hook(const char *hook, const char *libexec_dir)
{
    for (enum driver_id id = DRIVER_HOOKS + 1; id < DRIVERS; id++) {
        const char *tail = FORMAT(NAME_MAX, "/hooks/%s", driver_rows[id].hook);

        if (is_shipped_as(hook, libexec_dir, driver_rows[id].hook) ||
            (strlen(hook) >= strlen(tail) && strcmp(hook + strlen(hook) - strlen(tail), tail) == 0))
            return id;
    }
    return DRIVER_HOOKS;
}
