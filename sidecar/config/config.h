#pragma once
/*
 * The configuration of one sidecar. The reader reports every error with file and line, and never guesses. A
 * syntax error stops the reader, so it is the only error reported. A duplicate name is a syntax error.
 *
 * Durations are strings with a unit. A bare number is refused, because its unit is unclear. The password file
 * must be a regular file, owned by root or the running user, with no permissions for group and others. Groups
 * get no exception, because their members can change unnoticed. The same applies to a webhook's secret.
 */
#include <stddef.h>
#include <stdint.h>

#include "config/driver.h"
#include "controller/hook/hook.h"
#include "database/link/endpoint.h"
#include "lease/core/lease.h"
#include "optional/address/uplink.h"
#include "optional/web/monitor/drift.h"

#define CONFIG_TEXT_MAX      256
#define CONFIG_PATH_MAX      256
#define CONFIG_ENDPOINTS_MAX 16
#define CONFIG_URL_MAX       1024
#define CONFIG_WEBHOOKS_MAX  8
#define CONFIG_LIST_MAX      64
#define CONFIG_UNITS_MAX     64
#define CONFIG_UNITS_SIZE    4096
#define CONFIG_OPTIONS_MAX   96
#define CONFIG_RUN_DIRS      "/run/galera-lease/" /* with the lease's name: the default run_dir */

/* Where an option's value was read. */
struct config_origin {
    char file[CONFIG_PATH_MAX];
    unsigned line; /* 0: nowhere, it is the default */
};

/* The events that a webhook receives. */
struct config_events {
    uint32_t notes; /* one bit for each enum lease_note */
    bool alarms;    /* also every alarm, each outage and each lost quorum, and their ends */
    bool changes;   /* also each change of leader */
};

#define CONFIG_EVENT_CHANGE   "leader-changed"
#define CONFIG_DEFAULT_EVENTS ((struct config_events){1u << LEASE_NOTE_ROLE, true, true})

struct config_webhook {
    char url[CONFIG_URL_MAX];
    char secret_file[CONFIG_PATH_MAX], ca_file[CONFIG_PATH_MAX];
    struct config_events events;
    uint64_t timeout_ns, tries;
};

struct config_webhooks {
    size_t count;
    struct config_webhook list[CONFIG_WEBHOOKS_MAX];
};

struct config_list {
    size_t count;
    char text[CONFIG_LIST_MAX][CONFIG_TEXT_MAX];
};

struct config {
    char name[LEASE_NAME_MAX + 1], member[LEASE_NAME_MAX + 1];
    char address[CONFIG_TEXT_MAX];
    /* The option address, if it names a network. `address` is then this host's address in it, or empty. */
    char address_network[CONFIG_TEXT_MAX];
    struct config_list floating_ip, neighbours;
    char track_unit[CONFIG_UNITS_SIZE]; /* util/wordlist.h */
    uint64_t track_grace_ns;
    char endpoints[CONFIG_ENDPOINTS_MAX][CONFIG_TEXT_MAX];
    size_t endpoint_count;
    char controller_endpoint[CONFIG_TEXT_MAX]; /* an entry of endpoints, or "any"; empty: the first */
    bool needs_no_node; /* any node will do (R9.4): by that word, or because only a hash has ordered them */
    char user[ENDPOINT_USER_MAX + 1], password_file[CONFIG_PATH_MAX];
    bool own_node_first;
    bool experimental_pxc;
    bool standalone; /* the one endpoint need not be a Galera node */
    bool tls, tls_by_password;
    char tls_proof_for[ENDPOINT_USER_MAX + 1];
    char tls_ca[CONFIG_PATH_MAX], tls_cert[CONFIG_PATH_MAX], tls_key[CONFIG_PATH_MAX];
    char tls_fingerprint[ENDPOINT_FINGERPRINT_SIZE];
    struct lease_timing timing;
    uint64_t restart_window_ns, start_timeout_ns, stop_timeout_ns, stall_timeout_ns;
    uint64_t priority, max_check_failures, max_restarts, controller_port, history_days;
    struct config_list prefer;
    uint64_t failback_after_ns;
    char controller_version[CONFIG_TEXT_MAX];
    char controller_unit[CONFIG_UNITS_SIZE], controller_exclude[CONFIG_UNITS_SIZE]; /* util/wordlist.h */
    bool controller_accept_risk;
    char controller_command[CONFIG_URL_MAX];
    char command_user[ENDPOINT_USER_MAX + 1];
    struct hook_scripts scripts;
    bool controller_untracked, controller_recycles, timer_catch_up;
    char http_listen[CONFIG_TEXT_MAX], http_redirect[CONFIG_TEXT_MAX];
    char http_tls_cert[CONFIG_PATH_MAX], http_tls_key[CONFIG_PATH_MAX];
    char promote[CONFIG_PATH_MAX], demote[CONFIG_PATH_MAX], fence[CONFIG_PATH_MAX], check[CONFIG_PATH_MAX];
    char extra_hooks[CONFIG_PATH_MAX], precheck[CONFIG_PATH_MAX], notify[CONFIG_PATH_MAX];
    uint64_t notify_budget_ns;
    char health_url[CONFIG_URL_MAX], health_text[CONFIG_TEXT_MAX], health_ca[CONFIG_PATH_MAX];
    char health_pin[CONFIG_PATH_MAX];
    uint64_t health_timeout_ns;
    struct config_webhooks webhooks;
    struct config_list drift_paths, ignore_lines;
    bool require_match;
    struct config_list sync, sync_exclude;
    bool sync_pause;
    char sync_key_file[CONFIG_PATH_MAX]; /* empty: see config_sync_key_file() */
    char state_dir[CONFIG_PATH_MAX], run_dir[CONFIG_PATH_MAX], libexec_dir[CONFIG_PATH_MAX];
    char cgroup[CONFIG_TEXT_MAX], log_level[CONFIG_TEXT_MAX];
    char watchdog[CONFIG_TEXT_MAX], watchdog_device[CONFIG_PATH_MAX];

