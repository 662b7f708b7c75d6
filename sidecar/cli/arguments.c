#include "cli/arguments.h"

#include <getopt.h>
#include <stddef.h>
#include <string.h>

#include "cli/service.h"
#include "config/options.h"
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
static const struct time_range interval_range = {
    100 * LEASE_NS_PER_MS, HOUR_NS, 1,
    "is not a valid time: write a whole number and ms, s or m, from 100ms to 1h"};
static const struct time_range since_range = {
    LEASE_NS_PER_S, 876000 * HOUR_NS /* 100 years */, 1,
    "is not a valid time: write a whole number and s, m or h, up to 876000h"};
static const struct time_range quick_ttl_range = {
    0, HOUR_NS, LEASE_NS_PER_MS, "is not a valid time: write a whole number and ms or s, like 3s, or 0"};
static const struct time_range hold_range = {
    LEASE_NS_PER_S, LEASE_HOLD_MAX_NS, LEASE_NS_PER_S,
    "is not a valid time for a hold: write whole seconds, minutes or hours up to 24h"};

enum store_kind {
    STORE_TRUE,
    STORE_FALSE,
    STORE_TEXT,
    STORE_MEMBER,
    STORE_REASON,
    STORE_TIME,
    STORE_UNIT,
    STORE_ENDPOINT,
    STORE_LIST,
    STORE_PATH,
    STORE_CONFIG,
    STORE_LEASE
};

