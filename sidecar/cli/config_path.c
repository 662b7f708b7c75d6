#include "cli/config_path.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/format.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/run_dir.h"

void config_path_find_default(char ret[CONFIG_PATH_MAX])
{
    _cleanup_(globfree) glob_t found = {};
    bool is_unique = fsio_glob(ADVICE_CONFIG_DIR, "*.conf", 0, &found) == 0 && found.gl_pathc == 1 &&
                     strlen(found.gl_pathv[0]) < CONFIG_PATH_MAX;

    strcpy(ret, is_unique ? found.gl_pathv[0] : "");
}

/* Like glob(), but a missing directory is an empty one. */
static int find_configs(glob_t *ret)
{
    int r = glob(ADVICE_CONFIG_DIR "*.conf", GLOB_ERR, NULL, ret);

    return r == GLOB_ABORTED && errno == ENOENT ? GLOB_NOMATCH : r;
}

/* A configuration names programs. So a link of another user does not count, except of root. */
void config_path_follow_sidecar(char path[CONFIG_PATH_MAX])
{
    char name[CONFIG_PATH_MAX], found[CONFIG_PATH_MAX] = "";
    struct stat st;

    if (!advice_lease_of_config(path, name, sizeof name) || access(path, F_OK) == 0 || errno != ENOENT)
        return;
    _cleanup_(closep) int fd =
        open(FORMAT(PATH_MAX, CONFIG_RUN_DIRS "%s/" RUN_CONFIG_LINK, name), O_PATH | O_NOFOLLOW | O_CLOEXEC);

    if (fd >= 0 && fstat(fd, &st) == 0 && (st.st_uid == 0 || st.st_uid == geteuid()) &&
        readlinkat(fd, "", found, sizeof found - 1) > 0 && access(found, F_OK) == 0)
        strcpy(path, found);
}

bool config_path_has_several(void)
{
    _cleanup_(globfree) glob_t found = {};

    return find_configs(&found) == 0 && found.gl_pathc > 1;
}

void config_path_print_missing(const char *verb, bool takes_all)
{
    _cleanup_(globfree) glob_t found = {};
    _cleanup_(freep) char *names = NULL;
    char name[CONFIG_PATH_MAX];
    int r = find_configs(&found);

    if (r == GLOB_NOMATCH) {
        output_message(verb, "no lease is set up in " ADVICE_CONFIG_DIR "\n"
                             "give --config FILE, or see how to set one up: galera-lease enable --help");
        return;
    }
    for (size_t i = 0; r == 0 && i < found.gl_pathc; i++)
        if (advice_lease_of_config(found.gl_pathv[i], name, sizeof name))
            heap_append_item(&names, name);
    output_message(verb, "which lease? give --config FILE or --lease NAME%s. %s%s",
                   takes_all ? ", or --all" : "",
                   r == 0 ? "This host has: " : ADVICE_CONFIG_DIR " cannot be read", names ?: "");
}

bool config_path_is_of_new_lease(const struct cli_options *o, char ret_name[CONFIG_PATH_MAX])
{
    return advice_lease_of_config(o->config_path, ret_name, CONFIG_PATH_MAX) &&
           access(o->config_path, F_OK) < 0 && errno == ENOENT;
}

bool other_lease_next(struct other_lease *other)
{
    if (other->next == 0)
        fsio_glob(ADVICE_CONFIG_DIR, "*.conf", 0, &other->found);
    do {
        if (other->next >= other->found.gl_pathc)
            return false;
        other->path = other->found.gl_pathv[other->next++];
    } while (strcmp(other->path, other->own_path) == 0);
    other->is_valid = config_load_any(other->path, NULL, &other->config, NULL) == 0;
    return true;
}

void other_lease_deinit(struct other_lease *other)
{
    globfree(&other->found);
}
