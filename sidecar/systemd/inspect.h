#pragma once
/* Collects from this host what shape_check() needs. Blocks. */
#include "systemd/shape.h"

/* Fills in the facts of @shape, whose set and lists are given. */
void inspect_shape(struct shape *shape, struct manager *manager, const char *run_dir);

/* The installed unit that @name may be a misspelling of. False: there is none, and @ret is empty. */
bool inspect_find_similar_unit(const char *name, char ret[UNIT_NAME_SIZE]);
