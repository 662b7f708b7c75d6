#include "lease/trace/trace.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "lease/trace/fields.h"
#include "util/build_version.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/parse.h"

/* ------------------------------------------------------------------ events */

/* Events as lines: the type's name, the fields that all events have, and then those of the type. */

#define EVENT_OFFSET(member)  offsetof(struct lease_event, member)
#define MEMBER_OFFSET(member) offsetof(struct lease_member, member)

static const char *const hook_result_words[] = {"done", "stopped", "failed", "not-run", NULL};
static const char *const guardian_words[] = {"up", "down", "fencing", "stopped", NULL};
static const char *const request_words[] = {"leave", "hold", "unhold", "restart", NULL};

static const struct field common_fields[] = {{"at", FIELD_NS, EVENT_OFFSET(now.fast_ns)},
                                             {"slow", FIELD_NS, EVENT_OFFSET(now.slow_ns)},
                                             {"entropy", FIELD_NONCE, EVENT_OFFSET(entropy)},
                                             {NULL}};
static const struct field start_fields[] = {{"epoch_seen", FIELD_U64, EVENT_OFFSET(start.epoch_seen)},
                                            {"started", FIELD_U64, EVENT_OFFSET(start.epoch_started)},
                                            {"nonce", FIELD_NONCE, EVENT_OFFSET(start.nonce)},
                                            {"next", FIELD_NONCE, EVENT_OFFSET(start.next)},
                                            {"epoch", FIELD_U64, EVENT_OFFSET(start.epoch)},
                                            {"remaining", FIELD_NS, EVENT_OFFSET(start.remaining_ns)},
                                            {"incarnation", FIELD_NONCE, EVENT_OFFSET(start.incarnation)},
                                            {"unfinished", FIELD_BOOL, EVENT_OFFSET(start.mid_promote)},
                                            {"fencing", FIELD_BOOL, EVENT_OFFSET(start.fencing)},
                                            {"rebooted", FIELD_BOOL, EVENT_OFFSET(start.rebooted)},
                                            {"unrecorded", FIELD_BOOL, EVENT_OFFSET(start.unrecorded)},
                                            {"adopt", FIELD_BOOL, EVENT_OFFSET(start.adopt)},
                                            {"graceful", FIELD_BOOL, EVENT_OFFSET(start.adopt_graceful)},
                                            {"restart", FIELD_BOOL, EVENT_OFFSET(start.adopt_restart)},
                                            {NULL}};
static const struct field read_fields[] = {
    {"op", FIELD_U32, EVENT_OFFSET(read.op)},
    {"answer", FIELD_ENUM, EVENT_OFFSET(read.result), lease_result_names},
    {"non_primary", FIELD_BOOL, EVENT_OFFSET(read.non_primary)},
    {"instance", FIELD_U64, EVENT_OFFSET(read.instance)},
    {"instance_up", FIELD_NS, EVENT_OFFSET(read.instance_up_ns)},
    {"row", FIELD_STRUCT, EVENT_OFFSET(read.row), .fields = fields_of_row},
    {NULL}};
static const struct field write_fields[] = {
    {"op", FIELD_U32, EVENT_OFFSET(write.op)},
    {"answer", FIELD_ENUM, EVENT_OFFSET(write.result), lease_result_names},
    {"denied", FIELD_BOOL, EVENT_OFFSET(write.denied)},
    {NULL}};
static const struct field probe_fields[] = {
    {"id", FIELD_U32, EVENT_OFFSET(probe.id)},
    {"endpoint", FIELD_U32, EVENT_OFFSET(probe.endpoint)},
    {"ok", FIELD_BOOL, EVENT_OFFSET(probe.ok)},
    {"instance", FIELD_U64, EVENT_OFFSET(probe.instance)},
    {"view", FIELD_U64, EVENT_OFFSET(probe.view)},
    {"size", FIELD_U32, EVENT_OFFSET(probe.size)},
    {"pulse", FIELD_U64, EVENT_OFFSET(probe.pulse)},
    {"version", FIELD_STRUCT, EVENT_OFFSET(probe.version), .fields = fields_of_version},
    {"remembered", FIELD_BOOL, EVENT_OFFSET(probe.remembered)},
    {NULL}};
static const struct field hook_fields[] = {
    {"id", FIELD_U32, EVENT_OFFSET(hook.id)},
    {"result", FIELD_ENUM, EVENT_OFFSET(hook.result), hook_result_words},
    {NULL}};
