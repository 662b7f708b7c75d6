#pragma once
/* What the sidecar of `galera-lease run -- COMMAND` does differently (R38). Does nothing for other drivers.
 */
#include "daemon/context.h"
#include "database/client/client.h"

/* A member of another kind among @members; NULL: none. Pure. */
const struct rows_member *once_find_other_kind(const struct rows_member *members, size_t count);

/* Call after each read of the members. True: the lease has a controller, and this sidecar ends without a
 * start. */
bool once_refuses_members(struct context *ctx);

/* Call for each note of the core. Ends the sidecar when the command's stop begins. */
void once_apply_note(struct context *ctx, const struct lease_command *note);