/* In the order of the help, within each group. */
static const struct flag {
    enum cli_flag id;
    const char *name, *argument;
    enum store_kind store;
    size_t field; /* in struct cli_options */
    const char *help;
    const struct time_range *range; /* STORE_TIME */
    const char *option;             /* for STORE_LIST: the configuration option that validates entries */
} flags[] = {
    {FLAG_CONFIG, "config", "FILE", STORE_CONFIG, FIELD(config_path), "configuration of the lease"},
    {FLAG_LEASE, "lease", "NAME", STORE_LEASE, FIELD(config_path),
     "short for --config /etc/galera-lease/NAME.conf"},
    {FLAG_ALL, "all", NULL, STORE_TRUE, FIELD(all), "each lease in /etc/galera-lease"},
    {FLAG_TIMEOUT, "timeout", "TIME", STORE_TIME, FIELD(timeout_ns), "give up after this long, like 10s",
     &timeout_range},
    {FLAG_JSON, "json", NULL, STORE_TRUE, FIELD(json), "print JSON, for programs"},
    {FLAG_HANDOVERS, "handovers", NULL, STORE_TRUE, FIELD(handovers),
     "only the changes of leader, with cause and downtime; the last 20 without --since"},
    {FLAG_SINCE, "since", "TIME", STORE_TIME, FIELD(since_ns), "how far back, like 12h (24h if not given)",
     &since_range},
    {FLAG_I_STOPPED_IT, "i-stopped-it", NULL, STORE_TRUE, FIELD(stopped_it),
     "confirm that the old controller is stopped"},
    {FLAG_TO, "to", "MEMBER", STORE_MEMBER, FIELD(to_member),
     "the member that should lead; any other member if not given"},
    {FLAG_MEMBER, "member", "NAME", STORE_MEMBER, FIELD(member),
     "the member to remove; it must not be alive or hold the lease"},
    {FLAG_FOR, "for", "TIME", STORE_TIME, FIELD(hold_ns), "how long, like 10m; at most 24h", &hold_range},
    {FLAG_HOLD, "hold", "TIME", STORE_TIME, FIELD(hold_ns),
     "begin with a hold, like 1h, so that the controller can migrate its schema", &hold_range},
    {FLAG_REASON, "reason", "TEXT", STORE_REASON, FIELD(reason), "why; kept in the history"},
    {FLAG_PATH, "path", "PATH", STORE_PATH, FIELD(paths), "only this file or directory; can be repeated"},
    {FLAG_FORCE, "force", NULL, STORE_TRUE, FIELD(force), "hand over although synced files are not stored"},
    {FLAG_IGNORE_REHEARSAL, "ignore-rehearsal", NULL, STORE_TRUE, FIELD(ignore_rehearsal),
     "go on although the next claim may fail"},
    {FLAG_AFTER_JOB, "after-job", NULL, STORE_TRUE, FIELD(after_job),
     "first wait until no job of a timer runs; only a given --timeout limits that"},
    {FLAG_FORCE_STOP, "force-stop", NULL, STORE_TRUE, FIELD(force_stop),
     "also prove the fence: kill the controller on each host"},
    {FLAG_IS_LEADER, "is-leader", NULL, STORE_TRUE, FIELD(is_leader),
     "print nothing; exit with 0 only if this host leads now"},
    {FLAG_START_AS_BEFORE, "start-as-before", NULL, STORE_TRUE, FIELD(start_as_before),
     "on the last member: run the start script as before enable, without the lease"},
    {FLAG_YES, "yes", NULL, STORE_TRUE, FIELD(yes), "do not ask for a confirmation"},
    {FLAG_SOCKET, "socket", "PATH", STORE_TEXT, FIELD(socket),
     "unix socket of the database; else the first endpoint"},
    {FLAG_USER, "user", "NAME", STORE_TEXT, FIELD(user),
     "database account that may create schemas and accounts; root if not given"},
    {FLAG_PASSWORD_FILE, "password-file", "FILE", STORE_TEXT, FIELD(password_file),
     "its password; the file must be private (chmod 600)"},
    {FLAG_ACCOUNT_HOST, "account-host", "HOST", STORE_TEXT, FIELD(account_host),
     "hosts that the sidecars log in from over TCP, like 10.0.0.%; everywhere if not given"},
    {FLAG_UNIT, "unit", "UNIT", STORE_UNIT, FIELD(units),
     "the controller's systemd unit, on the first host; can be repeated"},
    {FLAG_COMMAND, "command", "TEXT", STORE_TEXT, FIELD(command),
     "or the command that runs it in the foreground"},
    {FLAG_COMMAND, "recycles", NULL, STORE_TRUE, FIELD(recycles),
     "that unit or command exits with 0 to be started afresh: that is no crash"},
    {FLAG_SCRIPTS, "promote", "TEXT", STORE_TEXT, FIELD(scripts[SCRIPT_PROMOTE]),
     "or the command that starts it in the background"},
    {FLAG_SCRIPTS, "demote", "TEXT", STORE_TEXT, FIELD(scripts[SCRIPT_DEMOTE]), "the command that stops it"},
    {FLAG_SCRIPTS, "pid-file", "FILE", STORE_TEXT, FIELD(scripts[SCRIPT_PID_FILE]),
     "its pid file; --promote needs this or --check"},
    {FLAG_SCRIPTS, "check", "TEXT", STORE_TEXT, FIELD(scripts[SCRIPT_CHECK]),
     "your own check: exit code 0 if it runs, and 3 if it is stopped"},
    {FLAG_SCRIPTS, "fence", "TEXT", STORE_TEXT, FIELD(scripts[SCRIPT_FENCE]), "your own stop by force"},
    {FLAG_SCRIPTS, "untracked", NULL, STORE_TRUE, FIELD(untracked),
     "with --fence: the start leaves no process, as with docker start"},
    {FLAG_SCRIPTS, "adopt", NULL, STORE_TRUE, FIELD(adopt),
     "do not restart a running daemon: your own fence can kill it"},
    {FLAG_SCRIPTS, "run-as", "USER", STORE_TEXT, FIELD(scripts[SCRIPT_RUN_AS]),
     "who runs these commands, or that of --command; root if not given"},
    {FLAG_EXCLUDE_UNIT, "exclude-unit", "UNIT", STORE_UNIT, FIELD(excluded_units),
     "a unit that is tied to the controller, but may run on every host"},
    {FLAG_ACCEPT_RISK, "accept-risk", NULL, STORE_TRUE, FIELD(accept_risk),
     "accept units or scripts whose stop cannot be proved: their work may run twice"},
    {FLAG_SYNC, "sync", "PATH", STORE_LIST, FIELD(sync),
     "a file or directory that moves with the lease; can be repeated", .option = "sync"},
    {FLAG_SYNC_EXCLUDE, "sync-exclude", "PATTERN", STORE_LIST, FIELD(sync_exclude),
     "what does not move, like '*.log'; can be repeated", .option = "sync_exclude"},
    {FLAG_FLOATING_IP, "floating-ip", "ADDRESS", STORE_LIST, FIELD(floating_ip),
     "an address that moves with the lease, like 10.0.0.100/24; can be repeated", .option = "floating_ip"},
    {FLAG_TRACK_UNIT, "track-unit", "UNIT", STORE_UNIT, FIELD(tracked_units),
     "a unit that runs on every host, and that the leader needs; can be repeated"},
    {FLAG_NEIGHBOUR, "neighbour", "ADDRESS", STORE_LIST, FIELD(neighbours),
     "a machine in that address's network, to ask instead of the gateway; can be repeated",
     .option = "neighbours"},
    {FLAG_EXTRA_HOOKS, "extra-hooks", "PATH", STORE_TEXT, FIELD(extra_hooks),
     "your script, or a directory of them, to run before each start and after each stop"},
    {FLAG_QUICK_TTL, "quick-ttl", "TIME", STORE_TIME, FIELD(quick_ttl_ns),
     "replace a lost leader after this time, like 3s; 0 turns that off", &quick_ttl_range},
    {FLAG_ENDPOINT, "endpoint", "NODE", STORE_ENDPOINT, FIELD(endpoints),
     "a node of the cluster, like db1:3306; repeat it to name each node yourself"},
    {FLAG_TLS_CA, "tls-ca", "FILE", STORE_TEXT, FIELD(tls_ca),
     "CA certificates for the database servers; the server's own if not given"},
    {FLAG_NO_TLS, "no-tls", NULL, STORE_TRUE, FIELD(no_tls),
     "connect to the database servers of other hosts without encryption"},
    {FLAG_TLS_FINGERPRINT, "tls-fingerprint", "HASH", STORE_TEXT, FIELD(tls_fingerprint),
     "SHA-1 of the servers' one certificate, if it names no host"},
    {FLAG_EXPERIMENTAL_PXC, "experimental-pxc", NULL, STORE_TRUE, FIELD(experimental_pxc),
     "allow Percona XtraDB Cluster; " DIALECT_PXC_LABEL},
    {FLAG_NO_SELFTEST, "no-selftest", NULL, STORE_TRUE, FIELD(no_selftest),
     "do not run selftest on a series of MariaDB that this project has not tested"},
    {FLAG_DIALECT, "dialect", "NAME", STORE_TEXT, FIELD(dialect), "with --print-sql: mariadb, mysql or pxc"},
    {FLAG_LEASE_TABLE, "lease-table", "LAYOUT", STORE_TEXT, FIELD(lease_table),
     "change its layout, while all leases are stopped: plain, or triggers for sidecars before 0.5.0"},
    {FLAG_CHANGE_PASSWORD, "change-password", NULL, STORE_TRUE, FIELD(change_password),
     "set an existing account's password from password_file; copy that file to every host first"},
    {FLAG_ACCEPT_CLUSTER, "accept-cluster", NULL, STORE_TRUE, FIELD(accept_cluster),
     "this cluster replaces the one that the leases belong to; stop the old nodes first"},
    {FLAG_RESTORED, "restored", NULL, STORE_TRUE, FIELD(restored),
     "the database was restored: raise the epoch above all that can have been used since the backup"},
    {FLAG_LONG, "long", NULL, STORE_TRUE, FIELD(long_list), "show all details"},
    {FLAG_WATCH, "watch", NULL, STORE_TRUE, FIELD(watch),
     "repeat until Ctrl-C; --timeout applies to each refresh"},
    {FLAG_INTERVAL, "interval", "TIME", STORE_TIME, FIELD(interval_ns),
     "how often to refresh, 100ms to 1h (1s if not given)", &interval_range},
    {FLAG_HOOKS, "hooks", NULL, STORE_TRUE, FIELD(run_check_hook),
     "run the check hook, too, and tell whether it agrees with this member's role"},
    {FLAG_PRINT_SQL, "print-sql", NULL, STORE_TRUE, FIELD(print_sql),
     "only print the SQL, for an administrator to run; with --lease it needs no configuration"},
    {FLAG_CHECK_CONFIG, "check-config", NULL, STORE_TRUE, FIELD(check_config),
     "only say what is wrong with configuration, hooks and password file"},
    {FLAG_PRINT_CONFIG, "print-config", NULL, STORE_TRUE, FIELD(print_config),
     "only print the effective configuration, and why its times are allowed or not"},
    {FLAG_TRACE, "trace", "FILE", STORE_TEXT, FIELD(trace),
     "record every decision in FILE and FILE.1, 32 MB at most, for replay"},
    {FLAG_RELOAD, "reload", NULL, STORE_TRUE, FIELD(reload),
     "only for systemctl reload: apply an edited configuration"},
    {FLAG_DRY_RUN, "dry-run", NULL, STORE_TRUE, FIELD(dry_run), "only say what would be done"},
    {FLAG_SCENARIO, "scenario", NULL, STORE_TRUE, FIELD(scenario),
     "print the last run in FILE as a scenario instead"},
    {FLAG_WAIT, "wait", NULL, STORE_TRUE, FIELD(wait), "wait for the outcome (the default)"},
    {FLAG_NO_WAIT, "no-wait", NULL, STORE_FALSE, FIELD(wait), "do not wait for the outcome"},
};

