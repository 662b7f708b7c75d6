#include "cli/arguments.h"

#include <assert.h>
#include <getopt.h>
#include <stddef.h>
#include <string.h>

#include "cli/service.h"
#include "config/reader.h"
#include "controller/systemd/unit_info.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/strbuf.h"
#include "util/wordlist.h"

#define HOUR_NS      (3600 * LEASE_NS_PER_S)
#define FIELD(field) offsetof(struct cli_options, field)

struct time_range {
    uint64_t min_ns, max_ns, step_ns;
    const char *problem; /* for a time outside the range */
};

static const struct time_range timeout_range = {
    LEASE_NS_PER_MS, HOUR_NS, 1, "is not a valid time: write a whole number and ms, s or m, up to an hour"};
static const struct time_range wait_range = {
    LEASE_NS_PER_MS, 8760 * HOUR_NS, 1,
    "is not a valid time: write a whole number and ms, s, m or h, up to 8760h"};
static const struct time_range interval_range = {
    100 * LEASE_NS_PER_MS, HOUR_NS, 1,
    "is not a valid time: write a whole number and ms, s or m, from 100ms to 1h"};
static const struct time_range since_range = {
    LEASE_NS_PER_S, 876000 * HOUR_NS /* 100 years */, 1,
    "is not a valid time: write a whole number and s, m, h or d, up to 876000h"};
static const struct time_range hold_range = {
    LEASE_NS_PER_S, LEASE_HOLD_MAX_NS, LEASE_NS_PER_S,
    "is not a valid time for a hold: write whole seconds, minutes or hours up to 24h"};

static const struct time_range period_range = {
    LEASE_NS_PER_S, HOUR_NS * 24 * 366, LEASE_NS_PER_S,
    "is not a valid period: write whole seconds, minutes, hours or days, such as 5m or 1d, up to 366d"};

enum store_kind {
    STORE_TRUE,
    STORE_FALSE,
    STORE_TEXT,
    STORE_MEMBER,
    STORE_REASON,
    STORE_TIME,
    STORE_PATH,
    STORE_CONFIG,
    STORE_LEASE,
};

