#include "config/config.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "config/reader.h"
#include "controller/systemd/unit_name.h"
#include "database/blocking/blocking.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/wordlist.h"

#define FIRST_LISTED_PRIORITY 2000

static void store_setting(struct config_reader *r, const config_setting_t *s)
{
    const struct option_row *o = option_find(config_setting_name(s));
    struct config_line at = config_location(r, s);
    size_t errors_before = r->errors->count;

    if (!o) {
        config_error(r, s, config_setting_name(s), "there is no such option");
        return;
    }
    if (o->type == OPTION_WEBHOOKS)
        config_store_webhooks(r, s);
    else
        config_store_value(r, o, s);
    if (r->errors->count == errors_before) {
        struct config_origin *origin = &r->config->origins[o - option_rows];

        snprintf(origin->file, sizeof origin->file, "%s", at.file ? at.file : r->path);
        origin->line = (unsigned)at.line;
    }
}

/* Leaves @ns alone if the file has no such duration. Errors are reported later. */
static void peek_duration(struct config_reader *r, const char *name, uint64_t *ns)
{
    const config_setting_t *given = config_find_setting(r, name);

    if (given && config_setting_type(given) == CONFIG_TYPE_STRING)
        parse_duration_ns(config_setting_get_string(given), ns);
}

void config_set_fixed_defaults(struct config *c)
{
    struct config_reader r = {.config = c, .base = c}; /* a default gives no message */

    OPTION_FOREACH (o)
        config_store_default(&r, o);
}

static void set_defaults(struct config_reader *r)
{
    struct lease_timing *t = &r->config->timing;

    config_set_fixed_defaults(r->config);
    /* Set the defaults for the ttl first. The times in the file then override them. */
    peek_duration(r, "ttl", &t->ttl_ns);
    peek_duration(r, "quick_ttl", &t->quick_ttl_ns);
    config_get_default_timing(r, t, t);
}

static void set_default_directories(struct config *c)
{
    if (c->state_dir[0] == '\0')
        snprintf(c->state_dir, sizeof c->state_dir, "/var/lib/galera-lease/%s", c->name);
    if (c->run_dir[0] == '\0')
        snprintf(c->run_dir, sizeof c->run_dir, CONFIG_RUN_DIRS "%s", c->name);
}

/* Parses the text with libconfig; false on error. */
static bool parse(struct config_reader *r)
{
    config_t *file = &r->file;

    if (config_text_read(r) != 0)
        return false;
    if (config_read_string(file, r->text.text) == CONFIG_TRUE)
        return true;
    struct config_line at = config_text_locate_line(&r->text, config_error_line(file));

    if (starts_with(config_error_text(file), "syntax error"))
        config_report(r, CONFIG_ERROR, at, "syntax error in or before this line; check quotes and brackets%s",
                      CONFIG_SHOWN_LINE(at));
    else
        config_report(r, CONFIG_ERROR, at, "%s", config_error_text(file));
    return false;
}

/*
 * Like memset() to 0, but writes only the blocks that are not 0 yet. Most of a configuration is unused list
 * space, and a page that is never written takes no memory.
 */
static void clear_sparsely(struct config *c)
{
    static const char zeros[512];

    for (size_t at = 0; at < sizeof *c; at += sizeof zeros) {
        size_t size = min_u64(sizeof zeros, sizeof *c - at);

        if (memcmp((char *)c + at, zeros, size) != 0)
            memset((char *)c + at, 0, size);
    }
}

int config_load_into_zeros(const char *path, config_verify_hook_fn verify, bool may_lack_controller,
                           struct config *ret, struct config_errors *errors)
{
    _cleanup_(config_errors_deinit) struct config_errors unwanted = {};
    struct config_reader r = {.path = path,
                              .config = ret,
                              .base = ret,
                              .errors = errors ?: &unwanted,
                              .verify_hook = verify,
                              .is_for_command = may_lack_controller && verify};

    snprintf(ret->file, sizeof ret->file, "%s", path);
    config_errors_deinit(r.errors);
    config_init(&r.file);
    if (parse(&r)) {
        const config_setting_t *root = config_root_setting(&r.file);

        set_defaults(&r);
        for (int i = 0; i < config_setting_length(root); i++)
            store_setting(&r, config_setting_get_elem(root, (unsigned)i));
        r.may_lack_controller = may_lack_controller || ret->command_user[0];
        config_complete_and_check(&r);
        set_default_directories(ret);
        config_adapt_to_host(ret); /* it reads run_dir */
    } else {
        r.errors->timing_invalid = true;
    }
    config_destroy(&r.file);
    config_text_deinit(&r.text);
    return r.errors->count > 0;
}

