/* replay: feeds the events of a trace to the core of this program. */
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/session.h"
#include "lease/trace/replay.h"
#include "util/build_version.h"
#include "util/cleanup.h"
#include "util/fsio.h"

enum outcome { OUTCOME_AS_RECORDED, OUTCOME_DIFFERS, OUTCOME_DAMAGED, OUTCOME_OTHER_CORE };

struct trace_reader {
    struct replay replay;
    struct replay_error error;
    char path[CONFIG_PATH_MAX + 16]; /* the current or last file */
    uint64_t line;                   /* 0: no specific line */
    /* the last run as a scenario */
    bool as_scenario;
    FILE *scenario;
    char *scenario_text;
    size_t scenario_size;
};

static enum outcome set_damaged(struct trace_reader *r, const char *what)
{
    r->error = (struct replay_error){.what = what};
    return OUTCOME_DAMAGED;
}

/* ------------------------------------------------------------------ as a scenario */

/* Each start of the sidecar begins a new scenario. */
static void begin_scenario(struct trace_reader *r)
{
    if (r->scenario)
        fclose(r->scenario);
    free(r->scenario_text);
    r->scenario_text = NULL;
    r->scenario = open_memstream(&r->scenario_text, &r->scenario_size);
}

static void add_scenario_line(struct trace_reader *r, const char *line)
{
    const struct replay *p = &r->replay;
    char text[TRACE_LINE_MAX];

    if (trace_is_header(line)) {
        if (p->header.reason == TRACE_SEGMENT_START)
            begin_scenario(r);
        if (r->scenario && p->header.reason == TRACE_SEGMENT_GAP)
            fprintf(r->scenario, "# %" PRIu64 " steps are missing here.\n", p->header.dropped);
        if (r->scenario && p->header.reason == TRACE_SEGMENT_START)
            fprintf(r->scenario, "# Lease %s, member %s, started %s.\n", p->header.lease, p->header.member,
                    p->header.utc);
    } else if (r->scenario && strncmp(line, "state ", 6) == 0) {
        if (p->header.reason == TRACE_SEGMENT_START &&
            trace_config_print(&p->lease.config, text, sizeof text) > 0)
            fprintf(r->scenario, "%s\n", text);
    } else if (r->scenario && p->expects == REPLAY_STEPS && line[0] != ' ') {
        fprintf(r->scenario, "event %s\n", line);
    }
}

/* ------------------------------------------------------------------ reading */

static enum outcome outcome_of(enum replay_result result)
{
    switch (result) {
    case REPLAY_OK: return OUTCOME_AS_RECORDED;
    case REPLAY_DIFFERS: return OUTCOME_DIFFERS;
    case REPLAY_DAMAGED: break;
    }
    return OUTCOME_DAMAGED;
}

/* A line with its newline; the last one may lack it. */
static enum outcome replay_one_line(struct trace_reader *r, char *line, size_t length)
{
    if (line[length - 1] != '\n')
        return set_damaged(r, "the trace is cut off in this line");
    line[length - 1] = '\0';
    if (strlen(line) != length - 1)
        return set_damaged(r, "this line contains a zero byte");
    enum outcome outcome = outcome_of(replay_line(&r->replay, line, &r->error));

    if (outcome == OUTCOME_AS_RECORDED && r->as_scenario)
        add_scenario_line(r, line);
    return outcome;
}

static enum outcome replay_file(struct trace_reader *r, FILE *f)
{
    static char line[TRACE_STATE_MAX];
    enum outcome outcome = OUTCOME_AS_RECORDED;

    while (outcome == OUTCOME_AS_RECORDED) {
        size_t length = 0;
        int c;

        while (length < sizeof line && (c = getc_unlocked(f)) != EOF) {
            line[length++] = (char)c;
            if (c == '\n')
                break;
        }
        if (length == 0)
            break;
        r->line++;
        if (length == sizeof line && line[length - 1] != '\n')
            return set_damaged(r, "this line is too long for a trace");
        outcome = replay_one_line(r, line, length);
    }
    if (outcome != OUTCOME_AS_RECORDED || !ferror(f))
        return outcome;
    r->line = 0;
    return set_damaged(r, strerror(errno));
}

/* Replays FILE.1 first, if it exists: it has the older part of a rotated trace. */
static enum outcome replay_files(struct trace_reader *r, const char *path)
{
    static const char *const formats[] = {"%s.1", "%s"};
    enum outcome outcome = OUTCOME_AS_RECORDED;

    for (unsigned i = 0; i < 2 && outcome == OUTCOME_AS_RECORDED; i++) {
        r->line = 0;
        if (snprintf(r->path, sizeof r->path, formats[i], path) >= (int)sizeof r->path)
            return set_damaged(r, "the path is too long");
        _cleanup_(fclosep) FILE *f = fsio_fopen(r->path);

        if (!f && i == 0 && errno == ENOENT)
            continue;
        outcome = f ? replay_file(r, f) : set_damaged(r, fsio_strerror(errno));
    }
    if (outcome == OUTCOME_AS_RECORDED)
        outcome = outcome_of(replay_end(&r->replay, &r->error));
    return outcome == OUTCOME_AS_RECORDED && r->replay.other_core_segments == r->replay.segments
               ? OUTCOME_OTHER_CORE
               : outcome;
}

/* ------------------------------------------------------------------ output */

static const char *plural(uint64_t n)
{
    return n == 1 ? "" : "s";
}

static void print_counts(const struct replay *p, FILE *f)
{
    fprintf(f, "%" PRIu64 " step%s, %" PRIu64 " segment%s, %" PRIu64 " gap%s", p->steps, plural(p->steps),
            p->segments, plural(p->segments), p->gaps, plural(p->gaps));
}

