#pragma once
/* Which changes of role a driver has seen, and for which reasons: counted, and written for tests/coverage. */
#include "core/lease.h"

struct role_coverage {
    uint64_t edges[LEASE_ROLES][LEASE_ROLES], reasons[LEASE_REASONS];
};

void role_coverage_count(struct role_coverage *coverage, const struct lease_command *note);

/* Writes the count of every legal edge and reason, including zeros. Ends the program on error. */
void role_coverage_write(const struct role_coverage *coverage, const char *path);
