#include "db/bar.h"

#include <stdio.h>

/* The name is missing only after a manual edit. */
static const char *retirer(const struct lease_row *row)
{
    return row->retired_by[0] ? row->retired_by : "the last member's host";
}

const char *bar_retired_text(const struct lease_row *row, char *buf, size_t size)
{
    snprintf(buf, size, "the lease is retired: the controller may run on %s, outside the lease's control",
             retirer(row));
    return buf;
}

const char *bar_retired_advice(const struct lease_row *row, char *buf, size_t size)
{
    snprintf(buf, size, "to use the lease again, run galera-lease enable on %s", retirer(row));
    return buf;
}
