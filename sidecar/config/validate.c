/* Checks the configuration as a whole, for errors that no single setting shows. */
#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "config/reader.h"
#include "config/sync.h"
#include "controller/systemd/unit_name.h"
#include "database/sql/rows.h"
#include "optional/web/http/redirect.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/wordlist.h"

static bool names_hook(const struct config_reader *r)
{
    return config_find_setting(r, "promote") || config_find_setting(r, "demote") ||
           config_find_setting(r, "fence") || config_find_setting(r, "check");
}

/*
 * A unit, a command or a start script needs no custom hooks: the shipped hook serves as all four. It knows
 * only the controllers that it started, so it cannot be mixed with custom hooks.
 */
static void choose_driver(struct config_reader *r)
{
    struct config *c = r->config;
    char *const hooks[] = {[SCRIPT_PROMOTE] = c->promote,
                           [SCRIPT_DEMOTE] = c->demote,
                           [SCRIPT_CHECK] = c->check,
                           [SCRIPT_FENCE] = c->fence};
    const char *shipped = NULL;

    if (c->controller_unit[0] && c->controller_command[0])
        config_reject_option(r, "controller_command", "controller_unit is also set: remove one of them");
    for (const struct driver *d = driver_rows; !shipped && d < driver_rows + DRIVERS; d++) {
        bool is_chosen =
            d->option ? *((const char *)c + option_find(d->option)->offset) != '\0' : r->may_lack_controller;

        shipped = is_chosen ? d->hook : NULL;
    }
    for (size_t i = 0; i < ARRAY_SIZE(hooks); i++) {
        if (shipped && !names_hook(r))
            snprintf(hooks[i], CONFIG_PATH_MAX, "%s/hooks/%s", config_libexec_dir(c), shipped);
        c->is_shipped[i] = driver_hook_is_shipped(hooks[i], config_libexec_dir(c));
    }
    c->driver = driver_of_hook(c->promote, config_libexec_dir(c));
}

static void check_scripts(struct config_reader *r)
{
    const struct config *c = r->config;
    const struct hook_scripts *s = &c->scripts;

    if (c->controller_untracked && !config_has_own_fence(c))
        config_reject_option(r, "controller_untracked",
                             "needs a fence of your own: ours kills only the processes that it tracks");
    if (c->controller_recycles && !config_driver(c)->can_recycle)
        config_reject_option(r, "controller_recycles", "needs controller_unit or controller_command");
    if (s->run_as[0] && !s->promote_command[0] && !config_driver(c)->takes_run_as)
        config_reject_option(r, "run_as", "has no effect without promote_command or controller_command");
    for (enum script_option o = SCRIPT_DEMOTE; !s->promote_command[0] && o <= SCRIPT_PID_FILE; o++)
        if (scripts_value(s, o)[0])
            config_reject_option(r, script_options[o].name, "has no effect without promote_command");
    if (!s->promote_command[0])
        return;
    if (!config_driver(c)->wraps_scripts || c->controller_unit[0] || c->controller_command[0] ||
        strcmp(c->promote, c->demote) != 0 || strcmp(c->promote, c->check) != 0 ||
        strcmp(c->promote, c->fence) != 0)
        config_reject_option(r, "promote_command",
                             "replaces controller_unit, controller_command and the four hooks: remove those");
    if (!s->demote_command[0])
        config_reject_option(r, "promote_command", "needs demote_command");
    if (!s->pid_file[0] && !s->check_command[0])
        config_reject_option(
            r, "promote_command",
            "needs pid_file or check_command, to find a copy that galera-lease did not start");
    if (config_syncs_pid_file(c) && c->sync_exclude.count == CONFIG_LIST_MAX)
        config_warn(r, config_find_setting(r, "sync_exclude"), "sync_exclude",
                    "has no room left for the pid file, so %s may be copied to the other hosts: "
                    "use at most %d patterns",
                    s->pid_file, CONFIG_LIST_MAX - 1);
}

/*
 * Adds the missing suffixes in track_unit. The members compare these names, so "haproxy" must equal
 * "haproxy.service".
 */
static void complete_tracked_units(struct config_reader *r)
{
    struct config *c = r->config;
    char names[CONFIG_UNITS_SIZE] = "", name[UNIT_NAME_SIZE];

    WORDLIST_FOREACH (unit, c->track_unit) {
        if (!unit_name_complete(unit.word, name))
            config_reject_option(r, "track_unit", "\"%s\" is not a valid unit name", unit.word);
        else if (unit_name_is_listed(c->controller_unit, name))
            config_reject_option(r, "track_unit",
                                 "%s is also in controller_unit, but a tracked unit must run on every host",
                                 name);
        else if (wordlist_count(names) == CONFIG_UNITS_MAX || !wordlist_add(names, sizeof names, name))
            config_reject_option(r, "track_unit", "%s is one unit too many", name);
    }
    strcpy(c->track_unit, names);
}

