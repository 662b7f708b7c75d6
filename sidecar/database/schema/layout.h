#pragma once
/*
 * The two layouts of the lease table (R31). With *triggers*, a member claims the lease by an UPDATE. The
 * *plain* table has no triggers, and a member must call the procedure write_lease.
 */
#include <stdbool.h>

#include "database/sql/table.h"

enum schema_layout {
    SCHEMA_LAYOUT_NONE,     /* there is no lease table. In a plan: keep the layout */
    SCHEMA_LAYOUT_TRIGGERS, /* as before 0.5.0 */
    SCHEMA_LAYOUT_MIXED,    /* half changed: claims by UPDATE fail, but triggers or foreign keys remain */
    SCHEMA_LAYOUT_PLAIN,
};

/* The first column of @objects has names such as "TABLE lease", with triggers and constraints. Pure. */
enum schema_layout schema_layout_of(const struct table *objects);
