#pragma once
/*
 * Explains the timing to users: the times that derive from a configuration, and the rules for them. Formulas
 * use the names of options and of earlier rows.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lease/core/timing.h"

struct times_derived_row {
    const char *name, *formula;
    uint64_t (*value_ns)(const struct lease_timing *t);
    const char *description;
};

struct times_rule {
    enum lease_timing_problem problem;
    const char *formula; /* true for valid times */
};

extern const struct times_derived_row times_derived[];
extern const size_t times_derived_count;
extern const struct times_rule times_rules[];
extern const size_t times_rule_count;

/* false: a duration is so large that sums could overflow. */
bool times_are_summable(const struct lease_timing *t);

/* @formula with each name replaced by its value. */
void times_substitute_values(const char *formula, const struct lease_timing *t, char *buf, size_t size);
