/* Events as lines. The type's name, `at` (and `slow`), the fields of the type, and the entropy at the end. */
#include <errno.h>
#include <string.h>

#include "trace/fields.h"
#include "util/macro.h"

#define EVENT(member)  offsetof(struct lease_event, member)
#define MEMBER(member) offsetof(struct lease_member, member)

static const char *const hook_result_words[] = {"done", "stopped", "failed", NULL};
static const char *const guardian_words[] = {"up", "down", "fencing", "stopped", NULL};
static const char *const request_words[] = {"leave", "hold", "unhold", NULL};

static const struct field none[] = {{NULL}};
static const struct field start[] = {{"epoch_seen", FIELD_U64, EVENT(start.epoch_seen)},
                                     {"nonce", FIELD_NONCE, EVENT(start.nonce)},
                                     {"next", FIELD_NONCE, EVENT(start.next)},
                                     {"epoch", FIELD_U64, EVENT(start.epoch)},
                                     {"remaining", FIELD_NS, EVENT(start.remaining_ns)},
                                     {"incarnation", FIELD_NONCE, EVENT(start.incarnation)},
                                     {"unfinished", FIELD_BOOL, EVENT(start.unfinished)},
                                     {"rebooted", FIELD_BOOL, EVENT(start.rebooted)},
                                     {"adopt", FIELD_BOOL, EVENT(start.adopt)},
                                     {NULL}};
