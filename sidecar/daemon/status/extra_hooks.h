#pragma once
/* The names of this host's extra hooks, which the members compare. */
#include "database/sql/member_detail.h"

/* Lists the hooks in @path, which may be "". It can block: do not call it in the loop. */
void extra_hooks_list(const char *path, struct member_setting *ret);
