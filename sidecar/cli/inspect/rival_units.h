#pragma once
/*
 * R13.6: finds the *rival units* of a command or of scripts: enabled or active services that run the same
 * daemon. Often that is the unit of the daemon's package. Its arguments differ, so the search for copies
 * misses it.
 */
#include "config/config.h"
#include "controller/systemd/unit_name.h"

#define RIVAL_UNITS_MAX 4

struct rival_unit {
    char name[UNIT_NAME_SIZE];
    struct problem problem;
};

struct rival_units {
    size_t count;
    struct rival_unit list[RIVAL_UNITS_MAX];
};

/* Blocks. Notes a failure with util/unreadable.h. */
void rival_units_find(const struct config *config, struct rival_units *ret);
