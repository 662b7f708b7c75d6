/* The verbs that send events to the core, and the table of all verbs. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/parse.h"
#include "verb.h"

static int verb_answer(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static const char *const answers[] = {"row",     "mismatch",    "no-row", "refused",
                                          "unknown", "non-primary", "denied", NULL};
    enum { NON_PRIMARY = LEASE_RESULT_UNKNOWN + 1, DENIED }; /* the first answers are those of the core */
    int a = count > 0 ? verb_choose(words[0], answers) : -1;
    bool applied = count == 2 && strcmp(words[1], "applied") == 0;

    if (a < 0 || (count > 1 && !applied))
        return verb_error("row, mismatch, no-row, refused, unknown [applied], non-primary or denied",
                          ret_error);
    if (p->lease.op.id == 0)
        return verb_error("no statement is pending", ret_error);
    if (applied)
        play_apply(p); /* applied, but the answer was lost */
    if (a == DENIED)
        play_feed(p, &(struct lease_event){.type = LEASE_EVENT_WRITE,
                                           .write = {p->lease.op.id, LEASE_RESULT_REFUSED, .denied = true}});
    else
        play_answer(p, a == NON_PRIMARY ? LEASE_RESULT_REFUSED : (enum lease_result)a, a == NON_PRIMARY);
    return 0;
}

static int verb_hook(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static const char *const results[] = {"done", "stopped", "failed", "not-run", NULL};
    int result = count == 1 ? verb_choose(words[0], results) : -1;

    if (result < 0)
        return verb_error("done, stopped, failed or not-run", ret_error);
    if (p->lease.hook.id == 0)
        return verb_error("no hook runs", ret_error);
    play_end_hook(p, (enum lease_hook_result)result);
    return 0;
}

static int verb_saved(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static const char *const results[] = {"failed", "ok", NULL};
    int ok = count == 1 ? verb_choose(words[0], results) : -1;
    struct lease_event e = {.type = LEASE_EVENT_SAVED, .saved = {.id = p->lease.save.id, .ok = ok == 1}};

    if (ok < 0 || p->lease.save.id == 0)
        return verb_error(ok < 0 ? "ok or failed" : "nothing is being saved", ret_error);
    play_feed(p, &e);
    return 0;
}

static int verb_guardian(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static const char *const event_names[] = {"up", "down", "fencing", "stopped", NULL};
    int n = count == 1 ? verb_choose(words[0], event_names) : -1;
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.epoch = p->lease.guardian.epoch}};

    if (n < 0)
        return verb_error("up, down, fencing or stopped", ret_error);
    e.guardian.kind = (enum lease_guardian_event)n;
    if (e.guardian.kind == LEASE_GUARDIAN_STOPPED)
        p->controller_runs = false;
    play_feed(p, &e);
    return 0;
}

/*
 * NAME:PRIORITY[:EPOCH_SEEN][:drifted|:differs|:matches]. Only the named members send a heartbeat. A row with
 * our name is ours if it has one of these three; otherwise it belongs to another sidecar with that name.
 */
static int verb_members(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    struct lease_event e = {.type = LEASE_EVENT_MEMBERS};

    for (unsigned i = 0; i < count; i++) {
        struct lease_member m = {.incarnation = {{0xee}}};
        unsigned long long epoch = 0;
        char *files = strrchr(words[i], ':');
        size_t k = 0;

        m.reads_pulse = !files || strcmp(files, ":old") != 0;
        m.drifted = files && strcmp(files, ":drifted") == 0;
        m.cannot_claim = files && strcmp(files, ":cannot-claim") == 0;
        m.differs = files && strcmp(files, ":differs") == 0;
        bool has_files_state = m.drifted || m.differs || (files && strcmp(files, ":matches") == 0);

        if (has_files_state)
            *files = '\0';
        if (sscanf(words[i], "%63[^:]:%u:%llu", m.name, &m.priority, &epoch) < 2)
            return verb_error("NAME:PRIORITY[:EPOCH_SEEN][:drifted|:differs|:matches]", ret_error);
        if (has_files_state && strcmp(m.name, p->config.member) == 0)
            m.incarnation = p->config.incarnation;
        while (k < p->member_count && strcmp(p->members[k].name, m.name) != 0)
            k++;
        if (k == LEASE_MEMBERS_MAX)
            return verb_error("too many members", ret_error);
        m.heartbeat = k < p->member_count ? p->members[k].heartbeat + 1 : 1;
        m.epoch_seen = epoch;
        p->members[k] = m;
        if (k == p->member_count)
            p->member_count++;
    }
    e.members.list = p->members;
    e.members.count = p->member_count;
    play_feed(p, &e);
    return 0;
}

