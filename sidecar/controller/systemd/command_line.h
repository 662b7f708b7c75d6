#pragma once
/* Recognises commands whose work leaves the unit's cgroup. @commands has one command on each line. */
#include <stdbool.h>

#include "util/wordlist.h"

/* The name of a program that has another daemon do the work, also in a shell script that it names; or NULL.
 */
const char *command_line_find_delegator(const char *commands);

/* Does it give podman a name for a new container, without --replace? */
bool command_line_reuses_container_name(const char *commands);

/* Does it run su, or another program that opens a login session? */
bool command_line_opens_session(const char *commands, bool in_scripts);

/*
 * What in @text has systemd start a unit, or else stop one: "systemctl", "service" or "an init script". NULL:
 * nothing. @ret_unit is "NAME" if a variable hides it. It reads no other script but an init script.
 */
const char *command_line_find_unit(const char *text, bool starts, char ret_unit[WORDLIST_WORD_SIZE]);