/* In the order of the help. The group without flags has all that no other group names. */
static const struct {
    const char *title;
    uint64_t flags;
} flag_groups[] = {
    {"The controller",
     FLAG_UNIT | FLAG_COMMAND | FLAG_SCRIPTS | FLAG_EXCLUDE_UNIT | FLAG_TRACK_UNIT | FLAG_EXTRA_HOOKS},
    {"Its files and its address", FLAG_SYNC | FLAG_SYNC_EXCLUDE | FLAG_FLOATING_IP | FLAG_NEIGHBOUR},
    {"Options", 0},
    {"The database", FLAG_SOCKET | FLAG_USER | FLAG_PASSWORD_FILE | FLAG_ACCOUNT_HOST | FLAG_ENDPOINT |
                         FLAG_TLS_CA | FLAG_NO_TLS | FLAG_TLS_FINGERPRINT | FLAG_CHANGE_PASSWORD},
    {"At your own risk", FLAG_I_STOPPED_IT | FLAG_FORCE | FLAG_IGNORE_REHEARSAL | FLAG_ACCEPT_RISK |
                             FLAG_ACCEPT_CLUSTER | FLAG_EXPERIMENTAL_PXC | FLAG_NO_SELFTEST},
    {"Common options", FLAG_CONFIG | FLAG_LEASE | FLAG_TIMEOUT | FLAG_JSON | FLAG_WAIT | FLAG_NO_WAIT},
};

