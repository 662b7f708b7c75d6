#pragma once
/*
 * The request to adopt a running controller (R14): a file in run_dir, from `enable` to the next sidecar. It
 * holds the boot id and CLOCK_BOOTTIME in nanoseconds. It counts once, in this boot, for three minutes.
 */
#include <stdbool.h>

/* 0 or a negative errno. */
int adoption_write_request(const char *run_dir);

/* Removes the request. True if there was a valid one. */
bool adoption_take_request(const char *run_dir);
