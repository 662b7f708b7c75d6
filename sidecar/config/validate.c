/* Checks the configuration as a whole, for errors that no single setting shows. */
#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "config/pem.h"
#include "config/reader.h"
#include "config/watchdog.h"
#include "hook/hook.h"
#include "http/redirect.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/parse.h"

/* Shows the calculation for times that were refused. */
static void timing_text(const struct lease_timing *t, char *buf, size_t size)
{
    const uint64_t ns[] = {t->ttl_ns,    t->demote_budget_ns, t->kill_budget_ns,
                           t->margin_ns, t->renew_ns,         lease_timing_silent_ns(t)};
    char text[6][32];

    for (size_t i = 0; i < 6; i++)
        format_duration(ns[i], text[i], sizeof text[i]);
    snprintf(buf, size,
             "ttl %s - ttl/100 - (demote_budget %s + kill_budget %s + margin %s) - renew %s leaves %s",
             text[0], text[1], text[2], text[3], text[4], text[5]);
}

#define WATCHDOG_MIN_S 1 /* the shortest time-out of most devices */

void config_default_times(const config_t *file, uint64_t ttl_ns, struct lease_timing *ret)
{
    const char *watchdog = "off";
    uint64_t margin_ns = feed_margin_ns(WATCHDOG_MIN_S, 1);

    lease_timing_defaults(ttl_ns, ret);
    config_lookup_string(file, "watchdog", &watchdog);
    if (strcmp(watchdog, "off") != 0 && ret->margin_ns < margin_ns)
        ret->margin_ns = margin_ns;
}

void config_timing_with_ttl(const struct config *c, uint64_t ttl_ns, struct lease_timing *ret)
{
    lease_timing_defaults(ttl_ns, ret);
    for (size_t i = 0; i < option_row_count; i++) {
        const struct option_row *o = &option_rows[i];
        size_t at = o->offset - offsetof(struct config, timing);

        if ((o->flags & OPTION_TIMING) && c->origins[i].line != 0 && strcmp(o->name, "ttl") != 0)
            memcpy((char *)ret + at, (const char *)&c->timing + at, o->size);
    }
}

/*
 * Finds the configured time that causes @problem, and resets it to its default. A time is the cause if it
 * gives the problem alone, or if the problem goes away without it. NULL: the ttl itself is too short or long.
 */
static const struct option_row *timing_culprit(struct config_reader *r, const config_t *file,
                                               enum lease_timing_problem problem)
{
    struct lease_timing *t = &r->config->timing, normal;

    config_default_times(file, t->ttl_ns, &normal);
    for (size_t i = 0; i < option_row_count && problem != LEASE_TIMING_TTL_RANGE; i++) {
        const struct option_row *o = &option_rows[i];

        if (!(o->flags & OPTION_TIMING) || !config_lookup(file, o->name) || strcmp(o->name, "ttl") == 0)
            continue;
        size_t at = o->offset - offsetof(struct config, timing);
        struct lease_timing alone = normal, without = *t;

        memcpy((char *)&alone + at, (char *)t + at, o->size);
        memcpy((char *)&without + at, (char *)&normal + at, o->size);
        if (lease_timing_check(&alone) == problem || lease_timing_check(&without) != problem) {
            *t = without;
            return o;
        }
    }
    return NULL;
}

/* Reports all timing errors. This needs a loop: the validator names one broken rule at a time. */
static void check_timing(struct config_reader *r, const config_t *file)
{
    const struct lease_timing configured = r->config->timing;
    const struct option_row *o = NULL;
    enum lease_timing_problem problem;
    char sum[256];

    while ((problem = lease_timing_check(&r->config->timing)) != LEASE_TIMING_OK) {
        timing_text(&r->config->timing, sum, sizeof sum);
        o = timing_culprit(r, file, problem);
        config_error(r, config_lookup(file, o ? o->name : "ttl"), "%s: %s (%s)", o ? o->name : "ttl",
                     lease_timing_problem_text(problem), sum);
        if (!o)
            break;
    }
    r->config->timing = configured;
}

