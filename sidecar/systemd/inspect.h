#pragma once
/* Collects from this host what shape_check() needs. Blocks. */
#include "systemd/shape.h"

/* Fills in the facts of @shape, whose set and lists are given. */
void inspect_shape(struct shape *shape, struct manager *manager, const char *run_dir);
