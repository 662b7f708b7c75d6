/*
 * check: finds current and future problems. Its output and exit codes are those of a monitoring plug-in: a
 * summary first, then each verdict with its reason and what to do.
 */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/check/check.h"
#include "cli/check/collect.h"
#include "cli/config_path.h"
#include "cli/inspect/hook_lint.h"
#include "cli/inspect/local_status.h"
#include "cli/sandbox.h"
#include "cli/service.h"
#include "cli/site/site.h"
#include "cli/site/site_findings.h"
#include "cli/terminal.h"
#include "controller/hook/hook.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/heap.h"

static int exit_code(const struct findings *f, bool unreadable_password)
{
    switch (findings_worst_level(f)) {
    case FINDING_FAIL: return CHECK_FAIL;
    case FINDING_WARN: return unreadable_password ? CHECK_UNKNOWN : CHECK_WARN;
    case FINDING_OK:
    case FINDING_SKIP:
    case FINDING_NOTE:
    case FINDING_STATE:
    case FINDING_WARN_EXIT_0:
    case FINDING_LEVELS: break;
    }
    return unreadable_password ? CHECK_UNKNOWN : CHECK_OK;
}

/* ---- output ---- */

static char *format_counts(const struct findings *f)
{
    return heap_format("%zu failed, %zu warning(s), %zu passed, %zu skipped", f->level_counts[FINDING_FAIL],
                       f->level_counts[FINDING_WARN] + f->level_counts[FINDING_WARN_EXIT_0],
                       f->level_counts[FINDING_OK] + f->level_counts[FINDING_NOTE],
                       f->level_counts[FINDING_SKIP]);
}

static char *format_summary(const struct findings *f)
{
    const struct check_finding *worst = findings_first_worst(f);
    char *text = format_counts(f);

    if (worst)
        heap_append(&text, ": %s%s%s: %s", worst->topic, worst->where[0] ? " " : "", worst->where,
                    worst->text);
    return text;
}

static void print_finding(const struct check_finding *finding)
{
    problem_print(stdout, "%-4s  %s%s%s: %s\n%s", finding_level_name(finding->level), finding->topic,
                  finding->where[0] ? " " : "", finding->where, finding->text, finding->remedy);
}

static void print_text(const char *lease, const struct findings *f, int code)
{
    _cleanup_(freep) char *text = format_summary(f);

    /* Monitoring systems read the text after '|' as performance data. */
    for (char *block = text; (block = strchr(block, '|'));)
        *block = '/';
    printf("LEASE %s - %s: %s\n", check_exit_name(code), lease, text);
    for (size_t i = 0; i < f->count; i++)
        print_finding(&f->list[i]);
}

/* Is this the first finding of a topic that has only passed? */
static bool begins_passed_topic(const struct findings *f, size_t index)
{
    for (size_t i = 0; i < f->count; i++)
        if ((i < index || f->list[i].level != FINDING_OK) &&
            strcmp(f->list[i].topic, f->list[index].topic) == 0)
            return false;
    return true;
}

static void print_passed_topics(const struct findings *f, const char *command)
{
    _cleanup_(freep) char *topics = NULL;

    for (size_t i = 0; i < f->count; i++)
        if (begins_passed_topic(f, i))
            heap_append_item(&topics, f->list[i].topic);
    if (topics)
        printf("OK    %s\n", topics);
    if (f->level_counts[FINDING_OK] > 0)
        printf("To see all that passed: %s\n", command);
}

/* The worst findings come first. */
static void print_for_terminal(const char *lease, const struct findings *f, int code, bool with_passed)
{
    _cleanup_(freep) char *counts = format_counts(f);

    printf("LEASE %s - %s: %s\n", check_exit_name(code), lease, counts);
    for (int level = FINDING_FAIL; level >= (with_passed ? FINDING_OK : FINDING_SKIP); level--)
        for (size_t i = 0; i < f->count; i++)
            if ((int)f->list[i].level == level)
                print_finding(&f->list[i]);
    if (!with_passed)
        print_passed_topics(f, advise("{check --long}"));
}

/* The JSON has only OK, SKIP, WARN and FAIL. A note is printed as OK; only its remedy sets it apart. */
static const char *json_level(enum finding_level level)
{
    return finding_level_name(level == FINDING_NOTE ? FINDING_OK : level);
}