static void check_watchdog_ttl(struct config_reader *r, const config_t *file)
{
    const struct lease_timing *t = &r->config->timing;
    uint64_t valid_ns = lease_timing_valid_ns(t->ttl_ns);
    const struct feed_lease lease = config_watchdog_lease(t);
    char left[32], early[32];

    /* A renew that is longer than the lease has its own message. */
    if (valid_ns <= t->renew_ns || feed_min_timeout_limit_s(&lease, 1) > 0)
        return;
    format_duration(valid_ns - t->renew_ns, left, sizeof left);
    format_duration(FEED_EARLY_NS, early, sizeof early);
    config_error(r, config_lookup(file, "ttl"),
                 "ttl: too short for a watchdog: ttl - ttl/100 - renew is %s, and it needs twice its "
                 "shortest timeout (%ds) and %s",
                 left, WATCHDOG_MIN_S, early);
}

/* The watchdog must reset the host after the fence has had its time, but before the deadline. */
static void check_watchdog(struct config_reader *r, const config_t *file)
{
    const struct config *c = r->config;
    uint64_t needed_ns = feed_margin_ns(WATCHDOG_MIN_S, 1);
    char margin[32], needed[32], early[32];

    if (!config_wants_watchdog(c))
        return;
    if (c->timing.margin_ns >= needed_ns) {
        check_watchdog_ttl(r, file);
        return;
    }
    format_duration(c->timing.margin_ns, margin, sizeof margin);
    format_duration(needed_ns, needed, sizeof needed);
    format_duration(FEED_EARLY_NS, early, sizeof early);
    config_error(r, config_lookup(file, "margin"),
                 "margin: %s is too short for a watchdog: its shortest timeout (%ds) and %s before the "
                 "deadline add up to %s",
                 margin, WATCHDOG_MIN_S, early, needed);
}

static void check_secret(struct config_reader *r, const struct option_row *o, const config_setting_t *given)
{
    char secret[ACCESS_PASSWORD_MAX + 1];
    const char *path = config_field(r->base, o);
    const char *warning;
    int result = access_password_check(path, secret, &warning);

    explicit_bzero(secret, sizeof secret);
    if (result != ACCESS_OK)
        config_error(r, given, "%s: %s %s", o->name, path, access_result_text(result));
    else if (warning)
        config_warn(r, given, "%s: %s %s", o->name, path, warning);
}

/* Certificates and keys are read by libraries that name neither the file nor what is wrong with it. */
static void check_pem(struct config_reader *r, const struct option_row *o, const config_setting_t *given)
{
    const char *path = config_field(r->base, o);
    char reason[400];

    if (access(path, R_OK) < 0)
        config_error(r, given, "%s: %s cannot be read: %s", o->name, path, strerror(errno));
    else if (pem_check(path, strstr(o->name, "key") != NULL, reason, sizeof reason) != 0)
        config_error_nonfatal(r, given, "%s: %s %s", o->name, path, reason);
}

static void check_hook(struct config_reader *r, const struct option_row *o, const config_setting_t *given)
{
    char reason[400];
    int result = r->verify(config_field(r->base, o), reason, sizeof reason);

    if (result == HOOK_HAS_BACKUP)
        config_error_nonfatal(r, given, "%s: %s", o->name, reason);
    else if (result == HOOK_SUSPICIOUS)
        config_warn(r, given, "%s: %s", o->name, reason);
    else if (result == HOOK_NO_PROGRAM && strcmp(o->name, "notify") == 0) /* nothing waits for it */
        config_error_nonfatal(r, given, "%s: hook refused: %s", o->name, reason);
    else if (result != 0)
        config_error(r, given, "%s: hook refused: %s", o->name, reason);
}

void config_check_flags(struct config_reader *r, const struct option_row *o, const config_setting_t *given)
{
    const unsigned files = OPTION_HOOK | OPTION_READ | OPTION_SECRET;
    const char *path = config_field(r->base, o);

    /* A path that was already refused is empty. */
    if (!(o->flags & files) || !r->verify || path[0] == '\0')
        return;
    if (o->flags & OPTION_HOOK)
        check_hook(r, o, given);
    if (o->flags & OPTION_READ)
        check_pem(r, o, given);
    if (o->flags & OPTION_SECRET)
        check_secret(r, o, given);
}

/*
 * A unit or a command needs no custom hooks: the shipped hook serves as all four. It knows only the
 * controllers that it started, so it cannot be mixed with custom hooks.
 */
