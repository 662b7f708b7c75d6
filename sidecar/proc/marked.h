#pragma once
/* The processes of this host that have certain marks in their environment. */
#include <stddef.h>

/*
 * Writes the pids of all processes that have all @marks ("NAME=value", ended by NULL) into @ret, separated by
 * spaces. The mark @home may be missing, but must not have another value.
 *
 * Returns 0, or a negative errno if the search was incomplete; @ret is then meaningless. Skips processes that
 * this user may not inspect. The call can hang if a process hangs in the kernel.
 */
int marked_find(const char *const marks[], const char *home, char *ret, size_t size);
