/* galera-lease: the table of verbs, the table of options, and the help that is printed from both. */
#include <getopt.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "systemd/unit_info.h"
#include "util/parse.h"
#include "util/wordlist.h"

static const struct cli_verb verbs[] = {
    {"list", "cltjLWi", 10, verb_list, "the members of the lease, and who leads"},
    {"status", "cltj", 10, verb_status, "this host's sidecar: role, time left, why it does not lead"},
    {"check", "cltjH", 10, verb_check, "find current and future problems, and show how to fix them",
     .exits = "0 no problems, 1 warnings, 2 failures, 3 the check could not run", .usage = CHECK_UNKNOWN},
    {"history", "cltsj", 10, verb_history, "what happened to the lease, who asked for it and why"},
    {"step-down", "cltjrwn", 30, verb_request, "ask the leader to stop its controller and let another lead",
     .stops = true, .action = ACTION_STEP_DOWN},
    {"switchover", "cltjTrwn", 30, verb_request,
     "ask the leader to hand the lease to the member named by --to", .stops = true,
     .action = ACTION_SWITCHOVER},
    {"stop", "cltjrwn", 30, verb_stop, "stop the controller, and keep it stopped on all hosts",
     .stops = true},
    {"start", "cltjwn", 30, verb_start, "end a stop: a member starts the controller again"},
    {"hold", "cltjFrwn", 10, verb_request, "extend the lease, so that the database may be down for a time",
     .action = ACTION_HOLD},
    {"unhold", "cltjwn", 10, verb_request, "end a hold early", .action = ACTION_UNHOLD},
    {"alarm ack", "cltjrwn", 10, verb_request, "acknowledge the open alarms of the lease",
     .action = ACTION_ACK},
    {"release", "cltjIrwn", 10, verb_request, "free the lease of a controller that you stopped yourself",
     .action = ACTION_RELEASE},
    {"forget", "cltjmr", 40, verb_forget, "remove a member that will not come back from the list"},
    {"init", "cltjSupPANK", 60, verb_init, "create schema, lease row and account; safe to repeat"},
    {"enable", "clUXkMtSupANKeaxID", 30, verb_enable,
     "run the sidecar of this host as a service, also after a boot"},
    {"disable", "clSupD", 10, verb_disable, "undo enable: the controller moves to another member"},
    {"run", "clRCVj", 0, verb_run, "run the sidecar until SIGTERM; --check-config: check its files"},
    {"replay", "Ej", 0, verb_replay, "replay a trace through the core, and compare the results", "FILE"},
    {"version", "j", 0, verb_version, "the version of this program"},
};

/* The names that other programs use for our verbs. */
static const struct {
    const char *word, *verb;
} aliases[] = {{"failover", "switchover"},
               {"promote", "switchover"},
               {"move", "switchover"},
               {"demote", "step-down"},
               {"ls", "list"},
               {"show", "list"},
               {"members", "list"},
               {"log", "history"},
               {"logs", "history"},
               {"events", "history"},
               {"doctor", "check"},
               {"pause", "hold"},
               {"resume", "unhold"},
               {"ack", "alarm ack"},
               {"alarm", "alarm ack"},
               {"alarms", "alarm ack"},
               {"install", "init"},
               {"setup", "init"}};

