#pragma once
/* Tables describe the fields of each trace line. One printer and one parser handle all tables. */
#include "lease/trace/trace.h"
#include "util/strbuf.h"

enum field_kind {
    FIELD_BOOL, /* the bare name */
    FIELD_U32,
    FIELD_U64,
    FIELD_NS,    /* as seconds */
    FIELD_NONCE, /* 16 bytes */
    FIELD_NAME,  /* char[LEASE_NAME_MAX + 1] */
    FIELD_NODES, /* uint64_t[LEASE_ENDPOINTS_MAX], separated by commas */
    FIELD_ENUM,
    FIELD_STRUCT, /* printed as its fields, without its own name */
};

/* A table ends with a NULL name. */
struct field {
    const char *name;
    enum field_kind kind;
    size_t offset;
    const char *const *words;   /* of an enum, in its order; ends with NULL */
    const struct field *fields; /* of a struct */
};

extern const struct field fields_of_row[], fields_of_version[];

/* A line of one type. A table ends with a NULL name. */
struct line_format {
    const char *name;
    const struct field *fields; /* NULL: none */
};

void fields_print(struct strbuf *line, const struct field *fields, const void *from);
void fields_print_ns(struct strbuf *line, uint64_t ns);

/* A position in a line. After the first error, the functions below consume nothing. */
struct field_parser {
    const char *line, *at;
    struct trace_error *error; /* is filled if @failed */
    bool failed;
};

/* Consumes the name of one of @formats, and returns its index. If none matches: error @what, and 0. */
unsigned fields_parse_type(struct field_parser *parser, const struct line_format *formats, const char *what);

/* Consumes the next word if it is one of @fields: "name=value", or the name of a bool. */
bool fields_parse_one(struct field_parser *parser, const struct field *fields, void *to);

/* Consumes words up to the first that is not one of @fields. */
void fields_parse(struct field_parser *parser, const struct field *fields, void *to);

/* Consumes the next word if it is @word. */
bool fields_parse_word(struct field_parser *parser, const char *word);

/* Fails with @what at the current position, unless there is an earlier error. Returns -EINVAL. */
int fields_fail(struct field_parser *parser, const char *what);

/* Fails if a word is left. Returns 0, or -EINVAL after any error. */
int fields_finish(struct field_parser *parser);
