/* Performs what the core returned. It decides nothing: each command has one meaning. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "app/node.h"
#include "util/log.h"

#define HOOK_EVERY 12 /* checks of a follower: once a minute */

static void answer_refused(struct node *n, uint32_t op, bool is_write)
{
    struct lease_event e = {.type = is_write ? LEASE_EVENT_WRITE : LEASE_EVENT_READ};

    /* Not accepted by the router: certainly not sent. */
    if (is_write) {
        counters_written(&n->counters, LEASE_ANSWER_REFUSED, hook_now_ns());
        e.write.op = op;
        e.write.answer = LEASE_ANSWER_REFUSED;
    } else {
        e.read.op = op;
        e.read.answer = LEASE_ANSWER_REFUSED;
    }
    node_queue(n, &e);
}

static void guardian_news(struct node *n, enum lease_guardian_news news)
{
    struct lease_event e = {.type = LEASE_EVENT_GUARDIAN, .guardian = {.news = news}};

    node_queue(n, &e);
}

/* ---------------------------------------------------------------- hooks */

static void on_hook_line(void *userdata, const char *line)
{
    struct node *n = userdata;
    char quoted[HOOK_LINE_MAX * 2];

    log_info("hook-output", "The hook printed a line", NULL, "lease=%s hook=%s step=%s line=%s",
             n->config->name, hook_kind_name(n->hook.kind), hook_step(&n->hook),
             log_quote(line, quoted, sizeof quoted));
}

static enum counters_hook counted_as(enum lease_hook hook)
{
    switch (hook) {
    case LEASE_HOOK_PROMOTE: return COUNTERS_PROMOTE;
    case LEASE_HOOK_DEMOTE: return COUNTERS_DEMOTE;
    case LEASE_HOOK_CHECK: return COUNTERS_CHECK;
    }
    return COUNTERS_CHECK;
}

static enum hook_kind kind_of(enum lease_hook hook)
{
    switch (hook) {
    case LEASE_HOOK_PROMOTE: return HOOK_PROMOTE;
    case LEASE_HOOK_DEMOTE: return HOOK_DEMOTE;
    case LEASE_HOOK_CHECK: return HOOK_CHECK;
    }
    return HOOK_CHECK;
}

static const char *path_of(const struct node *n, enum lease_hook hook)
{
    switch (hook) {
    case LEASE_HOOK_PROMOTE: return n->config->promote;
    case LEASE_HOOK_DEMOTE: return n->config->demote;
    case LEASE_HOOK_CHECK: return n->config->check;
    }
    return n->config->check;
}

/* Whoever fences from now on finds what this one starts, and nothing older. */
static void promote_begins(struct node *n)
{
    controller_forget(&n->controller);
    page_promote_over(n->page);
    leftover_begun(n);
}

static void unwatch_hook(struct node *n)
{
    if (n->hook_end_fd >= 0)
        loop_unwatch(n->loop, n->hook_end_fd);
    if (n->hook_out_fd >= 0)
        loop_unwatch(n->loop, n->hook_out_fd);
    n->hook_end_fd = -1;
    n->hook_out_fd = -1;
}

/* A hook of several steps has new descriptors at every step. */
static void watch_hook(struct node *n)
{
    n->hook_end_fd = hook_end_fd(&n->hook);
    n->hook_out_fd = n->hook.child.out_fd;
    if (n->hook_end_fd >= 0)
        loop_watch(n->loop, n->hook_end_fd, execute_hook_poll, n);
    if (n->hook_out_fd >= 0)
        loop_watch(n->loop, n->hook_out_fd, execute_hook_poll, n);
}

static void log_outcome(struct node *n, enum hook_outcome outcome)
{
    bool checked = n->hook_kind == LEASE_HOOK_CHECK;
    bool quiet = checked && (outcome == HOOK_OK || outcome == HOOK_STOPPED);

    log_emit(quiet                ? LOG_LEVEL_DEBUG
             : outcome == HOOK_OK ? LOG_LEVEL_INFO
                                  : LOG_LEVEL_WARNING,
             "hook-end", "The hook ended", NULL, "lease=%s hook=%s step=%s outcome=%s code=%d epoch=%llu%s%s",
             n->config->name, hook_kind_name(n->hook.kind), hook_step(&n->hook), hook_outcome_name(outcome),
             n->hook.code, (unsigned long long)n->hook.epoch,
             n->hook.mixed ? " why=\"one part of the folder says running, another stopped\"" : "",
             checked && outcome == HOOK_FAILED ? " expected=\"" CHECK_EXPECTED "\"" : "");
    if (checked)
        n->check_code = outcome == HOOK_FAILED ? n->hook.code : 0;
}

