#include "cli/setup/enable_options.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/database_error.h"
#include "cli/print_config.h"
#include "cli/setup/admin.h"
#include "cli/setup/ca_file.h"
#include "cli/setup/config_edit.h"
#include "cli/setup/dba.h"
#include "cli/setup/setup.h"
#include "cli/setup/unreached.h"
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

static bool is_refused_hook(const char *path, struct problem *ret)
{
    int verdict = hook_verify(path, ret->text, sizeof ret->text);

    return verdict == HOOK_VERDICT_REFUSED || verdict == HOOK_VERDICT_NO_PROGRAM;
}

/*
 * Would a pgrep -f or pkill -f in @line match enable itself? Its pattern is in our command line, and in
 * sudo's.
 */
static bool would_match_enable(const char *line)
{
    const char *call = strstr(line, "pgrep ") ?: strstr(line, "pkill ");

    return call && (wordlist_has(call, "-f") || wordlist_has(call, "--full")) && !wordlist_has(call, "-x") &&
           !strpbrk(call, "^[");
}

/* The flag's last argument; NULL: it was not given. */
static const char *text_of(const struct cli_options *o, const struct option_row *option)
{
    return o->given_texts[option - option_rows];
}

bool enable_options_has(const struct cli_options *o, const char *name)
{
    return text_of(o, option_find(name));
}

static const char *find_scripts_problem(const struct cli_options *o)
{
    const struct config *g = o->given;
    const struct hook_scripts *s = &g->scripts;

    for (enum script_option i = 0; i < SCRIPT_COMMANDS; i++)
        if (would_match_enable(scripts_value(s, i)))
            return "pgrep -f and pkill -f would also find this enable: begin the pattern with ^, or use -x "
                   "NAME";
    if (s->run_as[0] && !s->promote_command[0] && !g->controller_command[0])
        return "--run-as is for --promote and --command. A unit has User=";
    if (!s->promote_command[0])
        return s->demote_command[0] || s->check_command[0] || s->fence_command[0] || s->pid_file[0] ||
                       g->controller_untracked
                   ? "--demote, --check, --fence, --pid-file and --untracked need --promote"
                   : NULL;
    if (g->controller_unit[0] || g->controller_command[0] || g->controller_exclude[0])
        return "--unit, --command or --promote: give one of them";
    if (!o->config_path[0])
        return "--promote needs a name for the lease: add --lease NAME";
    if (!s->demote_command[0])
        return "--promote needs --demote, the command that stops the controller";
    if (!s->pid_file[0] && !s->check_command[0])
        return "--promote needs --pid-file or --check, to find a copy that galera-lease did not start";
    if (g->controller_untracked && !s->fence_command[0])
        return "--untracked needs --fence: our fence kills only the processes that it tracks";
    return g->controller_recycles ? "--recycles is for --unit and --command" : NULL;
}

/*
 * The configuration's parser would refuse such a text, too, but its message would name a line in a file that
 * does not exist yet.
 */
static bool is_unfit_text(const struct option_row *o, const char *text, struct problem *ret)
{
    const size_t max = o->size - 1;

    if (!text[strspn(text, " ")])
        problem_set(ret, "--%s must not be empty", o->flag.name);
    else if (o == option_find("tls_ca")) /* this file is copied, so any path will do */
        return false;
    else if (o == option_find("tls_fingerprint") && !endpoint_fingerprint_ok(text))
        problem_set(ret, "--%s " ENDPOINT_FINGERPRINT_RULE, o->flag.name);
    else if (o->type == OPTION_PATH && text[0] != '/')
        problem_set(ret, "--%s needs an absolute path", o->flag.name);
    else if (!config_is_printable(text) || strlen(text) > max)
        problem_set(ret, "--%s %s: give one line of at most %zu printable ASCII characters%s", o->flag.name,
                    strpbrk(text, "\r\n") ? "has a line break"
                    : strlen(text) > max  ? "is too long"
                                          : "has a special character",
                    max, strstr(o->name, "_command") ? ", or put the commands into a script" : "");
    else
        return (o->flags & OPTION_HOOK) && is_refused_hook(text, ret);
    return true;
}

