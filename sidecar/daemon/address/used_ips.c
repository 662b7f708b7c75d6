#include "daemon/address/used_ips.h"

#include <errno.h>
#include <string.h>

#include "util/fsio.h"
#include "util/log.h"
#include "util/wordlist.h"

#define RECORD(c) FSIO_PATH((c)->state_dir, "used-ips")

static void save(const struct config *c, const char *list)
{
    int r = fsio_replace(RECORD(c), list, strlen(list), 0644, false);

    if (r < 0 && list[0])
        log_warning("floating-ip", "Cannot record which floating IPs are in use. The lease is not affected",
                    "Repair state_dir", "lease=%s folder=%s error=\"%s\"", c->name, c->state_dir,
                    strerror(-r));
}

/* The thread saves a copy of all. */
static void run_save(struct work *, void *task)
{
    const struct used_ips *u = task;

    save(u->config, u->list);
}

static void save_if_due(void *userdata, void *)
{
    struct used_ips *u = userdata;
    const struct work_spec spec = {
        .run = run_save, .task = u, .task_size = sizeof *u, .on_end = save_if_due, .userdata = u};

    if (u->is_save_due && work_start(&u->save, u->loop, &spec) == 0)
        u->is_save_due = false;
}

void used_ips_load(struct used_ips *u, struct loop *loop, const struct config *c, bool refused)
{
    const struct floating_ip_list ips = config_floating_ips(&c->floating_ip);

    *u = (struct used_ips){.config = c, .loop = loop};
    int r = fsio_read(RECORD(c), u->list, sizeof u->list, NULL);

    if (r < 0)
        u->list[0] = '\0';
    if (r != -ENOENT)
        return;
    for (size_t i = 0; !refused && i < ips.count; i++)
        wordlist_add(u->list, sizeof u->list, ADDRESS_TEXT(&ips.list[i].address));
    save(c, u->list);
}

bool used_ips_has(const struct used_ips *u, const struct address *address)
{
    return wordlist_has(u->list, ADDRESS_TEXT(address));
}

bool used_ips_set(struct used_ips *u, const char *list)
{
    if (strcmp(u->list, list) == 0)
        return false;
    strcpy(u->list, list);
    u->is_save_due = true;
    save_if_due(u, NULL);
    return true;
}
