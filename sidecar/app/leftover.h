#pragma once
/* Cleans up after a sidecar that died: its unfinished promote hook, and the fence that followed. */
#include <stdbool.h>
#include <stdint.h>

struct node;

void leftover_begun(const struct node *node);
void leftover_over(const struct node *node);
bool leftover_kill(const struct node *node); /* true: there was one */
void leftover_tell(struct node *node);       /* ... and the history hears of a fence that nobody could tell */