static const struct field guardian_fields[] = {
    {"kind", FIELD_ENUM, EVENT_OFFSET(guardian.kind), guardian_words},
    {"epoch", FIELD_U64, EVENT_OFFSET(guardian.epoch)},
    {NULL}};
static const struct field saved_fields[] = {
    {"id", FIELD_U32, EVENT_OFFSET(saved.id)}, {"ok", FIELD_BOOL, EVENT_OFFSET(saved.ok)}, {NULL}};
static const struct field request_fields[] = {
    {"kind", FIELD_ENUM, EVENT_OFFSET(request.kind), request_words},
    {"id", FIELD_U64, EVENT_OFFSET(request.id)},
    {"reason", FIELD_ENUM, EVENT_OFFSET(request.reason), lease_reason_names},
    {"hold", FIELD_NS, EVENT_OFFSET(request.hold_ns)},
    {"target", FIELD_NAME, EVENT_OFFSET(request.target)},
    {"forced", FIELD_BOOL, EVENT_OFFSET(request.forced)},
    {NULL}};
static const struct field fitness_fields[] = {
    {"fit", FIELD_BOOL, EVENT_OFFSET(fitness.fit)},
    {"cannot_start", FIELD_BOOL, EVENT_OFFSET(fitness.cannot_start)},
    {"cannot_claim", FIELD_BOOL, EVENT_OFFSET(fitness.cannot_claim)},
    {"address_lost", FIELD_BOOL, EVENT_OFFSET(fitness.address_lost)},
    {"tracked_down", FIELD_BOOL, EVENT_OFFSET(fitness.tracked_down)},
    {"upgrading", FIELD_BOOL, EVENT_OFFSET(fitness.upgrading)},
    {NULL}};
static const struct field settings_fields[] = {
    {"priority", FIELD_U32, EVENT_OFFSET(settings.priority)},
    {"restarts", FIELD_U32, EVENT_OFFSET(settings.max_restarts)},
    {"check_failures", FIELD_U32, EVENT_OFFSET(settings.max_check_failures)},
    {"restart_window", FIELD_NS, EVENT_OFFSET(settings.restart_window_ns)},
    {"start_timeout", FIELD_NS, EVENT_OFFSET(settings.start_timeout_ns)},
    {"stop_timeout", FIELD_NS, EVENT_OFFSET(settings.stop_timeout_ns)},
    {"stall_timeout", FIELD_NS, EVENT_OFFSET(settings.stall_timeout_ns)},
    {"syncs", FIELD_BOOL, EVENT_OFFSET(settings.syncs)},
    {"has_health_url", FIELD_BOOL, EVENT_OFFSET(settings.has_health_url)},
    {"address_only", FIELD_BOOL, EVENT_OFFSET(settings.address_only)},
    {"require_match", FIELD_BOOL, EVENT_OFFSET(settings.require_match)},
    {NULL}};
static const struct field endpoints_fields[] = {{"count", FIELD_U32, EVENT_OFFSET(endpoints.count)},
                                                {"kept", FIELD_U32, EVENT_OFFSET(endpoints.kept)},
                                                {"indexes", FIELD_U64, EVENT_OFFSET(endpoints.indexes)},
                                                {NULL}};
static const struct field health_fields[] = {{"epoch", FIELD_U64, EVENT_OFFSET(health.epoch)},
                                             {"healthy", FIELD_BOOL, EVENT_OFFSET(health.healthy)},
                                             {NULL}};
static const struct field ended_fields[] = {{"left", FIELD_BOOL, EVENT_OFFSET(ended.parts_left)},
                                            {"dead", FIELD_BOOL, EVENT_OFFSET(ended.dead)},
                                            {"requested", FIELD_BOOL, EVENT_OFFSET(ended.requested)},
                                            {"upgrading", FIELD_BOOL, EVENT_OFFSET(ended.upgrading)},
                                            {"finished", FIELD_BOOL, EVENT_OFFSET(ended.finished)},
                                            {NULL}};
static const struct field sync_fields[] = {{"id", FIELD_U32, EVENT_OFFSET(sync.id)},
                                           {"ok", FIELD_BOOL, EVENT_OFFSET(sync.ok)},
                                           {"corrected", FIELD_BOOL, EVENT_OFFSET(sync.corrected)},
                                           {"first", FIELD_NAME, EVENT_OFFSET(sync.preferred[0])},
                                           {"second", FIELD_NAME, EVENT_OFFSET(sync.preferred[1])},
                                           {"third", FIELD_NAME, EVENT_OFFSET(sync.preferred[2])},
                                           {NULL}};

