/* Events as lines: the type's name, the fields that all events have, and then those of the type. */
#include <errno.h>
#include <string.h>

#include "trace/fields.h"
#include "util/macro.h"

#define EVENT(member)  offsetof(struct lease_event, member)
#define MEMBER(member) offsetof(struct lease_member, member)

static const char *const hook_result_words[] = {"done", "stopped", "failed", NULL};
static const char *const guardian_words[] = {"up", "down", "fencing", "stopped", NULL};
static const char *const request_words[] = {"leave", "hold", "unhold", NULL};

static const struct field common[] = {{"at", FIELD_NS, EVENT(now.fast_ns)},
                                      {"slow", FIELD_NS, EVENT(now.slow_ns)},
                                      {"entropy", FIELD_NONCE, EVENT(entropy)},
                                      {NULL}};
static const struct field start[] = {{"epoch_seen", FIELD_U64, EVENT(start.epoch_seen)},
                                     {"nonce", FIELD_NONCE, EVENT(start.nonce)},
                                     {"next", FIELD_NONCE, EVENT(start.next)},
                                     {"epoch", FIELD_U64, EVENT(start.epoch)},
                                     {"remaining", FIELD_NS, EVENT(start.remaining_ns)},
                                     {"incarnation", FIELD_NONCE, EVENT(start.incarnation)},
                                     {"unfinished", FIELD_BOOL, EVENT(start.mid_promote)},
                                     {"rebooted", FIELD_BOOL, EVENT(start.rebooted)},
                                     {"adopt", FIELD_BOOL, EVENT(start.adopt)},
                                     {NULL}};
static const struct field read_fields[] = {{"op", FIELD_U32, EVENT(read.op)},
                                           {"answer", FIELD_ENUM, EVENT(read.result), lease_result_names},
                                           {"non_primary", FIELD_BOOL, EVENT(read.non_primary)},
                                           {"instance", FIELD_U64, EVENT(read.instance)},
                                           {"instance_up", FIELD_NS, EVENT(read.instance_up_ns)},
                                           {"row", FIELD_STRUCT, EVENT(read.row), .fields = fields_row},
                                           {NULL}};
static const struct field write_fields[] = {{"op", FIELD_U32, EVENT(write.op)},
                                            {"answer", FIELD_ENUM, EVENT(write.result), lease_result_names},
                                            {"denied", FIELD_BOOL, EVENT(write.denied)},
                                            {NULL}};
static const struct field probe[] = {{"id", FIELD_U32, EVENT(probe.id)},
                                     {"endpoint", FIELD_U32, EVENT(probe.endpoint)},
                                     {"ok", FIELD_BOOL, EVENT(probe.ok)},
                                     {"instance", FIELD_U64, EVENT(probe.instance)},
                                     {"view", FIELD_U64, EVENT(probe.view)},
                                     {"size", FIELD_U32, EVENT(probe.size)},
                                     {NULL}};
static const struct field hook[] = {
    {"id", FIELD_U32, EVENT(hook.id)}, {"result", FIELD_ENUM, EVENT(hook.result), hook_result_words}, {NULL}};
static const struct field guardian[] = {{"kind", FIELD_ENUM, EVENT(guardian.kind), guardian_words},
                                        {"epoch", FIELD_U64, EVENT(guardian.epoch)},
                                        {NULL}};
static const struct field saved[] = {
    {"id", FIELD_U32, EVENT(saved.id)}, {"ok", FIELD_BOOL, EVENT(saved.ok)}, {NULL}};
static const struct field request[] = {{"kind", FIELD_ENUM, EVENT(request.kind), request_words},
                                       {"id", FIELD_U64, EVENT(request.id)},
                                       {"reason", FIELD_ENUM, EVENT(request.reason), lease_reason_names},
                                       {"hold", FIELD_NS, EVENT(request.hold_ns)},
                                       {"target", FIELD_NAME, EVENT(request.target)},
                                       {NULL}};
static const struct field fitness[] = {{"fit", FIELD_BOOL, EVENT(fitness.fit)}, {NULL}};
static const struct field settings[] = {{"priority", FIELD_U32, EVENT(settings.priority)},
                                        {"restarts", FIELD_U32, EVENT(settings.restarts)},
                                        {"check_failures", FIELD_U32, EVENT(settings.check_failures)},
                                        {"restart_window", FIELD_NS, EVENT(settings.restart_window_ns)},
                                        {"start_timeout", FIELD_NS, EVENT(settings.start_timeout_ns)},
                                        {"stop_timeout", FIELD_NS, EVENT(settings.stop_timeout_ns)},
                                        {"stall_timeout", FIELD_NS, EVENT(settings.stall_timeout_ns)},
                                        {NULL}};
static const struct field health[] = {
    {"epoch", FIELD_U64, EVENT(health.epoch)}, {"healthy", FIELD_BOOL, EVENT(health.healthy)}, {NULL}};
static const struct field ended[] = {
    {"left", FIELD_BOOL, EVENT(ended.parts_left)}, {"dead", FIELD_BOOL, EVENT(ended.dead)}, {NULL}};
static const struct field member_name[] = {{"name", FIELD_NAME, MEMBER(name)}, {NULL}};
static const struct field member_fields[] = {{"incarnation", FIELD_NONCE, MEMBER(incarnation)},
                                             {"heartbeat", FIELD_U64, MEMBER(heartbeat)},
                                             {"epoch_seen", FIELD_U64, MEMBER(epoch_seen)},
                                             {"priority", FIELD_U32, MEMBER(priority)},
                                             {"drifted", FIELD_BOOL, MEMBER(drifted)},
                                             {"reads_pulse", FIELD_BOOL, MEMBER(reads_pulse)},
                                             {NULL}};

/* In the order of enum lease_event_type. */
static const struct line_format formats[] = {
    {"start", start},     {"tick", NULL},         {"read", read_fields},  {"write", write_fields},
    {"hook", hook},       {"guardian", guardian}, {"saved", saved},       {"members", NULL},
    {"request", request}, {"fitness", fitness},   {"settings", settings}, {"health", health},
    {"ended", ended},     {"probe", probe},       {"stop", NULL},         {NULL},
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
    fields_print(&line, common, &shown);
    fields_print(&line, formats[e->type].fields, e);
    for (size_t i = 0; e->type == LEASE_EVENT_MEMBERS && i < e->members.count; i++) {
        fields_print(&line, member_name, &e->members.list[i]);
        fields_print(&line, member_fields, &e->members.list[i]);
    }
    return strbuf_end(&line);
}

static void parse_members(struct field_parser *p, struct trace_event *ret)
{
    size_t count = 0;

    for (; starts_with(p->at, "name=") && !p->failed; count++) {
        if (count == LEASE_MEMBERS_MAX) {
            fields_fail(p, "more members than a lease can have");
            return;
        }
        fields_parse_one(p, member_name, &ret->members[count]);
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
    fields_parse(&p, common, e);
    fields_parse(&p, formats[e->type].fields, e);
    if (e->type == LEASE_EVENT_MEMBERS)
        parse_members(&p, ret);
    if (e->now.slow_ns == 0)
        e->now.slow_ns = e->now.fast_ns;
    return fields_finish(&p);
}
