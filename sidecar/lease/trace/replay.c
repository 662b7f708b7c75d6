#include "lease/trace/replay.h"

#include <setjmp.h>
#include <stdio.h>
#include <string.h>

static jmp_buf assertion_jump;
static struct replay *active_replay; /* NULL: no step is running */

void replay_init(struct replay *r)
{
    memset(r, 0, sizeof *r);
}

/* Formats the assertion as ring_save() does, so that it can be compared with the trace's last line. */
void replay_on_assertion(const char *expression, const char *file, int line)
{
    const char *slash = strrchr(file, '/');

    if (!active_replay)
        return;
    snprintf(active_replay->assertion, sizeof active_replay->assertion, "file=%s line=%d expression=%s",
             slash ? slash + 1 : file, line, expression);
    longjmp(assertion_jump, 1);
}

static enum replay_result report_damage(const char *what, size_t column, struct replay_error *e)
{
    *e = (struct replay_error){.what = what, .column = column};
    return REPLAY_DAMAGED;
}

static enum replay_result report_difference(const char *what, const char *recorded, const char *replayed,
                                            struct replay_error *e)
{
    *e = (struct replay_error){.what = what};
    snprintf(e->recorded, sizeof e->recorded, "%s", recorded);
    snprintf(e->replayed, sizeof e->replayed, "%s", replayed);
    return REPLAY_DIFFERS;
}

static void print_next_command(const struct replay *r, char *buf, size_t size)
{
    if (trace_command_print(&r->commands.list[r->commands_compared], buf, size) < 0)
        buf[0] = '\0';
}

/* Checks that the trace has all commands of the last step. A killed sidecar may have written fewer. */
static enum replay_result finish_step(struct replay *r, bool killed, struct replay_error *e)
{
    char replayed[TRACE_LINE_MAX];

    if (!r->in_step)
        return REPLAY_OK;
    r->in_step = false;
    if (killed && r->commands_compared < r->commands.count)
        return REPLAY_OK;
    if (r->assertion[0])
        return report_difference("the core stops on an assertion", "", r->assertion, e);
    if (r->commands_compared < r->commands.count) {
        print_next_command(r, replayed, sizeof replayed);
        return report_difference("the core now issues more commands", "", replayed, e);
    }
    return REPLAY_OK;
}

/* ------------------------------------------------------------------ lines */

static enum replay_result handle_header(struct replay *r, const char *line, struct replay_error *e)
{
    struct trace_header header;
    struct trace_error error;

    if (trace_header_parse(line, &header, &error) < 0)
        return report_damage(error.what, error.column, e);
    bool killed = r->expects == REPLAY_STEPS && header.reason == TRACE_SEGMENT_START;
    enum replay_result result = finish_step(r, killed, e);

    if (result != REPLAY_OK)
        return result;
    r->runs_cut_short += killed;
    r->header = header;
    r->segments++;
    r->starts += header.reason == TRACE_SEGMENT_START;
    r->gaps += header.reason == TRACE_SEGMENT_GAP;
    r->dropped += header.dropped;
    r->expects = REPLAY_STATE;
    if (!trace_same_core(&header)) {
        r->other_core_segments++;
        r->expects = REPLAY_OTHER_CORE;
    }
    return REPLAY_OK;
}

static enum replay_result handle_state(struct replay *r, const char *line, struct replay_error *e)
{
    struct trace_error error;

    if (trace_state_parse(line, &r->lease, &error) < 0)
        return report_damage(error.what, error.column, e);
    r->expects = REPLAY_STEPS;
    return REPLAY_OK;
}

static void count_role_changes(struct replay *r)
{
    for (size_t i = 0; i < r->commands.count; i++) {
        const struct lease_command *c = &r->commands.list[i];

        if (c->type != LEASE_COMMAND_NOTE || c->note.note != LEASE_NOTE_ROLE)
            continue;
        r->role_changes[c->note.from][c->note.role]++;
        r->reasons[c->note.reason]++;
    }
}