/*
 * A lease that only moves an address has other defaults: no restarts, and a start_timeout of 1 s. It starts
 * no controller, so neither a restart nor a long wait would cure a failing health_url.
 */
static void complete_address_only(struct config_reader *r)
{
    struct config *c = r->config;

    if (!config_is_address_only(c))
        return;
    if (c->sync.count > 0)
        config_reject_option(r, "sync",
                             "needs a controller: a tracked unit would run while its files are replaced");
    if (!config_find_setting(r, "restarts"))
        c->max_restarts = 0;
    if (!config_find_setting(r, "start_timeout"))
        c->start_timeout_ns = LEASE_NS_PER_S;
}

static void check_each_option(struct config_reader *r)
{
    for (size_t i = 0; i < option_row_count; i++) {
        const struct option_row *o = &option_rows[i];
        const config_setting_t *given = config_find_setting(r, o->name);

        if ((o->flags & OPTION_REQUIRED) && !given && ((const char *)config_field(r->base, o))[0] == '\0')
            config_error(r, NULL, o->name, "is missing (%s)", o->help);
        config_check_option_file(r, o, given);
    }
}

/* Two servers without a cluster between them would each have a leader. */
static void check_standalone(struct config_reader *r)
{
    const struct config *c = r->config;

    if (c->standalone && c->experimental_pxc)
        config_reject_option(r, "experimental_pxc",
                             "is for a cluster, and standalone for a single server: remove one of them");
    if (c->standalone && c->endpoint_count > 1)
        config_reject_option(
            r, "standalone",
            "true is for a single endpoint, but there are %zu: servers that are not in one cluster "
            "would each have a leader",
            c->endpoint_count);
}

static void check_choices(struct config_reader *r)
{
    const struct config *c = r->config;

    if (!wordlist_has("auto off", c->cgroup))
        config_reject_option(r, "cgroup", "\"%s\" is neither \"auto\" nor \"off\"", c->cgroup);
    if (!wordlist_has("error warning info debug", c->log_level))
        config_reject_option(
            r, "log_level", "\"%s\" is not one of \"error\", \"warning\", \"info\", \"debug\"", c->log_level);
    if (!wordlist_has("off automatic required", c->watchdog))
        config_reject_option(r, "watchdog", "\"%s\" is not one of \"off\", \"automatic\", \"required\"",
                             c->watchdog);
    /* R9 reads the new epoch on this endpoint. A typo must not silently select another node. */
    if (c->controller_endpoint[0] && !config_has_endpoint(c, c->controller_endpoint) &&
        !config_says_any_node(c))
        config_reject_option(r, "controller_endpoint",
                             "\"%s\" is not among the endpoints, and is not \"any\"", c->controller_endpoint);
}

/* The default is the host name. Never truncate it: two hosts could get the same member name (R10). */
static void set_default_member(struct config_reader *r)
{
    char host[256] = "";

    if (config_find_setting(r, "member"))
        return;
    gethostname(host, sizeof host - 1);
    if (parse_name_valid(host))
        strcpy(r->config->member, host);
    else
        config_error(r, NULL, "member", "is missing, and the host name \"%s\" cannot be used instead", host);
}

/*
 * R38: `run -- COMMAND` has other defaults. Its log must not mix with the command's output, and its cgroup is
 * the caller's. Each user of a host is a member, with directories that no other host shares.
 */
static void complete_once(struct config_reader *r)
{
    struct config *c = r->config;
    const struct passwd *user = getpwuid(geteuid());
    char host[sizeof c->member];

    if (!config_driver(c)->starts_once && c->command_user[0])
        config_reject_option(r, "command_user", "is for a lease without a controller: remove one of them");
    if (!config_driver(c)->starts_once)
        return;
    if (c->sync.count > 0)
        config_reject_option(r, "sync", "needs a controller");
    if (!config_find_setting(r, "log_level"))
        strcpy(c->log_level, "error");
    if (!config_find_setting(r, "cgroup"))
        strcpy(c->cgroup, "off");
    strcpy(c->controller_version, ROWS_COMMAND_VERSION);
    if (geteuid() == 0)
        return;
    if (!config_find_setting(r, "member") &&
        snprintf(c->member, sizeof c->member, "%s-%u", strcpy(host, c->member), geteuid()) >=
            (int)sizeof c->member)
        config_error(r, NULL, "member", "is missing, and the host name is too long to be used instead");
    const char *base = user && user->pw_dir[0] == '/' && access(user->pw_dir, W_OK) == 0
                           ? FORMAT(CONFIG_PATH_MAX, "%s/.local/state/galera-lease", user->pw_dir)
                           : FORMAT(CONFIG_PATH_MAX, CONFIG_ONCE_SHARED_BASE "%u", geteuid());

    if (!c->state_dir[0])
        format_text(c->state_dir, sizeof c->state_dir, "%s/%s/%s/state", base, c->member, c->name);
    if (!c->run_dir[0])
        format_text(c->run_dir, sizeof c->run_dir, "%s/%s/%s/run", base, c->member, c->name);
}