    enum driver_id driver;
    bool is_shipped[SCRIPT_COMMANDS]; /* for each of the four hooks: it is one of ours (driver.h) */
    char file[CONFIG_PATH_MAX];       /* the main configuration file */
    struct config_origin origins[CONFIG_OPTIONS_MAX]; /* in the order of option_rows[] */
};

/* Each message is "file:line: text", or "file: text" when something is missing. */
struct config_errors {
    char **list;
    char **nonfatal; /* errors that do not keep a sidecar from leading: earlier versions did not check for
                        them */
    char **warnings; /* suspicious, but may be intended */
    size_t count, nonfatal_count, warning_count;
    bool timing_invalid;       /* a duration is invalid, so derived times are meaningless */
    const char *comma_missing; /* the option whose list has this non-fatal error; NULL: none */
};

/* Leaves empty lists. */
void config_errors_deinit(struct config_errors *errors);

enum config_severity { CONFIG_ERROR, CONFIG_NONFATAL, CONFIG_WARNING };

/* Adds a message to the list for @severity. */
[[gnu::format(printf, 3, 4)]] void config_errors_add(struct config_errors *errors,
                                                     enum config_severity severity, const char *format, ...);

/*
 * Checks a hook path. Returns enum hook_verdict, with a reason unless it is 0. This is a callback, so that
 * code that only reads a configuration does not depend on the hooks.
 */
typedef int (*config_verify_hook_fn)(const char *path, char *ret_reason, unsigned size);

/*
 * Returns 0 and fills in @ret; there may be non-fatal errors and warnings. Returns 1 on errors: then only the
 * configured times in @ret are valid, and only if errors->timing_invalid is false. With @verify, it also
 * checks hooks and password file, so call it as the sidecar's user. With NULL it only reads.
 *
 * @errors is NULL, or zeroed, or the result of an earlier load, which is replaced. @ret owns no memory.
 * Thread: any.
 */
int config_load(const char *path, config_verify_hook_fn verify, struct config *ret,
                struct config_errors *errors);

/* The same, but the file may name no controller. It is then for `run -- COMMAND` (R38). */
int config_load_any(const char *path, config_verify_hook_fn verify, struct config *ret,
                    struct config_errors *errors);
bool config_is_for_run(const char *path); /* is it such a file, and without errors? */

/* Either of the two loads, for an @ret from calloc(). It does not touch the pages that stay empty. */
int config_load_into_zeros(const char *path, config_verify_hook_fn verify, bool may_lack_controller,
                           struct config *ret, struct config_errors *errors);

/* Gives a zeroed @config the defaults that depend neither on the host nor on other options. */
void config_set_fixed_defaults(struct config *config);

#define CONFIG_ONCE_SHARED_BASE "/tmp/galera-lease-" /* and the uid: for a user without a home */

/* The endpoint that the controller itself uses. */
bool config_says_any_node(const struct config *config); /* a listed host may have that name, too */
const char *config_controller_endpoint(const struct config *config);

