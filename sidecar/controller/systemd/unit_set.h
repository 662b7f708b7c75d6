#pragma once
/* The units that make up a controller, and the role of each. */
#include <stddef.h>

#include "controller/systemd/unit_info.h"

#define UNIT_SET_MAX        64
#define UNIT_SET_NAMES_SIZE 4096

#define UNIT_RECYCLES_VARIABLE "GALERA_LEASE_RECYCLES=1"

enum unit_role {
    UNIT_DAEMON,  /* starts once in an epoch; its end is the controller's end */
    UNIT_WORKER,  /* a part of another unit, or a socket's service: may exit and start again */
    UNIT_JOB,     /* runs now and then, and ends by itself */
    UNIT_TRIGGER, /* a timer, socket or path */
    UNIT_GROUP,   /* a target, or a service that only stands for its parts */
    UNIT_SLICE,
};

/* Zero-initialise it. */
struct unit_set {
    size_t count;
    struct unit_info units[UNIT_SET_MAX];
};

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @u
#define UNIT_SET_FOREACH(u, set)                                                                             \
    for (const struct unit_info *u = (set)->units; u < (set)->units + (set)->count; u++)
// NOLINTEND(bugprone-macro-parentheses)

/* These return 0, or a negative errno with the reason in @manager. */

/* Replaces the set by the units in the list @names. */
int unit_set_read(struct unit_set *set, struct manager *manager, const char *names);

/* Adds the units that belong to those of the set, except those in the list @excluded. */
int unit_set_expand(struct unit_set *set, struct manager *manager, const char *excluded);

/* Replaces the set by units of which only the names are known. */
void unit_set_from_names(struct unit_set *set, const char *names);

void unit_set_deinit(struct unit_set *set);

/* The rest is pure. */

/* The first unit that the list @names has, also by an alias; NULL: none. */
const struct unit_info *unit_set_find(const struct unit_set *set, const char *names);

/* Writes the list of the units that belong to @unit, but are neither in the set nor excluded. */
void unit_set_list_missing(const struct unit_set *set, const struct unit_info *unit, const char *excluded,
                           char ret[UNIT_SET_NAMES_SIZE]);

/* Writes the list of the set's units. False: it does not fit. */
bool unit_set_list_names(const struct unit_set *set, char ret[UNIT_SET_NAMES_SIZE]);

/* Our drop-in can make a daemon a worker (R9.4). unit_set_own_role() is the role without that. */
enum unit_role unit_set_role(const struct unit_set *set, const struct unit_info *unit);
enum unit_role unit_set_own_role(const struct unit_set *set, const struct unit_info *unit);
bool unit_set_has_timer(const struct unit_set *set);
bool unit_set_has_role(const struct unit_set *set, enum unit_role role);

/* The unit of one of @types that triggers @unit; NULL: none. */
const struct unit_info *unit_set_trigger_of(const struct unit_set *set, const struct unit_info *unit,
                                            const char *types);

/* Sorts by After=. systemd orders only the jobs that are queued together, and we queue one by one. */
void unit_set_sort_by_start_order(struct unit_set *set);
