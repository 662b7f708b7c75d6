#pragma once
/* Explains why this member does not lead. The results may point into @buf. */
#include <stddef.h>

#include "db/sql/rows.h"

struct node;

/* The reason as a code, for the readers of the member table. */
enum rows_reason why_not_code(const struct node *node);

const char *why_not_reason(const struct node *node, char *buf, size_t size);

/* The first thing to do about it; "": nothing, or the reason already has the remedy. */
const char *why_not_remedy(const struct node *node, char *buf, size_t size);
