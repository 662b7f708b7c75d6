#pragma once
/* Whether a command of ours may run as root in a unit. It gets that unit's environment and root directory. */
#include "controller/systemd/unit_info.h"

/* False also if that is unknown. Reads the unit's environment files, and @own_file, which we add to them. */
bool environment_is_safe_for_root(const struct unit_info *unit, const char *own_file);
