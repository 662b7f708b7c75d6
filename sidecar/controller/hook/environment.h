#pragma once
/* What a hook finds in its environment. For hook.c only. */
#include "controller/hook/hook.h"

/* Fills run->env, which must be empty. Skips a variable if memory runs out. */
void hook_environment_fill(struct hook_run *run, const struct hook_spec *spec,
                           const struct hook_facts *facts);

/* Sets the budget variable for the next part. */
void hook_environment_set_budget(struct hook_run *run, uint64_t budget_ns);
