#include "config/sandbox.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "controller/controller.h"
#include "util/macro.h"

const char *sandbox_custom_driver_option(const struct config *c)
{
    const char *const hooks[][2] = {
        {"promote", c->promote}, {"demote", c->demote}, {"fence", c->fence}, {"check", c->check}};
    char shipped[PATH_MAX];

    if (c->controller_command[0])
        return "controller_command";
    snprintf(shipped, sizeof shipped, "%s/hooks/systemd", config_libexec_dir(c));
    for (size_t i = 0; i < ARRAY_SIZE(hooks); i++)
        if (hooks[i][1][0] && strcmp(hooks[i][1], shipped) != 0 &&
            controller_driver_of(hooks[i][1], config_libexec_dir(c)) != CONTROLLER_DRIVER_UNIT)
            return hooks[i][0];
    return NULL;
}

const char *sandbox_any_custom_option(const struct config *c)
{
    const char *driver = sandbox_custom_driver_option(c);

    return driver ? driver : c->precheck[0] ? "precheck" : c->notify[0] ? "notify" : NULL;
}

/* Follows symbolic links. For a directory that does not exist yet, checks its nearest parent. */
static bool is_in_system_directory(const char *directory)
{
    static const char *const system_dirs[] = {"/usr", "/etc", "/boot", "/efi"};
    char path[PATH_MAX], real[PATH_MAX];

    snprintf(path, sizeof path, "%s", directory);
    while (!realpath(path, real)) {
        char *slash = strrchr(path, '/');

        if (!slash)
            return false;
        *slash = '\0';
    }
    real[1 + strcspn(real + 1, "/")] = '\0';
    for (size_t i = 0; i < ARRAY_SIZE(system_dirs); i++)
        if (strcmp(real, system_dirs[i]) == 0)
            return true;
    return false;
}

bool sandbox_needs_system_write(const struct config *c)
{
    return is_in_system_directory(c->run_dir) || is_in_system_directory(c->state_dir);
}
