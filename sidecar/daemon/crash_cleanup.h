#pragma once
/* Cleans up after a sidecar that died: its unfinished promote hook, and the fence that followed. */
#include <stdbool.h>
#include <stdint.h>

struct node;

void crash_cleanup_begun(const struct node *node);
void crash_cleanup_over(const struct node *node);
bool crash_cleanup_kill(const struct node *node); /* true: there was one */
void crash_cleanup_tell(struct node *node); /* ... and the history hears of a fence that nobody could tell */
