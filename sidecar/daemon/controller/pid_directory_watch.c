#include "daemon/controller/pid_directory_watch.h"

#include <limits.h>
#include <string.h>

#include "controller/hook/pid_directory.h"
#include "controller/pid_file.h"
#include "daemon/status/condition.h"
#include "util/format.h"

#define STACK_SIZE     ((size_t)256 * 1024)
#define TICKS_PER_LOOK 5

struct look {
    const struct config *config; /* the thread reads no option that a reload changes */
    bool lacks_owner;
};

static void run_look(struct work *, void *task)
{
    struct look *look = task;

    look->lacks_owner = !pid_directory_provide(&look->config->scripts, look->config->state_dir, false);
}

static void on_look(void *ctx, void *task)
{
    const struct look *look = task;

    if (look->lacks_owner)
        condition_set(
            ctx, CONDITION_PID_DIRECTORY, PID_FILE_DIRECTORY(look->config->scripts.pid_file),
            "name that user in the option pid_dir_owner, and restart the sidecar. Or make the directory "
            "once: the sidecar then remembers its owner");
    else
        condition_clear(ctx, CONDITION_PID_DIRECTORY);
}

void pid_directory_watch_tick(struct pid_directory_watch *w)
{
    const struct config *c = w->ctx->config;
    struct look look = {c};
    const struct work_spec spec = {.run = run_look,
                                   .task = &look,
                                   .task_size = sizeof look,
                                   .stack_size = STACK_SIZE,
                                   .on_end = on_look,
                                   .userdata = w->ctx,
                                   .is_lazy = true};

    /* If the thread cannot start, the next look tries again. */
    if (w->ticks++ % TICKS_PER_LOOK == 0 && config_driver(c)->finds_copies &&
        pid_directory_is_ours(c->scripts.pid_file))
        work_start(&w->work, w->ctx->loop, &spec);
}
