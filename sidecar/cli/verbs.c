/* The table of verbs: finds the verb of a command line, and runs it. */
#include <stdio.h>
#include <string.h>

#include "cli/arguments.h"
#include "cli/config_path.h"
#include "cli/run_once.h"
#include "cli/session.h"
#include "cli/site/each_lease.h"
#include "cli/terminal.h"
#include "database/selftest/selftest.h"
#include "lease/core/lease.h"
#include "util/advice.h"
#include "util/build_version.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/spelling.h"

#include "util/wordlist.h"

#define CONFIG_FLAGS "config lease "
#define QUERY_FLAGS  CONFIG_FLAGS "timeout json "
#define WAIT_FLAGS   "wait no-wait "
#define STOP_FLAGS   QUERY_FLAGS WAIT_FLAGS "reason after-job yes "
#define ADMIN_FLAGS  "socket user password-file "
#define LOGIN_FLAGS  ADMIN_FLAGS "endpoint tls-ca tls-fingerprint no-tls "
#define INIT_FLAGS   ADMIN_FLAGS "account-host change-password accept-cluster replicas-ready yes "

static int verb_version(struct session *s)
{
    if (s->options->json)
        printf("{\"version\": \"%s\"}\n", build_version);
    else
        printf("galera-lease %s\n", build_version);
    return CLI_OK;
}

