#include "daemon/status/extra_hooks.h"

#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "controller/hook/backup.h"
#include "controller/hook/hook.h"
#include "util/fsio.h"
#include "util/macro.h"

void extra_hooks_list(const char *path, struct member_setting *ret)
{
    const char *names[HOOK_PARTS_MAX] = {};
    char original[NAME_MAX + 1];
    glob_t parts = {};
    size_t count = 0;
    struct stat st;

    *ret = (struct member_setting){};
    if (!path[0] || stat(path, &st) < 0) {
        ret->known = !path[0] || errno == ENOENT;
        return;
    }
    if (!S_ISDIR(st.st_mode)) {
        names[0] = basename(path);
        member_setting_set(ret, names, 1);
        return;
    }
    int r = fsio_glob(path, "/*", GLOB_ERR, &parts);

    for (size_t i = 0; r == 0 && i < parts.gl_pathc && count < ARRAY_SIZE(names); i++)
        if (!backup_parse_name(basename(parts.gl_pathv[i]), original))
            names[count++] = basename(parts.gl_pathv[i]);
    if (r == 0 || r == GLOB_NOMATCH)
        member_setting_set(ret, names, count);
    globfree(&parts);
}
