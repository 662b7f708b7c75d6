#pragma once
/* Lets `release` read a lease row that a manual UPDATE has damaged. release_stopped() repairs it. */
#include "database/blocking/blocking.h"

/*
 * Like session_read_lease(). A malformed row is returned as held, with its epoch and counter. Its holder is
 * the member whose row shows that it leads, if there is one. @ret_malformed may be NULL.
 */
int repair_read_lease_leniently(struct blocking *db, bool causal, const char *lease, struct lease_row *ret,
                                bool *ret_malformed);

/* True if the row needs a repair. A row can be free and readable, and still keep members from leading. */
bool repair_needed(struct blocking *db, const char *lease);
