#pragma once
/*
 * The *drivers*: the kinds of controller. Each is an adapter over the four hooks. config_load() chooses one,
 * and other code asks its row, config_driver().
 *
 * A new driver needs a name here, a row in driver.c, a hook in hooks/, and the option that selects it.
 */
#include <stdbool.h>

/* If the options of several are set, the first one counts. */
enum driver_id { DRIVER_HOOKS, DRIVER_UNIT, DRIVER_COMMAND, DRIVER_SCRIPTS, DRIVER_ADDRESS_ONLY, DRIVERS };

/* How messages speak of what the lease moves. */
struct driver_words {
    const char *subject, *stops, *stopped, *stays, *runs;
};

struct driver {
    const char *hook;   /* in hooks/; it serves as all four. NULL: the user writes them */
    const char *option; /* selects that hook */
    const struct driver_words *words;
    bool address_only;     /* there is no controller (R26) */
    bool needs_drop_ins;   /* its units start only through their gate */
    bool prints_no_secret; /* the last line of a failed start may go into the database */
    bool fits_sandbox;     /* it starts no program of the user below the sidecar */
    bool takes_run_as;
    bool has_conf_file;    /* without @option, the hook reads the controller from its own file */
    bool has_start_script; /* the user's script starts a daemon, and the check finds one that ran before */
    bool
        wraps_scripts; /* our hook runs the user's commands, and prints notices (controller/hook/scripts.h) */
};

extern const struct driver driver_rows[DRIVERS];

/*
 * A hook is *shipped* if it is a file of ours in @libexec_dir/hooks, or a link to one. A copy is the user's
 * own, because it may be edited. Can block.
 */
bool driver_hook_is_shipped(const char *hook, const char *libexec_dir);

/* The driver of a shipped hook. A copy keeps that driver while its path ends with hooks/NAME. Can block. */
enum driver_id driver_of_hook(const char *hook, const char *libexec_dir);
