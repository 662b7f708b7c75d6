#include "cli/listing.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <libsmartcols/libsmartcols.h>
#include <locale.h>
#include <string.h>

#include "cli/output.h"
#include "config/config.h"
#include "report/member_status.h"
#include "report/sync_cost.h"
#include "report/takeover.h"
#include "report/view_json.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/utf8.h"

#define CELL_MAX (2 * ROWS_TEXT_MAX + 128)

/* The arguments of the functions that describe a member. */
#define MEMBER_CONTEXT(l)                                                                                    \
    (&(const struct member_context){.row = (l)->row, .ttl_ms = (l)->ttl_ms, .freshness = (l)->freshness})

char listing_state_char(const struct listing *l, const struct rows_member *m)
{
    return member_status_state_char(MEMBER_CONTEXT(l), m);
}

bool listing_has_leader(const struct listing *l)
{
    for (size_t i = 0; i < l->count; i++)
        if (listing_state_char(l, &l->members[i]) == 'l')
            return true;
    return false;
}

bool listing_leader_unknown(const struct listing *l)
{
    return member_status_leader_unknown(MEMBER_CONTEXT(l), l->members, l->count);
}

static bool has_role(const struct rows_member *m, enum lease_role role)
{
    return strcmp(m->role, lease_role_name(role)) == 0;
}

static bool is_seen(const struct listing *l, const struct rows_member *m)
{
    return m->pace != ROWS_PACE_UNKNOWN && !rows_member_silent(m, l->ttl_ms, l->row);
}

/* Callers trust the holder's role only if it was seen lately: an old row may date from before it led. */
static bool holds_and_is_seen(const struct listing *l, const struct rows_member *m)
{
    return member_status_is_holder(MEMBER_CONTEXT(l), m) && is_seen(l, m);
}

bool listing_is_stopping_holder(const struct listing *l, const struct rows_member *m)
{
    return holds_and_is_seen(l, m) && (has_role(m, LEASE_DEMOTING) || has_role(m, LEASE_FENCED));
}

bool listing_is_active_holder(const struct listing *l, const struct rows_member *m)
{
    return holds_and_is_seen(l, m) && !listing_is_stopping_holder(l, m) && !has_role(m, LEASE_FOLLOWER);
}

uint64_t listing_member_epoch(const struct listing *l, const struct rows_member *m)
{
    return member_status_epoch(MEMBER_CONTEXT(l), m);
}

void listing_format_comment(const struct listing *l, const struct rows_member *m, char *buf, size_t size)
{
    member_status_comment(MEMBER_CONTEXT(l), m, buf, size);
}

/* The state shares its column with the version: one space between those two, two everywhere else. A port
 * has room for five digits, so that the table keeps its shape (the library takes widths as hints). */
enum { STATE_VERSION, NAME, ADDRESS, PORT, EPOCH, SEEN, COMMENT, COLUMNS };

static const struct {
    const char *title;
    int flags;
} columns[COLUMNS] = {
    {"S VERSION", 0},
    {"NAME", 0},
    {"ADDRESS", 0},
    {" PORT", SCOLS_FL_RIGHT},
    {"EPOCH", SCOLS_FL_RIGHT},
    {"SEEN", SCOLS_FL_RIGHT},
    {"COMMENT", 0},
};

static int add_line(struct libscols_table *t, const struct listing *l, const struct rows_member *m,
                    bool long_list)
{
    struct libscols_line *line = scols_table_new_line(t, NULL);
    char cell[COLUMNS][CELL_MAX];
    size_t at = 0;

    if (!line)
        return -ENOMEM;
    snprintf(cell[STATE_VERSION], CELL_MAX, "%c %s", listing_state_char(l, m),
             m->version[0] ? m->version : "-");
    snprintf(cell[NAME], CELL_MAX, "%s", m->member.name);
    snprintf(cell[ADDRESS], CELL_MAX, "%s", m->address[0] ? m->address : "-");
    snprintf(cell[PORT], CELL_MAX, "-");
    if (m->port != 0)
        snprintf(cell[PORT], CELL_MAX, "%u", m->port);
    snprintf(cell[EPOCH], CELL_MAX, "%" PRIu64, listing_member_epoch(l, m));
    format_age(m->seen_ms, cell[SEEN]);
    listing_format_comment(l, m, cell[COMMENT], CELL_MAX);
    if (l->report && rows_member_reason(m) == ROWS_REASON_UNSTOPPED && is_seen(l, m))
        strcpy(cell[COMMENT], "Its stop is not confirmed: see below.");
    if (member_status_starting(MEMBER_CONTEXT(l), m))
        strcat(cell[COMMENT], " " ROWS_STARTING_TEXT);
    for (size_t i = 0; i < COLUMNS; i++)
        if ((long_list || i != SEEN) && listing_set_cell(line, at++, cell[i]) < 0)
            return -ENOMEM;
    return 0;
}

