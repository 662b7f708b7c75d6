#include "daemon/execute.h"

#include "daemon/notes.h"
#include "util/clocks.h"
#include "util/log.h"

static void queue_refusal(struct sidecar *sc, uint32_t op, bool is_write)
{
    struct lease_event e = {.type = is_write ? LEASE_EVENT_WRITE : LEASE_EVENT_READ};

    /* The statement was never queued for the database, so it is certainly not applied. */
    if (is_write) {
        counters_write_answered(&sc->ctx.counters, LEASE_RESULT_REFUSED, clocks_boot_ns());
        e.write.op = op;
        e.write.result = LEASE_RESULT_REFUSED;
    } else {
        e.read.op = op;
        e.read.result = LEASE_RESULT_REFUSED;
    }
    event_queue_push(&sc->ctx.events, &e);
}

static void save_record(struct sidecar *sc, const struct lease_command *c)
{
    struct state_record r = {.epoch_seen = c->save.epoch_seen,
                             .nonce = c->save.nonce,
                             .next = c->save.next,
                             .epoch = c->save.epoch};
    struct lease_event e = {.type = LEASE_EVENT_SAVED, .saved = {.id = c->save.id, .ok = false}};

    /*
     * Take the time stamp first, and compute the remaining time after it. If this process is suspended in
     * between, the saved lease then gets shorter, never longer.
     */
    clocks_instant_now(&r.at);
    clocks_sample(&sc->ctx.clocks);
    if (c->save.deadline_ns > sc->ctx.clocks.fast_ns && !sc->ctx.job)
        r.remaining_ns = c->save.deadline_ns - sc->ctx.clocks.fast_ns;
    /* R38.3: the file of a command has no deadline, so its release need not wait for the disk (R7.5). */
    e.saved.ok = sc->ctx.job && sc->lease.shutting_down && c->save.epoch == 0;
    int error = saver_submit(sc->saver, c->save.id, &r, c->save.durable && !e.saved.ok);

    if (c->save.durable && (error < 0 || e.saved.ok))
        event_queue_push(&sc->ctx.events, &e);
}

static void cancel_statement(struct sidecar *sc, uint32_t op)
{
    enum answer_stage stage = ANSWER_STAGE_CONNECT;
    const char *endpoint = client_cancel(sc->ctx.client, op, &stage);

    counters_write_timed_out(&sc->ctx.counters);
    errors_report_timeout(&sc->errors, endpoint, stage);
}

static void execute_command(struct sidecar *sc, const struct lease_command *c)
{
    switch (c->type) {
    case LEASE_COMMAND_READ:
        if (client_read_lease(sc->ctx.client, c->read.op, c->read.causal, c->read.controller_endpoint) < 0)
            queue_refusal(sc, c->read.op, false);
        break;
    case LEASE_COMMAND_WRITE:
        log_debug("write", "Writing the lease", NULL, "lease=%s kind=%s epoch=%llu counter=%llu",
                  sc->ctx.config->name, lease_write_name(c->write.kind),
                  (unsigned long long)c->write.wanted.version.epoch,
                  (unsigned long long)c->write.wanted.version.counter);
        counters_write_sent(&sc->ctx.counters, c->write.kind, clocks_boot_ns());
        if (!floating_ips_admit_write(&sc->floating_ips, &c->write.wanted) ||
            client_write_lease(sc->ctx.client, c->write.op, c->write.kind, &c->write.expected,
                               &c->write.wanted, execution_hold_reason(&sc->execution, &c->write.wanted)) < 0)
            queue_refusal(sc, c->write.op, true);
        break;
    case LEASE_COMMAND_CANCEL: cancel_statement(sc, c->cancel.op); break;
    case LEASE_COMMAND_HOOK: hooks_start(&sc->hooks, c); break;
    case LEASE_COMMAND_HOOK_KILL: hooks_kill(&sc->hooks, c->hook_kill.id); break;
    case LEASE_COMMAND_ARM: guardian_arm(&sc->guardian, c); break;
    case LEASE_COMMAND_EXTEND:
        if (guardian_extend(&sc->guardian, c))
            floating_ips_follow_earlier_deadline(&sc->floating_ips);
        break;
    case LEASE_COMMAND_FENCE: guardian_fence(&sc->guardian, c->guardian.epoch); break;
    case LEASE_COMMAND_DISARM: guardian_disarm(&sc->guardian); break;
    case LEASE_COMMAND_SAVE: save_record(sc, c); break;
    case LEASE_COMMAND_NOTE: notes_apply(sc, c); break;
    case LEASE_COMMAND_PROBE:
        client_probe(sc->ctx.client, c->probe.id, c->probe.endpoints,
                     c->probe.pulse ? &c->probe.nonce : NULL);
        break;
    case LEASE_COMMAND_EXIT:
        notes_log_exit(sc);
        loop_exit(sc->ctx.loop, 0);
        break;
    }
}

void execute_commands(struct sidecar *sc, const struct lease_commands *commands)
{
    for (size_t i = 0; i < commands->count; i++)
        execute_command(sc, &commands->list[i]);
}
