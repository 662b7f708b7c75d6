#include "daemon/controller/quick_check.h"

#include <poll.h>

#include "controller/command.h"
#include "controller/controller.h"
#include "controller/pid_file.h"
#include "controller/proc/pidref.h"
#include "controller/unit.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/run_dir.h"

#define STACK_SIZE  ((size_t)256 * 1024)
#define TREE_END_MS 20

struct check_task {
    uint32_t id;
    enum driver_id driver;
    struct command command;
    const struct hook_scripts *scripts;
    enum hook_outcome outcome; /* the expected one, until the thread finds another */
};

static bool pid_file_agrees(const struct check_task *q)
{
    const struct pid_file f =
        pid_file_probe(q->scripts->pid_file, q->scripts->run_as, q->command.run_dir, "");

    if (f.owner == PID_TRACKED)
        identity_record(q->command.run_dir, f.process, pidref_age_ms(f.process), f.writer);
    if (q->outcome == HOOK_OK)
        return f.owner == PID_TRACKED;
    return f.owner == PID_NONE && !fsio_exists(FSIO_PATH(q->command.run_dir, RUN_COPY_RECORD));
}

/* The runner of a command that has ended has just been told to end, too. */
static void await_end_of_tree(const struct command *c)
{
    _cleanup_(closep) int outer = pidref_open(command_read_start(c->run_dir).tree.outer);

    if (outer >= 0)
        poll(&(struct pollfd){.fd = outer, .events = POLLIN}, 1, TREE_END_MS);
}

static bool is_as_expected(const struct check_task *q)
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

static void run_check(struct work *, void *task)
{
    struct check_task *t = task;

    if (t->driver == DRIVER_ONCE && t->outcome == HOOK_STOPPED)
        await_end_of_tree(&t->command);
    if (!is_as_expected(t))
        t->outcome = HOOK_NOT_RUN;
}

static void on_end(void *userdata, void *task)
{
    const struct quick_check *q = userdata;
    const struct check_task *t = task;

    q->on_outcome(q->userdata, t->id, t->outcome);
}

void quick_check_init(struct quick_check *q, struct loop *loop, const struct config *c,
                      typeof(q->on_outcome) on_outcome, void *userdata)
{
    *q = (struct quick_check){
        .on_outcome = on_outcome,
        .userdata = userdata,
        .loop = loop,
        .config = c,
        .driver = config_has_own_check(c) ? DRIVER_HOOKS : driver_of_hook(c->check, config_libexec_dir(c))};
}

bool quick_check_start(struct quick_check *q, uint32_t id, enum hook_outcome expected, bool scan_rogue)
{
    const struct config *c = q->config;
    struct check_task t = {
        .id = id,
        .driver = q->driver,
        .command = {.run_dir = c->run_dir, .state_dir = c->state_dir, .lease = c->name, .member = c->member},
        .scripts = &c->scripts,
        .outcome = expected};
    const struct work_spec spec = {.run = run_check,
                                   .task = &t,
                                   .task_size = sizeof t,
                                   .stack_size = STACK_SIZE,
                                   .on_end = on_end,
                                   .userdata = q};

    /* Search for a controller that we did not start. For a user's scripts, copy_watch.c does that. */
    t.command.scan_rogue = scan_rogue && q->driver != DRIVER_SCRIPTS;
    return q->driver != DRIVER_HOOKS && work_start(&q->work, q->loop, &spec) == 0;
}