int config_load(const char *path, config_verify_hook_fn verify, struct config *ret,
                struct config_errors *errors)
{
    clear_sparsely(ret);
    return config_load_into_zeros(path, verify, false, ret, errors);
}

int config_load_any(const char *path, config_verify_hook_fn verify, struct config *ret,
                    struct config_errors *errors)
{
    clear_sparsely(ret);
    return config_load_into_zeros(path, verify, true, ret, errors);
}

bool config_is_for_run(const char *path)
{
    struct stat st;

    if (stat(path, &st) < 0 || !S_ISREG(st.st_mode)) /* a pipe cannot be read again */
        return false;
    _cleanup_(freep) struct config *c = calloc(1, sizeof *c);

    return c && config_load_any(path, NULL, c, NULL) == 0 && config_driver(c)->starts_once;
}

uint32_t config_listed_priority(const struct config_list *prefer, const char *member)
{
    for (uint32_t i = 0; i < prefer->count; i++)
        if (strcmp(prefer->text[i], member) == 0)
            return FIRST_LISTED_PRIORITY - i;
    return 0;
}

uint32_t config_priority(const struct config *c)
{
    uint32_t listed = config_listed_priority(&c->prefer, c->member);

    return listed != 0 && c->priority != 0 ? listed : (uint32_t)c->priority;
}

struct lease_settings config_lease_settings(const struct config *c)
{
    return (struct lease_settings){.priority = config_priority(c),
                                   .max_restarts = (uint32_t)c->max_restarts,
                                   .max_check_failures = (uint32_t)c->max_check_failures,
                                   .restart_window_ns = c->restart_window_ns,
                                   .start_timeout_ns = c->start_timeout_ns,
                                   .stop_timeout_ns = c->stop_timeout_ns,
                                   .stall_timeout_ns = c->stall_timeout_ns,
                                   .syncs = c->sync.count > 0,
                                   .has_health_url = c->health_url[0] != '\0',
                                   .address_only = config_is_address_only(c),
                                   .require_match = c->require_match};
}

const char *config_libexec_dir(const struct config *c)
{
    return c->libexec_dir[0] ? c->libexec_dir : GALERA_LEASE_LIBEXECDIR;
}

const char *config_sync_key_file(const struct config *c, char ret[2 * CONFIG_PATH_MAX])
{
    const char *slash = strrchr(c->file, '/');

    if (c->sync_key_file[0])
        return strcpy(ret, c->sync_key_file);
    snprintf(ret, 2 * (size_t)CONFIG_PATH_MAX, "%.*s%s.key", slash ? (int)(slash + 1 - c->file) : 0, c->file,
             c->name);
    return ret;
}

const char *config_first_remote_endpoint(const struct config *c)
{
    struct endpoint endpoint;

    for (size_t i = 0; i < c->endpoint_count; i++)
        if (endpoint_parse(c->endpoints[i], &endpoint) == ENDPOINT_OK && endpoint_is_remote(&endpoint))
            return c->endpoints[i];
    return NULL;
}

const char *config_unencrypted_endpoint(const struct config *config)
{
    return config->tls ? NULL : config_first_remote_endpoint(config);
}

bool config_says_any_node(const struct config *config)
{
    return strcmp(config->controller_endpoint, "any") == 0 && !config_has_endpoint(config, "any");
}

const char *config_controller_endpoint(const struct config *config)
{
    return config->controller_endpoint[0] ? config->controller_endpoint : config->endpoints[0];
}

const struct driver *config_driver(const struct config *config)
{
    return &driver_rows[config->driver];
}

bool config_has_own_check(const struct config *c)
{
    return c->scripts.check_command[0] || (c->check[0] && !c->is_shipped[SCRIPT_CHECK]);
}

bool config_has_own_fence(const struct config *c)
{
    return c->scripts.fence_command[0] || (c->fence[0] && !c->is_shipped[SCRIPT_FENCE]);
}

uint32_t config_fence_digest(const struct config *c)
{
    const char *const texts[] = {c->check, c->fence, c->scripts.check_command, c->scripts.fence_command};
    uint64_t hash = HASH_INIT + c->timing.kill_budget_ns;

    for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
        hash = hash_bytes(hash, texts[i], strlen(texts[i]) + 1);
    return (uint32_t)(hash % UINT32_MAX) + 1;
}

struct hook_scripts config_user_commands(const struct config *c)
{
    struct hook_scripts s = c->scripts;

    s.is_command = c->driver == DRIVER_COMMAND && !fsio_exists(FSIO_PATH(c->state_dir, "process.conf"));
    if (s.is_command)
        snprintf(s.promote_command, sizeof s.promote_command, "%s", c->controller_command);
    return s;
}

