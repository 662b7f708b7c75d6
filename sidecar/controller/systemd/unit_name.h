#pragma once
/* The names of systemd units, and their directories. Pure. */

#define UNIT_NAME_SIZE 256

/* Where administrators and packages put unit files. */
#define UNIT_LOCAL_DIRECTORY "/usr/local/lib/systemd/system"
#define UNIT_DIRECTORIES                                                                                     \
    "/etc/systemd/system", "/run/systemd/system", UNIT_LOCAL_DIRECTORY, "/usr/lib/systemd/system",           \
        "/lib/systemd/system"

/* Completes a name as systemctl does: "php8.2-fpm" is php8.2-fpm.service. False: it is no unit's name. */
bool unit_name_complete(const char *given, char ret[UNIT_NAME_SIZE]);

/* Is the unit's type one of the words in @types, like "timer socket"? */
bool unit_name_has_type(const char *name, const char *types);

/* Does the list @names, which may lack suffixes, have @unit? */
bool unit_name_is_listed(const char *names, const char *unit);

#define UNIT_MOUNTS_SIZE 8192

/* Adds to the list @names the mount units that @path and its parents would have, except that of "/". */
void unit_name_add_mounts(const char *path, char names[UNIT_MOUNTS_SIZE]);
