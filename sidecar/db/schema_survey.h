#pragma once
/* What stands in the schema of a database, held against what this program would make. */
#include "db/schema_part.h"
#include "db/statement.h"
#include "db/blocking.h"

#define SCHEMA_ACCOUNTS 5 /* the owner, and the four roles */

struct schema_survey {
    bool known;            /* false: the account may not look */
    struct table *objects; /* name, digest of what the server shows of it */
    struct table *columns; /* "table.column" */
    struct table *code;    /* object, revision, source, shown: as init left it */
    struct table *grants[SCHEMA_ACCOUNTS];
    struct table *unguarded; /* schema and table: protected, and the owner lacks the right to the triggers */
};

enum schema_need {
    SCHEMA_THERE = 0,
    SCHEMA_MISSING, /* of a table: it, or a column of it */
    SCHEMA_DIFFERS, /* its text is another one, and not of a later revision */
};

/* An enum blocking_result. Free it in any case. */
int schema_survey(struct blocking *db, struct schema_survey *ret, struct blocking_error *ret_error);
void schema_survey_deinit(struct schema_survey *survey);

/* Is the object there, like "TABLE lease"? */
bool schema_survey_has(const struct schema_survey *survey, const char *object);
bool schema_survey_has_column(const struct schema_survey *survey, const char *table, const char *column);

enum schema_need schema_survey_need(const struct schema_survey *survey, const struct schema_part *part,
                                    const char *sql);

/* The revision that the schema was last completed by; 0: an earlier one, or none. */
uint64_t schema_survey_revision(const struct schema_survey *survey);

/* What a database has before the code of @file is replaced. @survey NULL: all of it will be. Returns 0 where
 * none is, else the length of the statement, or -errno. */
int schema_note_claim(const struct schema_survey *survey, unsigned file, char *sql, size_t size);
/* ... and after it: begin, one for each object, end. */
void schema_note_begin(struct statement *s);
void schema_note_add(struct statement *s, const struct schema_part *part, const char *sql);
/* @shown false: for an account that may not read mysql.proc. The next one that may replaces the code anew. */
void schema_note_end(struct statement *s, bool shown);

/*
 * For an account of the sidecars, which may not see everything: the names of what is missing, and of what is
 * outdated, separated by ", ".
 */
struct schema_report {
    bool known;  /* false: the schema is of a revision that cannot tell */
    bool behind; /* it is of an earlier one: what it never had is outdated, not missing */
    unsigned missing_count, outdated_count;
    char missing[300], outdated[300]; /* the first of them */
};
void schema_report(struct blocking *db, struct schema_report *ret);
