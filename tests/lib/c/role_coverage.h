#pragma once
/* Counts the role changes that a driver has seen, and their reasons, for tests/runner/check-role-coverage. */
#include "lease/core/lease.h"

struct role_coverage {
    uint64_t edges[LEASE_ROLES][LEASE_ROLES], reasons[LEASE_REASONS];
};

void role_coverage_count(struct role_coverage *coverage, const struct lease_command *note);

/* Writes the count of every legal edge and reason, including zeros. Ends the program on error. */
void role_coverage_write(const struct role_coverage *coverage, const char *path);
