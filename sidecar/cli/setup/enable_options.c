#include "cli/setup/enable_options.h"

#include <stdio.h>
#include <string.h>

#include "cli/setup/admin.h"
#include "cli/setup/ca_file.h"
#include "cli/setup/config_edit.h"
#include "cli/setup/setup.h"
#include "config/options.h"
#include "config/reader.h"
#include "config/running.h"
#include "config/text.h"
#include "database/blocking/cluster.h"
#include "database/schema/login.h"
#include "util/address.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/wordlist.h"

#define UNCHANGED "Nothing was changed"

static bool is_refused_hook(const char *path, char ret_reason[CONFIG_MESSAGE_SIZE])
{
    int verdict = hook_verify(path, ret_reason, CONFIG_MESSAGE_SIZE);

    return verdict == HOOK_VERDICT_REFUSED || verdict == HOOK_VERDICT_NO_PROGRAM;
}

/*
 * Would a pgrep -f or pkill -f in @line match enable itself? Its pattern is in our command line, and in
 * sudo's.
 */
static bool would_match_enable(const char *line)
{
    const char *call = line ? strstr(line, "pgrep ") ?: strstr(line, "pkill ") : NULL;

    return call && (wordlist_has(call, "-f") || wordlist_has(call, "--full")) && !wordlist_has(call, "-x") &&
           !strpbrk(call, "^[");
}

static const char *find_scripts_problem(const struct cli_options *o)
{
    const char *const *s = o->scripts;

    for (enum script_option i = 0; i < SCRIPT_OPTIONS; i++)
        if (s[i] && !s[i][strspn(s[i], " ")])
            return "--promote, --demote, --check, --fence, --pid-file and --run-as must not be empty";
    for (enum script_option i = 0; i < SCRIPT_COMMANDS; i++)
        if (would_match_enable(s[i]))
            return "pgrep -f and pkill -f would also find this enable: begin the pattern with ^, or use -x "
                   "NAME";
    if (s[SCRIPT_RUN_AS] && !s[SCRIPT_PROMOTE] && !o->command)
        return "--run-as is for --promote and --command. A unit has User=";
    if (!s[SCRIPT_PROMOTE])
        return s[SCRIPT_DEMOTE] || s[SCRIPT_CHECK] || s[SCRIPT_FENCE] || s[SCRIPT_PID_FILE] || o->untracked
                   ? "--demote, --check, --fence, --pid-file and --untracked need --promote"
                   : NULL;
    if (o->units[0] || o->command || o->excluded_units[0])
        return "--unit, --command or --promote: give one of them";
    if (!o->config_path[0])
        return "--promote needs a name for the lease: add --lease NAME";
    if (!s[SCRIPT_DEMOTE])
        return "--promote needs --demote, the command that stops the controller";
    if (!s[SCRIPT_PID_FILE] && !s[SCRIPT_CHECK])
        return "--promote needs --pid-file or --check, to find a copy that galera-lease did not start";
    if (s[SCRIPT_PID_FILE] && s[SCRIPT_PID_FILE][0] != '/')
        return "--pid-file needs an absolute path";
    if (o->untracked && !s[SCRIPT_FENCE])
        return "--untracked needs --fence: our fence kills only the processes that it tracks";
    return NULL;
}

/*
 * Checks the value of a flag early. The configuration parser would refuse it, too, but its message would name
 * a line in a file that does not exist yet.
 */
static bool is_unfit_text(const char *flag, const char *option, const char *text,
                          char ret[CONFIG_MESSAGE_SIZE])
{
    size_t max = option_find(option)->size - 1;

    if (!text || (config_is_printable(text) && strlen(text) <= max))
        return false;
    snprintf(ret, CONFIG_MESSAGE_SIZE, "--%s %s: give one line of at most %zu printable ASCII characters%s",
             flag,
             strpbrk(text, "\r\n") ? "has a line break"
             : strlen(text) > max  ? "is too long"
                                   : "has a special character",
             max, strstr(option, "_command") ? ", or put the commands into a script" : "");
    return true;
}