static void run_step(struct replay *r)
{
    r->assertion[0] = '\0';
    r->commands.count = 0;
    active_replay = r;
    if (setjmp(assertion_jump) == 0)
        lease_step(&r->lease, &r->event.event, &r->commands);
    else
        r->commands.count = 0;
    active_replay = NULL;
    r->in_step = true;
    r->commands_compared = 0;
    r->steps++;
    count_role_changes(r);
}

static enum replay_result handle_event(struct replay *r, const char *line, struct replay_error *e)
{
    struct trace_error error;
    enum replay_result result = finish_step(r, false, e);

    if (result != REPLAY_OK)
        return result;
    if (trace_event_parse(line, &r->event, &error) < 0)
        return report_damage(error.what, error.column, e);
    if (r->lease.exited)
        return report_damage("a step after the member has ended", 0, e);
    run_step(r);
    return REPLAY_OK;
}

static enum replay_result handle_command(struct replay *r, const char *line, struct replay_error *e)
{
    char replayed[TRACE_LINE_MAX];

    if (!r->in_step)
        return report_damage("a command without an event", 0, e);
    if (r->assertion[0])
        return report_difference("the core stops on an assertion", line, r->assertion, e);
    if (r->commands_compared == r->commands.count)
        return report_difference("the core no longer issues this command", line, "", e);
    print_next_command(r, replayed, sizeof replayed);
    if (strcmp(line, replayed) != 0)
        return report_difference("the core answers differently", line, replayed, e);
    r->commands_compared++;
    return REPLAY_OK;
}

/* "assert [in_step] file=… line=… expression=…" */
static enum replay_result handle_assertion(struct replay *r, const char *line, struct replay_error *e)
{
    const char *rest = line + strlen("assert ");
    bool in_step = strncmp(rest, "in_step ", 8) == 0;

    if (in_step && !r->in_step)
        return report_damage("an assertion without an event", 0, e);
    if (in_step && strcmp(rest + 8, r->assertion) != 0)
        return report_difference(r->assertion[0] ? "the core stops on another assertion"
                                                 : "the core no longer stops on this assertion",
                                 rest + 8, r->assertion, e);
    enum replay_result result = in_step ? REPLAY_OK : finish_step(r, false, e);

    r->in_step = false;
    r->expects = REPLAY_ENDED;
    return result;
}

enum replay_result replay_line(struct replay *r, const char *line, struct replay_error *e)
{
    if (trace_is_header(line))
        return handle_header(r, line, e);
    switch (r->expects) {
    case REPLAY_HEADER: return report_damage("this is not a trace: it does not begin with a segment", 0, e);
    case REPLAY_STATE: return handle_state(r, line, e);
    case REPLAY_OTHER_CORE: return REPLAY_OK;
    case REPLAY_ENDED: return report_damage("a line after the end", 0, e);
    case REPLAY_STEPS: break;
    }
    if (strncmp(line, "  ", 2) == 0)
        return handle_command(r, line + 2, e);
    if (strncmp(line, "assert ", 7) == 0)
        return handle_assertion(r, line, e);
    if (strcmp(line, "end") != 0)
        return handle_event(r, line, e);
    enum replay_result result = finish_step(r, false, e);

    r->expects = REPLAY_ENDED;
    return result;
}

enum replay_result replay_end(struct replay *r, struct replay_error *e)
{
    switch (r->expects) {
    case REPLAY_HEADER: return report_damage("this is not a trace: it is empty", 0, e);
    case REPLAY_STATE: return report_damage("the trace is cut off: a segment has no state", 0, e);
    case REPLAY_STEPS: r->runs_cut_short++; return finish_step(r, true, e);
    case REPLAY_OTHER_CORE:
    case REPLAY_ENDED: break;
    }
    return REPLAY_OK;
}
