#pragma once
/* How many connections the sidecars of all leases need on a node. We leave half of them to the applications.
 */
#include "database/blocking/blocking.h"

struct connections {
    uint64_t needed; /* the estimate */
    uint64_t max;    /* the node's max_connections; 0: unknown */
};

/*
 * Estimates them from the running members, as if @new_leases were added. If the account @user has more
 * connections open, it takes that number. Valid only if blocking_has_failed() is false afterwards.
 */
struct connections connections_read(struct blocking *db, const char *user, unsigned new_leases);

static inline bool connections_exceed_half(struct connections c)
{
    return c.max != 0 && c.needed > c.max / 2;
}

/* The advice for a node where they exceed half. Returns @buf. */
const char *connections_format_remedy(struct connections c, char *buf, size_t size);