static const struct field queue_fields[] = {{"ahead", FIELD_U32, EVENT_OFFSET(queue.ahead)}, {NULL}};

static const struct field member_name_field[] = {{"name", FIELD_NAME, MEMBER_OFFSET(name)}, {NULL}};
static const struct field member_fields[] = {{"incarnation", FIELD_NONCE, MEMBER_OFFSET(incarnation)},
                                             {"heartbeat", FIELD_U64, MEMBER_OFFSET(heartbeat)},
                                             {"epoch_seen", FIELD_U64, MEMBER_OFFSET(epoch_seen)},
                                             {"priority", FIELD_U32, MEMBER_OFFSET(priority)},
                                             {"drifted", FIELD_BOOL, MEMBER_OFFSET(drifted)},
                                             {"differs", FIELD_BOOL, MEMBER_OFFSET(differs)},
                                             {"cannot_claim", FIELD_BOOL, MEMBER_OFFSET(cannot_claim)},
                                             {"reads_pulse", FIELD_BOOL, MEMBER_OFFSET(reads_pulse)},
                                             {NULL}};

/* In the order of enum lease_event_type. */
static const struct line_format event_formats[] = {
    {"start", start_fields},
    {"tick", NULL},
    {"read", read_fields},
    {"write", write_fields},
    {"hook", hook_fields},
    {"guardian", guardian_fields},
    {"saved", saved_fields},
    {"members", NULL},
    {"request", request_fields},
    {"fitness", fitness_fields},
    {"settings", settings_fields},
    {"health", health_fields},
    {"ended", ended_fields},
    {"probe", probe_fields},
    {"stop", NULL},
    {"files", sync_fields},
    {"endpoints", endpoints_fields},
    {"host-stays", NULL},
    {"queue", queue_fields},
    {NULL},
};

int trace_event_print(const struct lease_event *e, char *buf, size_t size)
{
    struct lease_event shown = *e;
    struct strbuf line;

    strbuf_init(&line, buf, size);
    if ((unsigned)e->type >= ARRAY_SIZE(event_formats) - 1)
        return -EINVAL;
    if (shown.now.slow_ns == shown.now.fast_ns)
        shown.now.slow_ns = 0;
    strbuf_add(&line, "%s", event_formats[e->type].name);
    fields_print(&line, common_fields, &shown);
    fields_print(&line, event_formats[e->type].fields, e);
    for (size_t i = 0; e->type == LEASE_EVENT_MEMBERS && i < e->members.count; i++) {
        fields_print(&line, member_name_field, &e->members.list[i]);
        fields_print(&line, member_fields, &e->members.list[i]);
    }
    return strbuf_length_or_error(&line);
}

static void parse_members(struct field_parser *p, struct trace_event *ret)
{
    size_t count = 0;

    for (; starts_with(p->at, "name=") && !p->failed; count++) {
        if (count == LEASE_MEMBERS_MAX) {
            fields_fail(p, "more members than a lease can have");
            return;
        }
        fields_parse_one(p, member_name_field, &ret->members[count]);
        fields_parse(p, member_fields, &ret->members[count]);
    }
    if (count == 0 && *p->at)
        fields_fail(p, "a member begins with its name");
    ret->event.members.list = ret->members;
    ret->event.members.count = count;
}

int trace_event_parse(const char *line, struct trace_event *ret, struct trace_error *ret_error)
{
    struct field_parser p = {.line = line, .at = line, .error = ret_error};
    struct lease_event *e = &ret->event;

    memset(ret, 0, sizeof *ret);
    e->type = (enum lease_event_type)fields_parse_type(&p, event_formats, "there is no such event");
    fields_parse(&p, common_fields, e);
    fields_parse(&p, event_formats[e->type].fields, e);
    if (e->type == LEASE_EVENT_MEMBERS)
        parse_members(&p, ret);
    if (e->now.slow_ns == 0)
        e->now.slow_ns = e->now.fast_ns;
    return fields_finish(&p);
}

/* ------------------------------------------------------------------ commands */

/* Commands as lines: the type's name, then its fields. */

#define COMMAND_OFFSET(member) offsetof(struct lease_command, member)

static const char *const hook_words[] = {"promote", "demote", "check", NULL};