struct libscols_table *listing_new_table(FILE *f)
{
    struct libscols_table *t = scols_new_table();

    if (!t || scols_table_set_column_separator(t, "  ") < 0) {
        scols_unref_table(t);
        return NULL;
    }
    /* The library counts widths as the locale says. */
    setlocale(LC_CTYPE, "C.UTF-8");
    /* listing_set_cell() makes each text safe. The library would also escape the \x2d of a unit's name. */
    scols_table_enable_noencoding(t, true);
    scols_table_set_stream(t, f);
    /* The library would cut cells, or break them inside a word. cli/terminal.h wraps the last column. */
    scols_table_set_termforce(t, SCOLS_TERMFORCE_NEVER);
    return t;
}

int listing_set_cell(struct libscols_line *line, size_t column, const char *text)
{
    char *copy = strdup(text);

    if (!copy)
        return -ENOMEM;
    utf8_sanitise(copy);
    return scols_line_refer_data(line, column, copy);
}

struct libscols_table *listing_new_table_of(const char *const titles[], size_t count, FILE *f)
{
    struct libscols_table *t = listing_new_table(f);

    for (size_t c = 0; t && c < count; c++)
        if (!scols_table_new_column(t, titles[c], 0, 0)) {
            scols_unref_table(t);
            return NULL;
        }
    return t;
}

bool listing_add_row(struct libscols_table *t, const char *const cells[], size_t count)
{
    struct libscols_line *line = t ? scols_table_new_line(t, NULL) : NULL;
    bool ok = line != NULL;

    for (size_t c = 0; ok && c < count; c++)
        ok = listing_set_cell(line, c, cells[c]) == 0;
    return ok;
}

static int fill_table(struct libscols_table *t, const struct listing *l, bool long_list)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < COLUMNS; i++)
        if ((long_list || i != SEEN) && !scols_table_new_column(t, columns[i].title, 0, columns[i].flags))
            r = -ENOMEM;
    for (size_t i = 0; r == 0 && i < l->count; i++)
        r = add_line(t, l, &l->members[i], long_list);
    return r;
}

/*
 * The priority by which @m is ranked. A member that cannot lead now publishes priority 0. For such a member,
 * use its place in the option `prefer`, so that it keeps its rank.
 */
static uint32_t priority_of(const struct listing *l, const struct rows_member *m)
{
    return m->member.priority == 0 && l->prefer ? config_listed_priority(l->prefer, m->member.name)
                                                : m->member.priority;
}

/* 1 is the best. Equal members share a rank. 0: none. */
static unsigned rank_of(const struct listing *l, const struct rows_member *m)
{
    unsigned rank = 1;

    for (size_t i = 0; i < l->count; i++)
        rank += priority_of(l, &l->members[i]) > priority_of(l, m);
    return priority_of(l, m) == 0 ? 0 : rank;
}

/* Prints the ranks on a line below the table. A new column would break scripts that count the columns. */
static void print_ranks(const struct listing *l, FILE *f)
{
    unsigned printed = 0;

    for (unsigned rank = 1; rank <= l->count; rank++)
        for (size_t i = 0; i < l->count; i++)
            if (rank_of(l, &l->members[i]) == rank)
                fprintf(f, "%s%s=%u", printed++ ? ", " : "Rank: ", l->members[i].member.name, rank);
    if (printed > 0)
        fputc('\n', f);
}

static bool ranks_differ(const struct listing *l)
{
    for (size_t i = 0; i < l->count; i++)
        if (rank_of(l, &l->members[i]) > 1)
            return true;
    return false;
}