static const struct cli_option {
    char letter; /* how verbs[] names it; on the command line only the long name is taken */
    const char *name, *argument, *help;
} options[] = {
    {'c', "config", "FILE", "configuration of the lease"},
    {'l', "lease", "NAME", "short for --config /etc/galera-lease/NAME.conf"},
    {'t', "timeout", "TIME", "give up after this long, like 10s"},
    {'j', "json", NULL, "print JSON, for programs"},
    {'s', "since", "TIME", "how far back, like 12h (24h if not given)"},
    {'I', "i-stopped-it", NULL, "confirm that the old controller is stopped"},
    {'T', "to", "MEMBER", "the member that should lead; any other member if not given"},
    {'m', "member", "NAME", "the member to remove; it must not be alive or hold the lease"},
    {'F', "for", "TIME", "how long, like 10m; at most 24h"},
    {'r', "reason", "TEXT", "why; kept in the history"},
    {'S', "socket", "PATH", "unix socket of the database; else the first endpoint"},
    {'u', "user", "NAME", "database account that may create schemas and accounts; root if not given"},
    {'p', "password-file", "FILE", "its password; the file must be private (chmod 600)"},
    {'A', "account-host", "HOST",
     "hosts that the sidecars log in from over TCP, like 10.0.0.%; everywhere if not given"},
    {'U', "unit", "UNIT", "the controller's systemd unit, on the first host; can be repeated"},
    {'M', "command", "TEXT", "or the command that runs it in the foreground"},
    {'X', "exclude-unit", "UNIT", "a unit that is tied to the controller, but may run on every host"},
    {'k', "accept-risk", NULL, "accept units whose stop cannot be proved: their work may run twice"},
    {'e', "endpoint", "NODE", "a node of the cluster, like db1:3306, if this host has no database server"},
    {'a', "tls-ca", "FILE", "CA certificates for the database servers; the server's own if not given"},
    {'x', "no-tls", NULL, "connect to the database servers of other hosts without encryption"},
    {'N', "change-password", NULL,
     "set an existing account's password from password_file; copy that file to every host first"},
    {'K', "accept-cluster", NULL,
     "this cluster replaces the one that the leases belong to; stop the old nodes first"},
    {'L', "long", NULL, "with the time since each member was seen"},
    {'W', "watch", NULL, "repeat until Ctrl-C; --timeout applies to each refresh"},
    {'i', "interval", "TIME", "how often to refresh, 100ms to 1h (1s if not given)"},
    {'H', "hooks", NULL, "run the check hook, too, and tell whether it agrees with this member's role"},
    {'P', "print-sql", NULL, "only print the SQL, for an administrator to run"},
    {'C', "check-config", NULL, "only say what is wrong with configuration, hooks and password file"},
    {'V', "print-config", NULL,
     "only print the effective configuration, and why its times are allowed or not"},
    {'R', "trace", "FILE", "record every decision in FILE and FILE.1, 32 MB at most, for replay"},
    {'D', "dry-run", NULL, "only say what would be done"},
    {'E', "scenario", NULL, "print the last run in FILE as a scenario instead"},
    {'w', "wait", NULL, "wait for the outcome (the default)"},
    {'n', "no-wait", NULL, "do not wait for the outcome"},
};

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))
#define WORD_MAX 24 /* a longer word is not a misspelt verb */

#define SINCE_MAX_NS (876000 * (3600 * LEASE_NS_PER_S)) /* a hundred years */

static const char common_exits[] =
    "exit: 0 done, 1 failed, 2 usage or configuration, 3 no leader or nothing found,\n"
    "      4 no database or no quorum, 5 time limit passed, 6 the name is in use\n";

static void exit_codes(const struct cli_verb *v)
{
    if (v->exits)
        printf("\nexit: %s\n", v->exits);
    else
        printf("\n%s", common_exits);
}

/* The help must fit on a terminal with 24 lines of 80 columns. */
static void help(FILE *f)
{
    fprintf(f, "usage: galera-lease VERB [--lease NAME | --config FILE] ...  (VERB --help: more)\n");
    for (size_t i = 0; i < COUNT(verbs); i++)
        fprintf(f, "  %-10s %s\n", verbs[i].name, verbs[i].help);
    fprintf(f, "%s", common_exits);
}

static void print_verb_help(const struct cli_verb *v)
{
    char left[64];

    printf("usage: galera-lease %s%s%s%s\n\n%s\n\n", v->name, v->options[0] ? " OPTION..." : "",
           v->argument ? " " : "", v->argument ? v->argument : "", v->help);
    for (size_t i = 0; i < COUNT(options); i++) {
        const struct cli_option *o = &options[i];

        if (!strchr(v->options, o->letter))
            continue;
        snprintf(left, sizeof left, "--%s%s%s", o->name, o->argument ? " " : "",
                 o->argument ? o->argument : "");
        if (o->letter == 't')
            printf("  %-22s %s (%us if not given%s)\n", left, o->help, v->timeout_s,
                   v->stops ? ", and stop_timeout" : "");
        else
            printf("  %-22s %s\n", left, o->help);
    }
    exit_codes(v);
}