/* In the order of the help, within each group. */
static const struct flag {
    const char *name, *argument;
    enum flag_group group;
    enum store_kind store;
    size_t field; /* in struct cli_options */
    const char *help;
    const struct time_range *range;  /* STORE_TIME */
    const struct option_row *option; /* for a flag of config/options.c, in place of store and field */
} flags[] = {
    {"config", "FILE", GROUP_COMMON, STORE_CONFIG, FIELD(config_path), "configuration of the lease"},
    {"lease", "NAME", GROUP_COMMON, STORE_LEASE, FIELD(config_path),
     "short for --config /etc/galera-lease/NAME.conf"},
    {"all", NULL, GROUP_OTHER, STORE_TRUE, FIELD(all), "each lease in /etc/galera-lease"},
    {"timeout", "TIME", GROUP_COMMON, STORE_TIME, FIELD(timeout_ns), "give up after this long, like 10s",
     &timeout_range},
    {"json", NULL, GROUP_COMMON, STORE_TRUE, FIELD(json), "print JSON, for programs"},
    {"handovers", NULL, GROUP_OTHER, STORE_TRUE, FIELD(handovers),
     "only the changes of leader, with cause and downtime; the last ones without --since"},
    {"since", "TIME", GROUP_OTHER, STORE_TIME, FIELD(since_ns), "how far back, like 12h (24h if not given)",
     &since_range},
    {"i-stopped-it", NULL, GROUP_RISK, STORE_TRUE, FIELD(stopped_it),
     "confirm that the old controller is stopped"},
    {"to", "MEMBER", GROUP_OTHER, STORE_MEMBER, FIELD(to_member),
     "the member that should lead; any other member if not given"},
    {"member", "NAME", GROUP_OTHER, STORE_MEMBER, FIELD(member),
     "the member, as list shows it; the word --member may be left out"},
    {"for", "TIME", GROUP_OTHER, STORE_TIME, FIELD(hold_ns), "how long, like 10m; at most 24h", &hold_range},
    {"hold", "TIME", GROUP_OTHER, STORE_TIME, FIELD(hold_ns),
     "begin with a hold, like 1h, so that the controller can migrate its schema", &hold_range},
    {"reason", "TEXT", GROUP_OTHER, STORE_REASON, FIELD(reason), "why; kept in the history"},
    {"path", "PATH", GROUP_OTHER, STORE_PATH, FIELD(paths), "only this file or directory; can be repeated"},
    {"force", NULL, GROUP_RISK, STORE_TRUE, FIELD(force), "hand over although synced files are not stored"},
    {"ignore-rehearsal", NULL, GROUP_RISK, STORE_TRUE, FIELD(ignore_rehearsal),
     "go on although the next claim may fail"},
    {"after-job", NULL, GROUP_OTHER, STORE_TRUE, FIELD(after_job),
     "first wait until no job of a timer runs; only a given --timeout limits that"},
    {"force-stop", NULL, GROUP_OTHER, STORE_TRUE, FIELD(force_stop),
     "also prove the fence: kill the controller on each host"},
    {"is-leader", NULL, GROUP_OTHER, STORE_TRUE, FIELD(is_leader),
     "print nothing; exit with 0 only if this host leads now"},
    {"start-as-before", NULL, GROUP_OTHER, STORE_TRUE, FIELD(start_as_before),
     "on the last member: run the start script as before enable, without the lease"},
    {"yes", NULL, GROUP_OTHER, STORE_TRUE, FIELD(yes), "do not ask for a confirmation"},
    {"socket", "PATH", GROUP_DATABASE, STORE_TEXT, FIELD(socket),
     "unix socket of the database; else the first endpoint"},
    {"user", "NAME", GROUP_DATABASE, STORE_TEXT, FIELD(user),
     "database account for this command; root if not given"},
    {"password-file", "FILE", GROUP_DATABASE, STORE_TEXT, FIELD(password_file),
     "its password; the file must be private (chmod 600)"},
    {"account-host", "HOST", GROUP_DATABASE, STORE_TEXT, FIELD(account_host),
     "hosts that the sidecars log in from over TCP, like 10.0.0.%; everywhere if not given"},
    {"adopt", NULL, GROUP_CONTROLLER, STORE_TRUE, FIELD(adopt),
     "do not restart a running controller: your own fence can kill it"},
    {"no-selftest", NULL, GROUP_RISK, STORE_TRUE, FIELD(no_selftest),
     "do not run selftest on a series of MariaDB that this project has not tested"},
    {"dialect", "NAME", GROUP_OTHER, STORE_TEXT, FIELD(dialect), "with --print-sql: mariadb, mysql or pxc"},
    {"lease-table", "LAYOUT", GROUP_OTHER, STORE_TEXT, FIELD(lease_table),
     "only plain, which init makes anyway"},
    {"change-password", NULL, GROUP_DATABASE, STORE_TRUE, FIELD(change_password),
     "set an existing account's password from password_file; copy that file to every host first"},
    {"accept-cluster", NULL, GROUP_RISK, STORE_TRUE, FIELD(accept_cluster),
     "this cluster replaces the one that the leases belong to; stop the old nodes first"},
    {"replicas-ready", NULL, GROUP_DATABASE, STORE_TRUE, FIELD(replicas_ready),
     "each asynchronous replica with a filter has the database galera_lease: do not stop for them"},
    {"restored", NULL, GROUP_OTHER, STORE_TRUE, FIELD(restored),
     "the database was restored: raise the epoch above all that can have been used since the backup"},
    {"confine", "LEASES", GROUP_DATABASE, STORE_TEXT, FIELD(confine),
     "limit the sidecars' account of an earlier version to these leases, with commas between them"},
    {"listen", "ADDRESS", GROUP_OTHER, STORE_TEXT, FIELD(listen),
     "the address and the port, like 0.0.0.0:8008"},
    {"tls-cert", "FILE", GROUP_OTHER, STORE_TEXT, FIELD(tls_cert),
     "serve HTTPS with this certificate, as PEM"},
    {"tls-key", "FILE", GROUP_OTHER, STORE_TEXT, FIELD(tls_key), "its key"},
    {"off", NULL, GROUP_OTHER, STORE_TRUE, FIELD(off), "stop and remove the service"},
    {"foreground", NULL, GROUP_OTHER, STORE_TRUE, FIELD(foreground), "serve until SIGTERM, without systemd"},
    {"long", NULL, GROUP_OTHER, STORE_TRUE, FIELD(long_list), "show all details"},
    {"watch", NULL, GROUP_OTHER, STORE_TRUE, FIELD(watch),
     "repeat until Ctrl-C; --timeout applies to each refresh"},
    {"interval", "TIME", GROUP_OTHER, STORE_TIME, FIELD(interval_ns),
     "how often to refresh, 100ms to 1h (1s if not given)", &interval_range},
    {"hooks", NULL, GROUP_OTHER, STORE_TRUE, FIELD(run_check_hook),
     "run the check hook, too, and tell whether it agrees with this member's role"},
    {"print-sql", NULL, GROUP_OTHER, STORE_TRUE, FIELD(print_sql),
     "only print the SQL, for an administrator to run; with --lease it needs no configuration"},
    {"check-config", NULL, GROUP_OTHER, STORE_TRUE, FIELD(check_config),
     "only say what is wrong with configuration, hooks and password file"},
    {"print-config", NULL, GROUP_OTHER, STORE_TRUE, FIELD(print_config),
     "only print the effective configuration, and why its times are allowed or not"},
    {"once", "KEY", GROUP_OTHER, STORE_TEXT, FIELD(once_key),
     "run the command only once for this key, on any host; later callers get its exit code"},
    {"once-per", "TIME", GROUP_OTHER, STORE_TIME, FIELD(once_per_ns),
     "run this command only once in each local period, like 1m or 1d; the other callers exit with 0",
     &period_range},
    {"trace", "FILE", GROUP_OTHER, STORE_TEXT, FIELD(trace),
     "record every decision in FILE and FILE.1, 32 MB at most, for replay"},
    {"reload", NULL, GROUP_OTHER, STORE_TRUE, FIELD(reload),
     "only for systemctl reload: apply an edited configuration"},
    {"dry-run", NULL, GROUP_OTHER, STORE_TRUE, FIELD(dry_run), "only say what would be done"},
    {"scenario", NULL, GROUP_OTHER, STORE_TRUE, FIELD(scenario),
     "print the last run in FILE as a scenario instead"},
    {"wait", NULL, GROUP_COMMON, STORE_TRUE, FIELD(wait), "wait for the outcome (the default)"},
    {"no-wait", NULL, GROUP_COMMON, STORE_FALSE, FIELD(wait), "do not wait for the outcome"},
};