/* The priority that prefer gives to @member. It is above all values of the option priority. 0: not listed. */
uint32_t config_listed_priority(const struct config_list *prefer, const char *member);

/* This member's priority, from the options prefer and priority. */
uint32_t config_priority(const struct config *config);

/* What the core gets at the start, and after each reload. */
struct lease_settings config_lease_settings(const struct config *config);

/* Parses the entries of floating_ip. */
struct floating_ip_list config_floating_ips(const struct config_list *floating_ip);
struct neighbour_list config_neighbours(const struct config *config);
bool config_ttl_fits_floating_ip(const struct config *config);

/* True: a floating IP would not work on this host now. */
bool config_find_floating_ip_problem(const struct config *config, struct problem *ret);

/* libexec_dir, or else the installed directory. */
const char *config_libexec_dir(const struct config *config);

/* sync_key_file, or else NAME.key beside the configuration. Returns @ret. */
const char *config_sync_key_file(const struct config *config, char ret[2 * CONFIG_PATH_MAX]);

/* What is wrong with @text as one more entry of @list, which belongs to @option; NULL: nothing. */
struct option_row;
const char *config_entry_error(const struct option_row *option, const struct config_list *list,
                               const char *text);

bool config_has_endpoint(const struct config *config, const char *text);
bool config_list_has(const struct config_list *list, const char *text);

/* Are the paths equal, or is one below the other? Compares only the texts. */
bool config_paths_overlap(const char *a, const char *b);

/* The facts for a hook that do not depend on the state of the lease. The other fields are empty. */
struct hook_facts config_hook_facts(const struct config *config);

const struct driver *config_driver(const struct config *config);

/* Has the user written the check, or the fence? A copy of a shipped hook counts as the user's. */
bool config_has_own_check(const struct config *config);
bool config_has_own_fence(const struct config *config);

/* A digest of the options that `drill --force-stop` tests: check, fence and kill_budget (R33). Never 0. */
uint32_t config_fence_digest(const struct config *config);

/* The user's commands. controller_command is among them as promote_command, unless process.conf replaces it.
 */
struct hook_scripts config_user_commands(const struct config *config);

/* Is a timer among the controller's units (R37)? */
bool config_has_timer(const struct config *config);

/* Is the lease for commands, or has it a timer? A configuration without a file cannot rule that out. */
bool config_may_have_jobs(const struct config *config);

/* Has the lease no controller, so that only its addresses move (R26)? */
bool config_is_address_only(const struct config *config);

/* The times of @config with another ttl. Explicit times stay; the others derive from the new ttl. */
void config_timing_with_ttl(const struct config *config, uint64_t ttl_ns, struct lease_timing *ret);

/*
 * The shortest quick ttl that the other options allow; 0: none. A watchdog, if there is one, has that
 * shortest time-out, and resets after so many of them.
 */
uint64_t config_shortest_quick_ttl_ns(const struct config *config, uint32_t min_timeout_s, uint32_t expiries);

/* Is a watchdog configured? Is it required for leading? */
bool config_enables_watchdog(const struct config *config);
bool config_requires_watchdog(const struct config *config);

/* The TLS settings for connections to other hosts. */
void config_get_tls(const struct config *config, struct endpoint_tls *ret_tls);

/* Could a fake server get the login of this user, for want of tls_proof_for? */
bool config_lacks_proof_account(const struct config *config);

/*
 * Fills in how the sidecar connects, to all endpoints or to @only_endpoint. The caller adds the password and
 * the time limit. A malformed endpoint is left out.
 */
struct blocking_config;
void config_get_connection(const struct config *config, const char *only_endpoint,
                           struct blocking_config *ret);

/*
 * For a sidecar and its children, whose advice people also follow on other hosts. With the default run_dir,
 * --lease finds each host's own file through RUN_CONFIG_LINK.
 */
bool config_has_default_run_dir(const struct config *config);
void config_set_sidecar_advice(const struct config *config);

/* blocking_follow() for this lease. */
struct blocking;
void config_follow(const struct config *config, struct blocking *db);

/* Do both log in with the same account, and in the same way? Their endpoints may differ. */
bool config_logs_in_alike(const struct config *a, const struct config *b);
void config_copy_login(struct config *to, const struct config *from); /* with the endpoints */

/* The first remote endpoint that is configured without TLS; NULL: none. */
const char *config_unencrypted_endpoint(const struct config *config);
