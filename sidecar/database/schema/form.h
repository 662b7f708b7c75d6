#pragma once
/* The two forms of the lease table (R31). */
#include <stdbool.h>

#include "database/sql/table.h"

enum schema_form {
    SCHEMA_FORM_NONE,     /* there is no lease table. In a plan: keep the form */
    SCHEMA_FORM_TRIGGERS, /* as before 0.5.0 */
    SCHEMA_FORM_MIXED,    /* old claims are barred, but triggers or foreign keys are left */
    SCHEMA_FORM_PLAIN,
};

/* The first column of @objects has names such as "TABLE lease", with triggers and constraints. Pure. */
enum schema_form schema_form_of(const struct table *objects);
