#pragma once
/* Finds the mistakes in the user's hooks, scripts and command that show without a start of the controller
 * (R32). */
#include "config/config.h"

struct hook_lint {
    struct problems errors; /* a hook cannot work */
    struct problem escape;  /* another daemon seems to run the controller */
    struct problem unsafe;  /* root runs a program that another user can change; no start is refused for it */
    bool only_warns;        /* the errors are in controller_command: they refuse only a new lease */
};

struct hook_lint hook_lint_run(const struct config *config);
void hook_lint_deinit(struct hook_lint *lint);

/* Calls @fn with the command, and with the text of each shell script of that hook, until it returns true. */
typedef bool (*hook_lint_text_fn)(const char *text, const char *path, void *userdata); /* @path may be NULL */
bool hook_lint_search(const struct config *config, enum script_option hook, hook_lint_text_fn fn,
                      void *userdata);

/* ---------------------------------------------------------------- the hooks' own configuration files */

/* The codes of their problems. */
enum hook_config_fault {
    HOOK_CONFIG_WRONG = 1,
    HOOK_CONFIG_MISSING,   /* the file may be written later */
    HOOK_CONFIG_FORBIDDEN, /* to this user */
};

/* Runs each hook that supports this. The problems have no remedy. */
struct problems hook_lint_test_configs(const struct config *config);
