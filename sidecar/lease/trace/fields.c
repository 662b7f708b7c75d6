#include "lease/trace/fields.h"

#include <errno.h>
#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>

#include "util/clocks.h"
#include "util/macro.h"
#include "util/parse.h"

#define VALUE_MAX (21 * LEASE_ENDPOINTS_MAX) /* the longest FIELD_NODES */
static_assert(VALUE_MAX >= 3 * LEASE_NAME_MAX, "a name fits with every byte escaped");

/* Prints the exact value, without trailing zeros. */
void fields_print_ns(struct strbuf *line, uint64_t ns)
{
    char decimals[16];
    size_t length = 9;

    snprintf(decimals, sizeof decimals, "%09" PRIu64, ns % NS_PER_S);
    while (length > 0 && decimals[length - 1] == '0')
        length--;
    strbuf_add(line, "%" PRIu64 "%s%.*ss", ns / NS_PER_S, length ? "." : "", (int)length, decimals);
}

static void print_nonce(struct strbuf *line, const uint8_t *bytes)
{
    size_t length = LEASE_NONCE_SIZE;

    while (length > 1 && bytes[length - 1] == 0)
        length--;
    strbuf_add_hex(line, bytes, length);
}

static void print_nodes(struct strbuf *line, const uint64_t *instance)
{
    size_t count = LEASE_ENDPOINTS_MAX;

    while (count > 1 && instance[count - 1] == 0)
        count--;
    for (size_t i = 0; i < count; i++)
        strbuf_add(line, "%s%" PRIu64, i > 0 ? "," : "", instance[i]);
}

/* Names are validated on input. Escape them anyway, so that no name can break a trace. */
static void print_name(struct strbuf *line, const char *name)
{
    for (size_t i = 0; i < LEASE_NAME_MAX && name[i]; i++) {
        unsigned char c = (unsigned char)name[i];

        strbuf_add(line, c <= ' ' || c > '~' || c == '%' || c == '=' ? "%%%02x" : "%c", c);
    }
}

static void print_enum(struct strbuf *line, const char *const *words, uint32_t value)
{
    uint32_t i = 0;

    while (i < value && words[i])
        i++;
    if (words[i])
        strbuf_add(line, "%s", words[i]);
    else
        strbuf_add(line, "%" PRIu32, value);
}

static bool is_omitted(const struct field *f, const void *at)
{
    static const uint64_t zero[LEASE_ENDPOINTS_MAX];
    static const size_t sizes[] = {[FIELD_BOOL] = sizeof(bool),      [FIELD_U32] = sizeof(uint32_t),
                                   [FIELD_U64] = sizeof(uint64_t),   [FIELD_NS] = sizeof(uint64_t),
                                   [FIELD_NONCE] = LEASE_NONCE_SIZE, [FIELD_NAME] = 1,
                                   [FIELD_NODES] = sizeof zero};

    return f->kind == FIELD_STRUCT || (f->kind != FIELD_ENUM && memcmp(at, zero, sizes[f->kind]) == 0);
}

/* NOLINTNEXTLINE(misc-no-recursion): the tables are constant, and nest three deep */
void fields_print(struct strbuf *line, const struct field *fields, const void *from)
{
    for (const struct field *f = fields; f && f->name; f++) {
        const void *at = (const char *)from + f->offset;

        if (f->kind == FIELD_STRUCT)
            fields_print(line, f->fields, at);
        if (is_omitted(f, at))
            continue;
        strbuf_add(line, f->kind == FIELD_BOOL ? " %s" : " %s=", f->name);
        switch (f->kind) {
        case FIELD_U32: strbuf_add(line, "%" PRIu32, *(const uint32_t *)at); break;
        case FIELD_U64: strbuf_add(line, "%" PRIu64, *(const uint64_t *)at); break;
        case FIELD_NS: fields_print_ns(line, *(const uint64_t *)at); break;
        case FIELD_NONCE: print_nonce(line, at); break;
        case FIELD_NAME: print_name(line, at); break;
        case FIELD_NODES: print_nodes(line, at); break;
        case FIELD_ENUM: print_enum(line, f->words, *(const uint32_t *)at); break;
        case FIELD_BOOL:
        case FIELD_STRUCT: break;
        }
    }
}

