#include "cli/setup/stray_command.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "cli/setup/setup.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/unreadable.h"

#define CMDLINE_MAX 4096

/* Is @program what process @pid runs, by itself or by an interpreter? */
static bool process_runs_program(const char *pid, const char *program)
{
    char path[64], arguments[CMDLINE_MAX] = "";
    size_t size = 0;

    snprintf(path, sizeof path, "/proc/%.20s/cmdline", pid);
    int r = fsio_read(path, arguments, sizeof arguments, &size);

    if (r == -EFBIG)
        size = sizeof arguments - 1; /* the beginning was read */
    else
        unreadable_note(path, -r);
    const char *second = arguments + strlen(arguments) + 1;

    return size > 0 &&
           (strcmp(arguments, program) == 0 || (second < arguments + size && strcmp(second, program) == 0));
}

int stray_command_refuse(const char *command)
{
    char program[CONFIG_TEXT_MAX];
    _cleanup_(closedirp) DIR *processes = opendir("/proc");

    if (!processes)
        unreadable_note("/proc", errno);
    setup_extract_program(command, program, sizeof program);
    for (const struct dirent *e; processes && (e = readdir(processes));) {
        if (!isdigit((unsigned char)e->d_name[0]) || !process_runs_program(e->d_name, program))
            continue;
        return output_fail(
            CLI_FAILED,
            "%s runs already, as process %s. If another host is enabled, two controllers may run now. Stop "
            "it, and disable its automatic start: from now on only galera-lease starts it. Then enable again",
            program, e->d_name);
    }
    return CLI_OK;
}
