/* Events as lines: the type's name, the fields that all events have, and then those of the type. */
#include <errno.h>
#include <string.h>

#include "lease/trace/fields.h"
#include "util/macro.h"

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
static const struct field probe_fields[] = {{"id", FIELD_U32, EVENT_OFFSET(probe.id)},
                                            {"endpoint", FIELD_U32, EVENT_OFFSET(probe.endpoint)},
                                            {"ok", FIELD_BOOL, EVENT_OFFSET(probe.ok)},
                                            {"instance", FIELD_U64, EVENT_OFFSET(probe.instance)},
                                            {"view", FIELD_U64, EVENT_OFFSET(probe.view)},
                                            {"size", FIELD_U32, EVENT_OFFSET(probe.size)},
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
                                            {NULL}};
static const struct field sync_fields[] = {{"id", FIELD_U32, EVENT_OFFSET(sync.id)},
                                           {"ok", FIELD_BOOL, EVENT_OFFSET(sync.ok)},
                                           {"corrected", FIELD_BOOL, EVENT_OFFSET(sync.corrected)},
                                           {"first", FIELD_NAME, EVENT_OFFSET(sync.preferred[0])},
                                           {"second", FIELD_NAME, EVENT_OFFSET(sync.preferred[1])},
                                           {"third", FIELD_NAME, EVENT_OFFSET(sync.preferred[2])},
                                           {NULL}};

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
static const struct line_format formats[] = {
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
    {NULL},
};

int trace_event_print(const struct lease_event *e, char *buf, size_t size)
{
    struct lease_event shown = *e;
    struct strbuf line;

    strbuf_init(&line, buf, size);
    if ((unsigned)e->type >= ARRAY_SIZE(formats) - 1)
        return -EINVAL;
    if (shown.now.slow_ns == shown.now.fast_ns)
        shown.now.slow_ns = 0;
    strbuf_add(&line, "%s", formats[e->type].name);
    fields_print(&line, common_fields, &shown);
    fields_print(&line, formats[e->type].fields, e);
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
    e->type = (enum lease_event_type)fields_parse_type(&p, formats, "there is no such event");
    fields_parse(&p, common_fields, e);
    fields_parse(&p, formats[e->type].fields, e);
    if (e->type == LEASE_EVENT_MEMBERS)
        parse_members(&p, ret);
    if (e->now.slow_ns == 0)
        e->now.slow_ns = e->now.fast_ns;
    return fields_finish(&p);
}
