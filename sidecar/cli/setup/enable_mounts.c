/* enable accepts a changed mount of a synced path, unless that looks like an accident (R18.23). */
#include <errno.h>

#include "cli/sandbox.h"
#include "cli/setup/enable_sync.h"
#include "controller/systemd/unit_info.h"
#include "optional/files/problem.h"
#include "optional/files/protocol.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/unreadable.h"
#include "util/wordlist.h"

#define SYSTEMD_TIMEOUT_NS (30 * LEASE_NS_PER_S)
#define UNCHANGED          "Nothing was changed"

/* A playbook also runs enable while a disk has failed. */
static int refuse_unmounted(const char *path)
{
    _cleanup_(manager_close) struct manager m = {.deadline_ns = clocks_boot_ns() + SYSTEMD_TIMEOUT_NS};
    _cleanup_(unit_info_deinit) struct unit_info unit = {0};
    char names[UNIT_MOUNTS_SIZE];

    WORDLIST_FOREACH (name, sandbox_list_mounts(path, names)) {
        int r = unit_info_read(&m, name.word, &unit);

        if (r < 0 && r != -EHOSTDOWN)
            unreadable_note(name.word, -r);
        if (r == 0 && unit_info_loaded(&unit) && unit.fragment_path[0] && !unit_info_active(&unit))
            return output_fail(
                CLI_FAILED,
                "the disk of the synced path %s is not mounted. " UNCHANGED "\n"
                "      do: systemctl start '%s'. If that disk is gone for good, remove its unit "
                "or its line in /etc/fstab, and run: systemctl daemon-reload",
                path, unit.id);
    }
    return CLI_OK;
}

static int refuse_deletion(struct enable_sync *s, const struct disk_mount *mount)
{
    struct files *f = &s->files;
    struct problem problem;

    if (!files_are_on(f))
        return CLI_OK;
    int r = files_read(f)
                ?: files_print_problem(store_read_starts(&f->store, true, &problem), &problem, UNCHANGED);

    s->keeps_files = f->record_problem.reason[0] || protocol_may_keep(&f->record, &s->seed, &f->store.stored);
    if (r != CLI_OK || !s->keeps_files || !mount->missing[0])
        return r;
    sync_describe(
        &problem,
        advise("mount it as before, or copy the files there, or first let another host lead. To "
               "delete them on all hosts: {files seed}"),
        "%s is on another mount than before, which lacks %s. This host would store that as a deletion",
        mount->path, mount->missing);
    return files_print_problem(SYNC_FAILED, &problem, UNCHANGED);
}

int enable_sync_verify_mounts(struct enable_sync *s)
{
    const struct disk_settings *disk = &s->files.settings.disk;
    int r = CLI_OK;

    for (size_t i = 0; r == CLI_OK && i < disk->paths.count; i++) {
        struct disk_mount *mount = &s->mounts[s->mount_count];
        struct problem ignored; /* nothing is accepted, and the worker reports it */

        if (disk_read_mount(disk, disk->paths.items[i], mount, &ignored) != SYNC_OK)
            continue;
        bool accepts = mount->changed && !s->options->reload;

        if ((accepts || !mount->recorded) && geteuid() == 0)
            r = refuse_unmounted(mount->path);
        if (r == CLI_OK && accepts)
            r = refuse_deletion(s, mount);
        s->mount_count += accepts;
    }
    return r;
}

static int accept_next(void *context)
{
    struct enable_sync *s = context;
    const struct disk_mount *mount = &s->mounts[s->accepted_mounts++];
    struct problem problem;

    return files_print_problem(disk_accept_mount(&s->files.settings.disk, mount, s->keeps_files, &problem),
                               &problem, NULL);
}

void enable_sync_plan_mounts(struct plan *plan, struct enable_sync *s)
{
    for (size_t i = 0; i < s->mount_count; i++) {
        plan_call(plan, accept_next, s, "accept the changed mount of %s", s->mounts[i].path);
        plan_set_progress(plan, "accepting the changed mount of a synced path");
    }
}