static json_t *result_json(const char *lease, const struct findings *f, int code)
{
    json_t *list = json_array();
    _cleanup_(freep) char *text = format_summary(f);

    FINDINGS_FOREACH (one, f)
        json_array_append_new(list,
                              json_pack("{s:s, s:s, s:s, s:s, s:s, s:s?}", "level", json_level(one->level),
                                        "topic", one->topic, "where", one->where, "text", one->text, "fix",
                                        one->remedy, "code", one->code));
    return json_pack("{s:s, s:s, s:i, s:s, s:o}", "lease", lease, "result", check_exit_name(code), "exit",
                     code, "summary", text, "findings", list);
}

static int print_result(const struct cli_options *o, const char *lease, const struct findings *f, int code)
{
    if (!o->json && terminal_is_stdout())
        print_for_terminal(lease, f, code, o->long_list);
    else if (!o->json)
        print_text(lease, f, code);
    else if (output_json(stdout, result_json(lease, f, code)) != CLI_OK)
        return CHECK_UNKNOWN;
    return code;
}

/* ---- checks ---- */

/* Finds errors in the file itself. Any such error makes the whole configuration unusable. */
static bool read_config(const char *path, struct config *c, struct findings *f)
{
    _cleanup_(config_errors_deinit) struct config_errors errors = {};

    if (config_load(path, NULL, c, &errors) == 0) {
        advice_set_user(c->user);
        return true;
    }
    const char *remedy = config_is_for_run(path)
                             ? advise("name a controller. Without one, the file serves only for run -- "
                                      "COMMAND: see {list}. To check it as that, set command_user")
                             : "fix it: the sidecar does not start with it";

    for (size_t i = 0; i < errors.count; i++)
        findings_add(f, FINDING_FAIL, "config", NULL, remedy, "%s", errors.list[i]);
    return false;
}

/* The configurations of the hooks themselves: with an error in one, the controller does not start here. */
static void check_hook_configs(const struct config *c, struct findings *f)
{
    _cleanup_(problems_deinit) struct problems found = hook_lint_test_configs(c);

    HEAP_FOREACH (p, found.list, found.count) {
        if (p->code == HOOK_CONFIG_FORBIDDEN && geteuid() != 0)
            findings_add(f, FINDING_SKIP, "hooks", NULL, NULL, "%s: run check as the sidecar's user",
                         p->text);
        else
            findings_add(f, FINDING_FAIL, "hooks", NULL,
                         p->code == HOOK_CONFIG_MISSING
                             ? "write that file: without it the controller does not start on this host"
                             : "correct that file: until then the controller does not start on this host",
                         "%s", p->text);
    }
    if (sandbox_is_outdated(c))
        findings_add(f, FINDING_WARN, "hooks", NULL, advise("run {enable} again, then restart the sidecar"),
                     "a hook, command, directory or floating IP does not fit the sidecar's sandbox, so it "
                     "may not start again");
}

/*
 * Reports mistakes in the hooks. A hook that calls another daemon leaves the exit code at 0, because the call
 * may not concern the controller. If the controller really escapes our tracking, the leader reports that.
 */
static void lint_hooks(const struct config *c, struct findings *f)
{
    _cleanup_(hook_lint_deinit) struct hook_lint lint = hook_lint_run(c);

    HEAP_FOREACH (p, lint.errors.list, lint.errors.count)
        findings_add(f, c->is_shipped[SCRIPT_PROMOTE] && !lint.only_warns ? FINDING_FAIL : FINDING_WARN,
                     "hooks", NULL, p->remedy, "%s", p->text);
    if (lint.unsafe.text[0])
        findings_add(f, FINDING_FAIL, "hooks", NULL, lint.unsafe.remedy, "%s", lint.unsafe.text);
    if (lint.escape.text[0])
        findings_add(
            f, c->controller_untracked || c->controller_accept_risk ? FINDING_NOTE : FINDING_WARN_EXIT_0,
            "hooks", NULL, lint.escape.remedy, "%s", lint.escape.text);
}