#define ROW(member) EVENT(read.row.member)
static const struct field read_fields[] = {{"op", FIELD_U32, EVENT(read.op)},
                                           {"answer", FIELD_ENUM, EVENT(read.result), lease_result_names},
                                           {"non_primary", FIELD_BOOL, EVENT(read.non_primary)},
                                           {"instance", FIELD_U64, EVENT(read.instance)},
                                           {"instance_up", FIELD_NS, EVENT(read.instance_up_ns)},
                                           {"epoch", FIELD_U64, ROW(version.epoch)},
                                           {"counter", FIELD_U64, ROW(version.counter)},
                                           {"nonce", FIELD_NONCE, ROW(version.nonce)},
                                           {"ttl_ms", FIELD_U32, ROW(ttl_ms)},
                                           {"state", FIELD_ENUM, ROW(state), fields_state_words},
                                           {"holder", FIELD_NAME, ROW(holder)},
                                           {"target", FIELD_NAME, ROW(target)},
                                           {"epoch_table", FIELD_U64, ROW(epoch_table)},
                                           {"hold_ms", FIELD_U32, ROW(hold_ms)},
                                           {"hold_request", FIELD_U64, ROW(hold_request)},
                                           {"marked", FIELD_BOOL, ROW(marked)},
                                           {"pulse_ttl_ms", FIELD_U32, ROW(pulse_ttl_ms)},
                                           {"pulse", FIELD_U64, ROW(pulse)},
                                           {"stopped", FIELD_BOOL, ROW(stopped)},
                                           {"retired", FIELD_BOOL, ROW(retired)},
                                           {"reviving", FIELD_BOOL, ROW(reviving)},
                                           {"retired_by", FIELD_NAME, ROW(retired_by)},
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
static const struct field guardian[] = {{"news", FIELD_ENUM, EVENT(guardian.kind), guardian_words},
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
    {"left", FIELD_BOOL, EVENT(ended.left)}, {"dead", FIELD_BOOL, EVENT(ended.dead)}, {NULL}};
static const struct field member_fields[] = {{"name", FIELD_NAME, MEMBER(name)},
                                             {"incarnation", FIELD_NONCE, MEMBER(incarnation)},
                                             {"heartbeat", FIELD_U64, MEMBER(heartbeat)},
                                             {"epoch_seen", FIELD_U64, MEMBER(epoch_seen)},
                                             {"priority", FIELD_U32, MEMBER(priority)},
                                             {"drifted", FIELD_BOOL, MEMBER(drifted)},
                                             {"reads_pulse", FIELD_BOOL, MEMBER(reads_pulse)},
                                             {NULL}};

/* In the order of enum lease_event_type. */
static const struct line_format formats[] = {
    {"start", start},     {"tick", none},         {"read", read_fields},  {"write", write_fields},
    {"hook", hook},       {"guardian", guardian}, {"saved", saved},       {"members", none},
    {"request", request}, {"fitness", fitness},   {"settings", settings}, {"health", health},
    {"ended", ended},     {"probe", probe},       {"stop", none},
};

/* The fields that all events share, for the parser. */
struct head {
    uint64_t at_ns, slow_ns;
    struct lease_nonce entropy;
};
static const struct field head_at[] = {{"at", FIELD_NS, offsetof(struct head, at_ns)},
                                       {"slow", FIELD_NS, offsetof(struct head, slow_ns)},
                                       {NULL}};
static const struct field head_entropy[] = {{"entropy", FIELD_NONCE, offsetof(struct head, entropy)}, {NULL}};

int trace_event_print(const struct lease_event *e, char *buf, size_t size)
{
    struct head head = {.at_ns = e->now.fast_ns,
                        .slow_ns = e->now.slow_ns != e->now.fast_ns ? e->now.slow_ns : 0};
    struct strbuf line;

    strbuf_init(&line, buf, size);
    if ((unsigned)e->type >= ARRAY_SIZE(formats))
        return -EINVAL;
    memcpy(head.entropy.bytes, e->entropy, sizeof head.entropy.bytes);
    strbuf_add(&line, "%s", formats[e->type].name);
    fields_print(&line, head_at, &head);
    fields_print(&line, head_entropy, &head);
    fields_print(&line, formats[e->type].fields, e);
    if (e->type == LEASE_EVENT_MEMBERS)
        for (size_t i = 0; i < e->members.count; i++)
            fields_print(&line, member_fields, &e->members.list[i]);
    return strbuf_end(&line);
}

/* Every member begins with its name. */
static int parse_members(const char *begin, const char **text, struct trace_event *ret,
                         struct trace_error *error)
{
    size_t count = 0;
    const char *word, *before;

    ret->event.members.list = ret->members;
    while (before = *text, fields_word(text, &word) > 0) {
        const char *rest = *text;

        if (count == LEASE_MEMBERS_MAX)
            return fields_fail(begin, word, "more members than a lease can have", error);
        struct lease_member *m = &ret->members[count++];
        /* the name alone, then everything up to the next name */
        char name[3 * LEASE_NAME_MAX + 8];
        size_t length = (size_t)(rest - word);

        if (length >= sizeof name || strncmp(word, "name=", 5) != 0)
            return fields_fail(begin, word, "a member begins with its name", error);
        memcpy(name, word, length);
        name[length] = '\0';
        const char *at = name;

        if (fields_parse(name, &at, member_fields, NULL, m, error) < 0)
            return fields_fail(begin, word, "this is no member name", error);
        int r = fields_parse(begin, text, member_fields, "name", m, error);

        if (r < 0)
            return r;
    }
    *text = before;
    ret->event.members.count = count;
    return 0;
}

/* Parses the optional leading fields: at, slow and entropy. */
static int parse_head(const char *begin, const char **text, struct head *head, struct trace_error *error)
{
    const char *word, *before;

    for (;;) {
        before = *text;
        size_t length = fields_word(text, &word);
        bool at = length > 3 && (strncmp(word, "at=", 3) == 0 || strncmp(word, "slow=", 5) == 0);
        bool entropy = length > 8 && strncmp(word, "entropy=", 8) == 0;
        char one[128];

        if ((!at && !entropy) || length >= sizeof one) {
            *text = before;
            return 0;
        }
        memcpy(one, word, length);
        one[length] = '\0';
        const char *p = one;

        if (fields_parse(one, &p, at ? head_at : head_entropy, NULL, head, error) < 0)
            return fields_fail(begin, word, error->what, error);
    }
}

int trace_event_parse(const char *line, struct trace_event *ret, struct trace_error *ret_error)
{
    const char *text = line, *word;
    size_t length = fields_word(&text, &word);
    struct head head = {0};

    memset(ret, 0, sizeof *ret);
    for (unsigned i = 0; i < ARRAY_SIZE(formats); i++) {
        if (strlen(formats[i].name) != length || memcmp(formats[i].name, word, length) != 0)
            continue;
        ret->event.type = (enum lease_event_type)i;
        int r = parse_head(line, &text, &head, ret_error);

        if (r == 0)
            r = i == LEASE_EVENT_MEMBERS
                    ? parse_members(line, &text, ret, ret_error)
                    : fields_parse(line, &text, formats[i].fields, NULL, &ret->event, ret_error);
        ret->event.now.fast_ns = head.at_ns;
        ret->event.now.slow_ns = head.slow_ns ? head.slow_ns : head.at_ns;
        memcpy(ret->event.entropy, head.entropy.bytes, sizeof ret->event.entropy);
        return r;
    }
    return fields_fail(line, word, "there is no such event", ret_error);
}