/* ---------------------------------------------------------------- parsing values */

/* "12.5s". Changes @text. */
static bool parse_seconds(char *text, size_t length, uint64_t *ret_ns)
{
    uint64_t whole, part = 0;

    if (text[length - 1] != 's')
        return false;
    text[length - 1] = '\0';
    char *decimals = text;

    if (parse_u64(strsep(&decimals, "."), &whole) < 0 ||
        (decimals && (strlen(decimals) > 9 || parse_u64(decimals, &part) < 0)))
        return false;
    for (size_t i = decimals ? strlen(decimals) : 0; i < 9; i++)
        part *= 10;
    return !ckd_mul(&whole, whole, NS_PER_S) && !ckd_add(ret_ns, whole, part);
}

static bool parse_escaped_name(const char *text, char *ret)
{
    memset(ret, 0, LEASE_NAME_MAX + 1);
    for (size_t n = 0; *text; n++) {
        uint8_t c = (uint8_t)*text++;

        if (c == '%') {
            if (!text[0] || parse_hex((char[3]){text[0], text[1]}, &c, 1) < 0)
                return false;
            text += 2;
        }
        if (n == LEASE_NAME_MAX || c == '\0')
            return false;
        ret[n] = (char)c;
    }
    return true;
}

/* Changes @text. */
static bool parse_nodes(char *text, uint64_t *ret)
{
    memset(ret, 0, LEASE_ENDPOINTS_MAX * sizeof *ret);
    for (size_t i = 0; text; i++)
        if (i == LEASE_ENDPOINTS_MAX || parse_u64(strsep(&text, ","), &ret[i]) < 0)
            return false;
    return true;
}

static bool parse_enum(const char *text, const char *const *words, uint32_t *ret)
{
    for (*ret = 0; words[*ret]; ++*ret)
        if (strcmp(words[*ret], text) == 0)
            return true;
    return false;
}

static bool parse_value(const struct field *f, const char *value, size_t length, void *to)
{
    char text[VALUE_MAX + 1];
    uint64_t number;

    if (length == 0 || length >= sizeof text)
        return false;
    memcpy(text, value, length);
    text[length] = '\0';
    switch (f->kind) {
    case FIELD_U32:
        if (parse_u64(text, &number) < 0 || number > UINT32_MAX)
            return false;
        *(uint32_t *)to = (uint32_t)number;
        return true;
    case FIELD_U64: return parse_u64(text, to) == 0;
    case FIELD_NS: return parse_seconds(text, length, to);
    case FIELD_NONCE:
        memset(to, 0, LEASE_NONCE_SIZE);
        return length / 2 <= LEASE_NONCE_SIZE && parse_hex(text, to, length / 2) == 0;
    case FIELD_NAME: return parse_escaped_name(text, to);
    case FIELD_NODES: return parse_nodes(text, to);
    case FIELD_ENUM: return parse_enum(text, f->words, to);
    case FIELD_BOOL:
    case FIELD_STRUCT: break;
    }
    return false;
}

/* ---------------------------------------------------------------- parsing lines */

int fields_fail(struct field_parser *p, const char *what)
{
    if (!p->failed)
        *p->error = (struct trace_error){.column = (size_t)(p->at - p->line) + 1, .what = what};
    p->failed = true;
    return -EINVAL;
}

static void skip(struct field_parser *p, size_t length)
{
    p->at += length;
    p->at += strspn(p->at, " ");
}

/* Does @word come next, followed by one of @terminators or the end of the line? */
static bool next_is(const struct field_parser *p, const char *word, const char *terminators)
{
    return !p->failed && starts_with(p->at, word) && strchr(terminators, p->at[strlen(word)]);
}

bool fields_parse_word(struct field_parser *p, const char *word)
{
    skip(p, 0);
    if (!next_is(p, word, " "))
        return false;
    skip(p, strlen(word));
    return true;
}

