#pragma once
/* Collects from this host what shape_check() needs. Blocks. */
#include "controller/systemd/shape.h"

/* Fills in the facts of @shape, whose set and lists are given. */
void inspect_shape(struct shape *shape, struct manager *manager, const char *run_dir);

/* Finds an installed unit with a name like @name. If it finds no unit, it empties @ret and returns false. */
bool inspect_find_similar_unit(const char *name, char ret[UNIT_NAME_SIZE]);