static enum lease_hook_result result_of(enum hook_outcome outcome)
{
    return outcome == HOOK_OK        ? LEASE_HOOK_DONE
           : outcome == HOOK_STOPPED ? LEASE_HOOK_STOPPED
                                     : LEASE_HOOK_FAILED;
}

/* A check has found the controller running. */
static void look_for_unit(struct node *n)
{
    if (n->config->controller_unit[0])
        controller_look(&n->controller);
}

static void hook_ended(struct node *n, enum hook_outcome outcome)
{
    struct lease_event e = {.type = LEASE_EVENT_HOOK, .hook = {.id = n->hook_id}};

    log_outcome(n, outcome);
    counters_hook_ended(&n->counters, counted_as(n->hook_kind), outcome != HOOK_OK && outcome != HOOK_STOPPED,
                        hook_now_ns());
    if (n->hook_kind == LEASE_HOOK_PROMOTE) {
        controller_take(&n->controller, &n->hook);
        leftover_over(n);
    }
    if (n->hook_kind == LEASE_HOOK_CHECK && outcome == HOOK_OK)
        look_for_unit(n);
    e.hook.result = result_of(outcome);
    hook_deinit(&n->hook);
    n->hook_id = 0;
    node_feed(n, &e);
}

/*
 * "Stopped" is what the check hook and the trees both say. What is left when the hook says so is no
 * controller that it knows: it is killed. If that takes longer than the check may, the core ends the check:
 * not stopped.
 */
static void end_rest(void *userdata)
{
    struct node *n = userdata;

    if (!n->hook_rest)
        return;
    n->hook_rest = controller_lives(&n->controller);
    if (!n->hook_rest) {
        hook_ended(n, HOOK_STOPPED);
        return;
    }
    controller_kill(&n->controller);
    loop_timer(n->loop, NODE_TIMER_REST, LEASE_NS_PER_MS, end_rest, n);
}

void execute_hook_poll(void *userdata)
{
    struct node *n = userdata;

    if (n->hook_id == 0 || n->hook_rest || n->glancing)
        return;
    unwatch_hook(n); /* before dispatch closes them: a number may be used again at once */
    enum hook_outcome outcome = hook_dispatch(&n->hook);

    if (outcome == HOOK_RUNNING) {
        watch_hook(n);
    } else if (outcome == HOOK_STOPPED) {
        n->hook_rest = true;
        end_rest(n);
    } else {
        hook_ended(n, outcome);
    }
}

static const char *why_not_started(const struct hook_run *run, int r, char buf[HOOK_LINE_MAX])
{
    if (!run->copy[0])
        return strerror(-r);
    snprintf(
        buf, HOOK_LINE_MAX,
        "the folder holds %s, which is named like a backup, without its original: rename it if it is the "
        "hook, else move it out of the folder",
        run->copy);
    return buf;
}

static struct hook_facts facts_for(const struct node *n, const struct lease_command *c)
{
    return (struct hook_facts){.lease = n->config->name,
                               .member = n->config->member,
                               .role = lease_role_name(n->lease.role),
                               .reason = lease_reason_name(c->hook.reason),
                               .previous = c->hook.previous,
                               .run_dir = n->config->run_dir,
                               .state_dir = n->config->state_dir,
                               .promote_cgroup = n->cgroup_controller,
                               .unit = n->config->controller_unit,
                               .command =
                                   c->hook.hook == LEASE_HOOK_PROMOTE ? n->config->controller_command : NULL,
                               .epoch = c->hook.epoch,
                               .nonce = c->hook.nonce.bytes};
}

static void run_hook_command(struct node *n, const struct lease_command *c)
{
    bool promote = c->hook.hook == LEASE_HOOK_PROMOTE;
    struct hook_facts facts = facts_for(n, c);
    const char *cgroup = promote ? n->cgroup_controller : n->cgroup_hook;
    struct hook_spec spec = {.kind = kind_of(c->hook.hook),
                             .path = path_of(n, c->hook.hook),
                             .launcher = n->launcher_path,
                             .cgroup = cgroup[0] ? cgroup : NULL,
                             .page_fd = promote ? n->page_fd : -1,
                             .budget_ns = c->hook.budget_ns};

    if (c->hook.hook != LEASE_HOOK_CHECK)
        log_info("hook-start", "The hook starts", NULL,
                 "lease=%s hook=%s path=%s epoch=%llu reason=%s budget_ms=%llu", n->config->name,
                 hook_kind_name(spec.kind), spec.path, (unsigned long long)c->hook.epoch, facts.reason,
                 (unsigned long long)(c->hook.budget_ns / LEASE_NS_PER_MS));
    if (promote)
        promote_begins(n);
    int r = hook_start(&n->hook, &spec, &facts, on_hook_line, n);

    if (r < 0) {
        struct lease_event e = {.type = LEASE_EVENT_HOOK,
                                .hook = {.id = c->hook.id, .result = LEASE_HOOK_FAILED}};

        char why[HOOK_LINE_MAX], quoted[HOOK_LINE_MAX * 2];

        counters_hook_ended(&n->counters, counted_as(c->hook.hook), true, hook_now_ns());
        log_error("hook-start",
                  "Cannot start the hook, so it has failed. After promote the lease is released. After "
                  "demote or check the guardian may fence the controller",
                  "Check the path, libexec_dir and the limit on processes",
                  "lease=%s hook=%s path=%s launcher=%s error=%s", n->config->name, hook_kind_name(spec.kind),
                  spec.path, spec.launcher,
                  log_quote(why_not_started(&n->hook, r, why), quoted, sizeof quoted));
        node_feed(n, &e);
        return;
    }
    n->hook_id = c->hook.id;
    watch_hook(n);
}

