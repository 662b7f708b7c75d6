/* Commands as lines: the type's name, then its fields. */
#include <errno.h>
#include <string.h>

#include "trace/fields.h"
#include "util/macro.h"

#define AT(member) offsetof(struct lease_command, member)

static const char *const hook_words[] = {"promote", "demote", "check", NULL};

static const struct field read_fields[] = {{"op", FIELD_U32, AT(read.op)},
                                           {"causal", FIELD_BOOL, AT(read.causal)},
                                           {"controller_endpoint", FIELD_BOOL, AT(read.controller_endpoint)},
                                           {NULL}};
static const struct field write_head[] = {
    {"op", FIELD_U32, AT(write.op)}, {"kind", FIELD_ENUM, AT(write.kind), lease_write_names}, {NULL}};
static const struct field op[] = {{"op", FIELD_U32, AT(cancel.op)}, {NULL}};
static const struct field hook[] = {{"id", FIELD_U32, AT(hook.id)},
                                    {"hook", FIELD_ENUM, AT(hook.hook), hook_words},
                                    {"budget", FIELD_NS, AT(hook.budget_ns)},
                                    {"epoch", FIELD_U64, AT(hook.epoch)},
                                    {"nonce", FIELD_NONCE, AT(hook.nonce)},
                                    {"reason", FIELD_ENUM, AT(hook.reason), lease_reason_names},
                                    {"previous", FIELD_NAME, AT(hook.previous)},
                                    {NULL}};
static const struct field hook_kill[] = {{"id", FIELD_U32, AT(hook_kill.id)}, {NULL}};
static const struct field guard[] = {{"epoch", FIELD_U64, AT(guard.epoch)},
                                     {"deadline", FIELD_NS, AT(guard.deadline_ns)},
                                     {"nonce", FIELD_NONCE, AT(guard.nonce)},
                                     {NULL}};
static const struct field save[] = {{"id", FIELD_U32, AT(save.id)},
                                    {"durable", FIELD_BOOL, AT(save.durable)},
                                    {"epoch_seen", FIELD_U64, AT(save.epoch_seen)},
                                    {"nonce", FIELD_NONCE, AT(save.nonce)},
                                    {"next", FIELD_NONCE, AT(save.next)},
                                    {"epoch", FIELD_U64, AT(save.epoch)},
                                    {"deadline", FIELD_NS, AT(save.deadline_ns)},
                                    {NULL}};
static const struct field note[] = {{"note", FIELD_ENUM, AT(note.note), lease_note_names},
                                    {"from", FIELD_ENUM, AT(note.from), lease_role_names},
                                    {"role", FIELD_ENUM, AT(note.role), lease_role_names},
                                    {"reason", FIELD_ENUM, AT(note.reason), lease_reason_names},
                                    {"epoch", FIELD_U64, AT(note.epoch)},
                                    {NULL}};
static const struct field probe[] = {{"id", FIELD_U32, AT(probe.id)},
                                     {"endpoints", FIELD_U32, AT(probe.endpoints)},
                                     {"pulse", FIELD_BOOL, AT(probe.pulse)},
                                     {"nonce", FIELD_NONCE, AT(probe.nonce)},
                                     {NULL}};

/* In the order of enum lease_command_type. */
static const struct line_format formats[] = {
    {"READ", read_fields},    {"WRITE", write_head},
    {"CANCEL", op},           {"HOOK", hook},
    {"HOOK_KILL", hook_kill}, {"ARM", guard},
    {"EXTEND", guard},        {"FENCE", guard},
    {"DISARM", guard},        {"SAVE", save},
    {"NOTE", note},           {"PROBE", probe},
    {"EXIT", NULL},           {NULL},
};

int trace_command_print(const struct lease_command *c, char *buf, size_t size)
{
    struct strbuf line;

    strbuf_init(&line, buf, size);
    if ((unsigned)c->type >= ARRAY_SIZE(formats) - 1)
        return -EINVAL;
    strbuf_add(&line, "%s", formats[c->type].name);
    fields_print(&line, formats[c->type].fields, c);
    if (c->type == LEASE_COMMAND_WRITE) {
        strbuf_add(&line, " if");
        fields_print(&line, fields_version, &c->write.expected);
        strbuf_add(&line, " then");
        fields_print(&line, fields_row, &c->write.wanted);
    }
    return strbuf_end(&line);
}

/* WRITE op=… kind=… if VERSION then ROW */
static void parse_write(struct field_parser *p, struct lease_command *ret)
{
    if (!fields_parse_word(p, "if"))
        fields_fail(p, "a write says \"if\" what it compares");
    fields_parse(p, fields_version, &ret->write.expected);
    if (!fields_parse_word(p, "then"))
        fields_fail(p, "a write says \"then\" what it sets");
    fields_parse(p, fields_row, &ret->write.wanted);
}

int trace_command_parse(const char *line, struct lease_command *ret, struct trace_error *ret_error)
{
    struct field_parser p = {.line = line, .at = line, .error = ret_error};

    memset(ret, 0, sizeof *ret);
    ret->type = (enum lease_command_type)fields_parse_type(&p, formats, "there is no such command");
    fields_parse(&p, formats[ret->type].fields, ret);
    if (ret->type == LEASE_COMMAND_WRITE)
        parse_write(&p, ret);
    return fields_finish(&p);
}
