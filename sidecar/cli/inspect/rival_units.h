#pragma once
/*
 * R13.6: finds the *rival units* of a command or of scripts: enabled or active services that run the same
 * daemon. Often that is the unit of the daemon's package. Its arguments differ, so the search for copies
 * misses it.
 */
#include "config/config.h"
#include "controller/systemd/unit_name.h"

struct rival_unit {
    char name[UNIT_NAME_SIZE];
    struct problem problem;
};

struct rival_units {
    struct rival_unit *list;
    size_t count;
};

/* Blocks. Notes a failure with util/unreadable.h. */
struct rival_units rival_units_find(const struct config *config);
void rival_units_deinit(struct rival_units *rivals);
