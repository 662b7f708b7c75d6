#include "daemon/controller/cgroups.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "util/log.h"
#include "util/macro.h"

void cgroups_init(struct cgroups *g, const struct config *c)
{
    char name[CONFIG_PATH_MAX];
    struct stat state_dir = {};

    if (strcmp(c->cgroup, "off") == 0) {
        log_info("containment", "Hooks run without a cgroup", NULL,
                 "lease=%s kind=session why=\"cgroup = off\"", c->name);
        return;
    }
    /* Two databases may use the same lease and member names. state_dir makes the cgroup name unique. */
    stat(c->state_dir, &state_dir);
    snprintf(name, sizeof name, "%s@%s.%jx-%jx", c->name, c->member, (uintmax_t)state_dir.st_dev,
             (uintmax_t)state_dir.st_ino);
    int r = cgroup_create_base(name, g->base);

    if (r == 0)
        r = cgroup_create_slot(g->base, "controller", g->controller);
    if (r == 0)
        r = cgroup_create_slot(g->base, "hook", g->hook);
    if (r == 0)
        r = cgroup_create_slot(g->base, "guardian", g->guardian);
    if (r == 0)
        r = cgroup_create_slot(g->base, "notify", g->notify);
    if (r == 0)
        r = cgroup_create_slot(g->base, "precheck", g->precheck);
    if (r < 0) {
        *g = (struct cgroups){};
        log_warning(
            "containment",
            "Hooks run without a cgroup. A process that leaves its session is found by its environment only",
            NULL, "lease=%s kind=session why=\"no writable cgroup v2: %s\"", c->name, strerror(-r));
    } else {
        /* Kill the hooks of a previous sidecar: no process waits for their results. */
        cgroup_kill(g->hook);
        cgroup_kill(g->notify);
        cgroup_kill(g->precheck);
        log_info("containment", "Hooks run in a cgroup", NULL, "lease=%s kind=cgroup path=%s", c->name,
                 g->base);
    }
}

void cgroups_take_over(const struct cgroups *g)
{
    const char *const paths[] = {g->base, g->controller, g->hook, g->guardian, g->notify, g->precheck};

    if (!g->base[0])
        return;
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
        mkdir(paths[i], 0755);
    cgroup_kill(g->guardian);
}