static int verb_request(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static const char *const kinds[] = {"step-down", "switchover", "hold", "unhold",
                                        "restart",   "start-hold", NULL};
    enum { STEP_DOWN, SWITCHOVER, HOLD, UNHOLD, RESTART, START_HOLD };
    int kind = count > 0 ? verb_choose(words[0], kinds) : -1;
    struct lease_event e = {.type = LEASE_EVENT_REQUEST,
                            .request = {.id = 1, .reason = LEASE_REASON_STEP_DOWN}};

    if (kind == START_HOLD) {
        kind = HOLD;
        e.request.reason = LEASE_REASON_START;
    }
    e.request.forced = count > 1 && strcmp(words[count - 1], "forced") == 0;
    if (kind < 0 || count - e.request.forced != (kind == SWITCHOVER || kind == HOLD ? 2 : 1))
        return verb_error("step-down, switchover MEMBER, [start-]hold TIME, unhold or restart", ret_error);
    if (kind == SWITCHOVER) {
        e.request.reason = LEASE_REASON_SWITCHOVER;
        snprintf(e.request.target, sizeof e.request.target, "%s", words[1]);
    }
    if (kind == HOLD && parse_duration_ns(words[1], &e.request.hold_ns) < 0)
        return verb_error("hold needs a time", ret_error);
    if (kind == HOLD || kind == UNHOLD)
        e.request.kind = kind == HOLD ? LEASE_REQUEST_HOLD : LEASE_REQUEST_UNHOLD;
    if (kind == RESTART)
        e.request.kind = LEASE_REQUEST_RESTART;
    play_feed(p, &e);
    return 0;
}

static int verb_precheck(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static const char *const values[] = {"no",           "yes",       "cannot-start", "address-lost",
                                         "tracked-down", "upgrading", "cannot-claim", NULL};
    int n = count == 1 ? verb_choose(words[0], values) : -1;
    struct lease_event e = {.type = LEASE_EVENT_FITNESS,
                            .fitness = {.fit = n == 1 || n == 6,
                                        .cannot_claim = n == 6,
                                        .cannot_start = n >= 2 && n != 6,
                                        .address_lost = n == 3,
                                        .tracked_down = n == 4,
                                        .upgrading = n == 5}};

    if (n < 0)
        return verb_error("yes, no, cannot-start, address-lost, tracked-down, upgrading or cannot-claim",
                          ret_error);
    play_feed(p, &e);
    return 0;
}

static int verb_settings(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static struct trace_event t;

    t.event = (struct lease_event){.type = LEASE_EVENT_SETTINGS, .settings = p->lease.config.settings};
    int r = verb_parse_over(&t, "settings", words, count, ret_error);

    if (r == 0)
        play_feed(p, &t.event);
    return r;
}

/* yes|no [EPOCH]. With EPOCH, the answer belongs to that start instead of the current one. */
static int verb_health(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static const char *const values[] = {"no", "yes", NULL};
    int n = count == 1 || count == 2 ? verb_choose(words[0], values) : -1;
    struct lease_event e = {.type = LEASE_EVENT_HEALTH,
                            .health = {.epoch = p->lease.own.epoch, .healthy = n == 1}};

    if (n < 0 || (count == 2 && parse_u64(words[1], &e.health.epoch) < 0))
        return verb_error("yes or no, and optionally an epoch", ret_error);
    play_feed(p, &e);
    return 0;
}

static int feed_parsed(struct play *p, const char *name, char *words[], unsigned count,
                       const char **ret_error)
{
    static struct trace_event t;
    int r = verb_parse(name, words, count, &t, ret_error);

    if (r == 0)
        play_feed(p, &t.event);
    return r;
}

static int verb_ended(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    return feed_parsed(p, "ended", words, count, ret_error);
}

static int verb_queue(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    return feed_parsed(p, "queue", words, count, ret_error);
}

static int verb_probe(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    return feed_parsed(p, "probe", words, count, ret_error);
}

