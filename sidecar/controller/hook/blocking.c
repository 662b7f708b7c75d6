/* Runs a hook to its end, for a thread or process that may block. */
#include <poll.h>

#include "controller/hook/hook.h"
#include "util/clocks.h"

enum hook_outcome hook_run_blocking_into(struct hook_run *run, const struct hook_spec *spec,
                                         const struct hook_facts *facts, hook_line_fn line_fn, void *userdata)
{
    enum hook_outcome outcome = HOOK_PENDING;

    if (hook_start(run, spec, facts, line_fn, userdata) < 0)
        return HOOK_NOT_RUN;
    while (outcome == HOOK_PENDING) {
        struct pollfd fds[] = {{.fd = hook_exit_fd(run), .events = POLLIN},
                               {.fd = run->child.out_fd, .events = POLLIN}};
        struct timespec wait = clocks_timespec(clocks_until_ns(hook_deadline_ns(run)));

        ppoll(fds, 2, &wait, NULL);
        outcome = hook_dispatch(run);
    }
    int code = run->code;
    int highest_code = run->highest_code;

    hook_deinit(run);
    run->code = code;
    run->highest_code = highest_code;
    return outcome;
}

enum hook_outcome hook_run_blocking(const struct hook_spec *spec, const struct hook_facts *facts,
                                    hook_line_fn line_fn, void *userdata)
{
    struct hook_run run;

    return hook_run_blocking_into(&run, spec, facts, line_fn, userdata);
}
