#include "controller/systemd/start_watch.h"

#include "controller/systemd/unit_name.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"

#define TIMEOUT_NS        (5 * NS_PER_S)
#define CHECK_INTERVAL_NS (10 * NS_PER_S) /* a required service may have been stopped or started */
#define BLOCKED_READ_INTERVAL_NS                                                                             \
    (30 * NS_PER_S)                       /* a unit may have been edited in place, without a daemon-reload */
#define READ_INTERVAL_NS (600 * NS_PER_S) /* the same, while the units can start */

/* Changes when a unit is installed, removed or masked. Each daemon-reload changes /run/systemd. */
static uint64_t fingerprint_files(void)
{
    static const char *const dirs[] = {"/run/systemd", UNIT_DIRECTORIES};

    return fsio_fingerprint(dirs, ARRAY_SIZE(dirs));
}

/* One bit for each unit whose program cannot be run. */
static uint64_t fingerprint_programs(const struct unit_set *set)
{
    const char *program;
    uint64_t bits = 0;

    UNIT_SET_FOREACH (u, set)
        bits = bits << 1 | (startable_program_error(u, &program) != NULL);
    return bits;
}

static void refresh_if_due(struct start_watch *w, const char *names, const char *run_dir)
{
    uint64_t now = clocks_boot_ns(), files = fingerprint_files();
    _cleanup_(manager_close) struct manager m = {.deadline_ns = now + TIMEOUT_NS};
    struct problem found = {};

    if (files != w->files_fingerprint || now >= w->next_read_ns) {
        w->next_read_ns = w->next_check_ns = 0;
        if (unit_set_read(&w->set, &m, names) < 0)
            return;
        w->files_fingerprint = files;
        w->next_read_ns = now + READ_INTERVAL_NS;
    }
    uint64_t programs = fingerprint_programs(&w->set);

    if (programs == w->programs_fingerprint && now < w->next_check_ns)
        return;
    w->programs_fingerprint = programs;
    w->next_check_ns = now + CHECK_INTERVAL_NS;
    if (startable_find_problem(&m, &w->set, run_dir, &found) >= 0)
        w->start_problem = found;
    if (w->start_problem.text[0] && w->next_read_ns > now + BLOCKED_READ_INTERVAL_NS)
        w->next_read_ns = now + BLOCKED_READ_INTERVAL_NS;
}

bool start_watch_find_problem(struct start_watch *w, const char *names, const char *run_dir,
                              struct problem *ret)
{
    refresh_if_due(w, names, run_dir);
    *ret = w->start_problem;
    return ret->text[0] != '\0';
}

void start_watch_deinit(struct start_watch *w)
{
    unit_set_deinit(&w->set);
}
