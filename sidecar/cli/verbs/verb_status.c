/*
 * status: shows the status that the local sidecar wrote to run_dir at its last change or renewal. If no
 * sidecar runs here, shows what the database knows about this member.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/inspect/local_status.h"
#include "cli/lease_rows.h"
#include "controller/controller.h"
#include "lease/state/leader_file.h"
#include "report/view.h"
#include "report/view_json.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/unreadable.h"
#include "util/utf8.h"
#include "util/run_dir.h"

#define STATUS_TEXT_MAX 1024

/* ---------------------------------------------------------------- --is-leader */

/* status --is-leader gives any user the answer of /leader as an exit code (R34). It prints only errors. */

/*
 * Finds run_dir even if the configuration has an error, or this user may not read it. A running sidecar keeps
 * leading in both cases, so the question still needs an answer.
 */
static int find_run_dir(const struct cli_options *o, struct config *c)
{
    static struct config_errors errors;
    char lease[CONFIG_PATH_MAX];

    if (config_load(o->config_path, NULL, c, &errors) == 0)
        return CLI_OK;
    if (!c->name[0] && !session_lease_is_new(o, lease) && session_lease_of_config(o->config_path, lease))
        format_text(c->run_dir, sizeof c->run_dir, "/run/galera-lease/%s", lease);
    if (c->run_dir[0] && access(FSIO_PATH(c->run_dir, RUN_STATUS), F_OK) == 0)
        return CLI_OK;
    return session_load_config(o, false, c); /* prints why */
}

static bool status_says_leader(const struct config *c)
{
    long long age_s;
    bool fresh;
    json_auto_t *status = status_file_read(c, &age_s, &fresh);

    return status && fresh && strcmp(status_file_text(status, "role"), "leader") == 0;
}

static int ask_sidecar(const struct config *c)
{
    static struct view view;
    const char *path = FSIO_PATH(c->run_dir, RUN_LEADS);
    struct leader_times times = {0};
    /*
     * If status.json says "leader", a missing leader file is an error. With a silent "no" on the leader, a
     * job that depends on this answer would run on no host.
     */
    bool needs_file = status_says_leader(c);
    int r = leader_file_read(path, &times);

    if (r < 0 && r != -ENOENT)
        return output_fail(CLI_FAILED,
                           "it is unknown whether this member leads: cannot read %s: %s\n"
                           "      do: let this user enter run_dir, and read that file",
                           path, strerror(-r));
    if (r == -ENOENT && needs_file)
        return output_fail(CLI_FAILED,
                           "it is unknown whether this member leads: %s is missing\n"
                           "      do: restart a sidecar that is older than 0.5.0. Else see its log",
                           path);
    struct view_now now = {.clocks = times.at};

    view.leads = r > 0;
    view.lead_until_fast_ns = times.until_fast_ns;
    clocks_sample(&now.clocks);
    return view_is_leader(&view, &now) ? CLI_OK : CLI_NO_LEADER;
}

static int answer_is_leader(const struct cli_options *o)
{
    static struct config config;

    if (o->json)
        return output_verb_fail(CLI_USAGE, "status", "--is-leader prints nothing: leave out --json");
    int r = find_run_dir(o, &config);

    if (r == CLI_OK)
        r = ask_sidecar(&config);
    unreadable_take(); /* no other file matters for the answer */
    return r;
}

/* ---------------------------------------------------------------- the whole status */

static long long number_of(const json_t *o, const char *key)
{
    return json_integer_value(json_object_get(o, key));
}

static const char *text_or(const json_t *o, const char *key, const char *fallback)
{
    const char *text = status_file_text(o, key);

    return text[0] ? text : fallback;
}