/* Hooks, password file, certificates: as this user sees them. */
static void check_files(const char *path, const struct config *c, struct findings *f)
{
    _cleanup_(config_errors_deinit) struct config_errors errors = {};
    struct config verified;

    if (config_load(path, hook_verify, &verified, &errors) == 0 && errors.nonfatal_count == 0)
        findings_add(f, FINDING_OK, "config", c->file, NULL,
                     "no mistakes; hooks, password file and certificates can be used");
    check_hook_configs(c, f);
    lint_hooks(c, f);
    for (size_t i = 0; i < errors.count; i++)
        findings_add(f, FINDING_FAIL, "config", NULL, "fix it: the sidecar does not start like this", "%s",
                     errors.list[i]);
    for (size_t i = 0; i < errors.nonfatal_count; i++)
        findings_add(f, FINDING_WARN, "config", NULL, "fix it: the sidecar starts, but cannot use that", "%s",
                     errors.nonfatal[i]);
    for (size_t i = 0; i < errors.warning_count; i++)
        findings_add(f, FINDING_WARN, "config", NULL, "fix it, unless it is intended", "%s",
                     errors.warnings[i]);
    if (config_unencrypted_endpoint(c))
        findings_add(f, FINDING_WARN, "config", config_unencrypted_endpoint(c),
                     "set tls_ca instead of tls = false. If the servers make their own certificates (MariaDB "
                     "11.4 or later), set tls_by_password = true instead",
                     "traffic to this endpoint can be read and changed on the network");
    if (c->standalone)
        findings_add(f, FINDING_WARN, "config", NULL, "use a Galera cluster of three nodes",
                     "standalone = true: one server without a quorum decides; when it is down, nobody leads");
}

/*
 * Checks the configured addresses, and then the sidecar's status. Only the sidecar knows whether it lacks a
 * capability, or whether another machine answers for an address.
 */
static void check_floating_ips(const struct config *c, struct findings *f)
{
    struct view_floating_ips reported = {};
    struct problem problem;

    if (c->floating_ip.count > 0)
        reported = local_status_fresh(c).floating_ips;
    if (!config_find_floating_ip_problem(c, &problem))
        problem = reported.problem;
    if (problem.text[0]) {
        findings_add(f, FINDING_FAIL, "address", NULL, problem.remedy, "%s", problem.text);
        return;
    }
    for (const struct view_floating_ip *ip = reported.list; ip < reported.list + reported.count; ip++)
        findings_add(f, FINDING_OK, "address", ip->address, NULL,
                     ip->present ? "is on %s" : "goes to %s when this member leads", ip->interface);
}

/* One lease. */
struct subject {
    const char *path;
    struct config *config;
    struct findings findings;
    char password[ENDPOINT_PASSWORD_MAX + 1];
    bool is_incomplete; /* this user may not read a file */
    bool has_facts;
    int code;
};

/* False: the lease cannot be checked any further. */
static bool check_configuration(struct subject *s)
{
    const struct config *c = s->config;

    s->is_incomplete = access(s->path, R_OK) < 0;
    if (s->is_incomplete) {
        findings_add(&s->findings, FINDING_SKIP, "config", s->path, NULL, "%s", strerror(errno));
        return false;
    }
    if (!read_config(s->path, s->config, &s->findings))
        return false;
    s->is_incomplete =
        c->password_file[0] && geteuid() != 0 && access(c->password_file, R_OK) < 0 && errno == EACCES;
    if (s->is_incomplete) {
        findings_add(&s->findings, FINDING_SKIP, "config", c->password_file, NULL,
                     "this user may not read it: run check as the sidecar's user");
        return false;
    }
    check_files(s->path, c, &s->findings);
    check_floating_ips(c, &s->findings);
    return true;
}

static void collect_locally(struct subject *s, struct check_facts *facts)
{
    const struct config *c = s->config;

    facts->config = c;
    /* An unusable password file was already reported. The servers' answers are useful even without it. */
    facts->password_unknown =
        c->password_file[0] && endpoint_password_read(c->password_file, s->password) != ENDPOINT_OK;
    collect_host(facts);
    collect_certificates(facts);
    facts->unreadable = unreadable_take();
}

static void judge(const struct cli_options *o, struct subject *s, struct check_facts *facts)
{
    struct unreadable_list *outer = unreadable_keep_notes(&facts->unreadable);

    collect_http(facts);
    if (o->run_check_hook)
        collect_check_hook(facts);
    unreadable_keep_notes(outer);
    check_all(facts, &s->findings);
}

