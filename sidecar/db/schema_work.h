#pragma once
/* Finds and runs the schema statements that init needs. Only for schema_apply.c. */
#include "db/schema_plan.h"
#include "db/schema_survey.h"

struct schema_work {
    struct sink *sink;
    const struct schema_plan *plan;
    uint64_t version; /* of the tables; set by the caller */

    struct schema_survey survey;
    unsigned missing;    /* parts that are not there ... */
    unsigned differing;  /* ... and that have another text */
    bool behind;         /* the schema has an earlier revision */
    bool needs_log_file; /* the optional part is to be made */
    char role[64];       /* a role to grant to another role; empty: none */
    bool skip_schema;    /* this account may not look at the schema, or not change it ... */
    bool skip_reported;  /* ... and this was reported */

    struct strbuf note; /* what code was replaced */
    char note_text[WORKER_SQL_MAX];
    bool noted; /* note has an entry */
};

/* Fills in all but the version. */
int schema_work_survey(struct schema_work *work);

/* Checks the account's privileges. SCHEMA_PRIVILEGES: it may not make a required change. */
int schema_work_check_privileges(struct schema_work *work);

/* Runs the needed statements of the files @from to @to. */
int schema_work_run(struct schema_work *work, unsigned from, unsigned to);

/* Grants the owner TRIGGER on the protected tables where that is missing. */
int schema_work_grant_triggers(struct schema_work *work);

/* Records the revision of the installed code. Runs last, so that interrupted work is repeated. */
int schema_work_record(struct schema_work *work);