static void check_pid_dir_owner(struct config_reader *r)
{
    const char *owner = r->config->scripts.pid_dir_owner;
    uint64_t uid = 0;

    if (parse_u64(owner, &uid) == -ERANGE || uid >= (uid_t)-1)
        config_reject_option(r, "pid_dir_owner", "%s is too large for the number of a user", owner);
}

/* Finds options that depend on another option that is not set. */
static void check_dependencies(struct config_reader *r)
{
    static const char *const names[][2] = {{"health_text", "health_url"}, {"health_timeout", "health_url"},
                                           {"health_ca", "health_url"},   {"sync_exclude", "sync"},
                                           {"neighbours", "floating_ip"}, {"track_grace", "track_unit"},
                                           {"require_match", "files"},    {"pid_dir_owner", "pid_file"}};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++)
        if (config_find_setting(r, names[i][0]) && !config_find_setting(r, names[i][1]))
            config_reject_option(r, names[i][0], "has no effect without %s", names[i][1]);
    if (config_find_setting(r, "ignore_lines") && !config_find_setting(r, "files") &&
        !config_find_setting(r, "sync"))
        config_reject_option(r, "ignore_lines", "has no effect without files or sync");
}

/*
 * A member publishes the paths of the option files and their digests in one line, so they must fit into it.
 */
static void check_drift_paths_length(struct config_reader *r)
{
    const struct config_list *files = &r->config->drift_paths;
    size_t length = 0;

    for (size_t i = 0; i < files->count; i++)
        length += strlen(files->text[i]) + DRIFT_ENTRY_OVERHEAD;
    if (length > DRIFT_DIGEST_MAX)
        config_reject_option(r, "files",
                             "their paths are too long: %zu characters in total, but only %zu fit",
                             length - files->count * DRIFT_ENTRY_OVERHEAD,
                             DRIFT_DIGEST_MAX - files->count * DRIFT_ENTRY_OVERHEAD);
}

/* Is the option absent or ""? A refused value does not count: it was already reported. */
static bool is_unset(const struct config_reader *r, const char *name)
{
    const char *text = NULL;

    return !config_find_setting(r, name) ||
           (config_lookup_string(&r->file, name, &text) == CONFIG_TRUE && text[0] == '\0');
}

/* Only a local socket can authenticate by OS user. Other endpoints need a password. */
static void check_tcp_has_password(struct config_reader *r)
{
    const struct config *c = r->config;
    struct endpoint endpoint;

    for (size_t i = 0; i < c->endpoint_count && is_unset(r, "password_file"); i++) {
        if (endpoint_parse(c->endpoints[i], &endpoint) != ENDPOINT_OK || endpoint.socket[0])
            continue;
        config_reject_option(
            r, "endpoints",
            "\"%s\" is reached over TCP, but there is no password_file: unix_socket authentication "
            "works on a local socket only",
            c->endpoints[i]);
        return;
    }
}

static void check_both_or_none(struct config_reader *r, const char *cert_name, const char *cert,
                               const char *key_name, const char *key)
{
    if (!cert[0] != !key[0])
        config_report(r, CONFIG_ERROR,
                      config_location(r, config_find_setting(r, cert[0] ? cert_name : key_name)),
                      "%s and %s: only one of them is given", cert_name, key_name);
}

static void check_tls_by_password(struct config_reader *r)
{
    const struct config *c = r->config;

    if (!c->tls || c->tls_ca[0])
        config_reject_option(r, "tls_by_password", "is true although %s: remove one of them",
                             c->tls ? "tls_ca is set" : "tls is false");
    else if (c->experimental_pxc)
        config_reject_option(r, "tls_by_password", "needs MariaDB: set tls_ca instead");
}