/*
 * Nearly all checks are: the leader's controller runs, a follower has none. Now and then a follower runs the
 * hook all the same: who could not run it must not lead.
 */
static bool is_routine(struct node *n, const struct lease_command *c)
{
    return c->hook.hook == LEASE_HOOK_CHECK &&
           ((n->lease.role == LEASE_FOLLOWER && n->lease.check_failures == 0 &&
             ++n->follower_checks % HOOK_EVERY != 0) ||
            (n->lease.role == LEASE_LEADER && controller_lives(&n->controller)));
}

static void start_hook_command(struct node *n, const struct lease_command *c)
{
    n->hook_kind = c->hook.hook;
    n->hook_until_fast_ns = n->lease.now.fast_ns + c->hook.budget_ns;
    counters_hook_begun(&n->counters, counted_as(c->hook.hook), hook_now_ns());
    if (is_routine(n, c)) {
        struct hook_facts facts = facts_for(n, c);

        facts.previous = NULL; /* they do not last as long as the thread may */
        facts.nonce = NULL;
        n->glancing = glance_begin(&n->glance, c->hook.id, n->config->check, &facts);
    }
    if (!n->glancing) {
        run_hook_command(n, c);
        return;
    }
    n->glanced = *c;
    n->hook_id = c->hook.id;
}

void execute_glanced(void *userdata)
{
    struct node *n = userdata;
    struct lease_command c = n->glanced;
    enum hook_outcome outcome;
    uint32_t id;

    if (!glance_take(&n->glance, &id, &outcome) || !n->glancing || id != n->hook_id)
        return; /* it came too late, and was given up */
    n->glancing = false;
    n->hook_id = 0;
    if (outcome == HOOK_OK || (outcome == HOOK_STOPPED && !controller_lives(&n->controller))) {
        struct lease_event e = {.type = LEASE_EVENT_HOOK, .hook = {.id = id, .result = result_of(outcome)}};

        counters_hook_ended(&n->counters, COUNTERS_CHECK, false, hook_now_ns());
        n->check_code = 0;
        if (outcome == HOOK_OK)
            look_for_unit(n);
        node_feed(n, &e);
        return;
    }
    clocks_sample(&n->clocks);
    c.hook.budget_ns =
        n->hook_until_fast_ns > n->clocks.fast_ns ? n->hook_until_fast_ns - n->clocks.fast_ns : 0;
    run_hook_command(n, &c);
}

static void kill_hook_command(struct node *n, uint32_t id)
{
    if (n->hook_id == 0 || n->hook_id != id)
        return;
    bool late = n->lease.now.fast_ns >= n->hook_until_fast_ns;

    if (n->hook_kind != LEASE_HOOK_CHECK)
        log_warning("hook-kill", "The hook was killed", NULL,
                    "lease=%s hook=%s step=%s epoch=%llu why=\"%s\"", n->config->name,
                    hook_kind_name(n->hook.kind), hook_step(&n->hook), (unsigned long long)n->hook.epoch,
                    late ? "its budget is used up" : "something else is more urgent");
    /* That something else is more urgent is no failure of the hook's. */
    counters_hook_ended(&n->counters, counted_as(n->hook_kind), late, hook_now_ns());
    if (!n->glancing) {
        unwatch_hook(n);
        hook_deinit(&n->hook); /* kills it and all that it left */
    }
    n->glancing = false;
    if (n->hook_kind == LEASE_HOOK_PROMOTE)
        leftover_over(n);
    n->hook_rest = false;
    n->hook_id = 0;
}

/* ---------------------------------------------------------------- guardian */

static void arm(struct node *n, const struct lease_command *c)
{
    n->armed_deadline_ns = c->guard.deadline_ns;
    if (page_arm(n->page, c->guard.epoch, c->guard.deadline_ns, &n->clocks) == PAGE_FENCING)
        guardian_news(n, LEASE_GUARDIAN_FENCING);
    keeper_wake(&n->keeper);
}