static int refuse(const struct cli_verb *v, const char *before, const char *text, const char *after)
{
    return output_verb_fail(CLI_USAGE, v->name, "%s\"%s\" %s; see galera-lease %s --help", before, text,
                            after, v->name);
}

static int take_config(const struct cli_verb *v, struct cli_options *o, const char *format, const char *text)
{
    if (o->config_path[0])
        return refuse(v, "", text, "is a second configuration: give one --config or --lease");
    if (text[0] == '\0' ||
        snprintf(o->config_path, sizeof o->config_path, format, text) >= (int)sizeof o->config_path)
        return refuse(v, "", text, "is not a usable path");
    return CLI_OK;
}

static const struct {
    char letter;
    size_t field; /* in struct cli_options, ns */
    uint64_t least_ns, most_ns;
    const char *option, *refusal;
} times[] = {
    {'t', offsetof(struct cli_options, timeout_ns), LEASE_NS_PER_MS, 3600 * LEASE_NS_PER_S, "--timeout ",
     "is not a valid time: write a whole number and ms, s or m, up to an hour"},
    {'i', offsetof(struct cli_options, interval_ns), 100 * LEASE_NS_PER_MS, 3600 * LEASE_NS_PER_S,
     "--interval ", "is not a valid time: write a whole number and ms, s or m, from 100ms to 1h"},
    {'s', offsetof(struct cli_options, since_ns), LEASE_NS_PER_S, SINCE_MAX_NS, "--since ",
     "is not a valid time: write a whole number and s, m or h, up to 876000h"},
    {'F', offsetof(struct cli_options, hold_ns), LEASE_NS_PER_S, LEASE_HOLD_MAX_NS, "--for ",
     "is not a valid time for a hold: write whole seconds, minutes or hours up to 24h"},
};

static int take_time(const struct cli_verb *v, struct cli_options *o, int letter, const char *text)
{
    char spelt[64], refusal[96];
    size_t i = 0;
    uint64_t ns;

    while (i + 1 < COUNT(times) && times[i].letter != letter)
        i++;
    bool whole = letter == 'F'; /* a hold is counted in seconds */

    int r = parse_duration_ns(text, &ns);

    if (r < 0 && parse_duration_advice(text, spelt, sizeof spelt)) {
        snprintf(refusal, sizeof refusal, "is not a valid time: write %s", spelt);
        return refuse(v, times[i].option, text, refusal);
    }
    if (r < 0 || ns < times[i].least_ns || ns > times[i].most_ns || (whole && ns % LEASE_NS_PER_S != 0))
        return refuse(v, times[i].option, text, times[i].refusal);
    memcpy((char *)o + times[i].field, &ns, sizeof ns);
    o->timeout_given = o->timeout_given || letter == 't';
    return CLI_OK;
}

#define FIELD(field) offsetof(struct cli_options, field)

static const struct {
    char letter;
    size_t field;
} texts[] = {
    {'S', FIELD(socket)},  {'u', FIELD(user)},     {'p', FIELD(password_file)}, {'A', FIELD(account_host)},
    {'M', FIELD(command)}, {'e', FIELD(endpoint)}, {'a', FIELD(tls_ca)},        {'R', FIELD(trace)},
};

static const struct {
    size_t field;
    char letter;
    bool value;
} switches[] = {
    {FIELD(watch), 'W', true},           {FIELD(stopped_it), 'I', true},   {FIELD(json), 'j', true},
    {FIELD(long_list), 'L', true},       {FIELD(hooks), 'H', true},        {FIELD(print_sql), 'P', true},
    {FIELD(dry_run), 'D', true},         {FIELD(check_config), 'C', true}, {FIELD(print_config), 'V', true},
    {FIELD(scenario), 'E', true},        {FIELD(wait), 'w', true},         {FIELD(wait), 'n', false},
    {FIELD(change_password), 'N', true}, {FIELD(no_tls), 'x', true},       {FIELD(accept_cluster), 'K', true},
    {FIELD(accept_risk), 'k', true},
};