int listing_print_table(const struct listing *l, bool long_list, FILE *f)
{
    struct libscols_table *t = listing_new_table(f);
    int r = t ? fill_table(t, l, long_list) : -ENOMEM;

    if (r == 0)
        r = scols_print_table(t);
    scols_unref_table(t);
    if (r == 0)
        fprintf(f, "Total: %zu controller(s)\n", l->count);
    if (r == 0 && long_list && ranks_differ(l))
        print_ranks(l, f);
    return r;
}

/* The value of @setting that the last holder has published, or else any member. NULL: not known. */
static const struct member_setting *find_setting(const struct listing *l, enum setting setting)
{
    const struct member_setting *found = NULL;

    for (const struct rows_member *m = l->members; m < l->members + l->count; m++)
        if (m->detail.known && m->detail.settings[setting].known && (!found || m->held_last))
            found = &m->detail.settings[setting];
    return found;
}

static const char *find_addresses(const struct listing *l)
{
    const struct member_setting *setting = find_setting(l, SETTING_ADDRESSES);

    return setting ? setting->text : NULL;
}

#define FIND_CONTROLLER(l)                                                                                   \
    member_setting_describe(find_setting(l, SETTING_CONTROLLER), (char[DETAIL_TEXT_SIZE]){""})

void listing_describe_service(const struct listing *l, char *buf, size_t size)
{
    const char *controller = l->facts->summary->is_for_commands ? "commands" : FIND_CONTROLLER(l) ?: "";
    const char *addresses = find_addresses(l) ?: "";

    snprintf(buf, size, "%s%s%s", controller, controller[0] && addresses[0] ? " at " : "", addresses);
}

size_t listing_count_standbys(const struct listing *l)
{
    size_t count = 0;

    for (const struct rows_member *m = l->members; m < l->members + l->count; m++)
        count += takeover_judge_standby(MEMBER_CONTEXT(l), m, UINT64_MAX) == TAKEOVER_READY;
    return count;
}

static void print_sidecar_versions(const struct listing *l, FILE *f)
{
    bool differ = false;

    for (size_t i = 1; i < l->count; i++)
        differ = differ || strcmp(l->members[i].sidecar, l->members[0].sidecar) != 0;
    fprintf(f, "Sidecars:     %s", differ ? "" : l->count > 0 ? l->members[0].sidecar : "none");
    for (size_t i = 0; differ && i < l->count; i++)
        fprintf(f, "%s%s on %s", i > 0 ? ", " : "", l->members[i].sidecar, l->members[i].member.name);
    fputc('\n', f);
}

void listing_print_heading(const struct listing *l, FILE *f)
{
    const char *controller = FIND_CONTROLLER(l), *addresses = find_addresses(l);

    fprintf(f, "Lease:        %s\n", l->lease);
    if (controller)
        fprintf(f, "Controller:   %s\n", controller);
    if (addresses && addresses[0])
        fprintf(f, "Floating IP:  %s\n", addresses);
    print_sidecar_versions(l, f);
    fputc('\n', f);
}

#define NOTICE_COLUMNS 5

/* Copies one row of untrusted text, and sanitises it. */
static void copy_row(const struct table *t, size_t row, char ret[NOTICE_COLUMNS][CELL_MAX])
{
    for (size_t c = 0; c < NOTICE_COLUMNS; c++)
        utf8_copy(ret[c], CELL_MAX, table_text(t, row, c));
}

static size_t shown_alarm_count(const struct listing *l)
{
    return l->alarms->rows < LISTING_ALARMS_MAX ? l->alarms->rows : LISTING_ALARMS_MAX;
}

/* Skips two findings that are printed elsewhere: who leads (in the table), and the alarms (listed below). */
static void print_findings(const struct lease_report *report, bool long_list, FILE *f)
{
    char line[REPORT_LINE_SIZE];

    REPORT_FOREACH (finding, report) {
        enum finding_level level = finding->level;

        if (level < (long_list ? FINDING_SKIP : FINDING_STATE) || finding->kind == REPORT_ALARMS)
            continue;
        if (level != FINDING_STATE)
            fprintf(f, "%s  ", finding_level_name(level));
        problem_print(f, "%s\n%s", report_line(finding, line), finding->remedy);
    }
}

