#pragma once
/* Adds and removes options and entries in the text of a configuration. Every other byte stays. */
#include <stdio.h>

#include "config/config.h"
#include "config/options.h"

/* Has @option the value that config_set_fixed_defaults() gives it? A file then need not have it. */
bool config_edit_is_default(const struct config *config, const struct option_row *option);

/* Prints the line `name = ("a", "b");`. */
void config_edit_print_list(FILE *file, const char *name, const struct config_list *list);

/*
 * Appends @entries to the list @name, or adds that option at the end. The caller frees the result. NULL: the
 * option is no list, or there is no memory.
 */
char *config_edit_append(const char *text, const char *name, const struct config_list *entries);

/* Adds @option of @config at the end. NULL: the text has it already, or there is no memory. */
char *config_edit_add(const char *text, const struct config *config, const struct option_row *option);

/* Removes an option that has one value, with its line if nothing else is there. NULL: there is no memory. */
char *config_edit_remove(const char *text, const char *name);

/* Loads @text as if it were the file @path. Returns what config_load() returns, or a negative errno. */
int config_edit_load(const char *text, const char *path, struct config *ret, struct config_errors *errors);

/* Replaces the file, or that link's target, durably. Keeps its owner, mode and ACL. 0 or a negative errno. */
int config_edit_save(const char *path, const char *text);
