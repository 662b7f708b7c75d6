#include "controller/record.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>

#include "controller/proc/pidref.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"

static const char *const kind_names[] = {
    [RECORD_DAEMON] = "daemon", [RECORD_PASSIVE] = "passive", [RECORD_EXTERNAL] = "external"};

int record_open(const char *run_dir, const char *file, FILE **ret)
{
    char boot[CLOCKS_BOOT_ID_SIZE], line[CLOCKS_BOOT_ID_SIZE + 1];
    FILE *f = fopen(FSIO_PATH(run_dir, file), "re");
    int r = f ? clocks_boot_id(boot) : -errno;

    /* A power cut can leave an empty file. */
    if (r == 0 && (!fgets(line, sizeof line, f) || !starts_with(line, boot)))
        r = ferror(f) ? -EIO : -ENOENT;
    if (r == 0)
        *ret = f;
    else if (f)
        fclose(f);
    return r;
}

int record_next(FILE *record, struct record_entry *ret)
{
    char line[RECORD_NAME_SIZE + CGROUP_PATH_MAX + 64], kind[16];
    uint64_t start;
    unsigned pid;

    if (!fgets(line, sizeof line, record))
        return ferror(record) ? -EIO : 0;
    if (sscanf(line, "%15s %255s %u %" SCNu64 " %1023[^\n]", kind, ret->name, &pid, &start, ret->cgroup) != 5)
        return -EBADMSG;
    if (ret->cgroup[0] != '/')
        ret->cgroup[0] = '\0';
    ret->main = pidref_make((pid_t)pid, start);
    for (unsigned i = 0; i < ARRAY_SIZE(kind_names); i++)
        if (strcmp(kind, kind_names[i]) == 0) {
            ret->kind = (enum record_kind)i;
            return 1;
        }
    return -EBADMSG;
}

static int write_entries(const char *path, const struct record_entry *entries, size_t count)
{
    char boot[CLOCKS_BOOT_ID_SIZE];
    _cleanup_(closep) int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0644);
    int r = fd < 0 ? -errno : clocks_boot_id(boot);

    if (r < 0)
        return r;
    if (dprintf(fd, "%s\n", boot) < 0)
        return -errno;
    for (const struct record_entry *e = entries; e < entries + count; e++)
        if (dprintf(fd, "%s %s %d %" PRIu64 " %s\n", kind_names[e->kind], e->name, (int)pidref_pid(e->main),
                    pidref_start_ticks(e->main), e->cgroup[0] ? e->cgroup : "-") < 0)
            return -errno;
    return 0;
}

int record_write(const char *run_dir, const char *file, const struct record_entry *entries, size_t count)
{
    char temporary[PATH_MAX];

    snprintf(temporary, sizeof temporary, "%s/.%s.%d", run_dir, file, (int)gettid());
    int r = write_entries(temporary, entries, count);

    if (r == 0 && rename(temporary, FSIO_PATH(run_dir, file)) < 0)
        r = -errno;
    if (r < 0)
        unlink(temporary);
    return r;
}
