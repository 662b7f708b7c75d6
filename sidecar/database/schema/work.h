#pragma once
/*
 * Finds and runs the schema statements that init needs. Only for apply.c and layout.c.
 *
 * *Code* means views, routines and triggers.
 */
#include "database/schema/internal.h"
#include "database/schema/survey.h"

struct schema_work {
    struct sink *sink;
    const struct schema_plan *plan;
    uint64_t version; /* of the tables; set by the caller */

    struct schema_survey survey;
    bool parts_missing;     /* a required part is not there */
    bool parts_differ;      /* a required part differs from our text */
    bool older_revision;    /* the schema has an earlier revision */
    bool needs_log_less;    /* the optional procedure log_less, or a grant for it, is missing or differs */
    char role_to_grant[64]; /* a role to grant to another role; empty: none */
    bool skip_schema;       /* our account lacks the privileges to read the schema, or to change it */
    bool skip_reported;
    enum schema_layout wanted_layout;

    struct schema_part_set unrecorded_code; /* installed, but not yet listed in the table schema_code */
};

/* Reads the schema, and sets the fields from `survey` to `skip_schema`, and `wanted_layout`. */
int schema_work_survey(struct schema_work *work);

/* Checks our account's privileges. SCHEMA_NO_PRIVILEGE, SCHEMA_NO_SUPER: it lacks a required one. */
int schema_work_check_privileges(struct schema_work *work);

/* Like the above, for what a complete schema may still need: the lease's row and the accounts. */
int schema_work_check_lease_privileges(struct schema_work *work, bool lease_exists);

/* Runs the needed statements of the files @from to @to. */
int schema_work_run(struct schema_work *work, enum schema_file from, enum schema_file to);

/* Grants our owner account TRIGGER on the user's tables that have our triggers, where that is missing. */
int schema_work_grant_triggers(struct schema_work *work);

/* Records the revision of the installed code. Runs last, so that interrupted work is repeated. */
int schema_work_record_revision(struct schema_work *work);

/* Tells the user of a change to an existing schema. */
void schema_work_announce(const struct schema_work *work, const char *what, const char *name);

/* layout.c. The first one sets wanted_layout, after a survey. */
void schema_layout_choose(struct schema_work *work);
bool schema_layout_must_change(const struct schema_work *work);
bool schema_layout_ready(const struct schema_work *work);
int schema_layout_set(struct schema_work *work);
/*
 * Call before DDL on the table `request`. If the lease table has triggers, each renewal locks `request`. This
 * adds a foreign key between the two, which makes Galera order that DDL and the renewals.
 */
int schema_layout_link_requests(struct schema_work *work);
