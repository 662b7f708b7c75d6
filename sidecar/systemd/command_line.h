#pragma once
/* Recognises commands whose work leaves the unit's cgroup. @commands has one command on each line. */
#include <stdbool.h>

/* The name of a program that has another daemon do the work, also in a shell script that it names; or NULL.
 */
const char *command_line_find_delegator(const char *commands);

/* Does it give podman a name for a new container, without --replace? */
bool command_line_reuses_container_name(const char *commands);

/* Does it run su, or another program that opens a login session? */
bool command_line_opens_session(const char *commands, bool in_scripts);
