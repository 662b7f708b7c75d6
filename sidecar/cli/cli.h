#pragma once
/*
 * The command line: what the verbs share. Verbs never decide who leads. `enable` and `disable` do decide
 * whether a controller keeps running on this host (departure.h). Each verb ends within --timeout (but `run`
 * and `drill`) with one of the codes of exit_codes.h; results go to stdout, everything else to stderr.
 *
 *   verbs.c    the table of all verbs
 *   session.h  what a verb has: configuration, connection and failure. session_wait.h: how it waits
 *   verbs/     verb_NAME.c has verb_NAME(). `start` is with `stop`; requests such as `switchover` share one
 *   setup/     the parts of `enable`, `disable` and `init`
 *   site/      several leases at once
 *   check/, drill/, files/, web/    the parts of these verbs
 *   inspect/   what several verbs read, mostly about this host
 *
 * A function check_*() is a part of `check`, and adds findings. Other verbs refuse in verify_*(). "The
 * report" is that of the lease (report/lease_report.h).
 */
#include <stdint.h>

#include "cli/output.h"
#include "config/config.h"
#include "database/sql/action.h"

#define CLI_CLOSE_TIMEOUT_NS (200 * LEASE_NS_PER_MS) /* time to close the last connections */

/* Defaults of the configuration that `enable` writes. `init --print-sql` uses them if there is none yet. */
#define SETUP_USER          "galera_lease"
#define SETUP_DEFAULT_TTL_S 20

#define CLI_PATHS_MAX  64
#define CLI_FLAGS_SIZE 16384

struct cli_paths {
    const char *items[CLI_PATHS_MAX];
    size_t count;
};

struct cli_options {
    const char *verb;                  /* its name; may be NULL */
    bool takes_all;                    /* ... and it has the flag --all */
    char config_path[CONFIG_PATH_MAX]; /* empty: neither --config nor --lease */
    const char *file;                  /* the argument of a verb that takes one */
    char *const *words;                /* the arguments of a verb with actions, or the command of `run` */
    size_t word_count;
    bool has_command; /* `run --` */
    const char *once_key;
    uint64_t once_per_ns;             /* 0: not given */
    struct cli_paths paths;           /* the values of --path, for `files` */
    char other_flags[CLI_FLAGS_SIZE]; /* all but --sync and --sync-exclude, quoted for a shell */
    const char *trace;
    const char *reason, *to_member, *member, *socket, *user, *password_file, *account_host, *lease_table,
        *confine;
    const struct config
        *given; /* the options that flags of enable have set; the others have their defaults */
    const char *const
        *given_texts;    /* by row of option_rows[]: the flag's last argument, or ""; NULL: not given */
    uint64_t timeout_ns; /* the verb's default, unless timeout_given */
    bool timeout_given;
    uint64_t hold_ns;               /* 0: not given */
    uint64_t since_ns, interval_ns; /* 0: not given */
    bool json, print_sql, check_config, print_config, wait, long_list, stopped_it, scenario, run_check_hook,
        watch, handovers;
    bool change_password, accept_cluster, restored, dry_run, force, all, yes;
    bool replicas_ready;
    bool adopt, no_selftest, reload; /* of enable */
    const char *dialect;             /* of init --print-sql */

    enum action action; /* of the verb */
    bool ignore_rehearsal, after_job;
    bool start_as_before; /* of disable */
    bool force_stop;      /* of drill */
    bool is_leader;       /* of status */

    const char *listen, *tls_cert, *tls_key; /* of web */
    bool off, foreground;
};

static inline bool cli_names_controller(const struct cli_options *o)
{
    return o->given->controller_unit[0] || o->given->controller_command[0] ||
           o->given->scripts.promote_command[0];
}

/* Do the flags suffice for a new lease? */
static inline bool cli_describes_lease(const struct cli_options *o)
{
    return cli_names_controller(o) || o->given->track_unit[0] || o->given->command_user[0];
}

/* Do the flags name a login? `list` and `history` then need no configuration. */
static inline bool cli_names_login(const struct cli_options *o)
{
    return o->user || o->password_file || o->socket || o->given->endpoint_count > 0;
}

/* Finds the verb, reads its options and runs it. Returns the exit code of the process. */
int cli_main(int argc, char *argv[]);

struct session;

int verb_run(struct session *session);
int verb_init(struct session *session);
int verb_enable(struct session *session);
int verb_disable(struct session *session);
int verb_list(struct session *session);
int verb_check(struct session *session);
int verb_selftest(struct session *session);
int verb_status(struct session *session);
int verb_request(struct session *session);
int verb_request_verify_usage(const struct cli_options *options);
/* CLI_OK: --member, or else this host, holds the lease. CLI_NO_LEADER: it does not. CLI_FAILED, after a
 * message: unknown. */
int verb_request_is_held_here(struct session *session);
int verb_drill(struct session *session);
int verb_stop(struct session *session);
int verb_start(struct session *session);
int verb_forget(struct session *session);
int verb_history(struct session *session);
int verb_files(struct session *session);
int verb_replay(struct session *session);
int verb_drain(struct session *session);
int verb_undrain(struct session *session);
int verb_delete(struct session *session);
int verb_web(struct session *session);

/* The same verbs for all leases (site/site.h). */
int verb_list_site(struct session *session);
int verb_check_site(struct session *session);
int verb_status_site(struct session *session);
int verb_history_site(struct session *session);

/*
 * For enable's plan: refuses what init would refuse, also for replicas. It only reads, through the
 * administrator's connection. verb_init_previewed() then does the rest of verb_init().
 */
int verb_init_preview(struct session *admin);
int verb_init_previewed(struct session *session);