static void print_last_starts(const struct listing *l, FILE *f)
{
    unsigned printed = 0;

    for (size_t i = 0; i < l->count; i++)
        if (l->members[i].detail.known)
            fprintf(f, "%s%s=%s", printed++ ? ", " : "Last start: ", l->members[i].member.name,
                    start_result_name(l->members[i].detail.start.result));
    if (printed > 0)
        fputc('\n', f);
}

static const char *format_time(uint64_t ms, char ret[FORMAT_TIME_SIZE])
{
    strcpy(ret, "-");
    if (ms != 0)
        format_utc((time_t)(ms / 1000), "%F %T", ret);
    return ret;
}

static bool is_not_seen(const struct listing *l, const char *name)
{
    for (const struct rows_member *m = l->members; m < l->members + l->count; m++)
        if (strcmp(m->member.name, name) == 0)
            return listing_state_char(l, m) == '-';
    return false;
}

static void print_jobs(const struct listing *l, FILE *f)
{
    const struct jobs *jobs = &l->facts->summary->jobs;
    char text[RUN_TEXT_SIZE], at[FORMAT_TIME_SIZE];

    for (const struct job *job = jobs->list; job < jobs->list + jobs->count; job++) {
        fprintf(f, "Job: %s", job->last.job);
        if (job->last.outcome != RUN_RUNNING)
            fprintf(f, " began on %s at %s (UTC), and %s.", job->last.member,
                    format_time(job->last.started_ms, at), run_describe(&job->last, text));
        if (job->running_on[0] && is_not_seen(l, job->running_on))
            fprintf(f, "%s began on %s at %s (UTC), but that member is not seen.",
                    job->last.outcome != RUN_RUNNING ? " The next run" : "", job->running_on,
                    format_time(job->running_since_ms, at));
        else if (job->running_on[0])
            fprintf(f, "%s runs on %s since %s (UTC).", job->last.outcome != RUN_RUNNING ? " It" : "",
                    job->running_on, format_time(job->running_since_ms, at));
        else if (job->next_ms != 0)
            fprintf(f, " Next: %s", format_time(job->next_ms, at));
        fputc('\n', f);
    }
    if (jobs->omitted > 0)
        fprintf(f, "... and more jobs: SELECT * FROM galera_lease.jobs\n");
}

void listing_print_notices(const struct listing *l, bool long_list, FILE *f)
{
    char text[NOTICE_COLUMNS][CELL_MAX];
    char files[SYNC_SUMMARY_TEXT_SIZE], cost[SYNC_SUMMARY_TEXT_SIZE];

    if (long_list)
        print_last_starts(l, f);
    if (l->facts->files && l->facts->files->mode == SYNC_MODE_ON)
        fprintf(f, "Files: %s\n       %s\n", sync_summary_describe(l->facts->files, files),
                sync_cost_describe(l->facts->files, l->row, l->facts->context.freshness.stale_ms, cost));
    if (l->facts->files && l->facts->files->busiest[0])
        fprintf(f, "       the busiest file is %s\n", l->facts->files->busiest);
    if (l->facts->summary->is_for_commands)
        fprintf(f, "This lease is for commands. Only those that run or wait are listed.\n");
    print_jobs(l, f);
    print_findings(l->report, long_list, f);
    for (size_t i = 0; i < shown_alarm_count(l); i++) {
        copy_row(l->alarms, i, text);
        bool has_reason = strcmp(text[3], text[2]) != 0 && strcmp(text[3], "none") != 0;

        fprintf(f, "ALARM %s (UTC) %s: %s%s%s, epoch %s\n", text[0], text[1], text[2], has_reason ? ", " : "",
                has_reason ? text[3] : "", text[4]);
    }
    if (l->alarms->rows > LISTING_ALARMS_MAX)
        fprintf(f, "... and more alarms: SELECT * FROM galera_lease.alarms\n");
    if (l->alarms->rows > 0)
        fprintf(f, advise("Each alarm is explained in man galera-lease-sql, under EVENTS AND ALARMS\n"
                          "After you have investigated: {alarm ack} --reason TEXT\n"));
}

static json_t *hold_json(const struct rows_hold *hold)
{
    return hold->until[0] ? json_pack("{s:s, s:s}", "until", hold->until, "reason", hold->reason)
                          : json_null();
}

