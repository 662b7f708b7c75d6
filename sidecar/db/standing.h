#pragma once
/* A member's status for display, from its member row and the lease row. Pure. Thread: any. */
#include "db/rows.h"

struct standing {
    const struct lease_row *row;
    uint64_t ttl_ms; /* as configured: the row's is longer during a hold. 0: the row's */
};

/* Does the lease row name this member? A silent member's own row may be older than its lease. */
bool standing_holds(const struct standing *standing, const struct rows_member *member);

/* l leader, f follower, - not seen lately, ? in transition. */
char standing_sign(const struct standing *standing, const struct rows_member *member);

/* The member leads, and its controller has given no healthy answer since its start. */
bool standing_starts(const struct standing *standing, const struct rows_member *member);

/* Describes the member in one sentence. */
void standing_comment(const struct standing *standing, const struct rows_member *member, char *buf,
                      size_t size);

/* The epoch it acts under, or the highest it has seen. */
uint64_t standing_epoch(const struct standing *standing, const struct rows_member *member);