static const char *const group_titles[] = {[GROUP_CONTROLLER] = "The controller",
                                           [GROUP_FILES] = "Its files and its address",
                                           [GROUP_OTHER] = "Options",
                                           [GROUP_DATABASE] = "The database",
                                           [GROUP_RISK] = "At your own risk",
                                           [GROUP_COMMON] = "Common options"};

/* Not in struct cli_options, which is often copied. */
static struct config given;
static const char *given_texts[CONFIG_OPTIONS_MAX];

#define VERB_FLAGS_MAX (CONFIG_OPTIONS_MAX + ARRAY_SIZE(flags))

/* Returns the number of the verb's flags. */
static size_t list_flags(const struct cli_verb *v, struct flag ret[VERB_FLAGS_MAX])
{
    size_t count = 0;

    OPTION_FOREACH (o)
        if (o->flag.name && (v->takes_options || wordlist_has(v->flags, o->flag.name)))
            ret[count++] = (struct flag){o->flag.name, o->flag.argument, o->flag.group, .help = o->flag.help,
                                         .option = o};
    const size_t expected = (v->takes_options ? count : 0) + wordlist_count(v->flags);

    for (const struct flag *f = flags; f < flags + ARRAY_SIZE(flags); f++)
        if (wordlist_has(v->flags, f->name))
            ret[count++] = *f;
    assert(count == expected); /* else the verb's row names an unknown flag */
    return count;
}

static bool is_timeout(const struct flag *f)
{
    return f->range == &timeout_range;
}

static void print_flag(const struct cli_verb *v, const struct flag *f)
{
    printf("  %-22s  %s", FORMAT(64, "--%s %s", f->name, f->argument ?: ""),
           is_timeout(f) && v->timeout_help ? v->timeout_help : f->help);
    if (is_timeout(f) && !v->timeout_help)
        printf(" (%us if not given%s)", v->timeout_s, v->stops_controller ? ", and stop_timeout" : "");
    putchar('\n');
}

