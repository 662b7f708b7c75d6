/*
 * status: shows the status that the local sidecar wrote to run_dir at its last change or renewal. If no
 * sidecar runs here, shows what the database knows about this member.
 */
#include <errno.h>
#include <libsmartcols/libsmartcols.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/config_path.h"
#include "cli/inspect/local_status.h"
#include "cli/lease_rows.h"
#include "cli/site/site.h"
#include "cli/site/site_findings.h"
#include "lease/state/leader_file.h"
#include "report/view.h"
#include "report/view_json.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/unreadable.h"
#include "util/utf8.h"
#include "util/run_dir.h"
#include "cli/inspect/json_field.h"

#define STATUS_TEXT_MAX 1024

/* ---------------------------------------------------------------- --is-leader */

/* status --is-leader gives any user the answer of /leader as an exit code (R34). It prints only errors. */

/*
 * Finds run_dir even if the configuration has an error, or this user may not read it. A running sidecar keeps
 * leading in both cases, so the question still needs an answer.
 */
static int find_run_dir(struct session *s)
{
    const struct cli_options *o = s->options;
    struct config *c = s->config;

    char lease[CONFIG_PATH_MAX];

    if (config_load(o->config_path, NULL, c, NULL) == 0)
        return CLI_OK;
    if (!c->name[0] && !config_path_is_of_new_lease(o, lease) &&
        advice_lease_of_config(o->config_path, lease, sizeof lease))
        format_text(c->run_dir, sizeof c->run_dir, CONFIG_RUN_DIRS "%s", lease);
    if (c->run_dir[0] && access(FSIO_PATH(c->run_dir, RUN_STATUS), F_OK) == 0)
        return CLI_OK;
    return session_load(s, false); /* prints why */
}

static int ask_sidecar(const struct config *c)
{
    static struct view view;
    const char *path = FSIO_PATH(c->run_dir, RUN_LEADS);
    struct leader_times times = {};
    /*
     * If status.json says "leader", a missing leader file is an error. With a silent "no" on the leader, a
     * job that depends on this answer would run on no host.
     */
    bool needs_file = strcmp(local_status_fresh(c).role, "leader") == 0;
    int r = leader_file_read(path, &times);

    if (r < 0 && r != -ENOENT)
        return output_fail(CLI_FAILED,
                           "it is unknown whether this member leads: cannot read %s: %s\n"
                           "let this user enter run_dir, and read that file",
                           path, strerror(-r));
    if (r == -ENOENT && needs_file)
        return output_fail(CLI_FAILED,
                           "it is unknown whether this member leads: %s is missing\n"
                           "see the sidecar's log",
                           path);
    struct view_now now = {.clocks = times.at};

    view.leads = r > 0;
    view.lead_until_fast_ns = times.until_fast_ns;
    clocks_sample(&now.clocks);
    return view_is_leader(&view, &now) ? CLI_OK : CLI_NO_LEADER;
}

static int answer_is_leader(struct session *s)
{

    if (s->options->json)
        return output_verb_fail(CLI_USAGE, "status", "--is-leader prints nothing: leave out --json");
    int r = find_run_dir(s) ?: ask_sidecar(s->config);

    unreadable_take(); /* no other file matters for the answer */
    return r;
}

/* ---------------------------------------------------------------- the whole status */

static const char *text_or(const json_t *o, const char *key, const char *fallback)
{
    const char *text = json_field_text(o, key);

    return text[0] ? text : fallback;
}

/* Prints one line, unless its text is empty. Sanitises the text before it reaches a terminal. */
[[gnu::format(printf, 2, 3)]] static void print_line(const char *title, const char *format, ...)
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

static void print_text(const char *title, const char *text, const char *fallback)
{
    print_line(title, "%s", text[0] ? text : fallback);
}

static void print_endpoint(const json_t *e)
{
    const char *error = json_field_text(e, "error");

    print_line("endpoint:", "%s%s%s%s", text_or(e, "endpoint", "?"),
               json_field_true(e, "in_use") ? " (in use)" : "", error[0] ? ": " : "", error);
}

/* Prints nothing if there was no reload. */
static void print_reload(const struct local_status *s)
{
    char when[FORMAT_TIME_SIZE];

    if (s->reload_at_s <= 0 || !format_utc((time_t)s->reload_at_s, "%FT%TZ", when)[0])
        return;
    print_line("reloaded:", "%s%s%s", when, s->reload_error[0] ? " REFUSED, nothing changed: " : "",
               s->reload_error);
    if (s->waits_for_restart[0])
        print_line("waits for:", "a restart, to change %s", s->waits_for_restart);
}