bool config_has_timer(const struct config *config)
{
    WORDLIST_FOREACH (unit, config->controller_unit)
        if (unit_name_has_type(unit.word, "timer"))
            return true;
    return false;
}

bool config_is_address_only(const struct config *config)
{
    return config_driver(config)->address_only;
}

bool config_enables_watchdog(const struct config *config)
{
    return strcmp(config->watchdog, "automatic") == 0 || config_requires_watchdog(config);
}

bool config_requires_watchdog(const struct config *config)
{
    return strcmp(config->watchdog, "required") == 0;
}

void config_get_tls(const struct config *config, struct endpoint_tls *ret_tls)
{
    *ret_tls = (struct endpoint_tls){.by_password = config->tls_by_password, .is_off = !config->tls};
    strcpy(ret_tls->fingerprint, config->tls_fingerprint);
    strcpy(ret_tls->proof_for, config->tls_proof_for);
    strcpy(ret_tls->ca, config->tls_ca);
    strcpy(ret_tls->cert, config->tls_cert);
    strcpy(ret_tls->key, config->tls_key);
}

bool config_lacks_proof_account(const struct config *config)
{
    return config->tls_by_password && config_first_remote_endpoint(config) &&
           strcmp(config->tls_proof_for, config->user) != 0;
}

void config_get_connection(const struct config *c, const char *only_endpoint, struct blocking_config *ret)
{
    *ret = (struct blocking_config){.user = c->user,
                                    .lease = c->name,
                                    .member = c->member,
                                    .run_dir = c->run_dir,
                                    .require_lease_support = true,
                                    .standalone = c->standalone,
                                    .experimental_pxc = c->experimental_pxc};
    config_get_tls(c, &ret->tls);
    for (size_t i = 0; i < c->endpoint_count; i++)
        if (endpoint_parse(c->endpoints[i], &ret->endpoints[ret->endpoint_count]) == ENDPOINT_OK)
            ret->endpoint_count++;
    ret->local_socket = endpoint_first_socket(ret->endpoints, ret->endpoint_count);
    if (only_endpoint)
        ret->endpoint_count = endpoint_parse(only_endpoint, &ret->endpoints[0]) == ENDPOINT_OK;
}

bool config_has_default_run_dir(const struct config *c)
{
    return starts_with(c->run_dir, CONFIG_RUN_DIRS) &&
           strcmp(c->run_dir + strlen(CONFIG_RUN_DIRS), c->name) == 0;
}

void config_set_sidecar_advice(const struct config *c)
{
    if (config_has_default_run_dir(c))
        advice_set_lease(c->name);
    else
        advice_set_config(c->file);
}

void config_follow(const struct config *c, struct blocking *db)
{
    blocking_follow(db, c->name, c->run_dir, lease_timing_heartbeat_ns(&c->timing),
                    lease_timing_slowest_renew_ns(&c->timing));
}

static const char *const login_options[] = {
    "user",          "password_file", "standalone", "experimental_pxc", "tls",    "tls_by_password",
    "tls_proof_for", "tls_ca",        "tls_cert",   "tls_fingerprint",  "tls_key"};

bool config_logs_in_alike(const struct config *a, const struct config *b)
{
    for (size_t i = 0; i < ARRAY_SIZE(login_options); i++) {
        const struct option_row *o = option_find(login_options[i]);

        if (strncmp((const char *)a + o->offset, (const char *)b + o->offset, o->size) != 0)
            return false;
    }
    return true;
}

void config_copy_login(struct config *to, const struct config *from)
{
    for (size_t i = 0; i < ARRAY_SIZE(login_options); i++) {
        const struct option_row *o = option_find(login_options[i]);

        memcpy(config_field(to, o), (const char *)from + o->offset, o->size);
    }
    memcpy(to->endpoints, from->endpoints, sizeof to->endpoints);
    to->endpoint_count = from->endpoint_count;
}

bool config_may_have_jobs(const struct config *c)
{
    return config_driver(c)->starts_once || config_has_timer(c) || !c->file[0];
}

struct hook_facts config_hook_facts(const struct config *c)
{
    static const uint8_t no_nonce[LEASE_NONCE_SIZE];

    return (struct hook_facts){.lease = c->name,
                               .member = c->member,
                               .role = "",
                               .reason = "",
                               .previous = "",
                               .run_dir = c->run_dir,
                               .state_dir = c->state_dir,
                               .libexec_dir = config_libexec_dir(c),
                               .promote_cgroup = "",
                               .unit = c->controller_unit,
                               .scripts = &c->scripts,
                               .nonce = no_nonce};
}