static const struct cli_verb verbs[] = {
    {"enable", QUERY_FLAGS INIT_FLAGS "all adopt i-stopped-it dry-run no-selftest reload", 30, verb_enable,
     "put a controller under the lease, or add this host to it", .takes_options = true, .group = "Set up",
     .example = "--unit app --sync /srv/app --floating-ip 10.0.0.100/24"},
    {"disable", CONFIG_FLAGS ADMIN_FLAGS "start-as-before yes dry-run json", 10, verb_disable,
     "undo enable: the controller moves to another member", .example = "--dry-run"},
    {"web", "listen tls-cert tls-key off foreground dry-run json", 10, verb_web,
     "serve the pages and metrics of all leases on one port", .example = "--listen 0.0.0.0:8008"},
    {"delete", QUERY_FLAGS LOGIN_FLAGS "yes", 60, verb_delete,
     "delete a lease without members from the database", .example = "--lease app"},
    {"init", QUERY_FLAGS INIT_FLAGS "restored confine print-sql dialect lease-table", 60, verb_init,
     "create schema, lease row and account; safe to repeat", .example = "--print-sql"},
    {"selftest", QUERY_FLAGS, SELFTEST_LIMIT_S, verb_selftest,
     "prove on scratch rows that this cluster behaves as leases need",
     .exit_codes_help = "0 passed, 1 failed, 2 usage or configuration, 3 inconclusive",
     .example = "--timeout 5m"},
    {"list", QUERY_FLAGS LOGIN_FLAGS "all long watch interval", 10, verb_list, "who leads, and what is wrong",
     .group = "See what happens", .example = "--watch", .show_site = verb_list_site},
    {"check", QUERY_FLAGS "all long hooks", 10, verb_check,
     "find current and future problems, and show how to fix them",
     .exit_codes_help = "0 no problems, 1 warnings, 2 failures, 3 the check could not run",
     .usage_exit_code = CHECK_UNKNOWN, .example = "--long", .show_site = verb_check_site},
    {"history", QUERY_FLAGS LOGIN_FLAGS "all since handovers", 10, verb_history,
     "what happened to the lease, who asked for it and why", .example = "--handovers",
     .show_site = verb_history_site},
    {"status", QUERY_FLAGS "all is-leader", 10, verb_status,
     "this host's sidecar: role, time left, why it does not lead", .example = "--json",
     .show_site = verb_status_site},
    {"files", QUERY_FLAGS "reason path", 30, verb_files,
     "show, compare and restore the files that move with the lease",
     .actions_help = "  show                   the snapshots, and what is not stored (the default)\n"
                     "  show N                 the files in snapshot N\n"
                     "  diff [N]               compare snapshot N, or the newest, with this host\n"
                     "  diff N M               compare two snapshots\n"
                     "  push                   on the owner: store all changes now, and repair damage\n"
                     "  export N DIR           write snapshot N into an empty directory\n"
                     "  restore N              restart the controller with the files of snapshot N\n"
                     "  restore N --path PATH  the same for that path only; the other files stay\n"
                     "  seed                   store this host's files, whatever is stored\n"
                     "  off                    each member leads with its own files; needs --reason\n",
     .example = "restore 12 --path /etc/app/app.conf"},
    {"switchover", STOP_FLAGS "to force ignore-rehearsal", 30, verb_request,
     "ask the leader to hand the lease to the member named by --to", .stops_controller = true,
     .action = ACTION_SWITCHOVER, .group = "Move, restart or stop the controller",
     .example = "--to node2 --reason 'new kernel'"},
    {"step-down", STOP_FLAGS "all force ignore-rehearsal", 30, verb_request,
     "ask the leader to stop its controller and let another lead", .stops_controller = true,
     .action = ACTION_STEP_DOWN, .example = "--reason 'new kernel'"},
    {"drill", QUERY_FLAGS "all yes force-stop", 0, verb_drill,
     "prove the standbys: move the controller to each one, and back",
     .timeout_help = "for each start (the configured limits if not given)",
     .exit_codes_help = "0 all hosts passed, 1 a host failed, or refused or interrupted,\n"
                        "      2 usage or configuration, 3 no leader, 4 no database, 5 no answer in time",
     .example = "--yes"},
    {"restart", STOP_FLAGS "ignore-rehearsal", 30, verb_request,
     "ask the leader to restart its controller on the same host", .stops_controller = true,
     .action = ACTION_RESTART, .example = "--reason 'new certificate'"},
    {"stop", STOP_FLAGS, 30, verb_stop, "stop the controller, and keep it stopped on all hosts",
     .stops_controller = true, .example = "--reason 'data migration'"},
    {"start", QUERY_FLAGS WAIT_FLAGS "hold reason", 30, verb_start,
     "end a stop: a member starts the controller again", .example = "--timeout 5m"},
    {"hold", QUERY_FLAGS WAIT_FLAGS "all for reason", 10, verb_request,
     "extend the lease, so that the database may be down for a time", .action = ACTION_HOLD,
     .group = "Maintain and repair", .example = "--for 30m --reason 'database upgrade'"},
    {"unhold", QUERY_FLAGS WAIT_FLAGS "all", 10, verb_request, "end a hold early", .action = ACTION_UNHOLD,
     .example = "--no-wait"},
    {"drain", QUERY_FLAGS "member reason after-job yes force ignore-rehearsal", 30, verb_drain,
     "take a host out of all elections, and move its leases away", .stops_controller = true,
     .action = ACTION_STEP_DOWN, .example = "node3 --reason 'new kernel'"},
    {"undrain", QUERY_FLAGS "member", 10, verb_undrain, "let a drained host be elected again",
     .example = "node3"},
    {"alarm ack", QUERY_FLAGS WAIT_FLAGS "all reason", 10, verb_request,
     "acknowledge the open alarms of the lease", .action = ACTION_ACK,
     .example = "--reason 'the files are copied back'"},
    {"release", QUERY_FLAGS WAIT_FLAGS "i-stopped-it reason", 10, verb_request,
     "free the lease of a controller that you stopped yourself", .action = ACTION_RELEASE,
     .example = "--i-stopped-it --reason 'node1 is off'"},
    {"forget", QUERY_FLAGS "all member reason", 40, verb_forget,
     "remove a member that will not come back from the list", .example = "--member node3"},
    {"run", CONFIG_FLAGS "once once-per timeout no-wait trace check-config print-config json", 0, verb_run,
     "run the sidecar until SIGTERM; with -- COMMAND: run that once", .group = "Other verbs",
     .takes_command = true,
     .exit_codes_help =
         "0 ended as told, 1 failed, 2 usage or configuration, 6 the name is in use\n"
         "      with a COMMAND: its own code, 123 the lease is in use, 124 it was lost, 125 not started",
     .timeout_help = "with a COMMAND: give up the wait for the lease after this long, like 10s",
     .example = "--check-config"},
    {"replay", "scenario json", 0, verb_replay, "replay a trace through the core, and compare the results",
     "FILE", .example = "/var/tmp/app.trace"},
    {"version", "json", 0, verb_version, "the version of this program", .example = "--json"},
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
               {"sync", "files"},
               {"cordon", "drain"},
               {"standby", "drain"},
               {"uncordon", "undrain"},
               {"install", "init"},
               {"setup", "init"}};

#define WORD_MAX 24 /* a longer word is not a misspelt verb */

static const char common_exit_codes_help[] =
    "exit: 0 done, 1 failed, 2 usage or configuration, 3 no leader or nothing found,\n"
    "      4 no database or no quorum, 5 time limit passed, 6 the name is in use\n";

/* The examples come last, because a short window shows only the end. */
static void print_help(FILE *f)
{
    fprintf(f, "usage: galera-lease VERB [--lease NAME | --config FILE] ...  (VERB --help: more)\n");
    for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
        if (verbs[i].group)
            fprintf(f, "\n%s:\n", verbs[i].group);
        fprintf(f, "  %-10s %s\n", verbs[i].name, verbs[i].help);
    }
    fprintf(f, "\nExamples:\n"
               "    galera-lease enable --unit nginx --sync /etc/nginx\n"
               "    galera-lease list\n"
               "    galera-lease history --handovers\n");
}

static int print_verb_help(const struct cli_verb *v)
{
    arguments_print_help(v);
    printf("\nExample:\n    galera-lease %s %s\n", v->name, v->example);
    if (v->exit_codes_help)
        printf("\nexit: %s\n", v->exit_codes_help);
    else
        printf("\n%s", common_exit_codes_help);
    return CLI_OK;
}

