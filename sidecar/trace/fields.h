#pragma once
/* Tables describe the fields of each trace line. One printer and one parser handle all tables. */
#include "trace/trace.h"
#include "util/strbuf.h"

enum field_kind {
    FIELD_BOOL, /* the bare name */
    FIELD_U16,
    FIELD_U32,
    FIELD_U64,
    FIELD_NS,    /* seconds */
    FIELD_NONCE, /* 16 bytes */
    FIELD_NAME,  /* char[LEASE_NAME_MAX + 1] */
    FIELD_ENUM,  /* words */
};

struct field {
    const char *name;
    enum field_kind kind;
    size_t offset;
    const char *const *words; /* of an enum, ends with NULL; its first word is value 0 */
};

/* A line of one type. */
struct line_format {
    const char *name;
    const struct field *fields; /* ends with a NULL name */
};

void fields_print_ns(struct strbuf *line, uint64_t ns);

void fields_print(struct strbuf *line, const struct field *fields, const void *from);

/*
 * Parses "name=value" words from *@text, up to the end or to a word named @stop (NULL: none). Returns 0 or
 * -EINVAL. @begin is the start of the line, for the column of an error.
 */
int fields_parse(const char *begin, const char **text, const struct field *fields, const char *stop, void *to,
                 struct trace_error *ret_error);

/* Takes one bare word; its length, 0 at the end. */
size_t fields_word(const char **text, const char **ret_word);

int fields_fail(const char *begin, const char *at, const char *what, struct trace_error *ret_error);

extern const struct field fields_row[], fields_version[];
extern const char *const fields_state_words[];
