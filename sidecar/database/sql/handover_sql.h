#pragma once
/* Reads the view handovers, newest first. */
#include <inttypes.h>

enum handover_column {
    HANDOVER_AT,
    HANDOVER_EPOCH,
    HANDOVER_FROM,
    HANDOVER_TO,
    HANDOVER_CAUSE,
    HANDOVER_REASON,
    HANDOVER_WHO,
    HANDOVER_LOGIN,
    HANDOVER_DOWNTIME_MS,
    HANDOVER_DOWNTIME_ESTIMATED,
    HANDOVER_FILES,
    HANDOVER_FILES_AGE_MS,
    HANDOVER_FILES_AGE_ESTIMATED,
    HANDOVER_FILES_NOTE,
    HANDOVER_FORCED_STOP,
    HANDOVER_LATE_FENCE,
    HANDOVER_NO_QUORUM_MS,
    HANDOVER_COLUMNS
};

#define HANDOVERS_SINCE_SQL " AND at >= UTC_TIMESTAMP(3) - INTERVAL %" PRIu64 " SECOND"

#define HANDOVERS_FROM_EPOCH_SQL " AND epoch >= %" PRIu64

/* database/sql/previous.c looks for this text. */
#define HANDOVER_NO_QUORUM_SQL "ROUND(no_quorum_s * 1000)"

/* Arguments: the lease; "" or one of those conditions; the number of rows. */
#define HANDOVERS_SQL                                                                                        \
    "SELECT at, epoch, from_member, to_member, cause, reason, who, login, ROUND(downtime_s * 1000), "        \
    "downtime_estimated, files, ROUND(files_age_s * 1000), files_age_estimated, files_note, "                \
    "forced_stop, late_fence, " HANDOVER_NO_QUORUM_SQL                                                       \
    " FROM galera_lease.handovers WHERE lease = '%s'%s ORDER BY epoch DESC LIMIT %d"