static void print_flags(const struct cli_verb *v, const char *title, uint64_t wanted)
{
    char synopsis[64];

    if (wanted != 0)
        printf("\n%s:\n", title);
    for (const struct flag *f = flags; f < flags + ARRAY_SIZE(flags); f++) {
        if (!(wanted & f->id))
            continue;
        snprintf(synopsis, sizeof synopsis, "--%s %s", f->name, f->argument ? f->argument : "");
        printf("  %-22s  %s", synopsis, f->id == FLAG_TIMEOUT && v->timeout_help ? v->timeout_help : f->help);
        if (f->id == FLAG_TIMEOUT && !v->timeout_help)
            printf(" (%us if not given%s)", v->timeout_s, v->stops_controller ? ", and stop_timeout" : "");
        putchar('\n');
    }
}

void arguments_print_help(const struct cli_verb *v)
{
    uint64_t ungrouped = v->flags;

    printf("usage: galera-lease %s OPTION...%s%s\n\n%s\n", v->name,
           v->actions_help ? " [ACTION]"
           : v->argument   ? " "
                           : "",
           v->argument ? v->argument : "", v->help);
    if (v->actions_help)
        printf("\nActions:\n%s", v->actions_help);
    for (size_t i = 0; i < ARRAY_SIZE(flag_groups); i++)
        ungrouped &= ~flag_groups[i].flags;
    for (size_t i = 0; i < ARRAY_SIZE(flag_groups); i++)
        print_flags(v, flag_groups[i].title,
                    flag_groups[i].flags ? flag_groups[i].flags & v->flags : ungrouped);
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

static int store_time(const struct cli_verb *v, const struct flag *f, const char *text, uint64_t *ret_ns)
{
    const struct time_range *range = f->range;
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

static int store_entry(const struct cli_verb *v, const struct flag *f, const char *given,
                       struct config_list *list)
{
    char text[CONFIG_TEXT_MAX];
    size_t length = strlen(given);

    while (length > 1 && given[length - 1] == '/')
        length--;
    if (length == 0 || length >= sizeof text)
        return refuse_argument(v, f, given, length == 0 ? "is empty" : "is too long");
    snprintf(text, sizeof text, "%.*s", (int)length, given);
    if (config_list_has(list, text))
        return CLI_OK;
    const struct option_row *o = option_find(f->option);
    const char *problem = list->count == o->max ? "is one too many" : config_entry_error(o, list, text);

    if (problem)
        return refuse_argument(v, f, given, problem);
    strcpy(list->text[list->count++], text);
    return CLI_OK;
}

static int store_endpoint(const struct cli_verb *v, const struct flag *f, const char *text,
                          struct config_list *list)
{
    if (endpoint_parse(text, &(struct endpoint){0}) != ENDPOINT_OK)
        return refuse_argument(v, f, text, endpoint_result_text(ENDPOINT_MALFORMED));
    if (config_list_has(list, text))
        return CLI_OK;
    if (list->count == CONFIG_ENDPOINTS_MAX - 1) /* keep a slot for the local socket */
        return refuse_argument(v, f, text, "is one too many");
    snprintf(list->text[list->count++], CONFIG_TEXT_MAX, "%s", text);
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

    o->timeout_given = o->timeout_given || f->id == FLAG_TIMEOUT;
    o->quick_ttl_given = o->quick_ttl_given || f->id == FLAG_QUICK_TTL;
    if (f->id != FLAG_SYNC && f->id != FLAG_SYNC_EXCLUDE)
        arguments_append_flag(o->other_flags, sizeof o->other_flags, f->name, f->argument ? text : NULL);
    switch (f->store) {
    case STORE_TRUE:
    case STORE_FALSE: *(bool *)field = f->store == STORE_TRUE; return CLI_OK;
    case STORE_TIME: return store_time(v, f, text, field);
    case STORE_UNIT: return store_unit(v, text, field);
    case STORE_ENDPOINT: return store_endpoint(v, f, text, field);
    case STORE_LIST: return store_entry(v, f, text, field);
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
    bool has_one_value = f->store == STORE_TEXT || f->store == STORE_MEMBER || f->store == STORE_REASON ||
                         f->store == STORE_TIME;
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
    struct option opts[ARRAY_SIZE(flags) + 2] = {{"help", no_argument, NULL, 'h'}}, *next = opts + 1;
    const char *values[ARRAY_SIZE(flags)] = {0};
    char name[64], *verb = argv[0];
    int r = CLI_OK;

    for (size_t i = 0; i < ARRAY_SIZE(flags); i++)
        if (v->flags & flags[i].id)
            *next++ = (struct option){flags[i].name, flags[i].argument ? required_argument : no_argument,
                                      NULL, FIRST_FLAG + (int)i};
    snprintf(name, sizeof name, "galera-lease %s", verb);
    /* cppcheck-suppress autoVariables ; it is set back before the return */
    argv[0] = name; /* the name in getopt's messages */
    optind = 0;
    for (int option_id; r == CLI_OK && (option_id = getopt_long(argc, argv, "h", opts, NULL)) != -1;)
        if (option_id >= FIRST_FLAG && is_dangerous_prefix(&flags[option_id - FIRST_FLAG], argv[optind - 1]))
            r = output_verb_fail(CLI_USAGE, v->name,
                                 "--force-stop kills the controller, so write it in full");
        else if (option_id >= FIRST_FLAG)
            r = store_or_replace(v, &flags[option_id - FIRST_FLAG], optarg, &values[option_id - FIRST_FLAG],
                                 o);
        else
            r = option_id == 'h' ? ARGUMENTS_HELP_REQUESTED : CLI_USAGE; /* getopt has printed the error */
    argv[0] = verb;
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
    argc = take_command(v, argc, argv, o);
    int r = parse_flags(v, argc, argv, o);

    /* A member's name needs no --member before it. */
    for (const struct flag *f = flags; r == CLI_OK && f < flags + ARRAY_SIZE(flags); f++)
        if ((v->flags & f->id) == FLAG_MEMBER && !o->member && optind < argc)
            r = store_flag(v, f, argv[optind++], o);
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
    bool may_be_lease = !o->config_path[0] && (v->flags & FLAG_LEASE) && parse_name_valid(argv[optind]);

    return refuse_argument(v, NULL, argv[optind],
                           may_be_lease ? "is one argument too many: put the name of a lease after --lease"
                                        : "is one argument too many");
}