void arguments_print_help(const struct cli_verb *v)
{
    struct flag list[VERB_FLAGS_MAX];
    const size_t count = list_flags(v, list);

    printf("usage: galera-lease %s OPTION...%s%s\n\n%s\n", v->name,
           v->actions_help ? " [ACTION]"
           : v->argument   ? " "
                           : "",
           v->argument ? v->argument : "", v->help);
    if (v->actions_help)
        printf("\nActions:\n%s", v->actions_help);
    for (enum flag_group group = 0; group < ARRAY_SIZE(group_titles); group++)
        for (size_t i = 0, printed = 0; i < count; i++) {
            if (list[i].group != group)
                continue;
            if (printed++ == 0)
                printf("\n%s:\n", group_titles[group]);
            print_flag(v, &list[i]);
        }
}

/* @f NULL: the message names no flag. */
static int refuse_argument(const struct cli_verb *v, const struct flag *f, const char *text,
                           const char *problem)
{
    return output_verb_fail(CLI_USAGE, v->name, "%s%s%s\"%s\" %s; see galera-lease %s --help", f ? "--" : "",
                            f ? f->name : "", f ? " " : "", text, problem, v->name);
}

static int store_config_path(const struct cli_verb *v, const char *format, const char *text,
                             char path[CONFIG_PATH_MAX])
{
    if (path[0])
        return refuse_argument(v, NULL, text, "is a second configuration: give one --config or --lease");
    if (text[0] == '\0' || snprintf(path, CONFIG_PATH_MAX, format, text) >= CONFIG_PATH_MAX)
        return refuse_argument(v, NULL, text, "is not a usable path");
    return CLI_OK;
}

static int store_time(const struct cli_verb *v, const struct flag *f, const struct time_range *range,
                      const char *text, uint64_t *ret_ns)
{
    char spelling[64], problem[96];
    int r = parse_duration_ns(range->min_ns == 0 && strcmp(text, "0") == 0 ? "0s" : text, ret_ns);

    if (r < 0 && parse_suggest_duration(text, spelling, sizeof spelling)) {
        snprintf(problem, sizeof problem, "is not a valid time: write %s", spelling);
        return refuse_argument(v, f, text, problem);
    }
    if (r < 0 || *ret_ns < range->min_ns || *ret_ns > range->max_ns || *ret_ns % range->step_ns != 0)
        return refuse_argument(v, f, text, range->problem);
    return CLI_OK;
}

static int store_unit(const struct cli_verb *v, const char *text, char list[CONFIG_UNITS_SIZE])
{
    char name[UNIT_NAME_SIZE];

    if (!unit_name_complete(text, name))
        return refuse_argument(v, NULL, text, "is not a valid unit name");
    if (wordlist_count(list) == CONFIG_UNITS_MAX || !wordlist_add(list, CONFIG_UNITS_SIZE, name))
        return refuse_argument(v, NULL, text, "is one unit too many");
    return CLI_OK;
}

static int store_entry(const struct cli_verb *v, const struct flag *f, const char *entry,
                       struct config_list *list)
{
    char text[CONFIG_TEXT_MAX];
    size_t length = strlen(entry);

    while (length > 1 && entry[length - 1] == '/')
        length--;
    if (length == 0 || length >= sizeof text)
        return refuse_argument(v, f, entry, length == 0 ? "is empty" : "is too long");
    snprintf(text, sizeof text, "%.*s", (int)length, entry);
    if (config_list_has(list, text))
        return CLI_OK;
    const struct option_row *o = f->option;
    const char *problem = list->count == o->max ? "is one too many" : config_entry_error(o, list, text);

    if (problem)
        return refuse_argument(v, f, entry, problem);
    strcpy(list->text[list->count++], text);
    return CLI_OK;
}

static int store_endpoint(const struct cli_verb *v, const struct flag *f, const char *text, struct config *c)
{
    if (endpoint_parse(text, &(struct endpoint){}) != ENDPOINT_OK)
        return refuse_argument(v, f, text, endpoint_result_text(ENDPOINT_MALFORMED));
    if (config_has_endpoint(c, text))
        return CLI_OK;
    if (c->endpoint_count == CONFIG_ENDPOINTS_MAX - 1) /* keep a slot for the local socket */
        return refuse_argument(v, f, text, "is one too many");
    snprintf(c->endpoints[c->endpoint_count++], CONFIG_TEXT_MAX, "%s", text);
    return CLI_OK;
}