static void check_subjects(const struct cli_options *o, struct subject subjects[], size_t count)
{
    _cleanup_(freep) struct check_facts *facts = heap_new(count, sizeof *facts);
    _cleanup_(freep) struct collect_login *logins = NULL;
    size_t usable = 0;

    for (struct subject *s = subjects; s < subjects + count; s++) {
        advice_set_config(s->path);
        s->has_facts = check_configuration(s);
        if (!s->has_facts)
            continue;
        collect_locally(s, &facts[usable]);
        *HEAP_ADD(logins, usable) = (struct collect_login){s->config, s->password, o->timeout_ns / 2};
    }
    if (count > 1) /* what follows concerns them all */
        advice_set_lease("");
    collect_nodes(logins, facts, usable);
    for (size_t i = 0; i < usable; i++) {
        logins[i].limit_ns = o->timeout_ns / 4;
        logins[i].watch_ns = o->timeout_ns / 2;
    }
    collect_database(logins, facts, usable);
    for (size_t i = 0, next = 0; i < count; i++) {
        struct subject *s = &subjects[i];

        explicit_bzero(s->password, sizeof s->password);
        advice_set_config(s->path);
        advice_set_user(s->config->user);
        if (s->has_facts)
            judge(o, s, &facts[next++]);
        s->code = exit_code(&s->findings, s->is_incomplete);
    }
    for (size_t i = 0; i < usable; i++)
        facts_deinit(&facts[i]);
}

int verb_check(struct session *session)
{
    const struct cli_options *o = session->options;
    struct subject s = {.path = o->config_path, .config = session->config};

    if (o->config_path[0] == '\0') {
        config_path_print_missing("check", false);
        return CHECK_UNKNOWN;
    }
    if (access(o->config_path, R_OK) < 0)
        return output_verb_fail(CHECK_UNKNOWN, "check", "%s: %s", o->config_path, strerror(errno));
    check_subjects(o, &s, 1);
    int code = print_result(o, s.config->name[0] ? s.config->name : s.path, &s.findings, s.code);

    findings_deinit(&s.findings);
    return code;
}

/* ---- the site ---- */

/* The first line has the result of every lease, because a monitoring system shows only that line. */
static void print_site(const struct site *site, const struct subject subjects[], int code)
{
    const struct cli_options *o = site->session->options;
    _cleanup_(site_findings_deinit) struct site_findings all = {.lease_count = site->count};

    printf("LEASE %s -", check_exit_name(code));
    for (size_t i = 0; i < site->count; i++) {
        printf(" %s: %s%s", site->leases[i]->name, check_exit_name(subjects[i].code),
               i + 1 < site->count ? "," : "\n");
        FINDINGS_FOREACH (one, &subjects[i].findings)
            site_findings_add(&all, site->leases[i]->name, one);
    }
    site_findings_print(&all, o->long_list ? FINDING_OK : FINDING_SKIP, stdout);
    if (!o->long_list)
        print_passed_topics(&all.merged, "galera-lease check --long");
}

int verb_check_site(struct session *session)
{
    _cleanup_(site_deinit) struct site site = {};
    _cleanup_(freep) struct subject *subjects = NULL;
    json_auto_t *results = json_array();
    size_t count = 0;
    int code = CHECK_OK;

    if (site_load_files(session, true, &site) != CLI_OK)
        return CHECK_UNKNOWN;
    SITE_FOREACH (lease, &site)
        *HEAP_ADD(subjects, count) = (struct subject){.path = lease->path, .config = &lease->config};
    check_subjects(session->options, subjects, count);
    HEAP_FOREACH (s, subjects, count) /* a check that could not run must not hide one that has failed */
        code = code == CHECK_FAIL || (s->code != CHECK_FAIL && s->code < code) ? code : s->code;
    if (!session->options->json)
        print_site(&site, subjects, code);
    for (size_t i = 0; i < count; i++) {
        if (session->options->json)
            json_array_append_new(results,
                                  result_json(site.leases[i]->name, &subjects[i].findings, subjects[i].code));
        findings_deinit(&subjects[i].findings);
    }
    return session->options->json && output_json(stdout, json_incref(results)) != CLI_OK ? CHECK_UNKNOWN
                                                                                         : code;
}
