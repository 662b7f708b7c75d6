#pragma once
/*
 * R8 after a restore. The restored row lacks the epochs that were used since the backup, and the members that
 * know them may start last. So init raises the epoch above all that can have been used. That also reopens a
 * lease that the load of a dump has closed.
 *
 * Each function returns CLI_OK, or an exit code after a line on stderr. @told: with --restored.
 */
#include "cli/session.h"

/* Refuses while a load may still run. It only reads. */
int raise_epoch_require_ended_load(struct session *admin, bool told);

/* Call before the schema is repaired: that would let members claim what is not marked as restored. */
int raise_epoch_prepare(struct session *admin, bool told);

/* Reopens all leases from a dump. Raises the epoch of this host's lease also if it looks restored, or if
 * @told. */
int raise_epoch_after_restore(struct session *admin, bool told);