static int store_option_time(const struct cli_verb *v, const struct flag *f, const char *text,
                             uint64_t *ret_ns)
{
    const struct option_row *o = f->option;
    struct time_range range = {o->min * LEASE_NS_PER_MS, o->max ? o->max * LEASE_NS_PER_MS : 24 * HOUR_NS, 1};

    range.problem = FORMAT(160, "is not a valid time: write a whole number and ms, s, m or h, from %s to %s",
                           FORMAT_DURATION(range.min_ns), FORMAT_DURATION(range.max_ns));
    return store_time(v, f, &range, text, ret_ns);
}

static int store_number(const struct cli_verb *v, const struct flag *f, const char *text, uint64_t *ret)
{
    const struct option_row *o = f->option;

    if (parse_u64(text, ret) < 0 || *ret < o->min || *ret > o->max)
        return refuse_argument(v, f, text, FORMAT(64, "is not a whole number from %u to %u", o->min, o->max));
    return CLI_OK;
}

/* A text is checked later, by enable_options_verify_usage(), because a later flag may replace it. */
static int store_option(const struct cli_verb *v, const struct flag *f, const char *text)
{
    const struct option_row *o = f->option;
    void *field = config_field(&given, o);

    given_texts[o - option_rows] = text;
    if (option_is_text_list(o))
        return store_entry(v, f, text, field);
    if (o->type == OPTION_UNITS)
        return store_unit(v, text, field);
    if (o->type == OPTION_ENDPOINTS)
        return store_endpoint(v, f, text, &given);
    if (o->type == OPTION_DURATION)
        return store_option_time(v, f, text, field);
    if (o->type == OPTION_NUMBER)
        return store_number(v, f, text, field);
    if (o->type == OPTION_BOOL)
        *(bool *)field = strcmp(o->default_text, "false") == 0;
    else
        snprintf(field, o->size, "%s", text);
    return CLI_OK;
}

static int store_path(const struct cli_verb *v, const struct flag *f, const char *text,
                      struct cli_paths *paths)
{
    if (paths->count == CLI_PATHS_MAX)
        return refuse_argument(v, f, text, "is one too many");
    paths->items[paths->count++] = text;
    return CLI_OK;
}

void arguments_append_flag(char *buf, size_t size, const char *name, const char *value)
{
    strbuf_append_or_cut(buf, size, " --%s%s%s", name, value ? " " : "",
                         value ? SHELL_WORD(CLI_FLAGS_SIZE, value, "VALUE") : "");
}

static int store_flag(const struct cli_verb *v, const struct flag *f, const char *text, struct cli_options *o)
{
    void *field = (char *)o + f->field;

    o->timeout_given = o->timeout_given || is_timeout(f);
    if (!f->option || !(f->option->flags & OPTION_SYNC))
        arguments_append_flag(o->other_flags, sizeof o->other_flags, f->name, f->argument ? text : NULL);
    if (f->option)
        return store_option(v, f, text);
    switch (f->store) {
    case STORE_TRUE:
    case STORE_FALSE: *(bool *)field = f->store == STORE_TRUE; return CLI_OK;
    case STORE_TIME: /* the command that holds the lease may run for days */
        return store_time(v, f, is_timeout(f) && v->run == verb_run ? &wait_range : f->range, text, field);
    case STORE_PATH: return store_path(v, f, text, field);
    case STORE_CONFIG: return store_config_path(v, "%s", text, field);
    case STORE_LEASE:
        if (!parse_name_valid(text))
            return refuse_argument(v, f, text, "is not a valid lease name");
        return store_config_path(v, SERVICE_CONFIG_DIR "%s.conf", text, field);
    case STORE_MEMBER:
        if (!parse_name_valid(text))
            return refuse_argument(v, f, text, "is not a valid member name");
        break;
    case STORE_REASON:
        if (strlen(text) > ROWS_TEXT_MAX)
            return refuse_argument(v, f, text, "is longer than 255 bytes");
        break;
    case STORE_TEXT: break;
    }
    *(const char **)field = text;
    return CLI_OK;
}

