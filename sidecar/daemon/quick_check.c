#include "daemon/quick_check.h"

#include <errno.h>
#include <sys/eventfd.h>

#include "hook/shipped.h"
#include "util/thread.h"

#define STACK_SIZE ((size_t)256 * 1024)

static void *look(void *userdata)
{
    struct quick_check *g = userdata;

    g->outcome = shipped_check(shipped_kind(g->path), &g->facts);
    eventfd_write(g->fd, 1);
    return NULL;
}

int quick_check_init(struct quick_check *g)
{
    *g = (struct quick_check){.fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
    return g->fd < 0 ? -errno : 0;
}

bool quick_check_begin(struct quick_check *g, uint32_t id, const char *path, const struct hook_facts *facts)
{
    if (g->busy)
        return false;
    g->id = id;
    g->path = path;
    g->facts = *facts;
    g->busy = thread_start_detached(look, g, STACK_SIZE) == 0;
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