static json_t *stopped_json(const struct listing *l)
{
    const struct lease_summary *s = l->facts->summary;

    if (!l->row->stopped)
        return json_null();
    return json_pack("{s:s, s:s, s:s, s:b}", "at", s->stopped_at, "by", s->stopped_by, "reason",
                     s->stop_reason, "confirmed", l->row->state == LEASE_ROW_FREE && !l->row->retired);
}

static json_t *retired_json(const struct listing *l)
{
    if (!l->row->retired)
        return json_null();
    return json_pack("{s:s, s:s, s:b}", "at", l->facts->summary->retired_at, "by", l->row->retired_by,
                     "reviving", l->row->reviving);
}

static json_t *crash_loop_json(const struct listing *l)
{
    const struct crash_loop *loop = &l->facts->summary->crash_loop;

    if (!report_has(l->report, REPORT_CRASH_LOOP))
        return json_null();
    return json_pack("{s:i, s:s, s:I, s:s, s:I}", "crashes", (int)loop->crashes, "member", loop->member,
                     "epoch", (json_int_t)loop->epoch, "reason", loop->reason, "age_ms",
                     (json_int_t)loop->last_age_ms);
}

static json_t *alarms_json(const struct listing *l)
{
    char text[NOTICE_COLUMNS][CELL_MAX];
    json_t *list = json_array();
    uint64_t epoch = 0;

    for (size_t i = 0; i < shown_alarm_count(l); i++) {
        copy_row(l->alarms, i, text);
        table_u64(l->alarms, i, 4, &epoch);
        json_array_append_new(list,
                              json_pack("{s:s, s:s, s:s, s:s, s:I}", "at", text[0], "member", text[1], "what",
                                        text[2], "reason", text[3], "epoch", (json_int_t)epoch));
    }
    return list;
}

json_t *listing_json(const struct listing *l)
{
    json_t *list = json_array();
    const struct lease_facts *facts = l->facts;
    bool explains = facts->local.runs && !listing_has_leader(l) && !listing_leader_unknown(l);
    const char *remedy = facts->local.remedy ? facts->local.remedy : "";

    for (size_t i = 0; i < l->count; i++) {
        const struct rows_member *m = &l->members[i];

        json_array_append_new(list, view_json_member(MEMBER_CONTEXT(l), m));
        json_object_set_new(json_array_get(list, i), "rank",
                            rank_of(l, m) ? json_integer(rank_of(l, m)) : json_null());
    }
    /* json_pack() takes ownership of the lists, even if it fails. */
    json_t *root = json_pack(
        "{s:s, s:s, s:s, s:I, s:o, s:o, s:o, s:b, s:s?, s:s?, s:s?, s:o, s:o, s:b}", "lease", l->lease,
        "state", rows_state_name(l->row->state), "holder",
        l->row->state != LEASE_ROW_FREE ? l->row->holder : "", "epoch", (json_int_t)l->row->version.epoch,
        "members", list, "hold", hold_json(&facts->summary->hold), "alarms", alarms_json(l), "more_alarms",
        l->alarms->rows > LISTING_ALARMS_MAX, "obstacle", facts->unusable_reason, "why_not_leader",
        explains ? facts->local.reason : NULL, "action", explains ? remedy : NULL, "crash_loop",
        crash_loop_json(l), "write_stall", view_json_write_stall(&l->freshness, l->row), "blocked_by_mark",
        report_has(l->report, REPORT_BLOCKED_BY_MARK));

    json_object_set_new(root, "controller", json_pack("s?", FIND_CONTROLLER(l)));
    json_object_set_new(root, "floating_ip", json_pack("s?", find_addresses(l)));
    json_object_set_new(root, "for_commands", json_boolean(facts->summary->is_for_commands));
    json_object_set_new(root, "jobs", view_json_jobs(&facts->summary->jobs));
    json_object_set_new(root, "stopped", stopped_json(l));
    json_object_set_new(root, "retired", retired_json(l));
    if (facts->files && facts->files->mode != SYNC_MODE_UNKNOWN)
        json_object_set_new(root, "sync",
                            view_json_sync(facts->files, l->row, facts->context.freshness.stale_ms));
    view_json_add_report(root, l->report, REPORT_FINDINGS_MAX);
    return root;
}

int listing_print_json(const struct listing *l, FILE *f)
{
    return output_json(f, listing_json(l)) == CLI_OK ? 0 : -EIO;
}