static bool has_unfit_text(const struct cli_options *o, char ret[CONFIG_MESSAGE_SIZE])
{
    for (enum script_option i = 0; i < SCRIPT_OPTIONS; i++)
        if (is_unfit_text(script_options[i].flag, script_options[i].name, o->scripts[i], ret))
            return true;
    return is_unfit_text("command", "controller_command", o->command, ret) ||
           is_unfit_text("extra-hooks", "extra_hooks", o->extra_hooks, ret);
}

int enable_options_verify_usage(const struct cli_options *o)
{
    const char *problem = NULL;
    char reason[CONFIG_MESSAGE_SIZE];

    if (find_scripts_problem(o))
        problem = find_scripts_problem(o);
    else if (o->units[0] && o->command)
        problem = "--unit or --command: give one of them";
    else if (o->command && (o->excluded_units[0] || o->accept_risk))
        problem = "--exclude-unit and --accept-risk are for units, not for --command";
    else if (o->recycles && o->scripts[SCRIPT_PROMOTE])
        problem = "--recycles is for --unit and --command";
    else if (o->extra_hooks && o->extra_hooks[0] != '/')
        problem = "--extra-hooks needs an absolute path";
    else if (has_unfit_text(o, reason) || (o->extra_hooks && is_refused_hook(o->extra_hooks, reason)))
        problem = reason;
    else if (o->tls_ca && o->no_tls)
        problem = "--tls-ca or --no-tls: give one of them";
    else if (o->tls_fingerprint && o->no_tls)
        problem = "--tls-fingerprint or --no-tls: give one of them";
    else if (o->tls_fingerprint && !endpoint_fingerprint_ok(o->tls_fingerprint))
        problem = "--tls-fingerprint " ENDPOINT_FINGERPRINT_RULE;
    else if (o->experimental_pxc && o->no_tls)
        problem = "--no-tls is refused on Percona XtraDB Cluster: its login would give the password to a "
                  "fake server";
    else if (o->config_path[0] == '\0' && !o->units[0] && !o->command && !o->tracked_units[0])
        problem = "/etc/galera-lease has no configuration, or several (then give --lease NAME).\n"
                  "On the first host name the controller: galera-lease enable --unit NAME.service\n"
                  "To move only an address: galera-lease enable --floating-ip ADDRESS --track-unit NAME\n"
                  "If another host has been enabled, copy its configuration first: scp -rp "
                  "HOST:/etc/galera-lease /etc/";
    WORDLIST_FOREACH (unit, o->excluded_units)
        if (wordlist_has(o->units, unit.word))
            problem = "--unit and --exclude-unit name the same unit";
    if (problem)
        fprintf(stderr, "galera-lease enable: %s\n", problem);
    return problem ? CLI_USAGE : CLI_OK;
}

static int refuse_other_controller(const struct config *c, const char *key, const char *configured,
                                   const char *option, const char *given)
{
    fprintf(stderr,
            "%s: controller_%s = \"%s\", not \"%s\": change it there on every host, or leave out --%s. "
            "Nothing was changed\n",
            c->file, key, configured, given, option);
    return CLI_USAGE;
}

static int refuse_other_setting(const struct config *c, const char *option, const char *setting)
{
    fprintf(stderr,
            "%s: --%s does not change this file: %s in it, on every host, or leave the option out. Nothing "
            "was changed\n",
            c->file, option, setting);
    return CLI_USAGE;
}

/* Is @text a configured endpoint? With own_node_first a local address counts, as the socket replaces it. */
static bool has_endpoint(const struct config *c, const char *text)
{
    struct endpoint given, listed;

    if (endpoint_parse(text, &given) != ENDPOINT_OK)
        return false;
    for (size_t i = 0; i < c->endpoint_count; i++)
        if (endpoint_parse(c->endpoints[i], &listed) == ENDPOINT_OK &&
            strcmp(given.socket, listed.socket) == 0 && strcmp(given.host, listed.host) == 0 &&
            given.port == listed.port)
            return true;
    return c->own_node_first && !given.socket[0] && address_is_local(given.host);
}