/* Stores the options that need no parsing. */
static int take_plain(struct cli_options *o, int letter, const char *text)
{
    for (size_t i = 0; i < COUNT(texts); i++) {
        if (texts[i].letter == letter) {
            memcpy((char *)o + texts[i].field, &text, sizeof text);
            return CLI_OK;
        }
    }
    for (size_t i = 0; i < COUNT(switches); i++) {
        if (switches[i].letter == letter) {
            memcpy((char *)o + switches[i].field, &switches[i].value, sizeof(bool));
            return CLI_OK;
        }
    }
    return CLI_USAGE; /* getopt has printed the error */
}

static int take_unit(const struct cli_verb *v, char list[CONFIG_UNITS_SIZE], const char *text)
{
    char name[UNIT_NAME_SIZE];

    if (!unit_name_complete(text, name))
        return refuse(v, "", text, "is not a valid unit name");
    if (wordlist_count(list) == CONFIG_UNITS_MAX || !wordlist_add(list, CONFIG_UNITS_SIZE, name))
        return refuse(v, "", text, "is one unit too many");
    return CLI_OK;
}

static int take(const struct cli_verb *v, struct cli_options *o, int letter, const char *text)
{
    switch (letter) {
    case 't':
    case 'F':
    case 's':
    case 'i': return take_time(v, o, letter, text);
    case 'U': return take_unit(v, o->units, text);
    case 'X': return take_unit(v, o->excluded, text);
    case 'c': return take_config(v, o, "%s", text);
    case 'l':
        if (!parse_name_valid(text))
            return refuse(v, "--lease ", text, "is not a valid lease name");
        return take_config(v, o, "/etc/galera-lease/%s.conf", text);
    case 'T':
        if (!parse_name_valid(text))
            return refuse(v, "--to ", text, "is not a valid member name");
        o->to = text;
        return CLI_OK;
    case 'm':
        if (!parse_name_valid(text))
            return refuse(v, "--member ", text, "is not a valid member name");
        o->member = text;
        return CLI_OK;
    case 'r':
        if (strlen(text) > ROWS_TEXT_MAX)
            return refuse(v, "--reason ", text, "is longer than 255 bytes");
        o->reason = text;
        return CLI_OK;
    default: return take_plain(o, letter, text);
    }
}

/* CLI_OK, CLI_USAGE, or -1: help was asked for. @argv[0] is the verb. */
static int parse(const struct cli_verb *v, int argc, char *argv[], struct cli_options *o)
{
    struct option known[COUNT(options) + 2] = {{"help", no_argument, NULL, 'h'}};
    char name[64], *verb = argv[0];
    size_t count = 1;
    int r = CLI_OK;

    for (size_t i = 0; i < COUNT(options); i++)
        if (strchr(v->options, options[i].letter))
            known[count++] =
                (struct option){options[i].name, options[i].argument ? required_argument : no_argument, NULL,
                                options[i].letter};
    snprintf(name, sizeof name, "galera-lease %s", verb);
    /* cppcheck-suppress autoVariables ; it is set back before the return */
    argv[0] = name; /* the name in getopt's messages */
    optind = 0;
    for (int letter; r == CLI_OK && (letter = getopt_long(argc, argv, "h", known, NULL)) != -1;)
        r = letter == 'h' ? -1 : take(v, o, letter, optarg);
    argv[0] = verb;
    if (r == CLI_OK && strchr(v->options, 'm') && !o->member && optind < argc)
        r = take(v, o, 'm', argv[optind++]);
    if (r == CLI_OK && v->argument && optind < argc)
        o->file = argv[optind++];
    if (r == CLI_OK && v->argument && !o->file)
        return refuse(v, "", v->argument, "is missing");
    if (r == CLI_OK && optind < argc)
        return refuse(v, "", argv[optind],
                      o->config_path[0] == '\0' && strchr(v->options, 'l') && parse_name_valid(argv[optind])
                          ? "is one argument too many: put the name of a lease after --lease"
                          : "is one argument too many");
    return r;
}