static void set_shipped_hooks(struct config_reader *r, const config_t *file)
{
    struct config *c = r->config;
    char *const hooks[] = {c->promote, c->demote, c->fence, c->check};

    if (c->controller_unit[0] && c->controller_command[0])
        config_error(r, config_lookup(file, "controller_command"),
                     "controller_command: controller_unit is also set: remove one of them");
    if ((c->controller_unit[0] == '\0' && c->controller_command[0] == '\0') ||
        config_lookup(file, "promote") || config_lookup(file, "demote") || config_lookup(file, "fence") ||
        config_lookup(file, "check"))
        return;
    for (size_t i = 0; i < ARRAY_SIZE(hooks); i++)
        snprintf(hooks[i], CONFIG_PATH_MAX, "%s/hooks/%s", config_libexec_dir(c),
                 c->controller_unit[0] ? "systemd" : "process");
}

static void check_rows(struct config_reader *r, const config_t *file)
{
    for (size_t i = 0; i < option_row_count; i++) {
        const struct option_row *o = &option_rows[i];
        const config_setting_t *given = config_lookup(file, o->name);

        if ((o->flags & OPTION_REQUIRED) && !given && ((const char *)config_field(r->base, o))[0] == '\0')
            config_error(r, NULL, "%s: is missing (%s)", o->name, o->help);
        config_check_flags(r, o, given);
    }
}

/* Two servers without a cluster between them would each have a leader. */
static void check_standalone(struct config_reader *r, const config_t *file)
{
    const struct config *c = r->config;

    if (c->standalone && c->endpoint_count > 1)
        config_error(r, config_lookup(file, "standalone"),
                     "standalone: true is for a single endpoint, but there are %zu: servers that are not "
                     "in one cluster would each have a leader",
                     c->endpoint_count);
}

static void check_choices(struct config_reader *r, const config_t *file)
{
    const struct config *c = r->config;

    if (strcmp(c->cgroup, "auto") != 0 && strcmp(c->cgroup, "off") != 0)
        config_error(r, config_lookup(file, "cgroup"), "cgroup: \"%s\" is neither \"auto\" nor \"off\"",
                     c->cgroup);
    if (strcmp(c->log_level, "error") != 0 && strcmp(c->log_level, "warning") != 0 &&
        strcmp(c->log_level, "info") != 0 && strcmp(c->log_level, "debug") != 0)
        config_error(r, config_lookup(file, "log_level"),
                     "log_level: \"%s\" is not one of \"error\", \"warning\", \"info\", \"debug\"",
                     c->log_level);
    if (strcmp(c->watchdog, "off") != 0 && strcmp(c->watchdog, "automatic") != 0 &&
        strcmp(c->watchdog, "required") != 0)
        config_error(r, config_lookup(file, "watchdog"),
                     "watchdog: \"%s\" is not one of \"off\", \"automatic\", \"required\"", c->watchdog);
    /* R9 reads the new epoch on this endpoint. A typo must not silently select another node. */
    if (c->controller_endpoint[0] && !config_has_endpoint(c, c->controller_endpoint))
        config_error(r, config_lookup(file, "controller_endpoint"),
                     "controller_endpoint: \"%s\" is not among the endpoints", c->controller_endpoint);
}

/* The default is the host name. Never truncate it: two hosts could get the same member name (R10). */
static void check_member(struct config_reader *r, const config_t *file)
{
    char host[256] = "";

    if (config_lookup(file, "member"))
        return;
    gethostname(host, sizeof host - 1);
    if (parse_name_valid(host))
        strcpy(r->config->member, host);
    else
        config_error(r, NULL, "member: is missing, and the host name \"%s\" cannot be used instead", host);
}

/* Finds options that depend on another option that is not set. */
static void check_dependencies(struct config_reader *r, const config_t *file)
{
    static const char *const names[][2] = {{"health_text", "health_url"},
                                           {"health_timeout", "health_url"},
                                           {"health_ca", "health_url"},
                                           {"ignore_lines", "files"},
                                           {"require_match", "files"}};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++)
        if (config_lookup(file, names[i][0]) && !config_lookup(file, names[i][1]))
            config_error(r, config_lookup(file, names[i][0]), "%s: has no effect without %s", names[i][0],
                         names[i][1]);
}