static int match_controller(const struct cli_options *o, const struct config *c, const struct units *units)
{
    if (o->command && strcmp(o->command, c->controller_command) != 0)
        return refuse_other_controller(c, "command", c->controller_command, "command", o->command);
    for (enum script_option i = 0; i < SCRIPT_OPTIONS; i++)
        if (o->scripts[i] && strcmp(o->scripts[i], scripts_value(&c->scripts, i)) != 0)
            return refuse_other_setting(c, script_options[i].flag,
                                        FORMAT(64, "set %s", script_options[i].name));
    if (o->untracked && !c->controller_untracked)
        return refuse_other_setting(c, "untracked", "set controller_untracked = true");
    if (o->recycles && !c->controller_recycles)
        return refuse_other_setting(c, "recycles", "set controller_recycles = true");
    WORDLIST_FOREACH (unit, o->units)
        if (!unit_set_find(&units->set, unit.word))
            return refuse_other_controller(c, "unit", c->controller_unit, "unit", unit.word);
    WORDLIST_FOREACH (unit, o->excluded_units)
        if (!unit_name_is_listed(c->controller_exclude, unit.word))
            return refuse_other_controller(c, "exclude", c->controller_exclude, "exclude-unit", unit.word);
    WORDLIST_FOREACH (unit, o->tracked_units)
        if (!unit_name_is_listed(c->track_unit, unit.word))
            return refuse_other_setting(c, "track-unit", "add that unit to track_unit");
    if (o->accept_risk && !c->controller_accept_risk)
        return refuse_other_setting(c, "accept-risk", "set controller_accept_risk = true");
    return CLI_OK;
}

static int match_database(const struct cli_options *o, const struct config *c)
{
    if (o->experimental_pxc && !c->experimental_pxc)
        return refuse_other_setting(c, "experimental-pxc", "set experimental_pxc = true");
    if (o->tls_fingerprint && strcasecmp(o->tls_fingerprint, c->tls_fingerprint) != 0)
        return refuse_other_setting(c, "tls-fingerprint", "set tls_fingerprint");
    if (o->no_tls && c->tls)
        return refuse_other_setting(c, "no-tls", "set tls = false");
    if (o->tls_ca && !(c->tls && ca_file_same(o->tls_ca, c->tls_ca)))
        return refuse_other_setting(c, "tls-ca", "set tls_ca to a file with these certificates");
    return CLI_OK;
}

int enable_options_match_config(const struct cli_options *o, const struct config *c,
                                const struct units *units)
{
    int r = match_controller(o, c, units);

    return r != CLI_OK ? r : match_database(o, c);
}

static int run_init(void *context)
{
    return verb_init_previewed(context);
}

static bool needs_init(const struct cli_options *o, const struct config *c, struct blocking *db)
{
    struct setup_logins logins = setup_compare_logins(db, c->user, c->password_file);
    char accepted[WORKER_CLUSTER_UUID_SIZE];

    return (o->change_password && (logins.total == 0 || logins.same_password < logins.total)) ||
           (o->accept_cluster && cluster_is_other(db, accepted)) ||
           (o->account_host && login_compare_account(db, c->user, o->account_host, NULL) == LOGIN_NONE);
}

int enable_options_plan_init(struct plan *plan, struct cli_options *o, const struct config *c,
                             struct blocking **ret_admin)
{
    if (!o->socket && !o->user && !o->password_file && !o->account_host && !o->change_password &&
        !o->accept_cluster)
        return CLI_OK;
    int r = admin_open(o, c, ret_admin);

    if (r != CLI_OK)
        return r;
    bool needed = needs_init(o, c, *ret_admin);

    r = session_require_reads(*ret_admin, "cannot tell whether init must run, so nothing was changed");
    if (r != CLI_OK)
        return r;
    if (needed)
        plan_init_schema(plan, run_init, o);
    else
        *ret_admin = blocking_close(*ret_admin);
    return needed ? verb_init_preview(o, c, *ret_admin) : CLI_OK;
}

/* ---------------------------------------------------------------- additions to the configuration */

static void *field_of(const struct enable_config *e, const char *name)
{
    return (char *)e->config + option_find(name)->offset;
}

/* @text: NULL if that edit has failed. */
static void record_edit(struct enable_config *e, const char *name, char *text)
{
    struct config_origin *origin = &e->config->origins[option_find(name) - option_rows];

    if (origin->line == 0) { /* it is no default any more */
        strcpy(origin->file, e->config->file);
        origin->line = 1;
    }
    wordlist_add(e->added, sizeof e->added, name);
    free(e->text);
    e->text = text;
}