static const char *find_usage_problem(const struct cli_options *o, struct problem *unfit)
{
    const struct config *g = o->given;

    OPTION_FOREACH (option)
        if (text_of(o, option) && option_is_text(option) && is_unfit_text(option, text_of(o, option), unfit))
            return unfit->text;
    WORDLIST_FOREACH (unit, g->controller_exclude)
        if (wordlist_has(g->controller_unit, unit.word))
            return "--unit and --exclude-unit name the same unit";
    if (g->command_user[0] && (cli_names_controller(o) || g->track_unit[0] || g->floating_ip.count > 0))
        return "--for-commands is for a lease without a controller or an address";
    if (g->command_user[0] && !o->config_path[0])
        return "--for-commands needs a name for the lease: add --lease NAME";
    if (g->command_user[0] && dba_has_prepared(o))
        return "--for-commands makes an account of its own, so it needs an administrator's login";
    if (find_scripts_problem(o))
        return find_scripts_problem(o);
    if (g->controller_unit[0] && g->controller_command[0])
        return "--unit or --command: give one of them";
    if (g->controller_command[0] && (g->controller_exclude[0] || g->controller_accept_risk))
        return "--exclude-unit and --accept-risk are for units, not for --command";
    if (g->tls_ca[0] && !g->tls)
        return "--tls-ca or --no-tls: give one of them";
    if (g->tls_fingerprint[0] && !g->tls)
        return "--tls-fingerprint or --no-tls: give one of them";
    if (g->experimental_pxc && !g->tls)
        return "--no-tls is refused on Percona XtraDB Cluster: its login would give the password to a "
               "fake server";
    if (!o->config_path[0] && !cli_describes_lease(o))
        return "/etc/galera-lease has no configuration, or several (then give --lease NAME, or --all).\n"
               "On the first host name the controller: galera-lease enable --unit NAME.service\n"
               "To move only an address: galera-lease enable --floating-ip ADDRESS --track-unit NAME\n"
               "If another host has been enabled, copy its configuration first: scp -rp "
               "HOST:/etc/galera-lease /etc/";
    return NULL;
}

int enable_options_verify_usage(const struct cli_options *o)
{
    struct problem unfit;
    const char *problem = find_usage_problem(o, &unfit);

    if (problem)
        fprintf(stderr, "galera-lease enable: %s\n", problem);
    return problem ? CLI_USAGE : CLI_OK;
}

/* ---------------------------------------------------------------- an existing configuration */

static int refuse_flag(const struct config *c, const struct option_row *o)
{
    fprintf(stderr, "%s: --%s does not change this file, which has ", c->file, o->flag.name);
    print_config_option(stderr, c, o);
    fputc('\n', stderr);
    problem_print_remedy(stderr, "change %s there on every host, or leave out --%s. " UNCHANGED, o->name,
                         o->flag.name);
    return CLI_USAGE;
}

static bool is_same(const struct config *a, const struct config *b, const struct option_row *o)
{
    return config_option_digest(a, o) == config_option_digest(b, o);
}

/* Has the configuration what the flag of @o asks for? */
static bool agrees(const struct config *given, const struct config *c, const struct option_row *o,
                   const struct units *units)
{
    if (o == option_find("tls_ca"))
        return c->tls && ca_file_same(given->tls_ca, c->tls_ca);
    if (o == option_find("tls_fingerprint"))
        return strcasecmp(given->tls_fingerprint, c->tls_fingerprint) == 0;
    if (o->type != OPTION_UNITS)
        return is_same(given, c, o);
    WORDLIST_FOREACH (unit, option_value(given, o))
        if (o == option_find("controller_unit")
                ? !unit_set_find(&units->set, unit.word) /* it knows aliases */
                : !unit_name_is_listed(option_value(c, o), unit.word))
            return false;
    return true;
}

int enable_options_match_config(const struct cli_options *o, const struct config *c,
                                const struct units *units)
{
    OPTION_FOREACH (option)
        if (text_of(o, option) && option->flag.rule == RULE_REFUSE && !agrees(o->given, c, option, units))
            return refuse_flag(c, option);
    return CLI_OK;
}

static int run_init(void *context)
{
    const struct session *s = context;

    return session_run(verb_init_previewed, s->options);
}

void enable_options_plan_schema(struct plan *plan, struct session *s)
{
    plan_init_schema(plan, run_init, s);
}

static bool needs_init(const struct cli_options *o, const struct config *c, struct blocking *db)
{
    struct setup_logins logins = setup_compare_logins(db, c->user, c->password_file);
    char accepted[WORKER_CLUSTER_UUID_SIZE];

    return (o->change_password && (logins.total == 0 || logins.same_password < logins.total)) ||
           (o->accept_cluster && cluster_is_other(db, accepted)) ||
           (o->account_host && login_compare_account(db, c->user, o->account_host, NULL) == LOGIN_NONE);
}

