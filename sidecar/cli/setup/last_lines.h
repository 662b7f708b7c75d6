#pragma once
/* What the user's scripts have printed. Only this host's journal has it, because it may hold secrets. */
#include <stdint.h>

#include "controller/hook/hook.h"

/* Prints on stderr the last lines of @hook and of the controller, from @since_ms of the wall clock on. */
void last_lines_print(const char *lease, enum hook_kind hook, uint64_t since_ms);
