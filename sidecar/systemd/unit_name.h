#pragma once
/* The names of systemd units. Pure. */
#include <stdbool.h>

#define UNIT_NAME_SIZE 256

/* Completes a name as systemctl does: "php8.2-fpm" is php8.2-fpm.service. False: it is no unit's name. */
bool unit_name_complete(const char *given, char ret[UNIT_NAME_SIZE]);

/* Is the unit's type one of the words in @types, like "timer socket"? */
bool unit_name_is(const char *name, const char *types);

/* Does the list @names, which may lack suffixes, have @unit? */
bool unit_name_is_listed(const char *names, const char *unit);
