#include "daemon/controller/once.h"

#include <string.h>

#include "daemon/event_queue.h"
#include "daemon/sidecar.h"
#include "util/log.h"

const struct rows_member *once_find_other_kind(const struct rows_member *members, size_t count)
{
    for (const struct rows_member *m = members; m < members + count; m++)
        if (strcmp(m->version, CONFIG_ONCE_VERSION) != 0)
            return m;
    return NULL;
}

static void shut_down(struct sidecar *sc)
{
    sc->exiting = true;
    event_queue_push(&sc->events, &(struct lease_event){.type = LEASE_EVENT_SHUTDOWN});
}

bool once_refuses_members(struct sidecar *sc)
{
    size_t count;
    const struct rows_member *members = client_members(sc->client, &count);
    const struct rows_member *other =
        config_driver(sc->config)->starts_once ? once_find_other_kind(members, count) : NULL;

    if (!other || sc->lease.role == LEASE_PROMOTING || sc->lease.role == LEASE_LEADER || sc->exiting)
        return false;
    log_error("other-controller",
              "Another member runs a controller under this lease, so the command is not started",
              "Give the command a lease of its own", "lease=%s other=%s", sc->config->name,
              other->member.name);
    shut_down(sc);
    return true;
}

void once_apply_note(struct sidecar *sc, const struct lease_command *c)
{
    if (config_driver(sc->config)->starts_once && c->note.note == LEASE_NOTE_ROLE &&
        c->note.role != LEASE_LEADER && (c->note.from == LEASE_PROMOTING || c->note.from == LEASE_LEADER))
        shut_down(sc);
}