/* The legal changes of role, as Graphviz DOT. The controller starts or runs in the roles with two borders. */
static int dump_fsm(void)
{
    printf("digraph roles {\n    rankdir=LR;\n    node [shape=box];\n");
    for (enum lease_role role = 0; role < LEASE_ROLES; role++)
        if (role == LEASE_PROMOTING || role == LEASE_LEADER)
            printf("    %s [peripheries=2];\n", lease_role_name(role));
    for (enum lease_role from = 0; from < LEASE_ROLES; from++)
        for (enum lease_role to = 0; to < LEASE_ROLES; to++)
            if (lease_role_change_legal(from, to))
                printf("    %s -> %s;\n", lease_role_name(from), lease_role_name(to));
    printf("}\n");
    return CLI_OK;
}

static const struct cli_verb *find_verb(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(verbs); i++)
        if (strcmp(name, verbs[i].name) == 0)
            return &verbs[i];
    return NULL;
}

/* Guesses the verb. @word may be another program's name for it, a prefix, or a typo. */
static const char *suggest_verb(const char *word)
{
    const char *found = NULL;
    size_t min_edits = strlen(word) < 5 ? 2 : 3; /* the distance must be below this */

    for (size_t i = 0; i < ARRAY_SIZE(aliases); i++)
        if (strcmp(word, aliases[i].word) == 0)
            return aliases[i].verb;
    for (size_t i = 0; i < ARRAY_SIZE(verbs) && strlen(word) >= 3 && strlen(word) <= WORD_MAX; i++) {
        size_t edits =
            strncmp(word, verbs[i].name, strlen(word)) == 0 ? 0 : spelling_distance(word, verbs[i].name);

        if (edits < min_edits) {
            min_edits = edits;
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

static bool is_for_site(const struct cli_verb *v, const struct cli_options *o)
{
    if (!v->show_site || o->is_leader)
        return false;
    return o->all || cli_names_login(o) || (!o->config_path[0] && config_path_has_several());
}

/* Which lease is deleted must be said. A drain concerns the whole host. */
static bool has_default_lease(const struct cli_verb *v)
{
    return v->run != verb_delete && v->run != verb_drain && v->run != verb_undrain;
}

static void choose_config(const struct cli_verb *v, struct cli_options *o)
{
    if (!o->all && has_default_lease(v) && !is_for_site(v, o) && !o->config_path[0] &&
        wordlist_has(v->flags, "config") && !cli_describes_lease(o) && !o->has_command)
        config_path_find_default(o->config_path);
    if (o->config_path[0])
        advice_set_config(o->config_path);
    if (v->run != verb_enable && v->run != verb_run && !cli_names_login(o))
        config_path_follow_sidecar(o->config_path);
}

static int run_verb(const struct cli_verb *v, const struct cli_options *o)
{
    if (o->all && (o->config_path[0] || o->is_leader))
        return output_verb_fail(v->usage_exit_code ?: CLI_USAGE, v->name, "--all or %s: give one of them",
                                o->is_leader ? "--is-leader" : "a single lease");
    if (is_for_site(v, o))
        return session_run(v->show_site, o);
    if (o->all)
        return each_lease_run(v, o);
    bool is_request = v->run == verb_request || v->run == verb_stop || v->run == verb_start ||
                      v->run == verb_forget || !has_default_lease(v);
    int r = session_run(v->run, o);

    /* A request answers in JSON whether the leader has refused it, or the database, or the verb itself. */
    if (o->json && is_request && (r == CLI_FAILED || r == CLI_NO_LEADER))
        output_refusal_as_json();
    return r;
}

int cli_main(int argc, char *argv[])
{
    static char alarm_ack[] = "alarm ack";
    const char *word = argc < 2 ? "" : argv[1];

    terminal_init();
    if (argc < 2) {
        print_help(stderr);
        return CLI_USAGE;
    }
    if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0 || strcmp(word, "help") == 0) {
        print_help(stdout);
        return flush_output(CLI_OK);
    }
    if (strcmp(word, "--dump-fsm") == 0 && argc == 2) /* for ARCHITECTURE.md, not for operators */
        return flush_output(dump_fsm());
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
    struct cli_options o = {
        .verb = v->name, .timeout_ns = v->timeout_s * LEASE_NS_PER_S, .wait = true, .action = v->action};
    int r = arguments_parse(v, argc - 1, argv + 1, &o);

    if (r == ARGUMENTS_HELP_REQUESTED)
        return flush_output(print_verb_help(v));
    if (r != CLI_OK)
        return o.has_command ? RUN_ONCE_NOT_STARTED : v->usage_exit_code ?: r;
    if (v->run == verb_run && !o.check_config)
        terminal_end();
    if (o.json || o.print_sql || v->run == verb_replay)
        terminal_pass_stdout();
    o.takes_all = wordlist_has(v->flags, "all") && !o.is_leader;
    choose_config(v, &o);
    return flush_output(run_verb(v, &o));
}