/* The last value counts: a script may override its own default. @last: the flag's value so far, or NULL. */
static int store_or_replace(const struct cli_verb *v, const struct flag *f, const char *text,
                            const char **last, struct cli_options *o)
{
    bool has_one_value = f->argument && (f->option ? !option_is_list(f->option) : f->store != STORE_PATH);
    int r = store_flag(v, f, text, o);

    if (r == CLI_OK && has_one_value && *last && strcmp(*last, text) != 0)
        output_error("warning: --%s takes one value, so \"%s\" replaces \"%s\"", f->name, text, *last);
    *last = text;
    return r;
}

/*
 * getopt accepts any prefix of a flag. So --force, known from other verbs, would mean --force-stop, which
 * kills the controller. That flag must be written in full.
 */
static bool is_dangerous_prefix(const struct flag *flag, const char *word)
{
    return strcmp(flag->name, "force-stop") == 0 && strcmp(word, "--force-stop") != 0;
}

static int parse_flags(const struct cli_verb *v, int argc, char *argv[], struct cli_options *o)
{
    enum { FIRST_FLAG = 256 }; /* above the characters that getopt returns */
    struct flag list[VERB_FLAGS_MAX];
    struct option opts[VERB_FLAGS_MAX + 2] = {{"help", no_argument, NULL, 'h'}};
    const char *values[VERB_FLAGS_MAX] = {};
    const size_t count = list_flags(v, list);
    char name[64], *verb = argv[0];
    int r = CLI_OK;

    for (size_t i = 0; i < count; i++)
        opts[i + 1] = (struct option){list[i].name, list[i].argument ? required_argument : no_argument, NULL,
                                      FIRST_FLAG + (int)i};
    snprintf(name, sizeof name, "galera-lease %s", verb);
    /* cppcheck-suppress autoVariables ; it is set back before the return */
    argv[0] = name; /* the name in getopt's messages */
    optind = 0;
    for (int option_id; r == CLI_OK && (option_id = getopt_long(argc, argv, "h", opts, NULL)) != -1;)
        if (option_id >= FIRST_FLAG && is_dangerous_prefix(&list[option_id - FIRST_FLAG], argv[optind - 1]))
            r = output_verb_fail(CLI_USAGE, v->name,
                                 "--force-stop kills the controller, so write it in full");
        else if (option_id >= FIRST_FLAG)
            r = store_or_replace(v, &list[option_id - FIRST_FLAG], optarg ?: "",
                                 &values[option_id - FIRST_FLAG], o);
        else
            r = option_id == 'h' ? ARGUMENTS_HELP_REQUESTED : CLI_USAGE; /* getopt has printed the error */
    argv[0] = verb;
    /* A member's name needs no --member before it. */
    for (const struct flag *f = list; r == CLI_OK && f < list + count; f++)
        if (strcmp(f->name, "member") == 0 && !o->member && optind < argc)
            r = store_flag(v, f, argv[optind++], o);
    return r;
}

/* Returns the number of arguments before the command. */
static int take_command(const struct cli_verb *v, int argc, char *argv[], struct cli_options *o)
{
    for (int i = 1; v->takes_command && i < argc; i++)
        if (strcmp(argv[i], "--") == 0) {
            o->has_command = true;
            o->words = argv + i + 1;
            o->word_count = (size_t)(argc - i - 1);
            return i;
        }
    return argc;
}

int arguments_parse(const struct cli_verb *v, int argc, char *argv[], struct cli_options *o)
{
    o->given = &given;
    o->given_texts = given_texts;
    if (v->takes_options || wordlist_has(v->flags, "endpoint")) {
        memset(&given, 0, sizeof given);
        memset(given_texts, 0, sizeof given_texts);
        config_set_fixed_defaults(&given);
    }
    argc = take_command(v, argc, argv, o);
    int r = parse_flags(v, argc, argv, o);

    if (r != CLI_OK)
        return r;
    if (v->actions_help) {
        o->words = argv + optind;
        o->word_count = (size_t)(argc - optind);
        return CLI_OK;
    }
    if (v->argument && optind == argc)
        return refuse_argument(v, NULL, v->argument, "is missing");
    if (v->argument)
        o->file = argv[optind++];
    if (optind == argc)
        return CLI_OK;
    bool may_be_lease =
        !o->config_path[0] && wordlist_has(v->flags, "lease") && parse_name_valid(argv[optind]);

    return refuse_argument(v, NULL, argv[optind],
                           may_be_lease ? "is one argument too many: put the name of a lease after --lease"
                                        : "is one argument too many");
}
