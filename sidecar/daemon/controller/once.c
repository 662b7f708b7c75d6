#include "daemon/controller/once.h"

#include <string.h>

#include "util/log.h"

const struct rows_member *once_find_other_kind(const struct rows_member *members, size_t count)
{
    for (const struct rows_member *m = members; m < members + count; m++)
        if (strcmp(m->version, CONFIG_ONCE_VERSION) != 0)
            return m;
    return NULL;
}

static void shut_down(struct context *ctx)
{
    ctx->exiting = true;
    event_queue_push(&ctx->events, &(struct lease_event){.type = LEASE_EVENT_SHUTDOWN});
}

bool once_refuses_members(struct context *ctx)
{
    size_t count;
    const struct rows_member *members = client_members(ctx->client, &count);
    const struct rows_member *other =
        config_driver(ctx->config)->starts_once ? once_find_other_kind(members, count) : NULL;

    if (!other || ctx->lease->role == LEASE_PROMOTING || ctx->lease->role == LEASE_LEADER || ctx->exiting)
        return false;
    log_error("other-controller",
              "Another member runs a controller under this lease, so the command is not started",
              "Give the command a lease of its own", "lease=%s other=%s", ctx->config->name,
              other->member.name);
    shut_down(ctx);
    return true;
}

void once_apply_note(struct context *ctx, const struct lease_command *c)
{
    if (config_driver(ctx->config)->starts_once && c->note.note == LEASE_NOTE_ROLE &&
        c->note.role != LEASE_LEADER && (c->note.from == LEASE_PROMOTING || c->note.from == LEASE_LEADER))
        shut_down(ctx);
}
