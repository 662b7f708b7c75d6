#pragma once
/*
 * Compares the schema in a database with the schema that this program would create.
 *
 * The *owner* is the account that our views and routines run as.
 */
#include "database/blocking/blocking.h"
#include "database/schema/part.h"

#define SCHEMA_NAME_SIZE 128
#define SCHEMA_ROLES     4

/* The CHECK by which the lease table refuses a claim by UPDATE (R31). */
#define SCHEMA_CLAIM_BLOCK "claim_needs_galera_lease_0_5_0"

struct schema_survey {
    bool known;            /* false: our account lacks the privileges to read the schema */
    struct table *objects; /* name, digest of the stored definition */
    struct table *columns; /* "table.column" */
    struct table *code;    /* the table schema_code: the revision and hashes recorded for each object */
    struct table *owner_grants;
    struct table *role_grants[SCHEMA_ROLES]; /* like schema_previous_roles. NULL: it does not exist */
};

enum schema_part_state {
    SCHEMA_PRESENT = 0,
    SCHEMA_MISSING, /* for a table: also if only a column is missing */
    SCHEMA_DIFFERS, /* the stored text differs from ours, and is not from a later revision */
};

/*
 * Reads which objects, columns and grants exist. Returns enum blocking_result. Always call
 * schema_survey_deinit() afterwards.
 */
int schema_survey_read(struct blocking *db, struct schema_survey *ret, struct blocking_error *ret_error);
void schema_survey_deinit(struct schema_survey *survey);

/* Does the first column of @names have @name? @names may be NULL. */
bool schema_names_have(const struct table *names, const char *name);

/* Does the object exist, like "TABLE lease"? */
bool schema_survey_has_object(const struct schema_survey *survey, const char *object);

/* Is there a lease table without SCHEMA_CLAIM_BLOCK? */
bool schema_survey_lacks_claim_block(const struct schema_survey *survey);

/* Must init add the column @definition to @table? Sets @ret_name to "table.column". */
bool schema_survey_needs_column(const struct schema_survey *survey, const struct schema_part *table,
                                const char *definition, char ret_name[static SCHEMA_NAME_SIZE]);

enum schema_part_state schema_survey_part_state(const struct schema_survey *survey,
                                                const struct schema_part *part);

/* The revision that last completed the schema; 0: no revision is recorded. */
uint64_t schema_survey_revision(const struct schema_survey *survey);

/* A set of parts. `has` is indexed like schema_texts[server].parts. */
struct schema_part_set {
    enum server server;
    bool has[SCHEMA_PARTS_MAX];
    unsigned count;
};

void schema_part_set_add(struct schema_part_set *set, const struct schema_part *part);

/*
 * The views and routines of the files @from to @to that are missing or differ. If @survey is NULL, returns
 * all of them.
 */
struct schema_part_set schema_survey_pending_code(enum server server, const struct schema_survey *survey,
                                                  enum schema_file from, enum schema_file to);

/*
 * Builds the statement that records our revision for the objects in @code, before init replaces them. Returns
 * the length, 0 (@code is empty) or -errno.
 */
int schema_survey_reserve_sql(char *sql, size_t size, const struct schema_part_set *code);

/*
 * Builds the statement that records revision and hashes of the objects in @code, after init has replaced
 * them. Returns the length or -errno. @shown false: our account cannot read mysql.proc. The hashes of the
 * stored definitions then stay empty, so the next init that can read them replaces the objects again.
 */
int schema_survey_record_sql(char *sql, size_t size, const struct schema_part_set *code, bool shown);

/*
 * The names of missing and outdated objects, separated by ", ". Works with the limited privileges of a
 * sidecar's account.
 */
struct schema_inventory {
    bool known;      /* false: the objects or their revisions cannot be listed */
    bool lacks_list; /* the procedure that lists the objects is missing or denied */
    uint64_t revision;
    unsigned missing_count, missing_tables, outdated_count;
    char missing[300], outdated[300];     /* as many names as fit */
    uint32_t checksums[SCHEMA_PARTS_MAX]; /* of routines and privileges, to compare nodes; else 0 */
};

void schema_inventory_read(struct blocking *db, struct schema_inventory *ret);

/* previous.c. The roles that releases up to 0.7.0 have created. */
extern const char *const schema_previous_roles[SCHEMA_ROLES];

/* Does the schema of 0.7.0 have this part of ours? @code: the rows of its table schema_code. */
bool schema_previous_has_part(const struct schema_part *part, const struct table *code);
