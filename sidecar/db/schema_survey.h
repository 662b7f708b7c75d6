#pragma once
/* Compares the schema in a database with the schema that this program would create. */
#include "db/schema_part.h"
#include "db/statement.h"
#include "db/blocking.h"

#define SCHEMA_ACCOUNTS 5 /* the owner, and the four roles */

struct schema_survey {
    bool known;            /* false: the account may not read it */
    struct table *objects; /* name, digest of the stored definition */
    struct table *columns; /* "table.column" */
    struct table *code;    /* object, revision, source, shown: as init left it */
    struct table *grants[SCHEMA_ACCOUNTS];
    struct table *unguarded; /* protected tables (schema, name) where the owner lacks TRIGGER */
};

enum schema_need {
    SCHEMA_PRESENT = 0,
    SCHEMA_MISSING, /* for a table: also if only a column is missing */
    SCHEMA_DIFFERS, /* its text differs, and is not from a later revision */
};

/* Returns enum blocking_result. Always call schema_survey_deinit() afterwards. */
int schema_survey(struct blocking *db, struct schema_survey *ret, struct blocking_error *ret_error);
void schema_survey_deinit(struct schema_survey *survey);

/* Is the object there, like "TABLE lease"? */
bool schema_survey_has(const struct schema_survey *survey, const char *object);
bool schema_survey_has_column(const struct schema_survey *survey, const char *table, const char *column);

enum schema_need schema_survey_need(const struct schema_survey *survey, const struct schema_part *part,
                                    const char *sql);

/* The revision that last completed the schema; 0: no revision is recorded. */
uint64_t schema_survey_revision(const struct schema_survey *survey);

/*
 * Builds the statement that records the new revision before the code of @file is replaced. @survey NULL: all
 * code will be replaced. Returns the length, 0 if there is nothing to replace, or -errno.
 */
int schema_note_claim(const struct schema_survey *survey, unsigned file, char *sql, size_t size);
/* These build the statement that records the replaced code: begin, add for each object, end. */
void schema_note_begin(struct strbuf *s);
void schema_note_add(struct strbuf *s, const struct schema_part *part, const char *sql);
/* @shown false: the account may not read mysql.proc. The next init that may replaces the code again. */
void schema_note_end(struct strbuf *s, bool shown);

/*
 * The names of missing and outdated objects, separated by ", ". Works with the limited privileges of a
 * sidecar's account.
 */
struct schema_report {
    bool known;  /* false: this schema revision cannot report them */
    bool behind; /* earlier revision: absent objects count as outdated, not missing */
    unsigned missing_count, outdated_count;
    char missing[300], outdated[300]; /* as many names as fit */
};
void schema_report(struct blocking *db, struct schema_report *ret);