static const struct field command_read_fields[] = {
    {"op", FIELD_U32, COMMAND_OFFSET(read.op)},
    {"causal", FIELD_BOOL, COMMAND_OFFSET(read.causal)},
    {"controller_endpoint", FIELD_BOOL, COMMAND_OFFSET(read.controller_endpoint)},
    {NULL}};
static const struct field command_write_fields[] = {
    {"op", FIELD_U32, COMMAND_OFFSET(write.op)},
    {"kind", FIELD_ENUM, COMMAND_OFFSET(write.kind), lease_write_names},
    {NULL}};
static const struct field cancel_fields[] = {{"op", FIELD_U32, COMMAND_OFFSET(cancel.op)}, {NULL}};
static const struct field command_hook_fields[] = {
    {"id", FIELD_U32, COMMAND_OFFSET(hook.id)},
    {"hook", FIELD_ENUM, COMMAND_OFFSET(hook.hook), hook_words},
    {"budget", FIELD_NS, COMMAND_OFFSET(hook.budget_ns)},
    {"epoch", FIELD_U64, COMMAND_OFFSET(hook.epoch)},
    {"nonce", FIELD_NONCE, COMMAND_OFFSET(hook.nonce)},
    {"reason", FIELD_ENUM, COMMAND_OFFSET(hook.reason), lease_reason_names},
    {"previous", FIELD_NAME, COMMAND_OFFSET(hook.previous)},
    {NULL}};
static const struct field hook_kill_fields[] = {{"id", FIELD_U32, COMMAND_OFFSET(hook_kill.id)}, {NULL}};
static const struct field command_guardian_fields[] = {
    {"epoch", FIELD_U64, COMMAND_OFFSET(guardian.epoch)},
    {"deadline", FIELD_NS, COMMAND_OFFSET(guardian.deadline_ns)},
    {"nonce", FIELD_NONCE, COMMAND_OFFSET(guardian.nonce)},
    {NULL}};
static const struct field save_fields[] = {{"id", FIELD_U32, COMMAND_OFFSET(save.id)},
                                           {"durable", FIELD_BOOL, COMMAND_OFFSET(save.durable)},
                                           {"epoch_seen", FIELD_U64, COMMAND_OFFSET(save.epoch_seen)},
                                           {"nonce", FIELD_NONCE, COMMAND_OFFSET(save.nonce)},
                                           {"next", FIELD_NONCE, COMMAND_OFFSET(save.next)},
                                           {"epoch", FIELD_U64, COMMAND_OFFSET(save.epoch)},
                                           {"deadline", FIELD_NS, COMMAND_OFFSET(save.deadline_ns)},
                                           {NULL}};
static const struct field note_fields[] = {
    {"note", FIELD_ENUM, COMMAND_OFFSET(note.note), lease_note_names},
    {"from", FIELD_ENUM, COMMAND_OFFSET(note.from), lease_role_names},
    {"role", FIELD_ENUM, COMMAND_OFFSET(note.role), lease_role_names},
    {"reason", FIELD_ENUM, COMMAND_OFFSET(note.reason), lease_reason_names},
    {"epoch", FIELD_U64, COMMAND_OFFSET(note.epoch)},
    {NULL}};
static const struct field command_probe_fields[] = {{"id", FIELD_U32, COMMAND_OFFSET(probe.id)},
                                                    {"endpoints", FIELD_U32, COMMAND_OFFSET(probe.endpoints)},
                                                    {"pulse", FIELD_BOOL, COMMAND_OFFSET(probe.pulse)},
                                                    {"nonce", FIELD_NONCE, COMMAND_OFFSET(probe.nonce)},
                                                    {NULL}};

/* In the order of enum lease_command_type. */
static const struct line_format command_formats[] = {
    {"READ", command_read_fields},
    {"WRITE", command_write_fields},
    {"CANCEL", cancel_fields},
    {"HOOK", command_hook_fields},
    {"HOOK_KILL", hook_kill_fields},
    {"ARM", command_guardian_fields},
    {"EXTEND", command_guardian_fields},
    {"FENCE", command_guardian_fields},
    {"DISARM", command_guardian_fields},
    {"SAVE", save_fields},
    {"NOTE", note_fields},
    {"PROBE", command_probe_fields},
    {"EXIT", NULL},
    {NULL},
};