/* Prints one line, unless its text is empty. Sanitises the text before it reaches a terminal. */
__attribute__((format(printf, 2, 3))) static void print_line(const char *title, const char *format, ...)
{
    char text[STATUS_TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    utf8_sanitise(text);
    if (text[0])
        printf("%-12s%s\n", title, text);
}

static void print_field(const char *title, const json_t *o, const char *key, const char *fallback)
{
    print_line(title, "%s", text_or(o, key, fallback));
}

static void print_endpoint(const json_t *e)
{
    const char *error = status_file_text(e, "error");

    print_line("endpoint:", "%s%s%s%s", text_or(e, "endpoint", "?"),
               json_is_true(json_object_get(e, "in_use")) ? " (in use)" : "", error[0] ? ": " : "", error);
}

/* Prints nothing if there was no reload. */
static void print_reload(const json_t *r)
{
    const json_t *waiting = json_object_get(r, "waits_for_restart");
    const char *error = status_file_text(r, "mistake");
    time_t at = (time_t)number_of(r, "at");
    char names[STATUS_TEXT_MAX] = "", when[FORMAT_TIME_SIZE];

    if (at <= 0 || !format_utc(at, "%FT%TZ", when)[0])
        return;
    print_line("reloaded:", "%s%s%s", when, error[0] ? " REFUSED, nothing changed: " : "", error);
    for (size_t i = 0; i < json_array_size(waiting); i++) {
        const char *name = json_string_value(json_array_get(waiting, i));

        if (name)
            strbuf_append_item(names, sizeof names, name);
    }
    if (names[0])
        print_line("waits for:", "a restart, to change %s", names);
}

/* "webhook1:   12 delivered, 1 failed, 0 dropped, 2 waiting: it answered 500" */
static void print_receiver(const json_t *r)
{
    const char *error = status_file_text(r, "error");
    char title[STATUS_TEXT_MAX];

    snprintf(title, sizeof title, "%s:", text_or(r, "name", "?"));
    utf8_sanitise(title);
    print_line(title, "%lld delivered, %lld failed, %lld dropped, %lld waiting%s%s",
               number_of(r, "delivered"), number_of(r, "failed"), number_of(r, "dropped"),
               number_of(r, "waiting"), error[0] ? ": " : "", error);
}

/* "health URL: unhealthy: it answered 500" */
static void print_health(const json_t *h)
{
    const char *state = status_file_text(h, "state"), *reason = status_file_text(h, "why");

    if (state[0])
        print_line("health URL:", "%s%s%s", state, reason[0] ? ": " : "", reason);
}

/* "last error: h:1: 2002 refused (12m ago)" */
static void print_last_error(const json_t *s)
{
    const char *error = status_file_text(s, "last_error");
    long long at = number_of(s, "last_error_at"), now = (long long)time(NULL);
    char age[FORMAT_AGE_SIZE];

    format_age(now > at ? (uint64_t)(now - at) * 1000 : 0, age);
    if (error[0] && at > 0)
        print_line("last error:", "%s (%s ago)", error, age);
    else
        print_line("last error:", "%s", error);
}

static void print_stall(const json_t *stall)
{
    char age[FORMAT_AGE_SIZE];

    format_age((uint64_t)number_of(stall, "age_ms"), age);
    if (json_is_object(stall))
        print_line("database:", "%s (last write %s ago)", status_file_text(stall, "text"), age);
}

static void print_protection(const json_t *s)
{
    const json_t *guardian = json_object_get(s, "guardian"), *watchdog = json_object_get(s, "watchdog");
    const char *stalls = status_file_text(s, "stall_protection");

    if (guardian)
        print_line("guardian:", json_is_true(guardian) ? "running" : "NOT RUNNING");
    if (watchdog)
        print_field("watchdog:", watchdog, "fault",
                    json_is_true(json_object_get(watchdog, "armed")) ? "armed" : "ready");
    print_field("", watchdog, "advice", "");
    if (strcmp(stalls, "ready") == 0)
        print_line("stalls:", "the controller keeps running in a write stall");
    else if (stalls[0])
        print_line("stalls:", advise("a long write stall stops the controller: {check} says why"));
}

static const char *explain_sync_state(const char *state)
{
    static const char *const texts[][2] = {
        {"unknown", "the stored files have not been read yet"},
        {"unseeded", "no host has stored the files yet"},
        {"off", "turned off: this host leads with its own files"},
        {"ready", "a start here gets the stored files"},
        {"blocked", "a start here would FAIL"},
        {"applying", "the stored files are being written"},
        {"stored", "all files of this host are stored"},
        {"unstored", "this host has files that are NOT STORED"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
        if (strcmp(state, texts[i][0]) == 0)
            return texts[i][1];
    return state;
}

/* Prints the state of file sync. Leaves out its problem if the line "not leader:" already shows it. */
static void print_sync(const json_t *status)
{
    static struct sync_summary head;
    const json_t *s = json_object_get(status, "sync"), *unstored = json_object_get(s, "unstored_ms");
    char text[SYNC_SUMMARY_TEXT_SIZE], age[FORMAT_AGE_SIZE];

    if (!s)
        return;
    print_line("files:", "%s%s%s", explain_sync_state(status_file_text(s, "state")),
               json_is_integer(unstored) ? ", for " : "",
               json_is_integer(unstored) ? format_age((uint64_t)json_integer_value(unstored), age) : "");
    if (!strstr(status_file_text(status, "why_not_leader"), status_file_text(s, "problem"))) {
        print_field("because:", s, "problem", "");
        print_field("do:", s, "remedy", "");
    }
    head.snapshot = (uint64_t)number_of(s, "snapshot");
    head.age_ms = sub_u64((uint64_t)time(NULL), (uint64_t)number_of(s, "stored_at")) * 1000;
    head.files = (uint64_t)number_of(s, "files");
    head.bytes = (uint64_t)number_of(s, "bytes");
    head.torn = json_is_true(json_object_get(s, "torn"));
    if (head.snapshot != 0)
        print_line("stored:", "%s", sync_summary_describe(&head, text));
}

static void print_failback(const json_t *f)
{
    const char *state = status_file_text(f, "state");
    char left[FORMAT_AGE_SIZE];

    if (strcmp(state, "waiting") == 0)
        print_line(
            "failback:", "it asks for the lease in %s%s", format_age((uint64_t)number_of(f, "in_ms"), left),
            number_of(f, "failures") > 0 ? "; the wait is longer, because a failback did not last" : "");
    else if (strcmp(state, "paused") == 0)
        print_line("failback:", "put off, because of a hold or another request");
    else if (strcmp(state, "overruled") == 0)
        print_line("failback:", advise("none, because an operator chose the leader: {switchover} moves it"));
}

static void print_floating_ips(const json_t *s)
{
    const json_t *f = json_object_get(s, "floating_ip"), *list = json_object_get(f, "addresses");
    const char *problem = status_file_text(f, "problem");

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *ip = json_array_get(list, i);
        bool present = json_is_true(json_object_get(ip, "present"));

        print_line("address:", "%s is %s%s", status_file_text(ip, "address"),
                   present ? "on " : "not on this host", present ? status_file_text(ip, "interface") : "");
    }
    if (!strstr(status_file_text(s, "why_not_leader"), problem)) {
        print_field("problem:", f, "problem", "");
        print_field("do:", f, "remedy", "");
    }
}

static void print_holder(const json_t *s)
{
    const char *holder = status_file_text(s, "holder");

    if (json_is_false(json_object_get(s, "holder_known")) || json_is_false(json_object_get(s, "answers")))
        print_line("holder:", "unknown%s%s", holder[0] ? "; last known: " : "", holder);
    else
        print_field("holder:", s, "holder", "nobody");
}

static void print_findings(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *finding = json_array_get(list, i);
        char title[8];

        utf8_copy(title, sizeof title, FORMAT(sizeof title, "%s:", status_file_text(finding, "level")));
        print_field(title, finding, "text", "");
        print_field("do:", finding, "action", "");
    }
}

static void print_report(const json_t *s)
{
    print_findings(json_object_get(s, "warnings"));
    if (json_is_true(json_object_get(s, "more_warnings")))
        print_line("", advise("{list} has more warnings"));
    print_findings(json_object_get(s, "notes"));
}

static void print_status_text(const json_t *s)
{
    json_t *e;
    size_t i;

    print_field("lease:", s, "lease", "?");
    print_field("member:", s, "member", "?");
    if (json_is_false(json_object_get(s, "answers"))) { /* the rest is outdated, and so is its advice */
        print_line("role:", "unknown; last known: %s", status_file_text(s, "role"));
        print_holder(s);
        print_last_error(s);
        return;
    }
    print_field("role:", s, "role", "?");
    if (json_is_true(json_object_get(s, "starting")))
        print_line("controller:", "starting: no healthy answer yet");
    print_line("epoch:", "%lld", number_of(s, "epoch"));
    if (number_of(s, "time_left_ms") > 0)
        print_line("time left:", "%lld ms", number_of(s, "time_left_ms"));
    if (number_of(s, "hold_left_ms") > 0)
        print_line("hold:", "for %lld s more", number_of(s, "hold_left_ms") / 1000);
    print_stall(json_object_get(s, "write_stall"));
    print_field("not leader:", s, "why_not_leader", "");
    print_field("do:", s, "action", "");
    print_holder(s);
    print_failback(json_object_get(s, "failback"));
    print_floating_ips(s);
    print_protection(s);
    print_sync(s);
    print_field("drift:", s, "drift", "");
    print_health(json_object_get(s, "health_url"));
    print_field("contained:", s, "containment", "");
    if (json_is_true(json_object_get(s, "regression")))
        print_line("ALARM:", "the epoch in the database went back: commits were lost");
    json_array_foreach(json_object_get(s, "endpoints"), i, e) print_endpoint(e);
    json_array_foreach(json_object_get(s, "receivers"), i, e) print_receiver(e);
    print_last_error(s);
    print_reload(json_object_get(s, "reload"));
    print_report(s);
}

static int print_text_or_json(const struct cli_options *o, const json_t *s)
{
    if (!o->json) {
        print_status_text(s);
        return 0;
    }
    int r = json_dumpf(s, stdout, JSON_INDENT(2) | JSON_ENSURE_ASCII);

    printf("\n");
    return r;
}

/* Explains why the status is stale. */
static void explain_stale_status(const struct config *c, const json_t *s, long long age_s)
{
    if (status_file_disk_full(c->run_dir))
        output_error("this is %lld s old because run_dir %s is full: the sidecar (pid %lld) cannot write, "
                     "but may still lead or follow correctly. Free some space there (check the size of "
                     "controller.log); a restart does not help",
                     age_s, c->run_dir, number_of(s, "pid"));
    else
        output_error("this is %lld s old: the sidecar (pid %lld) could not write to run_dir (its log then "
                     "shows event=status), hangs, is stopped, or died and another process has its pid",
                     age_s, number_of(s, "pid"));
}

static int show_local_status(const struct cli_options *o, const struct config *c, json_t *s, long long age_s,
                             bool fresh)
{
    json_object_set_new(s, "source", json_string("sidecar"));
    json_object_set_new(s, "age_s", json_integer(age_s));
    json_object_set_new(s, "answers", json_boolean(fresh));
    if (!fresh)
        explain_stale_status(c, s, age_s);
    return print_text_or_json(o, s) < 0 || !fresh ? CLI_FAILED : CLI_OK;
}

static const struct rows_member *find_member(const struct listing *l, const char *name)
{
    for (size_t i = 0; i < l->count; i++)
        if (strcmp(l->members[i].member.name, name) == 0)
            return &l->members[i];
    return NULL;
}

static int show_member_status(const struct cli_options *o, const char *member, const struct listing *l)
{
    const struct rows_member *m = find_member(l, member);
    char comment[STATUS_TEXT_MAX] = "This member has never been seen.";

    if (m)
        listing_format_comment(l, m, comment, sizeof comment);
    json_auto_t *s = json_pack("{s:s, s:s, s:s, s:s, s:I, s:s, s:s, s:o}", "source", "database", "lease",
                               l->lease, "member", member, "role", m ? m->role : "unknown", "epoch",
                               (json_int_t)(m ? listing_member_epoch(l, m) : l->row->version.epoch), "holder",
                               l->row->state != LEASE_ROW_FREE ? l->row->holder : "", "why_not_leader",
                               comment, "write_stall", view_json_write_stall(&l->freshness, l->row));

    view_json_add_report(s, l->report, REPORT_FINDINGS_MAX);
    return s && print_text_or_json(o, s) == 0 ? CLI_NO_LEADER : CLI_FAILED;
}

static int show_database_status(const struct cli_options *o, const struct config *c)
{
    static struct lease_rows_report report;
    _cleanup_(lease_rows_deinit) struct lease_rows rows = {0};
    int r = lease_rows_read(o, c, &rows);

    if (r == CLI_OK)
        r = lease_rows_make_report(&rows, c, &report);
    if (r != CLI_OK)
        return r;
    struct listing listing = lease_rows_listing(&rows, c);

    listing.report = &report.report;
    return show_member_status(o, c->member, &listing);
}

int verb_status(const struct cli_options *o)
{
    static struct config config;
    long long age_s = 0;
    bool fresh = false;

    if (o->is_leader)
        return answer_is_leader(o);
    int r = session_load_config(o, false, &config);

    if (r != CLI_OK)
        return r;
    json_auto_t *s = status_file_read(&config, &age_s, &fresh);

    if (s)
        return show_local_status(o, &config, s, age_s, fresh);
    if (status_file_is_unreadable(&config)) {
        output_error("%s/" RUN_STATUS
                     " cannot be read, so it is unknown whether a sidecar runs on this host; "
                     "asking the database",
                     config.run_dir);
        r = show_database_status(o, &config);
        return r == CLI_NO_LEADER ? CLI_FAILED : r;
    }
    output_error("no sidecar of lease %s runs on this host; asking the database", config.name);
    return show_database_status(o, &config);
}
