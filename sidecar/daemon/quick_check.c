#include "daemon/quick_check.h"

#include <errno.h>
#include <sys/eventfd.h>

#include "controller/unit.h"
#include "util/thread.h"

#define STACK_SIZE ((size_t)256 * 1024)

static bool is_as_expected(const struct quick_check *g)
{
    const struct command *c = &g->command;

    if (g->driver == CONTROLLER_DRIVER_UNIT)
        return g->outcome == HOOK_OK ? unit_known_running(c->run_dir) : unit_known_stopped(c->run_dir);
    return g->outcome == HOOK_OK ? command_known_running(c) : command_known_stopped(c);
}

static void *work(void *userdata)
{
    struct quick_check *g = userdata;

    if (!is_as_expected(g))
        g->outcome = HOOK_NOT_RUN;
    eventfd_write(g->fd, 1);
    return NULL;
}

int quick_check_init(struct quick_check *g, const struct config *c)
{
    *g = (struct quick_check){
        .driver = controller_driver_of(c->check, config_libexec_dir(c)),
        .command = {.run_dir = c->run_dir, .state_dir = c->state_dir, .lease = c->name, .member = c->member}};
    g->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return g->fd < 0 ? -errno : 0;
}

bool quick_check_begin(struct quick_check *g, uint32_t id, enum hook_outcome expected, bool seek_rogue)
{
    if (g->busy || g->driver == CONTROLLER_DRIVER_CUSTOM)
        return false;
    g->id = id;
    g->outcome = expected;
    g->command.seek_rogue = seek_rogue;
    g->busy = thread_start_detached(work, g, STACK_SIZE) == 0;
    return g->busy;
}

bool quick_check_take(struct quick_check *g, uint32_t *ret_id, enum hook_outcome *ret_outcome)
{
    eventfd_t count;

    if (eventfd_read(g->fd, &count) < 0)
        return false;
    *ret_id = g->id;
    *ret_outcome = g->outcome;
    g->busy = false;
    return true;
}