int trace_command_print(const struct lease_command *c, char *buf, size_t size)
{
    struct strbuf line;

    strbuf_init(&line, buf, size);
    if ((unsigned)c->type >= ARRAY_SIZE(command_formats) - 1)
        return -EINVAL;
    strbuf_add(&line, "%s", command_formats[c->type].name);
    fields_print(&line, command_formats[c->type].fields, c);
    if (c->type == LEASE_COMMAND_WRITE) {
        strbuf_add(&line, " if");
        fields_print(&line, fields_of_version, &c->write.expected);
        strbuf_add(&line, " then");
        fields_print(&line, fields_of_row, &c->write.wanted);
    }
    return strbuf_length_or_error(&line);
}

/* WRITE op=… kind=… if VERSION then ROW */
static void parse_write(struct field_parser *p, struct lease_command *ret)
{
    if (!fields_parse_word(p, "if"))
        fields_fail(p, "a write says \"if\" what it compares");
    fields_parse(p, fields_of_version, &ret->write.expected);
    if (!fields_parse_word(p, "then"))
        fields_fail(p, "a write says \"then\" what it sets");
    fields_parse(p, fields_of_row, &ret->write.wanted);
}

int trace_command_parse(const char *line, struct lease_command *ret, struct trace_error *ret_error)
{
    struct field_parser p = {.line = line, .at = line, .error = ret_error};

    memset(ret, 0, sizeof *ret);
    ret->type = (enum lease_command_type)fields_parse_type(&p, command_formats, "there is no such command");
    fields_parse(&p, command_formats[ret->type].fields, ret);
    if (ret->type == LEASE_COMMAND_WRITE)
        parse_write(&p, ret);
    return fields_finish(&p);
}

/* ------------------------------------------------------------------ the state */

/* Prints and parses a whole state as one line, and prints a short summary. */

/* The same program version has the same layout. A state from another version is refused. */
#define LINE_PREFIX FORMAT(256, "state build=%s size=%zu bytes=", build_version, sizeof(struct lease))

int trace_state_print(const struct lease *l, char *buf, size_t size)
{
    const uint8_t *bytes = (const uint8_t *)l;
    struct strbuf line;

    strbuf_init(&line, buf, size);
    strbuf_add(&line, "%s", LINE_PREFIX);
    for (size_t i = 0; i < sizeof *l;) {
        size_t zeros = 0;

        while (i + zeros < sizeof *l && bytes[i + zeros] == 0)
            zeros++;
        if (zeros > 2) {
            strbuf_add(&line, "~%zu~", zeros);
            i += zeros;
        } else {
            strbuf_add_hex(&line, bytes + i++, 1);
        }
    }
    return strbuf_length_or_error(&line);
}

/* "~120~": skips that many bytes; the caller has zeroed them. */
static bool skip_zeros(const char **text, size_t *at)
{
    const char *end = *text + 1 + strspn(*text + 1, "0123456789");
    unsigned long long zeros = strtoull(*text + 1, NULL, 10);

    if (*end != '~' || zeros > sizeof(struct lease) - *at)
        return false;
    *text = end + 1;
    *at += (size_t)zeros;
    return true;
}

int trace_state_parse(const char *line, struct lease *ret, struct trace_error *ret_error)
{
    struct field_parser p = {.line = line, .at = line, .error = ret_error};
    const char *prefix = LINE_PREFIX;
    size_t at = 0;

    if (!starts_with(line, prefix))
        return fields_fail(&p, "this state is of another build");
    memset(ret, 0, sizeof *ret);
    for (p.at += strlen(prefix); *p.at && at < sizeof *ret;) {
        if (*p.at == '~') {
            if (!skip_zeros(&p.at, &at))
                return fields_fail(&p, "more zeros than the state has bytes");
            continue;
        }
        if (parse_hex((char[3]){p.at[0], p.at[1]}, (uint8_t *)ret + at++, 1) < 0)
            return fields_fail(&p, "this is no hex");
        p.at += 2;
    }
    return *p.at || at != sizeof *ret ? fields_fail(&p, "the state has another size") : 0;
}

