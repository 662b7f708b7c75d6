#pragma once
/* The statements (*parts*) of sql/, and what each creates. sql/embed.py generates the arrays. Thread: any. */
#include <stddef.h>

#include "database/sql/dialect.h"

#define SCHEMA_PARTS_MAX 256

/* The files of sql/, in the order in which they run. */
enum schema_file {
    SCHEMA_FILE_LOCK,
    SCHEMA_FILE_TABLES,
    SCHEMA_FILE_OWNER,
    SCHEMA_FILE_DIALECT,
    SCHEMA_FILE_ACCESS,
    SCHEMA_FILE_FENCING,
    SCHEMA_FILE_RUNS,
    SCHEMA_FILE_CLAIM,
    SCHEMA_FILE_SIDECAR,
    SCHEMA_FILE_REPAIR,
    SCHEMA_FILE_OPERATOR,
    SCHEMA_FILE_DRAIN,
    SCHEMA_FILE_VIEWS,
    SCHEMA_FILE_HANDOVERS,
    SCHEMA_FILE_SELFTEST,
    SCHEMA_FILE_STOP,
    SCHEMA_FILE_DELETE,
    SCHEMA_FILE_SYNC,
    SCHEMA_FILE_VERSION,
    SCHEMA_FILE_CLUSTER,
    SCHEMA_FILE_LOG, /* the last one; optional */
};

enum schema_part_kind {
    SCHEMA_PART_SESSION, /* a setting of the connection */
    SCHEMA_PART_DATABASE,
    SCHEMA_PART_TABLE,
    SCHEMA_PART_CODE, /* a view, procedure or function: it is replaced as a whole */
    SCHEMA_PART_INDEX,
    SCHEMA_PART_ACCOUNT,
    SCHEMA_PART_GRANT,
    SCHEMA_PART_ROWS,
};

struct schema_part {
    enum schema_part_kind kind;
    enum schema_file file;
    const char *step;       /* like "10_tables.sql, statement 3" */
    const char *name;       /* like "TABLE lease", "VIEW leader", "PROCEDURE guard" */
    const char *const *sql; /* one statement; on MySQL, SCHEMA_PART_CODE may need several; ends with NULL */
    /*
     * For a procedure that must always exist: the SHA-256 of its body, else NULL. init does not drop and
     * recreate the procedure if the stored body has this hash.
     */
    const char *permanent_body;
    const char *digest;         /* a hash of this part's text in sql/ */
    const char *table;          /* for an index: its table, like "TABLE request" */
    const char *const *columns; /* for a table: its column definitions; ends with NULL */
};

struct schema_text {
    const struct schema_part *parts; /* in order; ends with a NULL sql */
    const char *const *files;        /* the text of each file, with comments; indexed by enum schema_file */
};

extern const struct schema_text schema_texts[SERVER_KINDS];

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @part
#define SCHEMA_FOREACH_PART(part, server)                                                                    \
    for (const struct schema_part *part = schema_texts[server].parts; (part)->sql; (part)++)
// NOLINTEND(bugprone-macro-parentheses)
