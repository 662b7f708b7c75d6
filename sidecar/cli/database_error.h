#pragma once
/* Explains an error of the database on stderr, with its remedy. Both functions return the exit code. */
#include "database/blocking/blocking.h"

/* @what begins the line. */
int database_error_print(const char *what, const struct blocking_error *error);

/* For an endpoint that is unreachable, or that answers but is unusable. */
int database_error_print_login(const struct blocking_error *error);
