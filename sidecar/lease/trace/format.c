#include "lease/trace/format.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "core_digest.h"
#include "lease/trace/fields.h"
#include "util/build_version.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/parse.h"

#define FORMAT_VERSION 1

#define OFFSET(member) offsetof(struct trace_header, member)

static const char *const segment_reason_words[] = {"start", "size", "gap", NULL};
static const struct field header_fields[] = {{"format", FIELD_U32, OFFSET(format)},
                                             {"core", FIELD_NONCE, OFFSET(core_digest)},
                                             {"version", FIELD_NAME, OFFSET(version)},
                                             {"lease", FIELD_NAME, OFFSET(lease)},
                                             {"member", FIELD_NAME, OFFSET(member)},
                                             {"why", FIELD_ENUM, OFFSET(reason), segment_reason_words},
                                             {"dropped", FIELD_U64, OFFSET(dropped)},
                                             {"utc", FIELD_NAME, OFFSET(utc)},
                                             {NULL}};

const char *trace_core_digest(void)
{
    return CORE_DIGEST;
}

static void get_own_digest(struct lease_nonce *ret)
{
    parse_hex(CORE_DIGEST, ret->bytes, sizeof ret->bytes);
}

bool trace_same_core(const struct trace_header *h)
{
    struct lease_nonce own;

    get_own_digest(&own);
    return memcmp(&own, &h->core_digest, sizeof own) == 0;
}

bool trace_is_header(const char *line)
{
    return starts_with(line, "segment ");
}

int trace_header_parse(const char *line, struct trace_header *ret, struct trace_error *ret_error)
{
    struct field_parser p = {.line = line, .at = line, .error = ret_error};

    memset(ret, 0, sizeof *ret);
    fields_parse_word(&p, "segment");
    fields_parse(&p, header_fields, ret);
    if (fields_finish(&p) < 0)
        return -EINVAL;
    p.at = line + strlen("segment ");
    return ret->format == FORMAT_VERSION ? 0 : fields_fail(&p, "this trace has an unsupported format");
}

int trace_segment_print(const char *lease, enum trace_segment_reason reason, uint64_t dropped,
                        const struct lease *state, char *buf, size_t size)
{
    struct trace_header h = {.format = FORMAT_VERSION, .reason = reason, .dropped = dropped};
    struct strbuf line;

    get_own_digest(&h.core_digest);
    snprintf(h.version, sizeof h.version, "%s", build_version);
    snprintf(h.lease, sizeof h.lease, "%s", lease);
    snprintf(h.member, sizeof h.member, "%s", state->config.member);
    format_utc(time(NULL), "%FT%TZ", h.utc);
    strbuf_init(&line, buf, size);
    strbuf_add(&line, "segment");
    fields_print(&line, header_fields, &h);
    strbuf_add(&line, "\n");
    if (line.overflow)
        return -ENOSPC;
    int r = trace_state_print(state, buf + line.length, size - line.length);

    if (r < 0)
        return r;
    line.length += (size_t)r;
    strbuf_add(&line, "\n");
    return strbuf_length_or_error(&line);
}

int trace_step_print(const struct lease_event *event, const struct lease_commands *commands, char *buf,
                     size_t size)
{
    int length = trace_event_print(event, buf, size);

    if (length < 0 || (size_t)length + 1 >= size)
        return length < 0 ? length : -ENOSPC;
    buf[length++] = '\n';
    for (size_t i = 0; commands && i < commands->count; i++) {
        if ((size_t)length + 3 >= size)
            return -ENOSPC;
        buf[length++] = ' ';
        buf[length++] = ' ';
        int r = trace_command_print(&commands->list[i], buf + length, size - (size_t)length - 1);

        if (r < 0)
            return r;
        length += r;
        buf[length++] = '\n';
    }
    buf[length] = '\0';
    return length;
}

static uint64_t parse_dropped_count(const char *line, size_t length)
{
    char copy[TRACE_HEADER_MAX];
    struct trace_header h;
    struct trace_error error;

    snprintf(copy, sizeof copy, "%.*s", (int)length, line);
    return trace_header_parse(copy, &h, &error) == 0 ? h.dropped : 0;
}

void trace_count_loss(const char *text, size_t length, struct trace_loss *loss)
{
    const char *end = text + length, *next;

    for (; text < end; text = next) {
        const char *nl = memchr(text, '\n', (size_t)(end - text));

        next = nl ? nl + 1 : end;
        if (trace_is_header(text))
            loss->dropped_earlier += parse_dropped_count(text, (size_t)(next - text) - 1);
        else
            loss->steps += *text != ' ' && !starts_with(text, "state ") && !starts_with(text, "end\n");
    }
}
