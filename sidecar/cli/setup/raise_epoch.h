#pragma once
/*
 * R8 after a restore. The restored row lacks the epochs that were used since the backup, and the members that
 * know them may start last. So init raises the epoch above all that can have been used.
 */
#include "cli/cli.h"

/*
 * Raises the epoch if the lease looks restored, or if @told. @ret_epoch is 0 if it was left as it is. CLI_OK,
 * or an exit code after a line on stderr.
 */
int raise_epoch_after_restore(struct blocking *db, const struct config *config, bool told,
                              uint64_t *ret_epoch);