/* "webhook1:   12 delivered, 1 failed, 0 dropped, 2 waiting: it answered 500" */
static void print_receiver(const json_t *r)
{
    const char *error = json_field_text(r, "error");
    char title[STATUS_TEXT_MAX];

    snprintf(title, sizeof title, "%s:", text_or(r, "name", "?"));
    utf8_sanitise(title);
    print_line(title, "%lld delivered, %lld failed, %lld dropped, %lld waiting%s%s",
               json_field_int(r, "delivered"), json_field_int(r, "failed"), json_field_int(r, "dropped"),
               json_field_int(r, "waiting"), error[0] ? ": " : "", error);
}

/* "last error: h:1: 2002 refused (12m ago)" */
static void print_last_error(const json_t *s)
{
    const char *error = json_field_text(s, "last_error");
    long long at = json_field_int(s, "last_error_at"), now = (long long)time(NULL);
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

    format_age((uint64_t)json_field_int(stall, "age_ms"), age);
    if (json_is_object(stall))
        print_line("database:", "%s (last write %s ago)", json_field_text(stall, "text"), age);
}

static void print_protection(const struct local_status *s, const char *stalls)
{
    if (s->pid != 0)
        print_line("guardian:", s->guardian_up ? "running" : "NOT RUNNING");
    if (s->watchdog.configured)
        print_text("watchdog:", s->watchdog.fault.text, s->watchdog.armed ? "armed" : "ready");
    print_text("", s->watchdog.fault.remedy, "");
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

static void print_problem(const char *title, const char *text, const char *remedy)
{
    if (!text[0])
        return;
    print_text(title, text, "");
    print_text("do:", remedy, "");
}

static void print_sync(const struct local_status *status)
{
    static struct sync_summary head;
    const struct local_sync *s = &status->sync;
    char text[SYNC_SUMMARY_TEXT_SIZE], age[FORMAT_AGE_SIZE];

    if (!s->runs)
        return;
    print_line("files:", "%s%s%s", explain_sync_state(s->state), s->changes_wait ? ", for " : "",
               s->changes_wait ? format_age(s->unstored_ms, age) : "");
    /* The line "not leader:" may have shown it. */
    if (!condition_is_sentence(s->problem.remedy[0] ? CONDITION_FILES : CONDITION_FILES_UNCHECKED,
                               s->problem.text, status->why_not.text))
        print_problem("because:", s->problem.text, s->problem.remedy);
    head.snapshot = s->snapshot;
    head.age_ms = sub_u64((uint64_t)time(NULL), s->stored_at_s) * 1000;
    head.files = s->files;
    head.bytes = s->bytes;
    head.torn = s->torn;
    if (head.snapshot != 0)
        print_line("stored:", "%s", sync_summary_describe(&head, text));
}

static void print_failback(const json_t *f)
{
    const char *state = json_field_text(f, "state");
    char left[FORMAT_AGE_SIZE];

    if (strcmp(state, "waiting") == 0)
        print_line("failback:", "it asks for the lease in %s%s",
                   format_age((uint64_t)json_field_int(f, "in_ms"), left),
                   json_field_int(f, "failures") > 0 ? "; the wait is longer, because a failback did not last"
                                                     : "");
    else if (strcmp(state, "paused") == 0)
        print_line("failback:", "put off, because of a hold or another request");
    else if (strcmp(state, "overruled") == 0)
        print_line("failback:", advise("none, because an operator chose the leader: {switchover} moves it"));
}

static void print_floating_ips(const struct local_status *s)
{
    const struct view_floating_ips *f = &s->floating_ips;

    for (const struct view_floating_ip *ip = f->list; ip < f->list + f->count; ip++)
        print_line("address:", "%s is %s%s", ip->address, ip->present ? "on " : "not on this host",
                   ip->present ? ip->interface : "");
    if (!condition_is_sentence(CONDITION_ADDRESS, f->problem.text, s->why_not.text))
        print_problem("problem:", f->problem.text, f->problem.remedy);
}

static void print_holder(const struct local_status *s)
{
    if (s->holder_unknown || !s->fresh)
        print_line("holder:", "unknown%s%s", s->holder[0] ? "; last known: " : "", s->holder);
    else
        print_text("holder:", s->holder, "nobody");
}

static void print_findings(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *finding = json_array_get(list, i);
        char title[8];

        utf8_copy(title, sizeof title, FORMAT(sizeof title, "%s:", json_field_text(finding, "level")));
        print_text(title, json_field_text(finding, "text"), "");
        print_text("do:", json_field_text(finding, "action"), "");
    }
}

static void print_report(const json_t *s)
{
    print_findings(json_object_get(s, "warnings"));
    if (json_field_true(s, "more_warnings"))
        print_line("", advise("{list} has more warnings"));
    print_findings(json_object_get(s, "notes"));
}