unsigned fields_parse_type(struct field_parser *p, const struct line_format *formats, const char *what)
{
    for (unsigned i = 0; formats[i].name; i++)
        if (fields_parse_word(p, formats[i].name))
            return i;
    fields_fail(p, what);
    return 0;
}

static void parse_field(struct field_parser *p, const struct field *f, void *to)
{
    size_t name_length = strlen(f->name);
    bool has_value = p->at[name_length] == '=';

    if (f->kind != FIELD_BOOL && !has_value) {
        fields_fail(p, "this field needs a value");
        return;
    }
    p->at += name_length;
    if (f->kind == FIELD_BOOL && has_value)
        fields_fail(p, "this field stands alone, without a value");
    p->at += has_value;
    size_t length = strcspn(p->at, " ");

    if (f->kind == FIELD_BOOL)
        *(bool *)to = true;
    else if (!parse_value(f, p->at, length, to))
        fields_fail(p, "this is no value for the field");
    skip(p, length);
}

/* NOLINTNEXTLINE(misc-no-recursion): as in fields_print() */
bool fields_parse_one(struct field_parser *p, const struct field *fields, void *to)
{
    for (const struct field *f = fields; f && f->name; f++) {
        void *at = (char *)to + f->offset;

        if (f->kind == FIELD_STRUCT && fields_parse_one(p, f->fields, at))
            return true;
        if (f->kind != FIELD_STRUCT && next_is(p, f->name, " =")) {
            parse_field(p, f, at);
            return true;
        }
    }
    return false;
}

void fields_parse(struct field_parser *p, const struct field *fields, void *to)
{
    while (fields_parse_one(p, fields, to))
        ;
}

int fields_finish(struct field_parser *p)
{
    return p->failed || *p->at ? fields_fail(p, "there is no such field here") : 0;
}

/* ---------------------------------------------------------------- what events and commands share */

#define ROW(member)     offsetof(struct lease_row, member)
#define VERSION(member) offsetof(struct lease_version, member)

static const char *const state_words[] = {"free", "held", "handover", NULL};

const struct field fields_of_version[] = {{"epoch", FIELD_U64, VERSION(epoch)},
                                          {"counter", FIELD_U64, VERSION(counter)},
                                          {"nonce", FIELD_NONCE, VERSION(nonce)},
                                          {NULL}};

const struct field fields_of_row[] = {{"version", FIELD_STRUCT, ROW(version), .fields = fields_of_version},
                                      {"ttl_ms", FIELD_U32, ROW(ttl_ms)},
                                      {"state", FIELD_ENUM, ROW(state), state_words},
                                      {"holder", FIELD_NAME, ROW(holder)},
                                      {"target", FIELD_NAME, ROW(target)},
                                      {"epoch_table", FIELD_U64, ROW(epoch_table)},
                                      {"hold_ms", FIELD_U32, ROW(hold_ms)},
                                      {"hold_request", FIELD_U64, ROW(hold_request)},
                                      {"marked", FIELD_BOOL, ROW(marked)},
                                      {"pulse_ttl_ms", FIELD_U32, ROW(pulse_ttl_ms)},
                                      {"pulse", FIELD_U64, ROW(pulse)},
                                      {"offer_epoch", FIELD_U64, ROW(offer.version.epoch)},
                                      {"offer_counter", FIELD_U64, ROW(offer.version.counter)},
                                      {"offer_nonce", FIELD_NONCE, ROW(offer.version.nonce)},
                                      {"offer_ttl_ms", FIELD_U64, ROW(offer.ttl_ms)},
                                      {"offer_nodes", FIELD_NODES, ROW(offer.instance)},
                                      {"stopped", FIELD_BOOL, ROW(stopped)},
                                      {"retired", FIELD_BOOL, ROW(retired)},
                                      {"reviving", FIELD_BOOL, ROW(reviving)},
                                      {"retired_by", FIELD_NAME, ROW(retired_by)},
                                      {"syncs", FIELD_BOOL, ROW(syncs)},
                                      {NULL}};
