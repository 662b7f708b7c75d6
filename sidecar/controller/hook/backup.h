#pragma once
/*
 * Copies that editors, patch, packagers and file managers leave beside a file. Every file in a hook directory
 * is run, so a copy there would be one more hook: a second controller.
 */

/*
 * Is @name the name of a copy, or of a copy of a copy ("hook.bak~")? @ret_original gets the original's name,
 * and must have room for @name.
 */
bool backup_parse_name(const char *name, char *ret_original);

/*
 * For a directory that is read while the sidecar runs. @paths lists that directory. Removes and frees each
 * copy whose original is also listed. Returns how many paths are left.
 *
 * A copy without its original stays, because it may be the original: vim renames a file before it writes the
 * new version. A check that skipped this part would report a running controller as stopped.
 */
unsigned backup_filter(char *paths[], unsigned count);

/* The first of @paths whose name is that of a copy, or NULL. A promote must not run it. */
const char *backup_find_first(char *const paths[], unsigned count);
