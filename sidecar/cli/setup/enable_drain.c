#include "cli/setup/enable_drain.h"

#include "cli/config_path.h"
#include "database/blocking/blocking_request.h"
#include "database/sql/drain.h"
#include "util/utf8.h"

enum { LEASE, REASON };

static int add_drain(void *context)
{
    struct enable_drain *d = context;
    struct session *s = d->session;
    uint64_t changed;
    int r = session_connect(s, SESSION_WRITES);

    if (r == CLI_OK &&
        blocking_drain(s->db, s->config->name, s->config->member, d->reason, &changed) != BLOCKING_OK)
        return session_fail(s, "this host is drained, but cannot be drained in this lease");
    return r;
}

/* Returns drains->rows if there is none. */
static size_t find_row(const struct table *drains, const char *lease)
{
    size_t row = 0;

    while (row < drains->rows && !table_equals(drains, row, LEASE, lease))
        row++;
    return row;
}

int enable_drain_plan(struct plan *plan, struct enable_drain *d, struct session *reader, bool needs_leader)
{
    const struct config *c = reader->config;
    _cleanup_(table_freep) struct table *drains =
        blocking_query_or_null(reader->db, DRAINS_OF_MEMBER_SQL, c->member);

    if (!drains || drains->rows == 0 || find_row(drains, c->name) < drains->rows)
        return CLI_OK;
    OTHER_LEASE_FOREACH (other, reader->options->config_path) {
        size_t row = find_row(drains, other.config.name);

        if (row == drains->rows)
            continue;
        utf8_copy(d->reason, sizeof d->reason, table_text(drains, row, REASON));
        if (needs_leader)
            return output_fail(CLI_FAILED,
                               "this host is drained (%s), and %s has no other member. Nothing was changed\n"
                               "begin on another host, or first run: galera-lease undrain",
                               d->reason, c->name);
        plan_call(plan, add_drain, d, "drain %s in the lease %s, as in its other leases", c->member, c->name);
        break;
    }
    return CLI_OK;
}
