#include "daemon/controller/quick_check.h"

#include <errno.h>
#include <sys/eventfd.h>

#include "controller/pid_file.h"
#include "controller/proc/pidref.h"
#include "controller/unit.h"
#include "util/fsio.h"
#include "util/thread.h"
#include "util/run_dir.h"

#define STACK_SIZE ((size_t)256 * 1024)

static bool pid_file_agrees(const struct quick_check *q)
{
    const struct pid_file f =
        pid_file_probe(q->scripts->pid_file, q->scripts->run_as, q->command.run_dir, "");

    if (f.owner == PID_TRACKED)
        identity_record(q->command.run_dir, f.process, pidref_age_ms(f.process), f.writer);
    if (q->outcome == HOOK_OK)
        return f.owner == PID_TRACKED;
    return f.owner == PID_NONE && !fsio_exists(FSIO_PATH(q->command.run_dir, RUN_COPY_RECORD));
}

static bool is_as_expected(const struct quick_check *q)
{
    const struct command *c = &q->command;

    switch (q->driver) {
    case DRIVER_ADDRESS_ONLY: return unit_gate_is_open(c->run_dir) == (q->outcome == HOOK_OK);
    case DRIVER_UNIT:
        return q->outcome == HOOK_OK ? unit_known_running(c->run_dir) : unit_known_stopped(c->run_dir);
    case DRIVER_ONCE:
    case DRIVER_COMMAND:
    case DRIVER_SCRIPTS:
        if (q->driver == DRIVER_SCRIPTS && !pid_file_agrees(q))
            return false;
        if (q->driver == DRIVER_COMMAND && q->outcome == HOOK_OK)
            identity_record_command(c->run_dir);
        return q->outcome == HOOK_OK ? command_known_running(c) : command_known_stopped(c);
    case DRIVER_HOOKS:
    case DRIVERS: break;
    }
    return false;
}

static void *check_thread(void *userdata)
{
    struct quick_check *q = userdata;

    if (!is_as_expected(q))
        q->outcome = HOOK_NOT_RUN;
    eventfd_write(q->fd, 1);
    return NULL;
}

int quick_check_init(struct quick_check *q, const struct config *c)
{
    *q = (struct quick_check){
        .scripts = &c->scripts,
        .driver = config_has_own_check(c) ? DRIVER_HOOKS : driver_of_hook(c->check, config_libexec_dir(c)),
        .command = {.run_dir = c->run_dir, .state_dir = c->state_dir, .lease = c->name, .member = c->member}};
    q->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return q->fd < 0 ? -errno : 0;
}

bool quick_check_start(struct quick_check *q, uint32_t id, enum hook_outcome expected, bool scan_rogue)
{
    if (q->busy || q->driver == DRIVER_HOOKS)
        return false;
    q->id = id;
    q->outcome = expected;
    /* Search for a controller that we did not start. For a user's scripts, copy_watch.c does that. */
    q->command.scan_rogue = scan_rogue && q->driver != DRIVER_SCRIPTS;
    q->busy = thread_start_detached(check_thread, q, STACK_SIZE) == 0;
    return q->busy;
}

bool quick_check_take(struct quick_check *q, uint32_t *ret_id, enum hook_outcome *ret_outcome)
{
    eventfd_t count;

    if (eventfd_read(q->fd, &count) < 0)
        return false;
    *ret_id = q->id;
    *ret_outcome = q->outcome;
    q->busy = false;
    return true;
}
