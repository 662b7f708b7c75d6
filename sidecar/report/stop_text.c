#include "report/stop_text.h"
#include "util/advice.h"

#include <stdio.h>

/* retired_by is empty only if the lease row was edited by hand. */
static const char *retired_by_name(const struct lease_row *row)
{
    return row->retired_by[0] ? row->retired_by : "the last member's host";
}

const char *stop_text_retired(const struct lease_row *row, char *buf, size_t size)
{
    snprintf(buf, size, "the lease is retired: the controller may run on %s, outside the lease's control",
             retired_by_name(row));
    return buf;
}

const char *stop_text_retired_remedy(const struct lease_row *row, char *buf, size_t size)
{
    snprintf(buf, size, advise("to use the lease again, run {enable} on %s"), retired_by_name(row));
    return buf;
}