static void check_tls(struct config_reader *r)
{
    const struct config *c = r->config;
    const char *remote = config_first_remote_endpoint(c);

    if (!c->tls && c->tls_ca[0])
        config_reject_option(r, "tls", "is false although tls_ca is set: remove one of them");
    if (c->tls_by_password)
        check_tls_by_password(r);
    else if (c->tls && remote && is_unset(r, "tls_ca"))
        config_reject_option(r, "endpoints",
                             "\"%s\" is on another host, but neither tls_ca nor tls_by_password verifies it; "
                             "to connect without encryption, write tls = false",
                             remote);
    if (!c->tls && remote && c->experimental_pxc)
        config_reject_option(r, "tls",
                             "is false, but the login of Percona XtraDB Cluster would then give the password "
                             "to a fake server: set tls_ca instead");
    check_both_or_none(r, "tls_cert", c->tls_cert, "tls_key", c->tls_key);
    if (c->tls_cert[0] && !c->tls_ca[0])
        config_reject_option(r, "tls_cert", "has no effect without tls_ca");
    if (c->tls_fingerprint[0] && !endpoint_fingerprint_ok(c->tls_fingerprint))
        config_reject_option(r, "tls_fingerprint", ENDPOINT_FINGERPRINT_RULE);
    else if (c->tls_fingerprint[0] && !c->tls_ca[0])
        config_reject_option(r, "tls_fingerprint", "has no effect without tls_ca");
}

static void check_health_pin(struct config_reader *r)
{
    const struct config *c = r->config;

    if (c->health_pin[0] && c->health_ca[0])
        config_reject_option(r, "health_pin", "is set although health_ca is set: remove one of them");
    else if (c->health_pin[0] && strncasecmp(c->health_url, "https:", 6) != 0)
        config_reject_option(r, "health_pin", "has no effect without a health_url with https");
}

static void check_http(struct config_reader *r)
{
    const struct config *c = r->config;
    struct sockaddr_storage address;
    socklen_t size;

    if (c->http_listen[0] && parse_socket_address(c->http_listen, &address, &size) < 0)
        config_reject_option(
            r, "http_listen",
            "\"%s\" is not a numeric address with a port, like \"127.0.0.1:8008\" or \"[::1]:8008\"",
            c->http_listen);
    if (redirect_check_template(c->http_redirect) < 0)
        config_reject_option(
            r, "http_redirect",
            "\"%s\" is not an http:// or https:// URL whose only placeholders are {address} and {port}",
            c->http_redirect);
    if (strstr(c->address, "//"))
        config_error_nonfatal(r, config_find_setting(r, "address"), "address",
                              "\"%s\" is a URL: write the host alone, and its port as controller_port",
                              c->address);
    check_both_or_none(r, "http_tls_cert", c->http_tls_cert, "http_tls_key", c->http_tls_key);
    if (c->http_tls_cert[0] && !c->http_listen[0])
        config_reject_option(r, "http_tls_cert", "has no effect without http_listen");
}

bool config_ttl_fits_floating_ip(const struct config *c)
{
    return lease_timing_shortest(&c->timing).ttl_ns >= c->timing.renew_ns + FLOATING_IP_MIN_LEASE_NS;
}

static void check_floating_ips(struct config_reader *r)
{
    const struct config *c = r->config;
    const struct floating_ip_list ips = config_floating_ips(&c->floating_ip);
    struct endpoint endpoint;
    struct address address;

    for (size_t i = 0; i < c->endpoint_count; i++)
        if (endpoint_parse(c->endpoints[i], &endpoint) == ENDPOINT_OK &&
            address_parse(endpoint.host, &address) && floating_ip_find(&ips, &address))
            config_reject_option(r, "floating_ip",
                                 "%s is a database node in endpoints: choose a free address", endpoint.host);
    /* timing.c checks a quick ttl. */
    if (ips.count > 0 && !r->errors->timing_invalid && c->timing.quick_ttl_ns == 0 &&
        !config_ttl_fits_floating_ip(c))
        config_reject_option(
            r, "floating_ip",
            "needs a ttl that is at least 3s longer than renew: the kernel counts the lifetime "
            "of an address in whole seconds");
}

void config_complete_and_check(struct config_reader *r)
{
    struct config *c = r->config;

    choose_driver(r);
    check_scripts(r);
    complete_tracked_units(r);
    complete_address_only(r);
    check_each_option(r);
    check_choices(r);
    check_standalone(r);
    set_default_member(r);
    complete_once(r);
    check_dependencies(r);
    check_pid_dir_owner(r);
    config_check_drift_paths(r);
    check_drift_paths_length(r);
    config_check_sockets(r);
    check_tcp_has_password(r);
    check_tls(r);
    check_health_pin(r);
    check_http(r);
    config_check_key_pair(r, "tls_key", c->tls_cert, c->tls_key);
    config_check_key_pair(r, "http_tls_key", c->http_tls_cert, c->http_tls_key);
    if (!r->errors->timing_invalid)
        config_check_timing(r);
    check_floating_ips(r);
}
