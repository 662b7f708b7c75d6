#pragma once
/* Explains why this member does not lead. The results may point into @buf. */
#include <stddef.h>

struct node;

const char *why_not_reason(const struct node *node, char *buf, size_t size);

/* The first thing to do about it; "": nothing, or the reason already has the advice. */
const char *why_not_action(const struct node *node, char *buf, size_t size);