int enable_options_plan_init(struct plan *plan, struct session *admin)
{
    const struct cli_options *o = admin->options;

    if (!o->socket && !o->user && !o->password_file && !o->account_host && !o->change_password &&
        !o->accept_cluster)
        return CLI_OK;
    int r = admin_connect(admin);

    if (r != CLI_OK)
        return r;
    bool needed = needs_init(o, admin->config, admin->db);

    r = session_require_reads(admin, "cannot tell whether init must run, so nothing was changed");
    if (r != CLI_OK)
        return r;
    if (needed)
        enable_options_plan_schema(plan, admin);
    else
        blocking_disconnect(admin->db);
    return needed ? verb_init_preview(admin) : CLI_OK;
}

/* ---------------------------------------------------------------- additions to the configuration */

/* @text: NULL if that edit has failed. */
static void record_edit(struct enable_config *e, const struct option_row *o, char *text)
{
    struct config_origin *origin = &e->config->origins[o - option_rows];

    if (origin->line == 0) { /* it is no default any more */
        strcpy(origin->file, e->config->file);
        origin->line = 1;
    }
    wordlist_add(e->added, sizeof e->added, o->name);
    free(e->text);
    e->text = text;
}

/* Prints the errors of the edited text. */
static bool load_edited(const struct enable_config *e, struct config *ret)
{
    _cleanup_(config_errors_deinit) struct config_errors errors = {};

    if (e->text && config_edit_load(e->text, e->config->file, ret, &errors) == 0)
        return true;
    for (size_t i = 0; i < errors.count; i++)
        fprintf(stderr, "%s\n", errors.list[i]);
    return false;
}

static int append_entries(struct enable_config *e, const struct option_row *o)
{
    static struct config_list added;
    const struct config_list *given = option_value(e->options->given, o);
    struct config_list *list = config_field(e->config, o);

    added.count = 0;
    for (size_t i = 0; i < given->count; i++) {
        const char *text = given->text[i];

        if (config_list_has(list, text))
            continue;
        const char *problem = list->count == o->max ? "is one too many" : config_entry_error(o, list, text);

        if (problem)
            return output_verb_fail(CLI_USAGE, "enable", "--%s \"%s\" %s. " UNCHANGED, o->flag.name, text,
                                    problem);
        strcpy(list->text[list->count++], text);
        strcpy(added.text[added.count++], text);
    }
    if (added.count > 0)
        record_edit(e, o, e->text ? config_edit_append(e->text, o->name, &added) : NULL);
    return CLI_OK;
}

