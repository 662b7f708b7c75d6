/* Commands as lines: the type's name, then its fields. */
#include <errno.h>
#include <string.h>

#include "lease/trace/fields.h"
#include "util/macro.h"

#define OFFSET(member) offsetof(struct lease_command, member)

static const char *const hook_words[] = {"promote", "demote", "check", NULL};

static const struct field read_fields[] = {
    {"op", FIELD_U32, OFFSET(read.op)},
    {"causal", FIELD_BOOL, OFFSET(read.causal)},
    {"controller_endpoint", FIELD_BOOL, OFFSET(read.controller_endpoint)},
    {NULL}};
static const struct field write_fields[] = {
    {"op", FIELD_U32, OFFSET(write.op)}, {"kind", FIELD_ENUM, OFFSET(write.kind), lease_write_names}, {NULL}};
static const struct field cancel_fields[] = {{"op", FIELD_U32, OFFSET(cancel.op)}, {NULL}};
static const struct field hook_fields[] = {{"id", FIELD_U32, OFFSET(hook.id)},
                                           {"hook", FIELD_ENUM, OFFSET(hook.hook), hook_words},
                                           {"budget", FIELD_NS, OFFSET(hook.budget_ns)},
                                           {"epoch", FIELD_U64, OFFSET(hook.epoch)},
                                           {"nonce", FIELD_NONCE, OFFSET(hook.nonce)},
                                           {"reason", FIELD_ENUM, OFFSET(hook.reason), lease_reason_names},
                                           {"previous", FIELD_NAME, OFFSET(hook.previous)},
                                           {NULL}};
static const struct field hook_kill_fields[] = {{"id", FIELD_U32, OFFSET(hook_kill.id)}, {NULL}};
static const struct field guardian_fields[] = {{"epoch", FIELD_U64, OFFSET(guardian.epoch)},
                                               {"deadline", FIELD_NS, OFFSET(guardian.deadline_ns)},
                                               {"nonce", FIELD_NONCE, OFFSET(guardian.nonce)},
                                               {NULL}};
static const struct field save_fields[] = {{"id", FIELD_U32, OFFSET(save.id)},
                                           {"durable", FIELD_BOOL, OFFSET(save.durable)},
                                           {"epoch_seen", FIELD_U64, OFFSET(save.epoch_seen)},
                                           {"nonce", FIELD_NONCE, OFFSET(save.nonce)},
                                           {"next", FIELD_NONCE, OFFSET(save.next)},
                                           {"epoch", FIELD_U64, OFFSET(save.epoch)},
                                           {"deadline", FIELD_NS, OFFSET(save.deadline_ns)},
                                           {NULL}};
static const struct field note_fields[] = {{"note", FIELD_ENUM, OFFSET(note.note), lease_note_names},
                                           {"from", FIELD_ENUM, OFFSET(note.from), lease_role_names},
                                           {"role", FIELD_ENUM, OFFSET(note.role), lease_role_names},
                                           {"reason", FIELD_ENUM, OFFSET(note.reason), lease_reason_names},
                                           {"epoch", FIELD_U64, OFFSET(note.epoch)},
                                           {NULL}};
static const struct field probe_fields[] = {{"id", FIELD_U32, OFFSET(probe.id)},
                                            {"endpoints", FIELD_U32, OFFSET(probe.endpoints)},
                                            {"pulse", FIELD_BOOL, OFFSET(probe.pulse)},
                                            {"nonce", FIELD_NONCE, OFFSET(probe.nonce)},
                                            {NULL}};

/* In the order of enum lease_command_type. */
static const struct line_format formats[] = {
    {"READ", read_fields},
    {"WRITE", write_fields},
    {"CANCEL", cancel_fields},
    {"HOOK", hook_fields},
    {"HOOK_KILL", hook_kill_fields},
    {"ARM", guardian_fields},
    {"EXTEND", guardian_fields},
    {"FENCE", guardian_fields},
    {"DISARM", guardian_fields},
    {"SAVE", save_fields},
    {"NOTE", note_fields},
    {"PROBE", probe_fields},
    {"EXIT", NULL},
    {NULL},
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
    ret->type = (enum lease_command_type)fields_parse_type(&p, formats, "there is no such command");
    fields_parse(&p, formats[ret->type].fields, ret);
    if (ret->type == LEASE_COMMAND_WRITE)
        parse_write(&p, ret);
    return fields_finish(&p);
}