static void print_status_text(const struct local_status *s, const json_t *json)
{
    json_t *e;
    size_t i;

    print_text("lease:", json_field_text(json, "lease"), "?");
    print_text("member:", s->member, "?");
    if (!s->fresh) { /* the rest is outdated, and so is its advice */
        print_line("role:", "unknown; last known: %s", s->role);
        print_holder(s);
        print_last_error(json);
        return;
    }
    print_text("role:", s->role, "?");
    if (s->starting)
        print_line("controller:", "starting: no healthy answer yet");
    print_line("epoch:", "%lld", s->epoch);
    if (json_field_int(json, "time_left_ms") > 0)
        print_line("time left:", "%lld ms", json_field_int(json, "time_left_ms"));
    if (json_field_int(json, "hold_left_ms") > 0)
        print_line("hold:", "for %lld s more", json_field_int(json, "hold_left_ms") / 1000);
    print_stall(json_object_get(json, "write_stall"));
    print_text("not leader:", s->why_not.text, "");
    print_text("do:", s->why_not.remedy, "");
    print_holder(s);
    print_failback(json_object_get(json, "failback"));
    print_floating_ips(s);
    print_protection(s, json_field_text(json, "stall_protection"));
    print_sync(s);
    print_text("drift:", json_field_text(json, "drift"), "");
    print_line("health URL:", "%s%s%s", s->health, s->health_text[0] ? ": " : "", s->health_text);
    print_text("contained:", json_field_text(json, "containment"), "");
    if (s->regression)
        print_line("ALARM:", "the epoch in the database went back: commits were lost");
    json_array_foreach(json_object_get(json, "endpoints"), i, e) print_endpoint(e);
    json_array_foreach(json_object_get(json, "receivers"), i, e) print_receiver(e);
    print_last_error(json);
    print_reload(s);
    print_report(json);
}

/* Explains why the status is stale. */
static void explain_stale_status(const struct config *c, const struct local_status *s)
{
    if (status_file_disk_full(c->run_dir))
        output_error("this is %lld s old because run_dir %s is full: the sidecar (pid %lld) cannot write, "
                     "but may still lead or follow correctly. Free some space there; a restart does not help",
                     s->age_s, c->run_dir, s->pid);
    else
        output_error("this is %lld s old: the sidecar (pid %lld) could not write to run_dir (its log then "
                     "shows event=status), hangs, is stopped, or died and another process has its pid",
                     s->age_s, s->pid);
}

/* NULL: no sidecar runs here, or ret->unreadable. */
static json_t *read_local_status(const struct config *c, struct local_status *ret)
{
    json_t *json = local_status_read(c, ret);

    if (!json)
        return NULL;
    json_object_set_new(json, "source", json_string("sidecar"));
    json_object_set_new(json, "age_s", json_integer(ret->age_s));
    json_object_set_new(json, "answers", json_boolean(ret->fresh));
    if (!ret->fresh)
        explain_stale_status(c, ret);
    return json;
}

static const struct rows_member *find_member(const struct listing *l, const char *name)
{
    for (size_t i = 0; i < l->count; i++)
        if (strcmp(l->members[i].member.name, name) == 0)
            return &l->members[i];
    return NULL;
}

static json_t *describe_member(const char *member, const struct listing *l, bool is_idle)
{
    const struct rows_member *m = find_member(l, member);
    const char *role = m ? m->role : "unknown";
    char comment[STATUS_TEXT_MAX] = "This member has never been seen.";

    if (is_idle)
        strcpy(comment, "No command of this lease runs on this host.");
    else if (m)
        listing_format_comment(l, m, comment, sizeof comment);
    json_t *s = json_pack("{s:s, s:s, s:s, s:s, s:I, s:s, s:s, s:o}", "source", "database", "lease", l->lease,
                          "member", member, "role", is_idle ? "idle" : role, "epoch",
                          (json_int_t)(m ? listing_member_epoch(l, m) : l->row->version.epoch), "holder",
                          l->row->state != LEASE_ROW_FREE ? l->row->holder : "", "why_not_leader", comment,
                          "write_stall", view_json_write_stall(&l->freshness, l->row));

    view_json_add_report(s, l->report, REPORT_FINDINGS_MAX);
    return s;
}

/* R38.10: between its runs, a lease for commands has no sidecar. */
static bool is_idle_here(const struct listing *l, const char *member)
{
    return l->facts->summary->is_for_commands &&
           (l->row->state == LEASE_ROW_FREE || strcmp(l->row->holder, member) != 0);
}