static int append_value(struct enable_config *e, const struct option_row *o)
{
    if (is_same(e->options->given, e->config, o))
        return CLI_OK;
    memcpy(config_field(e->config, o), option_value(e->options->given, o), o->size);
    record_edit(e, o, e->text ? config_edit_add(e->text, e->config, o) : NULL);
    return CLI_OK;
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

/* With own_node_first, the configuration has another order than the file. So load the edited text. */
static int append_endpoints(struct enable_config *e)
{
    const struct option_row *o = option_find("endpoints");
    const struct config *given = e->options->given;
    struct config_list *added = &e->new_endpoints;
    struct config *c = e->config;

    for (size_t i = 0; i < given->endpoint_count; i++)
        if (!has_endpoint(c, given->endpoints[i]))
            strcpy(added->text[added->count++], given->endpoints[i]);
    if (added->count == 0)
        return CLI_OK;
    record_edit(e, o, e->text ? config_edit_append(e->text, o->name, added) : NULL);
    struct config loaded;

    if (!load_edited(e, &loaded))
        return refuse_flag(c, o);
    memcpy(c->endpoints, loaded.endpoints, sizeof c->endpoints);
    c->endpoint_count = loaded.endpoint_count;
    c->needs_no_node = loaded.needs_no_node;
    return CLI_OK;
}

int enable_config_verify_endpoints(const struct enable_config *e, struct session *reader)
{
    struct blocking_error error;
    struct problem cause;

    for (size_t i = 0; i < e->new_endpoints.count; i++) {
        if (setup_probe_node(e->config, e->new_endpoints.text[i], blocking_facts(reader->db)->cluster,
                             &error))
            continue;
        if (unreached_explain(reader, e->new_endpoints.text[i], &error, &cause))
            output_error("%s: %s\n%s", e->new_endpoints.text[i], cause.text, cause.remedy);
        else
            database_error_print_login(&error);
        return output_verb_fail(CLI_FAILED, "enable",
                                "%s is not added. " UNCHANGED
                                ". If that node is still joining, repeat this later",
                                e->new_endpoints.text[i]);
    }
    return CLI_OK;
}

static int replace_value(struct enable_config *e, const struct option_row *o)
{
    const struct config *given = e->options->given;

    if (is_same(given, e->config, o))
        return CLI_OK;
    record_edit(e, o, e->text ? config_edit_remove(e->text, o->name) : NULL);
    if (e->text && !config_edit_is_default(given, o))
        record_edit(e, o, config_edit_add(e->text, given, o));
    struct config loaded;
    bool is_loaded = load_edited(e, &loaded);

    if (e->text && !is_loaded)
        return output_verb_fail(CLI_USAGE, "enable", "--%s %s is refused. " UNCHANGED, o->flag.name,
                                text_of(e->options, o));
    if (!is_loaded || !is_same(given, &loaded, o)) /* an included file may set it */
        return refuse_flag(e->config, o);
    memcpy(config_field(e->config, o), option_value(given, o), o->size);
    e->config->timing = loaded.timing; /* other times may derive from it */
    return CLI_OK;
}

static bool text_gives_config(const struct enable_config *e)
{
    struct config loaded;
    bool is_loaded = load_edited(e, &loaded);

    OPTION_FOREACH (o)
        if (!is_loaded || !is_same(&loaded, e->config, o))
            return false;
    return true;
}

static int refuse_edit(const struct enable_config *e)
{
    const struct config *c = e->config;

    output_error("enable cannot add this to %s. " UNCHANGED ". Edit the configuration, and repeat this",
                 c->file);
    WORDLIST_FOREACH (name, e->added) {
        const struct option_row *o = option_find(name.word);
        const struct config_origin *origin = &c->origins[o - option_rows];

        if (o->type == OPTION_ENDPOINTS) {
            problem_print_remedy(stderr, "in %s, add the new nodes to endpoints", origin->file);
            continue;
        }
        problem_begin_remedy(stderr);
        fprintf(stderr, "in %s, write: ", origin->file);
        print_config_option(stderr, c, o);
        fputc('\n', stderr);
    }
    return CLI_USAGE;
}

int enable_config_edit(struct enable_config *e)
{
    static char text[CONFIG_FILE_SIZE_MAX + 1];
    const struct config *c = e->config, *given = e->options->given;

    e->text = fsio_read(c->file, text, sizeof text, NULL) == 0 ? strdup(text) : NULL;
    int r = append_endpoints(e);

    OPTION_FOREACH (o)
        if (r == CLI_OK && text_of(e->options, o) && o->flag.rule == RULE_APPEND &&
            o->type != OPTION_ENDPOINTS)
            r = option_is_text_list(o) ? append_entries(e, o) : append_value(e, o);
    OPTION_FOREACH (o) /* last, because a time must suit what was appended */
        if (r == CLI_OK && text_of(e->options, o) && o->flag.rule == RULE_REPLACE)
            r = replace_value(e, o);
    if (r != CLI_OK || !e->added[0])
        return r;
    if (c->sync.count == 0 && given->sync_exclude.count > 0)
        return output_verb_fail(CLI_USAGE, "enable", "--sync-exclude has no effect without --sync");
    if (c->floating_ip.count == 0 && given->neighbours.count > 0)
        return output_verb_fail(CLI_USAGE, "enable", "--neighbour has no effect without --floating-ip");
    return text_gives_config(e) ? CLI_OK : refuse_edit(e);
}

void enable_config_try_set(struct enable_config *e, const char *name, const char *value)
{
    struct config wanted = {}, loaded;
    const struct option_row *o = option_find(name);
    _cleanup_(freep) char *without = e->text ? config_edit_remove(e->text, name) : NULL;

    snprintf(config_field(&wanted, o), o->size, "%s", value);
    _cleanup_(freep) char *text = without ? config_edit_add(without, &wanted, o) : NULL;

    if (!text || access(e->config->file, W_OK) < 0 ||
        config_edit_load(text, e->config->file, &loaded, NULL) != 0 || !is_same(&wanted, &loaded, o))
        return;
    memcpy(config_field(e->config, o), option_value(&wanted, o), o->size);
    record_edit(e, o, steal_ptr(text));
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
    bool replaces = false;

    WORDLIST_FOREACH (name, e->added)
        replaces = replaces || option_find(name.word)->flag.rule == RULE_REPLACE;
    if (e->added[0]) {
        plan_call(plan, save_config, e, "%s %s: %s", replaces ? "change in" : "add to", e->config->file,
                  e->added);
        plan_set_progress(plan, "adding the options to the configuration");
    }
}
