#pragma once
/* Faults of a tracked unit (R26) that do not show while it runs. For `enable` and `check`. */
#include "controller/systemd/unit_set.h"
#include "util/problem.h"

struct trackable {
    struct problem boot;    /* nothing starts it after a boot */
    struct problem process; /* it stays active when its daemon dies */
    bool hides_parts;       /* ... and that daemon is in a unit that is not tracked */
};

/* @unit is one of @tracked. */
void trackable_check(const struct unit_set *tracked, const struct unit_info *unit, struct trackable *ret);