static void print_as_recorded(const struct replay *p, const char *path)
{
    printf("%s: ", path);
    print_counts(p, stdout);
    printf(": all as recorded\n");
    if (p->dropped > 0)
        printf("  %" PRIu64 " step%s could not be recorded\n", p->dropped, plural(p->dropped));
    if (p->runs_cut_short > 0)
        printf("  %" PRIu64 " run%s did not finish: killed, or still running\n", p->runs_cut_short,
               plural(p->runs_cut_short));
    if (p->other_core_segments > 0)
        printf("  %" PRIu64 " segment%s by another core: not replayed\n", p->other_core_segments,
               plural(p->other_core_segments));
}

static void print_location(const struct trace_reader *r)
{
    if (r->line > 0)
        fprintf(stderr, "%s:%" PRIu64 ": ", r->path, r->line);
    else
        fprintf(stderr, "%s: ", r->path);
}

/* Prints '?' for each unprintable byte, because a damaged trace may contain anything. */
static void print_untrusted(const char *label, const char *text)
{
    fprintf(stderr, "  %s ", label);
    for (const char *p = text[0] ? text : "(nothing)"; *p; p++)
        fputc(*p >= ' ' && *p <= '~' ? *p : '?', stderr);
    fputc('\n', stderr);
}

static void print_outcome(const struct trace_reader *r, enum outcome outcome, const char *path)
{
    const struct replay *p = &r->replay;

    switch (outcome) {
    case OUTCOME_AS_RECORDED: print_as_recorded(p, path); break;
    case OUTCOME_DIFFERS:
        print_location(r);
        fprintf(stderr, "%s (step %" PRIu64 ")\n", r->error.what, p->steps);
        print_untrusted("recorded:", r->error.recorded);
        print_untrusted("now:     ", r->error.replayed);
        break;
    case OUTCOME_DAMAGED:
        print_location(r);
        if (r->error.column > 0)
            fprintf(stderr, "column %zu: ", r->error.column);
        fprintf(stderr, "%s", r->error.what);
        if (p->steps > 0)
            fprintf(stderr, "; the %" PRIu64 " step%s before it: all as recorded", p->steps,
                    plural(p->steps));
        fprintf(stderr, "\n");
        break;
    case OUTCOME_OTHER_CORE:
        fprintf(stderr,
                "%s: recorded by galera-lease %s with another core; this is %s (core %s): replay it with the "
                "program that recorded it\n",
                path, p->header.version, build_version, trace_core_digest());
        break;
    }
}

static json_t *edges_json(const struct replay *p)
{
    json_t *list = json_array();

    for (enum lease_role from = 0; from < LEASE_ROLES; from++)
        for (enum lease_role to = 0; to < LEASE_ROLES; to++)
            if (p->role_changes[from][to] > 0)
                json_array_append_new(list, json_pack("{s:s, s:s, s:I}", "from", lease_role_name(from), "to",
                                                      lease_role_name(to), "count",
                                                      (json_int_t)p->role_changes[from][to]));
    return list;
}

static json_t *reasons_json(const struct replay *p)
{
    json_t *counts = json_object();

    for (enum lease_reason i = 0; i < LEASE_REASONS; i++)
        if (p->reasons[i] > 0)
            json_object_set_new(counts, lease_reason_name(i), json_integer((json_int_t)p->reasons[i]));
    return counts;
}

static void print_json(const struct trace_reader *r, enum outcome outcome)
{
    static const char *const names[] = {"as-recorded", "differs", "damaged", "other-core"};
    const struct replay *p = &r->replay;
    json_t *o =
        json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:o, s:o}", "result", names[outcome], "steps",
                  (json_int_t)p->steps, "segments", (json_int_t)p->segments, "gaps", (json_int_t)p->gaps,
                  "steps_missing", (json_int_t)p->dropped, "runs", (json_int_t)p->starts, "runs_cut_short",
                  (json_int_t)p->runs_cut_short, "segments_by_another_core",
                  (json_int_t)p->other_core_segments, "edges", edges_json(p), "reasons", reasons_json(p));

    if (outcome == OUTCOME_DIFFERS || outcome == OUTCOME_DAMAGED) {
        json_object_set_new(o, "file", json_string(r->path));
        json_object_set_new(o, "line", json_integer((json_int_t)r->line));
        json_object_set_new(o, "what", json_string(r->error.what));
    }
    output_json(stdout, o);
}

/* If the trace is damaged or differs, prints the part that was read. */
static int print_scenario(struct trace_reader *r, const char *path)
{
    if (!r->scenario) {
        fprintf(stderr, "%s: it does not contain the start of a run, which a scenario needs\n", path);
        return CLI_FAILED;
    }
    fclose(r->scenario);
    printf("%s", r->scenario_text);
    free(r->scenario_text);
    return CLI_OK;
}

int verb_replay(struct session *s)
{
    const struct cli_options *o = s->options;
    static struct trace_reader reader;
    int code = CLI_OK;

    if (o->json && o->scenario)
        return output_verb_fail(CLI_USAGE, "replay", "--scenario cannot be used with --json");
    reader.as_scenario = o->scenario;
    replay_init(&reader.replay);
    enum outcome outcome = replay_files(&reader, o->file);

    if (o->json)
        print_json(&reader, outcome);
    else if (!o->scenario || outcome != OUTCOME_AS_RECORDED)
        print_outcome(&reader, outcome, o->file);
    if (o->scenario)
        code = print_scenario(&reader, o->file);
    if (outcome != OUTCOME_AS_RECORDED)
        return outcome == OUTCOME_DIFFERS ? CLI_FAILED : CLI_USAGE;
    return code;
}