/* Appends the entries of @given that the option @name lacks. */
static int extend_list(struct enable_config *e, const char *name, const char *flag,
                       const struct config_list *given)
{
    static struct config_list added;
    const struct option_row *o = option_find(name);
    struct config_list *list = field_of(e, name);

    added.count = 0;
    for (size_t i = 0; i < given->count; i++) {
        const char *text = given->text[i];

        if (config_list_has(list, text))
            continue;
        const char *problem = list->count == o->max ? "is one too many" : config_entry_error(o, list, text);

        if (problem)
            return output_verb_fail(CLI_USAGE, "enable", "%s \"%s\" %s. " UNCHANGED, flag, text, problem);
        strcpy(list->text[list->count++], text);
        strcpy(added.text[added.count++], text);
    }
    if (added.count > 0)
        record_edit(e, name, e->text ? config_edit_append(e->text, name, &added) : NULL);
    return CLI_OK;
}

/* With own_node_first, the configuration has another order than the file. So load the edited text. */
static int extend_endpoints(struct enable_config *e)
{
    static struct config_errors errors;
    static struct config loaded;
    const struct config_list *given = &e->options->endpoints;
    struct config_list *added = &e->new_endpoints;
    struct config *c = e->config;

    for (size_t i = 0; i < given->count; i++)
        if (!has_endpoint(c, given->text[i]) && !config_list_has(added, given->text[i]))
            strcpy(added->text[added->count++], given->text[i]);
    if (added->count == 0)
        return CLI_OK;
    record_edit(e, "endpoints", e->text ? config_edit_append(e->text, "endpoints", added) : NULL);
    if (!e->text || config_edit_load(e->text, c->file, &loaded, &errors) != 0) {
        for (size_t i = 0; i < errors.count; i++)
            fprintf(stderr, "%s\n", errors.list[i]);
        return refuse_other_setting(c, "endpoint",
                                    FORMAT(CONFIG_TEXT_MAX + 32, "add %s to endpoints", added->text[0]));
    }
    memcpy(c->endpoints, loaded.endpoints, sizeof c->endpoints);
    c->endpoint_count = loaded.endpoint_count;
    c->needs_no_node = loaded.needs_no_node;
    return CLI_OK;
}

int enable_config_verify_endpoints(const struct enable_config *e, struct blocking *db)
{
    struct blocking_error error;

    for (size_t i = 0; i < e->new_endpoints.count; i++) {
        if (setup_probe_node(e->config, e->new_endpoints.text[i], blocking_facts(db)->cluster, &error))
            continue;
        session_print_connect_error(BLOCKING_UNREACHABLE, &error);
        return output_verb_fail(CLI_FAILED, "enable",
                                "%s is not added. " UNCHANGED
                                ". If that node is still joining, repeat this later",
                                e->new_endpoints.text[i]);
    }
    return CLI_OK;
}

static void set_extra_hooks(struct enable_config *e)
{
    const char *given = e->options->extra_hooks;

    if (!given || strcmp(given, e->config->extra_hooks) == 0)
        return;
    snprintf(e->config->extra_hooks, sizeof e->config->extra_hooks, "%s", given);
    record_edit(e, "extra_hooks", e->text ? config_edit_add_string(e->text, "extra_hooks", given) : NULL);
}

/* 0 removes the option, because older sidecars refuse it. The times that derive from it change, too. */
static int set_quick_ttl(struct enable_config *e)
{
    static struct config_errors errors;
    static struct config loaded;
    struct config *c = e->config;
    const uint64_t wanted_ns = e->options->quick_ttl_ns;

    if (!e->options->quick_ttl_given || wanted_ns == c->timing.quick_ttl_ns)
        return CLI_OK;
    record_edit(e, "quick_ttl", e->text ? config_edit_remove(e->text, "quick_ttl") : NULL);
    if (e->text && wanted_ns != 0)
        record_edit(e, "quick_ttl", config_edit_add_string(e->text, "quick_ttl", FORMAT_DURATION(wanted_ns)));
    bool is_valid = e->text && config_edit_load(e->text, c->file, &loaded, &errors) == 0;

    for (size_t i = 0; i < errors.count; i++)
        fprintf(stderr, "%s\n", errors.list[i]);
    if (errors.count > 0)
        return output_verb_fail(CLI_USAGE, "enable", "--quick-ttl %s is refused. " UNCHANGED,
                                FORMAT_DURATION(wanted_ns));
    if (!is_valid || loaded.timing.quick_ttl_ns != wanted_ns)
        return refuse_other_setting(c, "quick-ttl", "change quick_ttl");
    c->timing = loaded.timing;
    return CLI_OK;
}