/* For a lease without a local status. *@ret stays NULL after a failure. */
static int read_database_status(struct session *s, json_t **ret)
{
    static struct lease_rows_report report;
    _cleanup_(lease_rows_deinit) struct lease_rows rows = {};
    const struct config *c = s->config;
    bool is_unknown = local_status_running(c).unreadable;

    if (is_unknown)
        output_error("%s/" RUN_STATUS
                     " cannot be read, so it is unknown whether a sidecar runs on this host; "
                     "asking the database",
                     c->run_dir);
    else if (!config_driver(c)->starts_once && !s->batch)
        output_error("no sidecar of lease %s runs on this host; asking the database", c->name);
    int r = lease_rows_read(s, &rows) ?: lease_rows_make_report(s, &rows, &report);

    if (r == CLI_OK) {
        struct listing listing = lease_rows_listing(&rows, c);

        listing.facts = &report.facts;
        listing.report = &report.report;
        bool is_idle = !is_unknown && is_idle_here(&listing, c->member);

        *ret = describe_member(c->member, &listing, is_idle);
        r = !*ret ? CLI_FAILED : is_idle ? CLI_OK : CLI_NO_LEADER;
    }
    return is_unknown && r == CLI_NO_LEADER ? CLI_FAILED : r;
}

int verb_status(struct session *s)
{
    struct local_status status;

    if (s->options->is_leader)
        return answer_is_leader(s);
    int r = session_load(s, false);

    if (r != CLI_OK)
        return r;
    json_auto_t *json = read_local_status(s->config, &status);

    if (json) {
        r = status.fresh ? CLI_OK : CLI_FAILED;
    } else {
        r = read_database_status(s, &json);
        status = local_status_decode(json);
        status.fresh = true;
    }
    if (json && !s->options->json)
        print_status_text(&status, json);
    else if (json && (json_dumpf(json, stdout, JSON_INDENT(2) | JSON_ENSURE_ASCII) < 0 || printf("\n") < 0))
        return CLI_FAILED;
    return r;
}

/* ---------------------------------------------------------------- the site */

static bool add_row(struct libscols_table *table, const struct site_lease *lease, const json_t *json)
{
    const struct local_status s = local_status_decode(json);
    const char *cells[] = {lease->name, s.role, FORMAT(24, "%lld", s.epoch),
                           s.holder_unknown ? "?"
                           : s.holder[0]    ? s.holder
                                            : "-",
                           s.starting ? "Its controller is starting." : s.why_not.text};

    if (json && lease->code == CLI_NO_LEADER) {
        cells[1] = "none";
        cells[4] = "No sidecar runs on this host.";
    } else if (lease->code != CLI_OK) {
        cells[1] = cells[2] = cells[3] = "?";
        cells[4] = json_is_false(json_object_get(json, "answers")) ? "Its sidecar does not answer." : "";
    }
    return listing_add_row(table, cells, ARRAY_SIZE(cells));
}

static int print_site(const struct site *site, const json_t *results)
{
    static const char *const titles[] = {"LEASE", "ROLE", "EPOCH", "HOLDER", "COMMENT"};
    _cleanup_(site_findings_deinit) struct site_findings findings = {.lease_count = site->count};
    struct libscols_table *table = listing_new_table_of(titles, ARRAY_SIZE(titles), stdout);
    bool ok = true;

    SITE_FOREACH (lease, site) {
        const json_t *json = json_object_get(results, lease->name);

        ok = ok && add_row(table, lease, json);
        if (!json_is_false(json_object_get(json, "answers")))
            site_findings_add_json(&findings, lease->name, json_object_get(json, "warnings"));
    }
    ok = ok && scols_print_table(table) == 0;
    scols_unref_table(table);
    site_findings_print(&findings, FINDING_STATE, stdout);
    return ok ? CLI_OK : CLI_FAILED;
}

static int read_for_site(struct session *s, struct site_lease *lease, void *results)
{
    json_t *json = NULL;
    int r = read_database_status(s, &json);

    json_object_set_new(results, lease->name, json);
    return r;
}

int verb_status_site(struct session *s)
{
    _cleanup_(site_deinit) struct site site = {};
    json_auto_t *results = json_object();
    struct local_status status;
    int r = site_load_files(s, false, &site);

    if (r != CLI_OK)
        return r;
    SITE_FOREACH (lease, &site) {
        site_speak_of(lease);
        lease->is_skipped =
            lease->group &&
            json_object_set_new(results, lease->name, read_local_status(&lease->config, &status)) == 0;
        if (lease->is_skipped && !status.fresh)
            lease->code = CLI_FAILED;
    }
    r = site_read(&site, read_for_site, results);
    return (s->options->json ? site_print_json(&site, results) : print_site(&site, results)) ?: r;
}