static const struct cli_verb *find_verb(const char *name)
{
    for (size_t i = 0; i < COUNT(verbs); i++)
        if (strcmp(name, verbs[i].name) == 0)
            return &verbs[i];
    return NULL;
}

/* The edit distance between @a and @b. */
static size_t edit_distance(const char *a, const char *b)
{
    size_t row[WORD_MAX + 1], length = strlen(b);

    for (size_t j = 0; j <= length; j++)
        row[j] = j;
    for (size_t i = 1; i <= strlen(a); i++) {
        size_t corner = row[0];

        row[0] = i;
        for (size_t j = 1; j <= length; j++) {
            size_t change = corner + (a[i - 1] != b[j - 1]);

            corner = row[j];
            row[j] = row[j] < row[j - 1] ? row[j] + 1 : row[j - 1] + 1;
            if (change < row[j])
                row[j] = change;
        }
    }
    return row[length];
}

/* Guesses the verb. @word may be another program's name for it, a prefix, or a typo. */
static const char *suggest_verb(const char *word)
{
    const char *found = NULL;
    size_t least = strlen(word) < 5 ? 2 : 3; /* the distance must be below this */

    for (size_t i = 0; i < COUNT(aliases); i++)
        if (strcmp(word, aliases[i].word) == 0)
            return aliases[i].verb;
    for (size_t i = 0; i < COUNT(verbs) && strlen(word) >= 3 && strlen(word) <= WORD_MAX; i++) {
        size_t edits =
            strncmp(word, verbs[i].name, strlen(word)) == 0 ? 0 : edit_distance(word, verbs[i].name);

        if (edits < least) {
            least = edits;
            found = verbs[i].name;
        }
    }
    return found;
}

static int refuse_verb(const char *word)
{
    const char *suggestion = suggest_verb(word);

    if (word[0] == '-')
        output_error("the verb comes first, then \"%s\"; see galera-lease --help", word);
    else if (suggestion)
        output_error("\"%s\" is not a verb: do you mean %s? See galera-lease --help", word, suggestion);
    else
        output_error("\"%s\" is not a verb; see galera-lease --help", word);
    return CLI_USAGE;
}

/* A verb fails if its output could not be written. */
static int flush_output(int r)
{
    if (fflush(stdout) == 0 && !ferror(stdout))
        return r;
    output_error("the output cannot be written: %m");
    return r == CLI_OK ? CLI_FAILED : r;
}

int cli_main(int argc, char *argv[])
{
    static char alarm_ack[] = "alarm ack";
    const char *word = argc < 2 ? "" : argv[1];

    if (argc < 2) {
        help(stderr);
        return CLI_USAGE;
    }
    if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0 || strcmp(word, "help") == 0) {
        help(stdout);
        return flush_output(CLI_OK);
    }
    if (strcmp(word, "--dump-fsm") == 0 && argc == 2) /* for ARCHITECTURE.md, not for operators */
        return flush_output(verb_dump_fsm());
    if (strcmp(word, "alarm") == 0 && argc > 2 && strcmp(argv[2], "ack") == 0) {
        word = argv[2] = alarm_ack; /* one verb of two words */
        argv++;
        argc--;
    } else if (strcmp(word, "member") == 0 && argc > 2 && strcmp(argv[2], "forget") == 0) {
        word = argv[2];
        argv++;
        argc--;
    }
    const struct cli_verb *v = find_verb(strcmp(word, "--version") == 0 ? "version" : word);

    if (!v)
        return refuse_verb(word);
    struct cli_options o = {.timeout_ns = v->timeout_s * LEASE_NS_PER_S, .wait = true, .action = v->action};
    int r = parse(v, argc - 1, argv + 1, &o);

    if (r == CLI_OK && o.config_path[0] == '\0' && strchr(v->options, 'c') && !o.units[0] && !o.command)
        session_find_config(&o);
    if (r < 0)
        print_verb_help(v);
    if (r == CLI_USAGE && v->usage != 0)
        r = v->usage;
    return flush_output(r < 0 ? CLI_OK : r != CLI_OK ? r : v->run(&o));
}
