#pragma once
/*
 * A start pulls in what the unit wants or requires. That would undo an administrator's stop of such a
 * service, for example of the database. This finds the services that we must leave stopped.
 */
#include "controller/systemd/unit_set.h"

enum dependencies_kind { DEPENDENCIES_REQUIRED, DEPENDENCIES_ALL };

/*
 * Follows the list @names, and their dependencies of @kind. Writes the first service that is being
 * stopped, or was stopped since the first sidecar used @run_dir. Returns 1 then, else 0 or a negative errno.
 */
int dependencies_find_stopped(struct manager *manager, const struct unit_set *set, const char *run_dir,
                              const char *names, enum dependencies_kind kind, char ret[UNIT_NAME_SIZE]);

/* The same, for all that the units require. */
int dependencies_find_stopped_required(struct manager *manager, const struct unit_set *set,
                                       const char *run_dir, char ret[UNIT_NAME_SIZE]);

/* The same. It also finds a required service that systemd cannot load: then it refuses the whole start. */
int dependencies_find_obstacle(struct manager *manager, const struct unit_set *set, const char *run_dir,
                               char ret[UNIT_NAME_SIZE]);