/* A missing file may be created later, or exist only on other hosts. */
static void check_file(struct config_reader *r, const config_setting_t *given, const char *path)
{
    glob_t found = {0};
    bool exists =
        access(path, F_OK) == 0 || (drift_is_pattern(path) && glob(path, GLOB_NOSORT, NULL, &found) == 0);

    globfree(&found);
    if (exists)
        return;
    if (path[strlen(path) - 1] == ' ')
        config_error_nonfatal(r, given, "files: \"%s\" ends with a space: there is no such file", path);
    else
        config_warn(r, given, "files: %s \"%s\" on this host",
                    drift_is_pattern(path) ? "nothing matches" : "there is no", path);
}

/* All paths and their digests must fit into one published line. */
static void check_files(struct config_reader *r, const config_t *file)
{
    const struct config_list *files = &r->config->files;
    size_t length = 0;

    for (size_t i = 0; i < files->count; i++) {
        length += strlen(files->text[i]) + DRIFT_ENTRY_OVERHEAD;
        if (r->verify)
            check_file(r, config_lookup(file, "files"), files->text[i]);
    }
    if (length > DRIFT_DIGEST_MAX)
        config_error(r, config_lookup(file, "files"),
                     "files: their paths are too long: %zu characters in total, but only %zu fit",
                     length - files->count * DRIFT_ENTRY_OVERHEAD,
                     DRIFT_DIGEST_MAX - files->count * DRIFT_ENTRY_OVERHEAD);
}

static const char *first_remote(const struct config *c)
{
    struct access_endpoint endpoint;

    for (size_t i = 0; i < c->endpoint_count; i++)
        if (access_endpoint_parse(c->endpoints[i], &endpoint) == ACCESS_OK &&
            access_endpoint_remote(&endpoint))
            return c->endpoints[i];
    return NULL;
}

const char *config_unencrypted_endpoint(const struct config *config)
{
    return config->tls ? NULL : first_remote(config);
}

const char *config_controller_endpoint(const struct config *config)
{
    return config->controller_endpoint[0] ? config->controller_endpoint : config->endpoints[0];
}

bool config_promotes_with(const struct config *config, const char *name)
{
    char tail[CONFIG_PATH_MAX];
    size_t length = strlen(config->promote), wanted = (size_t)snprintf(tail, sizeof tail, "/hooks/%s", name);

    return length >= wanted && strcmp(config->promote + length - wanted, tail) == 0;
}

bool config_wants_watchdog(const struct config *config)
{
    return strcmp(config->watchdog, "automatic") == 0 || config_needs_watchdog(config);
}

bool config_needs_watchdog(const struct config *config)
{
    return strcmp(config->watchdog, "required") == 0;
}

void config_tls(const struct config *config, struct access_tls *ret_tls)
{
    *ret_tls = (struct access_tls){};
    strcpy(ret_tls->ca, config->tls_ca);
    strcpy(ret_tls->cert, config->tls_cert);
    strcpy(ret_tls->key, config->tls_key);
}

/* Is the option absent or ""? A refused value does not count: it was already reported. */
static bool is_unset(const config_t *file, const char *name)
{
    const char *text = NULL;

    return !config_lookup(file, name) ||
           (config_lookup_string(file, name, &text) == CONFIG_TRUE && text[0] == '\0');
}

/* A socket path may contain almost any character, so it can hide a second endpoint. */
static void check_sockets(struct config_reader *r, const config_t *file)
{
    const struct config *c = r->config;
    struct access_endpoint endpoint;

    for (size_t i = 0; i < c->endpoint_count && r->verify; i++)
        if (access_endpoint_parse(c->endpoints[i], &endpoint) == ACCESS_OK &&
            strpbrk(endpoint.socket, ",; ") && access(endpoint.socket, F_OK) < 0)
            config_error_nonfatal(
                r, config_lookup(file, "endpoints"),
                "endpoints: \"%s\" seems to be more than one: put each in its own quotes, with "
                "commas between them",
                c->endpoints[i]);
}

/* Only a local socket can authenticate by OS user. Other endpoints need a password. */
static void check_password(struct config_reader *r, const config_t *file)
{
    const struct config *c = r->config;
    struct access_endpoint endpoint;

    for (size_t i = 0; i < c->endpoint_count && is_unset(file, "password_file"); i++) {
        if (access_endpoint_parse(c->endpoints[i], &endpoint) != ACCESS_OK || endpoint.socket[0])
            continue;
        config_error(r, config_lookup(file, "endpoints"),
                     "endpoints: \"%s\" is reached over TCP, but there is no password_file: unix_socket "
                     "authentication works on a local socket only",
                     c->endpoints[i]);
        return;
    }
}