static bool text_gives_config(const char *text, const struct config *wanted, struct config_errors *errors)
{
    static struct config loaded;
    bool same = config_edit_load(text, wanted->file, &loaded, errors) == 0;

    for (size_t i = 0; same && i < option_row_count; i++)
        same =
            config_option_digest(&loaded, &option_rows[i]) == config_option_digest(wanted, &option_rows[i]);
    return same;
}

static int refuse_edit(const struct enable_config *e, const struct config_errors *errors)
{
    const struct config *c = e->config;

    for (size_t i = 0; i < errors->count; i++)
        fprintf(stderr, "%s\n", errors->list[i]);
    output_error("enable cannot add this to %s. " UNCHANGED ". Edit the configuration, and repeat this",
                 c->file);
    WORDLIST_FOREACH (name, e->added) {
        const struct option_row *o = option_find(name.word);
        const struct config_origin *origin = &c->origins[o - option_rows];

        if (o->type == OPTION_ENDPOINTS) {
            fprintf(stderr, "      do: in %s, add the new nodes to endpoints\n", origin->file);
            continue;
        }
        fprintf(stderr, "      do: in %s, write: ", origin->file);
        if (option_is_text_list(o))
            config_edit_print_list(stderr, o->name, field_of(e, o->name));
        else if (o->type == OPTION_DURATION)
            config_edit_print_string(stderr, o->name, FORMAT_DURATION(*(uint64_t *)field_of(e, o->name)));
        else
            config_edit_print_string(stderr, o->name, field_of(e, o->name));
    }
    return CLI_USAGE;
}

int enable_config_edit(struct enable_config *e)
{
    static char text[CONFIG_FILE_SIZE_MAX + 1];
    static struct config_errors errors;
    const struct cli_options *o = e->options;
    const struct config *c = e->config;

    e->text = fsio_read(c->file, text, sizeof text, NULL) == 0 ? strdup(text) : NULL;
    int r = extend_endpoints(e);

    if (r == CLI_OK)
        r = extend_list(e, "sync", "--sync", &o->sync);
    if (r == CLI_OK)
        r = extend_list(e, "sync_exclude", "--sync-exclude", &o->sync_exclude);
    if (r == CLI_OK)
        r = extend_list(e, "floating_ip", "--floating-ip", &o->floating_ip);
    if (r == CLI_OK)
        r = extend_list(e, "neighbours", "--neighbour", &o->neighbours);
    set_extra_hooks(e);
    if (r == CLI_OK)
        r = set_quick_ttl(e);
    if (r != CLI_OK || !e->added[0])
        return r;
    if (c->sync.count == 0 && o->sync_exclude.count > 0)
        return output_verb_fail(CLI_USAGE, "enable", "--sync-exclude has no effect without --sync");
    if (c->floating_ip.count == 0 && o->neighbours.count > 0)
        return output_verb_fail(CLI_USAGE, "enable", "--neighbour has no effect without --floating-ip");
    return e->text && text_gives_config(e->text, c, &errors) ? CLI_OK : refuse_edit(e, &errors);
}

static int save_config(void *context)
{
    const struct enable_config *e = context;
    int r = config_edit_save(e->config->file, e->text);

    return r < 0 ? output_fail(CLI_FAILED, "%s cannot be written: %s", e->config->file, strerror(-r))
                 : CLI_OK;
}

void enable_config_plan(struct plan *plan, struct enable_config *e)
{
    if (e->added[0]) {
        plan_call(plan, save_config, e, "%s %s: %s",
                  wordlist_has(e->added, "quick_ttl") ? "change in" : "add to", e->config->file, e->added);
        plan_set_progress(plan, "adding the options to the configuration");
    }
}