int trace_summary_print(const struct lease *l, char *buf, size_t size)
{
    static const char *const tasks[] = {"", "prepare", "flush", "catch-up"};
    struct lease_sync_order order = lease_sync_order(l);
    struct strbuf line;

    strbuf_init(&line, buf, size);
    strbuf_add(&line, "%s", lease_role_name(l->role));
    if (l->holding || l->own.epoch != 0)
        strbuf_add(&line, " epoch=%" PRIu64 " counter=%" PRIu64, l->own.epoch, l->own.counter);
    if (l->deadline_ns != 0) {
        strbuf_add(&line, " left=");
        fields_print_ns(&line, sub_u64(l->deadline_ns, l->now.fast_ns));
    }
    if (lease_hold_left_ns(l) != 0) {
        strbuf_add(&line, " hold=");
        fields_print_ns(&line, lease_hold_left_ns(l));
    }
    if (lease_stalled(l))
        strbuf_add(&line, " stalled");
    if (order.task != LEASE_SYNC_NONE)
        strbuf_add(&line, " %s=%" PRIu32, tasks[order.task], order.id);
    if (order.healthy)
        strbuf_add(&line, " healthy");
    if (order.crashed_early && l->config.settings.syncs)
        strbuf_add(&line, " crashed-early");
    if (l->claim.open)
        strbuf_add(&line, " claim");
    if (l->writes.unresolved)
        strbuf_add(&line, " unresolved");
    if (l->guardian.fencing)
        strbuf_add(&line, " fencing");
    if (l->controller.stopped)
        strbuf_add(&line, " stopped");
    if (l->regression)
        strbuf_add(&line, " regression");
    if (l->shutting_down)
        strbuf_add(&line, " ending");
    return strbuf_length_or_error(&line);
}

/* ------------------------------------------------------------------ the configuration */

/* Prints a configuration as the first line of a scenario (tests/scenario). Omits default times. */

static void add_times(struct strbuf *line, const struct lease_timing *t)
{
    struct lease_timing defaults;

    lease_timing_defaults(t->ttl_ns, &defaults);
    lease_timing_set_quick(t->quick_ttl_ns, &defaults);
    const struct {
        const char *name;
        uint64_t value, defaults;
    } times[] = {
        {"quick_ttl", t->quick_ttl_ns, 0},
        {"renew", t->renew_ns, defaults.renew_ns},
        {"demote_budget", t->demote_budget_ns, defaults.demote_budget_ns},
        {"kill_budget", t->kill_budget_ns, defaults.kill_budget_ns},
        {"margin", t->margin_ns, defaults.margin_ns},
        {"promote_budget", t->promote_budget_ns, defaults.promote_budget_ns},
        {"poll", t->poll_ns, defaults.poll_ns},
        {"check_interval", t->check_interval_ns, defaults.check_interval_ns},
        {"check_budget", t->check_budget_ns, defaults.check_budget_ns},
    };

    for (size_t i = 0; i < ARRAY_SIZE(times); i++)
        if (times[i].value != times[i].defaults)
            strbuf_add(line, " %s=%" PRIu64 "ms", times[i].name, times[i].value / NS_PER_MS);
}

int trace_config_print(const struct lease_config *c, char *buf, size_t size)
{
    struct strbuf line;

    strbuf_init(&line, buf, size);
    strbuf_add(&line,
               "config member=%s ttl=%" PRIu64
               "ms priority=%u restarts=%u check_failures=%u restart_window=%" PRIu64 "ms incarnation=",
               c->member, c->timing.ttl_ns / NS_PER_MS, c->settings.priority, c->settings.max_restarts,
               c->settings.max_check_failures, c->settings.restart_window_ns / NS_PER_MS);
    strbuf_add_hex(&line, c->incarnation.bytes, LEASE_NONCE_SIZE);
    strbuf_add(&line, "%s%s%s", c->prechecked ? " prechecked" : "",
               c->settings.require_match ? " require_match" : "",
               c->settings.has_health_url ? " has_health_url" : "");
    if (c->asks_host)
        strbuf_add(&line, " asks_host");
    if (c->takes_turns)
        strbuf_add(&line, " takes_turns");
    if (c->settings.address_only)
        strbuf_add(&line, " address_only");
    if (c->settings.syncs)
        strbuf_add(&line, " syncs");
    if (c->settings.start_timeout_ns != 0)
        strbuf_add(&line, " start_timeout=%" PRIu64 "ms", c->settings.start_timeout_ns / NS_PER_MS);
    if (c->settings.stop_timeout_ns != 0)
        strbuf_add(&line, " stop_timeout=%" PRIu64 "ms", c->settings.stop_timeout_ns / NS_PER_MS);
    if (c->endpoint_count != 0)
        strbuf_add(&line, " endpoints=%u", c->endpoint_count);
    if (c->settings.stall_timeout_ns != 0)
        strbuf_add(&line, " stall_timeout=%" PRIu64 "ms", c->settings.stall_timeout_ns / NS_PER_MS);
    add_times(&line, &c->timing);
    return strbuf_length_or_error(&line);
}