static void extend(struct node *n, const struct lease_command *c)
{
    bool earlier = c->guard.deadline_ns < n->armed_deadline_ns;

    n->armed_deadline_ns = c->guard.deadline_ns;
    if (page_extend(n->page, c->guard.deadline_ns, &n->clocks) == PAGE_FENCING)
        guardian_news(n, LEASE_GUARDIAN_FENCING);
    if (earlier)
        keeper_wake(&n->keeper); /* it sleeps until the old one */
}

static void disarm(struct node *n)
{
    if (page_disarm(n->page) == PAGE_FENCING)
        guardian_news(n, LEASE_GUARDIAN_FENCING);
    keeper_wake(&n->keeper);
}

/* ---------------------------------------------------------------- the rest */

static void save_record(struct node *n, const struct lease_command *c)
{
    struct state_record r = {.epoch_seen = c->save.epoch_seen,
                             .nonce = c->save.nonce,
                             .next = c->save.next,
                             .epoch = c->save.epoch};
    struct lease_event e = {.type = LEASE_EVENT_SAVED, .saved = {.id = c->save.id, .ok = false}};

    /* Both readings together: a freeze in between must not lengthen what is stored. */
    clocks_instant_now(&r.at);
    clocks_sample(&n->clocks);
    if (c->save.deadline_ns > n->clocks.fast_ns)
        r.remaining_ns = c->save.deadline_ns - n->clocks.fast_ns;
    if (saver_submit(n->saver, c->save.id, &r, c->save.durable) < 0 && c->save.durable)
        node_queue(n, &e);
}

/* Of a hold that an earlier run began the reason stands in the row already. */
static const char *hold_reason(const struct node *n, const struct lease_row *wanted)
{
    return wanted->hold_request != 0 && wanted->hold_request == n->hold_request ? n->hold_reason : NULL;
}

static void perform(struct node *n, const struct lease_command *c)
{
    switch (c->type) {
    case LEASE_COMMAND_READ:
        if (client_read(n->client, c->read.op, c->read.causal, c->read.controller_endpoint) < 0)
            answer_refused(n, c->read.op, false);
        break;
    case LEASE_COMMAND_WRITE:
        log_debug("write", "Writing the lease", NULL, "lease=%s kind=%s epoch=%llu counter=%llu",
                  n->config->name, lease_write_name(c->write.kind),
                  (unsigned long long)c->write.wanted.version.epoch,
                  (unsigned long long)c->write.wanted.version.counter);
        counters_write(&n->counters, c->write.kind, hook_now_ns());
        if (client_write(n->client, c->write.op, c->write.kind, &c->write.expected, &c->write.wanted,
                         hold_reason(n, &c->write.wanted)) < 0)
            answer_refused(n, c->write.op, true);
        break;
    case LEASE_COMMAND_CANCEL:
        counters_silent(&n->counters);
        node_silent(n, client_cancel(n->client, c->cancel.op));
        break;
    case LEASE_COMMAND_HOOK: start_hook_command(n, c); break;
    case LEASE_COMMAND_HOOK_KILL: kill_hook_command(n, c->hook_kill.id); break;
    case LEASE_COMMAND_ARM: arm(n, c); break;
    case LEASE_COMMAND_EXTEND: extend(n, c); break;
    case LEASE_COMMAND_FENCE:
        page_order_fence(n->page, c->guard.epoch);
        keeper_wake(&n->keeper);
        break;
    case LEASE_COMMAND_DISARM: disarm(n); break;
    case LEASE_COMMAND_SAVE: save_record(n, c); break;
    case LEASE_COMMAND_NOTE: report_note(n, c); break;
    case LEASE_COMMAND_EXIT:
        report_exit(n);
        loop_exit(n->loop, 0);
        break;
    }
}

static bool for_guardian(const struct lease_command *c)
{
    return c->type == LEASE_COMMAND_ARM || c->type == LEASE_COMMAND_EXTEND ||
           c->type == LEASE_COMMAND_FENCE || c->type == LEASE_COMMAND_DISARM;
}

/*
 * What the guardian must hear waits for nothing (R2: fence *now*). What stands before it may: a note writes
 * to the log and to run_dir, where a disk can hang for as long as it likes, and killing a hook looks through
 * /proc.
 */
void execute(struct node *n, const struct lease_commands *commands)
{
    for (size_t i = 0; i < commands->count; i++)
        if (for_guardian(&commands->list[i]))
            perform(n, &commands->list[i]);
    for (size_t i = 0; i < commands->count; i++)
        if (!for_guardian(&commands->list[i]))
            perform(n, &commands->list[i]);
}
