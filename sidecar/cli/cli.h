#pragma once
/*
 * The command line: what the verbs share. Verbs never decide who leads. `enable` and `disable` do decide
 * whether a controller keeps running on this host (departure.h). Each verb ends within --timeout (but `run`
 * and `drill`) with one of the codes of exit_codes.h; results go to stdout, everything else to stderr.
 *
 *   verbs.c    the table of all verbs
 *   verbs/     verb_NAME.c has verb_NAME(). `start` is with `stop`; requests such as `switchover` share one
 *   setup/     the parts of `enable`, `disable` and `init`
 *   check/, drill/, files/    the parts of these verbs
 *   inspect/   what several verbs read, mostly about this host
 *
 * A function check_*() is a part of `check`, and adds findings. Other verbs refuse in verify_*(). "The
 * report" is that of the lease (report/lease_report.h). A verb waits only through util/wait.h.
 */
#include <stdint.h>

#include "cli/output.h"
#include "config/config.h"
#include "database/blocking/blocking.h"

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
    char config_path[CONFIG_PATH_MAX]; /* empty: neither --config nor --lease */
    const char *file;                  /* the argument of a verb that takes one */
    char *const *words;                /* the arguments of a verb with actions, or the command of `run` */
    size_t word_count;
    bool has_command;                 /* `run --` */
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
    bool bulk;                       /* connect for file sync: see struct blocking_config */
    enum action action;              /* of the verb */
    bool ignore_rehearsal, after_job;
    bool start_as_before; /* of disable */
    bool force_stop;      /* of drill */
    bool is_leader;       /* of status */
};

static inline bool cli_names_controller(const struct cli_options *o)
{
    return o->given->controller_unit[0] || o->given->controller_command[0] ||
           o->given->scripts.promote_command[0];
}

/* Do the flags suffice for a new lease? */
static inline bool cli_describes_lease(const struct cli_options *o)
{
    return cli_names_controller(o) || o->given->track_unit[0];
}

/* Finds the verb, reads its options and runs it. Returns the exit code of the process. */
int cli_main(int argc, char *argv[]);

int verb_run(const struct cli_options *options);
int verb_init(const struct cli_options *options);
int verb_enable(const struct cli_options *options);
int verb_disable(const struct cli_options *options);
int verb_list(const struct cli_options *options);
int verb_check(const struct cli_options *options);
int verb_selftest(const struct cli_options *options);
int verb_status(const struct cli_options *options);
int verb_request(const struct cli_options *options);
/* CLI_OK: this host holds the lease. CLI_NO_LEADER: it does not. CLI_FAILED, after a message: unknown. */
int verb_request_is_held_here(const struct cli_options *options);
int verb_drill(const struct cli_options *options);
int verb_stop(const struct cli_options *options);
int verb_start(const struct cli_options *options);
int verb_forget(const struct cli_options *options);
int verb_history(const struct cli_options *options);
int verb_files(const struct cli_options *options);
int verb_replay(const struct cli_options *options);

/*
 * For enable's plan: refuses what init would refuse, also for replicas. It only reads. @db is the
 * administrator's connection, or NULL to open one. verb_init_previewed() then does the rest of verb_init().
 */
int verb_init_preview(const struct cli_options *options, const struct config *config, struct blocking *db);
int verb_init_previewed(const struct cli_options *options);

/* The configuration without --config and --lease: the only one in /etc/galera-lease. Otherwise empty. */
const char *session_default_config(void);

/* Says why there is no default configuration, and what to do. @verb may be NULL. */
void session_print_no_config(const char *verb);

/* Stores in @ret the NAME for which --lease NAME means the file @path. False: there is no such name. */
bool session_lease_of_config(const char *path, char ret[CONFIG_PATH_MAX]);

/* True if the options name a lease that has no configuration yet. */
bool session_lease_is_new(const struct cli_options *options, char ret_name[CONFIG_PATH_MAX]);

/*
 * Loads the configuration and prints every error on stderr. Returns CLI_OK or CLI_USAGE.
 * session_load_config_with_errors() also returns @errors, which shows what is still usable.
 */
int session_load_config(const struct cli_options *options, bool verify_hooks, struct config *ret);
int session_load_config_with_errors(const struct cli_options *options, bool verify_hooks, struct config *ret,
                                    struct config_errors *errors);

/*
 * Names the files that could not be read so far (util/unreadable.h), and fails with @consequence. What only
 * root may read gets a warning, so that other users can make a dry run.
 */
int session_require_readable_files(const char *consequence);

/* Call at the end of each verb. Warns of the unreadable files that the verb has not reported yet. */
void session_warn_of_unreadable_files(void);

/* How long a planned stop may take, with the last push of the files. */
uint64_t session_stop_time_ns(const struct config *config);

/* Connects as the sidecar would; @writes: if it can, to a node that takes writes. CLI_OK, or an exit code
 * after a line on stderr. */
int session_open(const struct cli_options *options, const struct config *config, bool writes,
                 struct blocking **ret);

/*
 * Connects for reading, but prefers a node that takes writes. Unlike a session for writes, it sets no login.
 */
int session_open_current(const struct cli_options *options, const struct config *config,
                         struct blocking **ret);

/* Replaces *@db after the endpoint @used has failed. That one is tried last from now on. */
int session_reopen(const struct cli_options *options, struct config *config, bool writes, const char *used,
                   struct blocking **db);

/*
 * Logs in with the sidecars' account, whatever the schema is. @endpoint NULL: at the first one that answers.
 * Prints nothing, and a refusal does not make the sidecar back off. NULL: it has failed.
 */
struct blocking *session_try_login(const struct config *config, const char *endpoint, uint64_t limit_ns,
                                   struct blocking_error *ret_error);

/* Connects to the endpoint @index only. Prints nothing if it is unreachable. */
int session_open_endpoint(const struct cli_options *options, const struct config *config, size_t index,
                          struct blocking **ret);

/*
 * For verbs that act on a member's silence. Returns CLI_OK if the node's rows are current. Otherwise prints
 * the reason on stderr, in a stall with @consequence, and returns an exit code.
 */
int session_require_fresh(struct blocking *db, const struct config *config, const char *consequence);

/* The row of the lease; @causal as in blocking_query(). CLI_OK, or an exit code after a line on stderr
 * (CLI_NO_LEADER: there is no such lease). */
int session_read_lease(struct blocking *db, bool causal, const char *lease, struct lease_row *ret);

/* session_open(), and then session_read_lease(). */
int session_open_and_read_lease(const struct cli_options *options, const struct config *config, bool writes,
                                bool causal, struct blocking **ret_db, struct lease_row *ret_row);

/* These return CLI_OK, or an exit code after a line on stderr. @what begins that line. */
int session_read_members(struct blocking *db, bool causal, const char *lease, struct rows_member **ret,
                         size_t *ret_count);
[[gnu::format(printf, 4, 5)]] int session_query(struct blocking *db, const char *what, struct table **ret,
                                                const char *format, ...);

/* If an earlier read on @db has failed, prints that error after @what, and returns an exit code. */
int session_require_reads(struct blocking *db, const char *what);

/* Reads password_file into a static buffer. *@ret is NULL if there is no such option. */
int session_read_password(const struct cli_options *options, const struct config *config, const char **ret);

/* Prints the error of a blocking_*() call on stderr, and returns the exit code. */
int session_print_error(const char *what, int result, const struct blocking_error *error);
/* The same for an endpoint that is unreachable, or that answers but is unusable. */
int session_print_connect_error(int result, const struct blocking_error *error);
