#pragma once
/*
 * The first thing that an operator should do when a server rejects a sidecar. `check`, `status`, `list` and
 * the log all use this table.
 */

/* NULL: nothing is known about this error. */
const char *advice_for(unsigned error);
