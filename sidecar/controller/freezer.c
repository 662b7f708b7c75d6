#include "controller/freezer.h"

#include <errno.h>
#include <unistd.h>

#include "controller/record.h"
#include "controller/unit.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/run_dir.h"

#define CGROUPS_MAX 65 /* 64 units, and the promote hook */

static bool is_ours_to_freeze(const struct record_entry *e)
{
    return e->kind != RECORD_EXTERNAL && e->cgroup[0] && cgroup_populated(e->cgroup) &&
           access(FSIO_PATH(e->cgroup, "cgroup.freeze"), W_OK) == 0 && !cgroup_freeze_is_set(e->cgroup);
}

static int list_cgroups(const char *run_dir, const char *cgroup, struct record_entry ret[CGROUPS_MAX])
{
    _cleanup_(fclosep) FILE *units = NULL;
    int r = unit_is_detached(run_dir) ? -ENOENT : record_open(run_dir, RUN_UNIT_RECORD, &units);

    ret[0] = (struct record_entry){.name = "promote"};
    snprintf(ret[0].cgroup, sizeof ret[0].cgroup, "%s", cgroup);
    int count = is_ours_to_freeze(&ret[0]);

    while (units && count < CGROUPS_MAX && (r = record_next(units, &ret[count])) > 0)
        count += is_ours_to_freeze(&ret[count]);
    return r < 0 && r != -ENOENT ? r : count;
}

int freezer_freeze(const char *run_dir, const char *cgroup)
{
    _cleanup_(freep) struct record_entry *entries = malloc(CGROUPS_MAX * sizeof *entries);
    int count = entries ? list_cgroups(run_dir, cgroup, entries) : -ENOMEM;
    int r = count > 0 ? record_write(run_dir, RUN_PAUSED, entries, (size_t)count) : 0;

    if (r < 0)
        return r;
    for (int i = 0; i < count; i++)
        cgroup_set_frozen(entries[i].cgroup, true); /* freezer_holds() shows a failure */
    return count;
}

/* Calls @visit for each listed cgroup. True: each call has returned true. */
static bool for_all(const char *run_dir, bool (*visit)(const char *cgroup))
{
    _cleanup_(fclosep) FILE *record = NULL;
    struct record_entry entry;
    int r = record_open(run_dir, RUN_PAUSED, &record);
    bool all = true;

    while (record && (r = record_next(record, &entry)) > 0)
        all = visit(entry.cgroup) && all;
    return all && (r == 0 || r == -ENOENT);
}

bool freezer_holds(const char *run_dir)
{
    return for_all(run_dir, cgroup_is_frozen);
}

static bool thaw(const char *cgroup)
{
    return cgroup_set_frozen(cgroup, false) == 0 || !fsio_exists(cgroup);
}

bool freezer_thaw(const char *run_dir)
{
    return for_all(run_dir, thaw);
}

bool freezer_end(const char *run_dir)
{
    if (!freezer_thaw(run_dir))
        return false;
    unlink(FSIO_PATH(run_dir, RUN_PAUSED));
    return true;
}
