#pragma once
/* Recognises commands whose work leaves the unit's cgroup. @commands has one command on each line. */

#include "util/wordlist.h"

/*
 * Finds a program that hands its work to another daemon, such as docker or systemd-run. Also searches the
 * shell scripts that @commands name. Returns the program's name, or NULL.
 */
const char *command_line_find_delegator(const char *commands);

/* Does it give podman a name for a new container, without --replace? */
bool command_line_reuses_container_name(const char *commands);

/* Does it run su, or another program that opens a login session? */
bool command_line_opens_session(const char *commands, bool in_scripts);

/*
 * Finds a command in the shell text @text that makes systemd start a unit (with @starts) or stop one
 * (without). Returns "systemctl", "service", "an init script" or NULL. @ret_unit gets the unit's name, or
 * "NAME" if that is in a variable. Of the scripts that @text calls, only init scripts are read.
 */
const char *command_line_find_unit(const char *text, bool starts, char ret_unit[WORDLIST_WORD_SIZE]);
