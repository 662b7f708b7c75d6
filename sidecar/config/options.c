#include "config/options.h"

#include <assert.h>
#include <string.h>

#include "config/config.h"
#include "util/macro.h"

#define FIELD(field) offsetof(struct config, field), sizeof(((struct config *)0)->field)

const struct option_row option_rows[] = {
    {"name", OPTION_NAME, OPTION_REQUIRED, FIELD(name), NULL, 0, 0,
     "the lease: one name per controller service"},
    {"member", OPTION_NAME, 0, FIELD(member), NULL, 0, 0, "this member", "the host name"},
    {"address", OPTION_TEXT, OPTION_RELOADABLE, FIELD(address), "", 0, 0,
     "the address of this controller for people and clients; a network, like \"10.0.0.0/24\", means this "
     "host's address in it"},
    {"floating_ip", OPTION_ADDRESSES, OPTION_RELOADABLE | OPTION_SETUP, FIELD(floating_ip), NULL, 0,
     FLOATING_IPS_MAX,
     "addresses that move with the lease, like \"10.0.0.100/24\" or \"10.0.0.100/24 dev eth0\""},
    {"neighbours", OPTION_ADDRESSES, OPTION_RELOADABLE | OPTION_SETUP | OPTION_NEIGHBOURS, FIELD(neighbours),
     NULL, 0, NEIGHBOURS_MAX,
     "machines whose answers show that the network of a floating IP works; empty: its gateway"},
    {"track_unit", OPTION_UNITS, 0, FIELD(track_unit), "", 0, 0,
     "units that run on every host; a member leads only where they run"},
    {"track_grace", OPTION_DURATION, OPTION_RELOADABLE, FIELD(track_grace_ns), "5s", 100, 3600000,
     "time for a requested restart or reload of those, before the leader hands over"},
    {"endpoints", OPTION_ENDPOINTS, OPTION_REQUIRED | OPTION_RELOADABLE, FIELD(endpoints), NULL, 0, 0,
     "Galera nodes in order of preference: \"unix:/path\" or \"host:port\""},
    {"controller_endpoint", OPTION_TEXT, OPTION_RELOADABLE, FIELD(controller_endpoint), "", 0, 0,
     "the endpoint that the controller itself uses", "the first one"},
    {"own_node_first", OPTION_BOOL, OPTION_RELOADABLE, FIELD(own_node_first), "false", 0, 0,
     "true: one list of endpoints serves all hosts: each begins with its own node"},
    {"standalone", OPTION_BOOL, 0, FIELD(standalone), "false", 0, 0,
     "true: the one endpoint may be a server without Galera; there is no quorum then"},
    {"experimental_pxc", OPTION_BOOL, 0, FIELD(experimental_pxc), "false", 0, 0,
     "true: the cluster may be Percona XtraDB Cluster 8.4, which this project has never run"},
    {"user", OPTION_TEXT, OPTION_REQUIRED, FIELD(user), NULL, 0, 0, "database account of the sidecar"},
    {"password_file", OPTION_PATH, OPTION_SET_IN_SAMPLE | OPTION_SECRET, FIELD(password_file), NULL, 0, 0,
     "its password, in a private file; empty: unix_socket authentication, on unix sockets only"},
    {"tls", OPTION_BOOL, OPTION_RELOADABLE, FIELD(tls), "true", 0, 0,
     "false: traffic to endpoints on other hosts is not encrypted, and can be read and changed on the "
     "network"},
    {"tls_ca", OPTION_PATH, OPTION_SET_IN_SAMPLE | OPTION_PEM | OPTION_RELOADABLE, FIELD(tls_ca), NULL, 0, 0,
     "CA certificates for the database servers on other hosts, as PEM"},
    {"tls_fingerprint", OPTION_TEXT, OPTION_RELOADABLE, FIELD(tls_fingerprint), "", 0, 0,
     "accept only the server certificate with this SHA-1, whichever host it names"},
    {"tls_cert", OPTION_PATH, OPTION_PEM | OPTION_RELOADABLE, FIELD(tls_cert), "", 0, 0,
     "this host's own certificate, if servers ask for one"},
    {"tls_key", OPTION_PATH, OPTION_PEM | OPTION_RELOADABLE, FIELD(tls_key), "", 0, 0,
     "the key of that certificate"},
    {"ttl", OPTION_DURATION, OPTION_TIMING | OPTION_SET_IN_SAMPLE, FIELD(timing.ttl_ns), "20s", 0, 0,
     "how long one renewal lasts"},
    {"renew", OPTION_DURATION, OPTION_TIMING, FIELD(timing.renew_ns), NULL, 0, 0, "renew this often",
     "from ttl"},
    {"demote_budget", OPTION_DURATION, OPTION_TIMING, FIELD(timing.demote_budget_ns), NULL, 0, 0,
     "time for a graceful stop that is urgent", "from ttl"},
    {"kill_budget", OPTION_DURATION, OPTION_TIMING, FIELD(timing.kill_budget_ns), NULL, 0, 0,
     "time for a stop by force", "from ttl"},
    {"margin", OPTION_DURATION, OPTION_TIMING, FIELD(timing.margin_ns), NULL, 0, 0, "scheduling delay",
     "from ttl"},
    {"promote_budget", OPTION_DURATION, OPTION_TIMING, FIELD(timing.promote_budget_ns), NULL, 0, 0,
     "time for the promote hook", "3*ttl, at least 60s"},
    {"poll", OPTION_DURATION, OPTION_TIMING, FIELD(timing.poll_ns), NULL, 0, 0,
     "followers read the lease this often", "from ttl"},
    {"check_interval", OPTION_DURATION, OPTION_TIMING, FIELD(timing.check_interval_ns), NULL, 0, 0,
     "the check hook runs this often", "from ttl"},
    {"check_budget", OPTION_DURATION, OPTION_TIMING, FIELD(timing.check_budget_ns), NULL, 0, 0,
     "time for one check", "from ttl"},
    {"stop_timeout", OPTION_DURATION, OPTION_RELOADABLE, FIELD(stop_timeout_ns), "1m", 1000, 3600000,
     "time for the demote hook at a shutdown, step-down, switchover or restart, while the database confirms "
     "the "
     "lease"},
    {"check_failures", OPTION_NUMBER, OPTION_RELOADABLE, FIELD(max_check_failures), "3", 1, 100,
     "unhealthy checks in a row, or answers of health_url, before the controller counts as failed"},
    {"health_url", OPTION_URL, OPTION_RELOADABLE, FIELD(health_url), "", 0, 0,
     "polled like the check hook while the controller leads: 200 to 299 is healthy"},
    {"health_text", OPTION_TEXT, OPTION_RELOADABLE, FIELD(health_text), "", 0, 0,
     "text that its answer must contain; empty: any answer"},
    {"health_timeout", OPTION_DURATION, OPTION_RELOADABLE, FIELD(health_timeout_ns), "2s", 100, 60000,
     "time for one answer"},
    {"health_ca", OPTION_PATH, OPTION_PEM | OPTION_RELOADABLE, FIELD(health_ca), "", 0, 0,
     "CA certificates for it, as PEM; empty: the system's CAs"},
    {"health_pin", OPTION_PATH, OPTION_PEM | OPTION_LATE_FILE | OPTION_RELOADABLE, FIELD(health_pin), "", 0,
     0, "instead of health_ca: the controller's own certificate, as PEM; only its public key is compared"},
    {"restarts", OPTION_NUMBER, OPTION_RELOADABLE, FIELD(max_restarts), "3", 0, 100,
     "restarts in place before the lease is released"},
    {"restart_window", OPTION_DURATION, OPTION_RELOADABLE, FIELD(restart_window_ns), "10m", 1000, 604800000,
     "the count of restarts is reset after the controller has run this long"},
    {"start_timeout", OPTION_DURATION, OPTION_RELOADABLE, FIELD(start_timeout_ns), "5m", 1000, 86400000,
     "a started controller may take this long until check and health_url report healthy"},
    {"stall_timeout", OPTION_DURATION, OPTION_RELOADABLE, FIELD(stall_timeout_ns), "1h", 0, 86400000,
     "the leader keeps leading this long while the cluster commits nothing; 0 turns that off"},
    {"priority", OPTION_NUMBER, OPTION_RELOADABLE, FIELD(priority), "100", 0, 1000,
     "higher leads first; 0 never leads"},
    {"prefer", OPTION_MEMBERS, OPTION_RELOADABLE, FIELD(prefer), NULL, 0, CONFIG_LIST_MAX,
     "these members lead first, in this order"},
    {"failback_after", OPTION_DURATION, OPTION_RELOADABLE, FIELD(failback_after_ns), "0", 0, 86400000,
     "a better member asks for the lease once it has been ready this long; 0: never"},
    {"promote", OPTION_PATH, OPTION_REQUIRED | OPTION_HOOK, FIELD(promote), NULL, 0, 0,
     "hook: start the controller"},
    {"demote", OPTION_PATH, OPTION_REQUIRED | OPTION_HOOK, FIELD(demote), NULL, 0, 0,
     "hook: stop it gracefully"},
    {"fence", OPTION_PATH, OPTION_REQUIRED | OPTION_HOOK, FIELD(fence), NULL, 0, 0, "hook: stop it by force"},
    {"check", OPTION_PATH, OPTION_REQUIRED | OPTION_HOOK, FIELD(check), NULL, 0, 0,
     "hook: 0 running, 3 stopped, else unhealthy"},
    {"extra_hooks", OPTION_PATH, OPTION_HOOK | OPTION_RELOADABLE | OPTION_SETUP, FIELD(extra_hooks), "", 0, 0,
     "hook: runs before each start of the controller, and after each stop or fence"},
    {"precheck", OPTION_PATH, OPTION_HOOK, FIELD(precheck), "", 0, 0,
     "hook: 0 this host may lead; else it prints why not, and this member is not elected"},
    {"notify", OPTION_PATH, OPTION_HOOK, FIELD(notify), "", 0, 0,
     "hook: is notified of role changes and alarms; nothing waits for it"},
    {"notify_budget", OPTION_DURATION, OPTION_RELOADABLE, FIELD(notify_budget_ns), "10s", 100, 3600000,
     "time for one notify hook"},
    {"webhooks", OPTION_WEBHOOKS, OPTION_RELOADABLE, FIELD(webhooks), NULL, 0, 0,
     "HTTP endpoints that are notified of role changes and alarms: groups with url, secret_file, events, "
     "ca_file, timeout, tries"},
    {"sync", OPTION_PATHS, OPTION_RELOADABLE | OPTION_SYNC | OPTION_SETUP, FIELD(sync), NULL, 0,
     CONFIG_LIST_MAX, "files and directories of the controller that move with the lease"},
    {"sync_exclude", OPTION_PATTERNS, OPTION_RELOADABLE | OPTION_SYNC | OPTION_SETUP, FIELD(sync_exclude),
     NULL, 0, CONFIG_LIST_MAX, "what stays on each host, as shell patterns for a name or a whole path"},
    {"sync_key_file", OPTION_PATH, OPTION_RELOADABLE | OPTION_SETUP, FIELD(sync_key_file), "", 0, 0,
     "the key that encrypts them, in a private file", "NAME.key beside this file"},
    {"sync_pause", OPTION_BOOL, OPTION_RELOADABLE, FIELD(sync_pause), "true", 0, 0,
     "pause the controller for up to 250 ms if its files keep changing while they are read"},
    {"files", OPTION_PATHS, OPTION_RELOADABLE, FIELD(drift_paths), NULL, 0, DRIFT_FILES_MAX,
     "files of the controller that should be the same on all hosts; a member that differs from the leader "
     "ranks last"},
    {"ignore_lines", OPTION_PATTERNS, OPTION_RELOADABLE, FIELD(ignore_lines), NULL, 0,
     DRIFT_IGNORE_PATTERNS_MAX,
     "each host's own lines in compared and synced files, as extended regular expressions"},
    {"require_match", OPTION_BOOL, OPTION_RELOADABLE, FIELD(require_match), "false", 0, 0,
     "true: a member whose files differ from the leader's does not lead"},
    {"controller_unit", OPTION_UNITS, 0, FIELD(controller_unit), "", 0, 0,
     "the controller's systemd unit, or a list of all its units; it needs no hooks"},
    {"controller_exclude", OPTION_UNITS, OPTION_RELOADABLE | OPTION_SETUP, FIELD(controller_exclude), "", 0,
     0, "units that are tied to those, but may run on every host"},
    {"controller_accept_risk", OPTION_BOOL, OPTION_RELOADABLE | OPTION_SETUP, FIELD(controller_accept_risk),
     "false", 0, 0, "true: enable accepts units whose stop it cannot prove"},
    {"controller_command", OPTION_TEXT, 0, FIELD(controller_command), "", 0, 0,
     "a command that runs the controller in the foreground; it needs no hooks"},
    {"controller_version", OPTION_TEXT, OPTION_RELOADABLE, FIELD(controller_version), "", 0, 0,
     "shown in the list"},
    {"controller_port", OPTION_NUMBER, OPTION_RELOADABLE, FIELD(controller_port), "0", 0, 65535,
     "shown in the list"},
    {"http_listen", OPTION_TEXT, OPTION_RELOADABLE, FIELD(http_listen), "", 0, 0,
     "ADDRESS:PORT, like \"127.0.0.1:8008\": answers /leader, /follower, /health, /status, /metrics and "
     "/redirect there, to any client that can reach it; empty: off"},
    {"http_tls_cert", OPTION_PATH, OPTION_PEM | OPTION_RELOADABLE, FIELD(http_tls_cert), "", 0, 0,
     "a certificate (PEM, with its intermediate certificates): HTTP goes through TLS"},
    {"http_tls_key", OPTION_PATH, OPTION_PEM | OPTION_RELOADABLE, FIELD(http_tls_key), "", 0, 0,
     "the key of that certificate"},
    {"http_redirect", OPTION_TEXT, OPTION_RELOADABLE, FIELD(http_redirect), "http://{address}:{port}/", 0, 0,
     "where /redirect sends a client: {address} and {port} become the leader's address and "
     "controller_port"},
    {"history_days", OPTION_NUMBER, OPTION_RELOADABLE, FIELD(history_days), "90", 1, 36500,
     "the leader deletes history that is older than this"},
    {"state_dir", OPTION_PATH, 0, FIELD(state_dir), NULL, 0, 0, "directory for state that survives restarts",
     "/var/lib/galera-lease/NAME"},
    {"run_dir", OPTION_PATH, 0, FIELD(run_dir), NULL, 0, 0,
     "directory for the status that the command line reads", "/run/galera-lease/NAME"},
    {"libexec_dir", OPTION_PATH, 0, FIELD(libexec_dir), "", 0, 0, "where the guardian is", "as installed"},
    {"watchdog", OPTION_TEXT, 0, FIELD(watchdog), "off", 0, 0,
     "the kernel's watchdog resets this host if its controller cannot be stopped in time: off, automatic "
     "(where there is one) or required (this member leads only with it)"},
    {"watchdog_device", OPTION_PATH, 0, FIELD(watchdog_device), "/dev/watchdog", 0, 0,
     "the watchdog's device file"},
    {"cgroup", OPTION_TEXT, 0, FIELD(cgroup), "auto", 0, 0,
     "auto: cgroup v2 where it is writable; off: never"},
    {"log_level", OPTION_TEXT, OPTION_RELOADABLE, FIELD(log_level), "info", 0, 0,
     "error, warning, info or debug"},
};

const size_t option_row_count = ARRAY_SIZE(option_rows);
static_assert(ARRAY_SIZE(option_rows) <= CONFIG_OPTIONS_MAX, "config.origins is too small");

const struct option_row *option_find(const char *name)
{
    for (size_t i = 0; i < option_row_count; i++)
        if (strcmp(option_rows[i].name, name) == 0)
            return &option_rows[i];
    return NULL;
}

uint64_t *option_timing_field(const struct lease_timing *t, const struct option_row *o)
{
    return (uint64_t *)((const char *)t + (o->offset - offsetof(struct config, timing)));
}