/* The worker answers the last order, unless the line names another id. */
static int verb_files(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static struct trace_event t;

    t.event = (struct lease_event){.type = LEASE_EVENT_SYNC, .sync = {.id = p->lease.sync.id}};
    int r = verb_parse_over(&t, "files", words, count, ret_error);

    if (r == 0)
        play_feed(p, &t.event);
    return r;
}

static int verb_host_stays(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    (void)words;
    if (count != 0)
        return verb_error("host-stays takes no arguments", ret_error);
    play_feed(p, &(struct lease_event){.type = LEASE_EVENT_HOST_STAYS});
    return 0;
}

static int verb_stop(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    struct lease_event e = {.type = LEASE_EVENT_SHUTDOWN};

    (void)words;
    if (count != 0)
        return verb_error("stop takes no arguments", ret_error);
    play_feed(p, &e);
    return 0;
}

static int verb_run(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    uint64_t fast, slow;

    if (verb_times(words, count, &fast, &slow) < 0)
        return verb_error("run TIME [slow=TIME]", ret_error);
    return play_run(p, fast, slow) < 0
               ? verb_error("the core keeps asking for wake-ups while no time passes", ret_error)
               : 0;
}

static int verb_tick(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    struct lease_event e = {.type = LEASE_EVENT_TICK};

    (void)words;
    if (count != 0)
        return verb_error("tick takes no arguments", ret_error);
    play_feed(p, &e);
    return 0;
}

/* A line of a trace, as a failing simulator run prints it. Its times are absolute. */
static int verb_event(struct play *p, char *words[], unsigned count, const char **ret_error)
{
    static struct trace_event t;
    struct lease_commands commands;
    int r = count > 0 ? verb_parse(words[0], words + 1, count - 1, &t, ret_error)
                      : verb_error("event LINE", ret_error);

    if (r < 0)
        return r;
    p->now = t.event.now;
    if (t.event.type == LEASE_EVENT_START) {
        lease_init(&p->lease, &p->config);
        p->started = true;
    }
    lease_step(&p->lease, &t.event, &commands);
    play_print_commands(p, &commands);
    return 0;
}

/* wait: time passes without wake-ups. run: the core wakes and the world answers. tick: one step. */
static const struct {
    const char *name;
    int (*play)(struct play *p, char *words[], unsigned count, const char **ret_error);
    bool allowed_before_start; /* it may come before start */
} verbs[] = {
    {"config", verb_config, true},
    {"start", verb_start, true},
    {"row", verb_row, true},
    {"server", verb_server, true},
    {"node", verb_node, true},
    {"controller", verb_controller, true},
    {"hooks", verb_hooks, true},
    {"answer", verb_answer, false},
    {"hook", verb_hook, false},
    {"saved", verb_saved, false},
    {"guardian", verb_guardian, false},
    {"members", verb_members, false},
    {"request", verb_request, false},
    {"precheck", verb_precheck, false},
    {"settings", verb_settings, false},
    {"health", verb_health, false},
    {"ended", verb_ended, false},
    {"files", verb_files, false},
    {"stop", verb_stop, false},
    {"queue", verb_queue, false},
    {"probe", verb_probe, false},
    {"host-stays", verb_host_stays, false},
    {"wait", verb_wait, true},
    {"run", verb_run, false},
    {"tick", verb_tick, false},
    {"event", verb_event, true},
};

int verb_play_line(struct play *p, const char *line, const char **ret_error)
{
    static char copy[TRACE_EVENT_MAX], *words[WORDS_MAX];
    char *save = NULL;
    unsigned count = 0;

    if (snprintf(copy, sizeof copy, "%s", line) >= (int)sizeof copy)
        return verb_error("the line is too long", ret_error);
    for (char *w = strtok_r(copy, " ", &save); w; w = strtok_r(NULL, " ", &save)) {
        if (count == WORDS_MAX)
            return verb_error("too many words", ret_error);
        words[count++] = w;
    }
    for (unsigned i = 0; count > 0 && i < sizeof verbs / sizeof verbs[0]; i++) {
        if (strcmp(words[0], verbs[i].name) != 0)
            continue;
        if (!p->started && !verbs[i].allowed_before_start)
            return verb_error("start comes first", ret_error);
        if (p->lease.exited && verbs[i].play != verb_config)
            return verb_error("the sidecar has exited", ret_error);
        int r = verbs[i].play(p, words + 1, count - 1, ret_error);

        if (r == 0 && p->started)
            play_print_summary(p);
        return r;
    }
    return verb_error("unknown verb", ret_error);
}