static void check_tls(struct config_reader *r, const config_t *file)
{
    const struct config *c = r->config;
    const char *remote = first_remote(c);

    if (!c->tls && c->tls_ca[0])
        config_error(r, config_lookup(file, "tls"),
                     "tls: is false although tls_ca is set: remove one of them");
    if (c->tls && remote && is_unset(file, "tls_ca"))
        config_error(r, config_lookup(file, "endpoints"),
                     "endpoints: \"%s\" is on another host, but there is no tls_ca to verify it; to "
                     "connect without encryption, write tls = false",
                     remote);
    if ((c->tls_cert[0] != '\0') != (c->tls_key[0] != '\0'))
        config_error(r, config_lookup(file, c->tls_cert[0] ? "tls_cert" : "tls_key"),
                     "tls_cert and tls_key: only one of them is given");
    if (c->tls_cert[0] && !c->tls_ca[0])
        config_error(r, config_lookup(file, "tls_cert"), "tls_cert: has no effect without tls_ca");
}

/* A valid certificate and a valid key may not match, for example if only one was renewed. */
static void check_pair(struct config_reader *r, const config_setting_t *given, const char *cert,
                       const char *key)
{
    if (r->verify && cert[0] && key[0] && !pem_key_matches(cert, key))
        config_error_nonfatal(r, given, "%s: %s is not the key of %s", config_setting_name(given), key, cert);
}

static void check_http(struct config_reader *r, const config_t *file)
{
    const struct config *c = r->config;
    struct sockaddr_storage address;
    socklen_t size;

    if (c->http_listen[0] && parse_socket_address(c->http_listen, &address, &size) < 0)
        config_error(r, config_lookup(file, "http_listen"),
                     "http_listen: \"%s\" is not a numeric address with a port, like \"127.0.0.1:8008\" "
                     "or \"[::1]:8008\"",
                     c->http_listen);
    if (redirect_check(c->http_redirect) < 0)
        config_error(
            r, config_lookup(file, "http_redirect"),
            "http_redirect: \"%s\" is not an http:// or https:// URL with {address} and {port} in it",
            c->http_redirect);
    if (strstr(c->address, "//"))
        config_error_nonfatal(
            r, config_lookup(file, "address"),
            "address: \"%s\" is a URL: write the host alone, and its port as controller_port", c->address);
    if ((c->http_tls_cert[0] != '\0') != (c->http_tls_key[0] != '\0'))
        config_error(r, config_lookup(file, c->http_tls_cert[0] ? "http_tls_cert" : "http_tls_key"),
                     "http_tls_cert and http_tls_key: only one of them is given");
    if (c->http_tls_cert[0] && !c->http_listen[0])
        config_error(r, config_lookup(file, "http_tls_cert"),
                     "http_tls_cert: has no effect without http_listen");
}

static void check_pairs(struct config_reader *r, const config_t *file)
{
    const struct config *c = r->config;

    check_pair(r, config_lookup(file, "tls_key"), c->tls_cert, c->tls_key);
    check_pair(r, config_lookup(file, "http_tls_key"), c->http_tls_cert, c->http_tls_key);
}

void config_check(struct config_reader *r, const config_t *file)
{
    struct config *c = r->config;

    set_shipped_hooks(r, file);
    check_rows(r, file);
    check_choices(r, file);
    check_standalone(r, file);
    check_member(r, file);
    check_dependencies(r, file);
    check_files(r, file);
    check_sockets(r, file);
    check_password(r, file);
    check_tls(r, file);
    check_http(r, file);
    check_pairs(r, file);
    if (!r->errors->timing_invalid) {
        check_timing(r, file);
        check_watchdog(r, file);
    }
    config_adapt_to_host(c);
    if (c->state_dir[0] == '\0')
        snprintf(c->state_dir, sizeof c->state_dir, "/var/lib/galera-lease/%s", c->name);
    if (c->run_dir[0] == '\0')
        snprintf(c->run_dir, sizeof c->run_dir, "/run/galera-lease/%s", c->name);
}
