#pragma once
/*
 * Finds and runs the schema statements that init needs. Only for the files of this folder.
 *
 * *Code* means views and routines.
 */
#include "database/schema/internal.h"
#include "database/schema/survey.h"

struct schema_work {
    struct sink *sink;
    const struct schema_plan *plan;
    uint64_t version; /* of the tables; set by the caller */

    struct schema_survey survey;
    bool parts_missing;  /* a required part is not there */
    bool parts_differ;   /* a required part differs from our text */
    bool older_revision; /* the schema has an earlier revision */
    bool needs_log_less; /* the optional procedure log_less, or its privilege, is missing or differs */
    bool is_previous;    /* it is the complete schema of 0.7.0 */
    bool skip_schema;    /* our account lacks the privileges to read the schema, or to change it */
    bool skip_reported;
    bool migrates;       /* the schema has what only earlier revisions have */
    bool keeps_revision; /* it stays that of 0.7.0: see schema_plan.keeps_revision */

    struct table *silent_leases; /* what the watch for leases in use has seen; NULL: it has not begun */

    struct schema_part_set unrecorded_code; /* installed, but not yet listed in the table schema_code */
};

/* Reads the schema, and sets the fields from `survey` to `keeps_revision`. */
int schema_work_survey(struct schema_work *work);
void schema_work_deinit(struct schema_work *work);

/* Must init change the parts that all leases share? */
bool schema_work_is_needed(const struct schema_work *work);

/* Checks our account's privileges. SCHEMA_NO_PRIVILEGE, SCHEMA_NO_SUPER: it lacks a required one. */
int schema_work_check_privileges(struct schema_work *work);

/* Like the above, for what a complete schema may still need: the lease's row and the accounts. */
int schema_work_check_lease_privileges(struct schema_work *work, bool lease_exists);

/* Runs the needed statements of the files @from to @to. */
int schema_work_run(struct schema_work *work, enum schema_file from, enum schema_file to);

/* Records the revision of the installed code. Runs last, so that interrupted work is repeated. */
int schema_work_record_revision(struct schema_work *work);

/* Tells the user of a change to an existing schema. */
void schema_work_announce(const struct schema_work *work, const char *what, const char *name);

/* layout.c */
bool schema_layout_has_triggers(const struct schema_work *work);
bool schema_layout_must_change(const struct schema_work *work);
bool schema_layout_ready(const struct schema_work *work);
/* DDL beside a write that runs a trigger can hang the cluster (R30). May return SCHEMA_LEASES_BUSY. */
int schema_layout_refuse_leases_in_use(struct schema_work *work);
/* Call before any DDL on `lease`. With these foreign keys, it would wait for each guarded transaction. */
int schema_layout_drop_links(struct schema_work *work);
/* Call once the tables have all columns. */
int schema_layout_make_plain(struct schema_work *work);

/* migration.c */
bool schema_migration_is_needed(const struct schema_work *work);
/* Only reads. May return SCHEMA_PROTECTED or SCHEMA_OLD_MEMBERS. */
int schema_migration_refuse(struct schema_work *work);
/* Call once no routine or view of ours uses them. */
int schema_migration_drop_retired(struct schema_work *work);

/* previous.c */
bool schema_previous_is_complete(const struct schema_work *work);
/* Has a role of an earlier release lost a grant, as in a restore, or does it need a new one? */
bool schema_previous_lacks_grants(const struct schema_work *work);
/* Call once the schema is complete. */
int schema_previous_repair_grants(struct schema_work *work);
/* Takes the roles from the sidecars' user name, and drops those that no other account uses. */
int schema_previous_remove_roles(struct schema_work *work);

/* confine.c. The first only reads. */
int schema_confine_refuse(struct schema_work *work);
int schema_confine_run(struct schema_work *work);
