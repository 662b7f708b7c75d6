#pragma once
/*
 * The drivers. Each is an adapter over the four hooks. config_load() chooses one, and other code gets its
 * properties from config_driver().
 *
 * A new driver begins with a name here, and a row in driver.c. CONTRIBUTING.md lists the other places.
 */

/* If a configuration sets the options of several drivers, the first in this order is chosen. */
enum driver_id {
    DRIVER_HOOKS,
    DRIVER_UNIT,
    DRIVER_COMMAND,
    DRIVER_SCRIPTS,
    DRIVER_ADDRESS_ONLY,
    DRIVER_ONCE,
    DRIVERS
};

/* The words that messages use for what the lease moves: a controller, or only a floating IP. */
struct driver_words {
    const char *subject, *stops, *stopped, *stays, *runs;
};

struct driver {
    const char *hook;   /* in hooks/; it serves as all four. NULL: the user writes them */
    const char *option; /* selects that hook; NULL: the lack of all others does */
    const struct driver_words *words;
    const char *program;   /* in libexec_dir; its hook cannot start the controller without it. NULL: none */
    bool address_only;     /* there is no controller (R26) */
    bool needs_drop_ins;   /* its units start only through their gate */
    bool prints_no_secret; /* the last line of a failed start may go into the database */
    bool fits_sandbox;     /* no program of the user would inherit the sidecar's sandbox (sandbox.h) */
    bool takes_run_as;
    bool passes_check_at_once; /* a program that has just been started counts as running */
    bool starts_once;          /* `run -- COMMAND` (R38) */
    bool can_recycle;          /* it takes the option controller_recycles (R9.4) */
    bool finds_copies;         /* the members search their hosts for copies of its daemon (R13.5) */
    bool has_conf_file;        /* without @option, the hook reads the controller from its own file */
    /* The user's script starts a daemon, and the check also finds a daemon that ran before the sidecar. */
    bool has_start_script;
    bool
        wraps_scripts; /* our hook runs the user's commands, and prints notices (controller/hook/scripts.h) */
};

extern const struct driver driver_rows[DRIVERS];

/*
 * A hook is *shipped* if it is a file of ours in @libexec_dir/hooks, or a link to one. A copy is the user's
 * own, because it may be edited. Can block.
 */
bool driver_hook_is_shipped(const char *hook, const char *libexec_dir);

/*
 * The driver that @hook belongs to, or else DRIVER_HOOKS. A copy of a shipped hook is recognised, too, if its
 * path ends with hooks/NAME. Can block.
 */
enum driver_id driver_of_hook(const char *hook, const char *libexec_dir);
