#include "database/blocking/cluster.h"

#include <string.h>

#include "util/cleanup.h"
#include "util/utf8.h"

void cluster_read_accepted(struct blocking *db, char ret[static WORKER_CLUSTER_UUID_SIZE])
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(db, CLUSTER_ACCEPTED_SQL);

    utf8_copy(ret, WORKER_CLUSTER_UUID_SIZE, table_text(t, 0, 0));
}

bool cluster_is_accepted(struct blocking *db)
{
    const struct worker_facts *facts = blocking_facts(db);
    char accepted[WORKER_CLUSTER_UUID_SIZE];

    if (!facts->galera)
        return true;
    cluster_read_accepted(db, accepted);
    return strcmp(accepted, facts->cluster) == 0;
}

bool cluster_is_other(struct blocking *db, char ret_accepted[static WORKER_CLUSTER_UUID_SIZE])
{
    cluster_read_accepted(db, ret_accepted);
    const struct worker_facts *facts = blocking_facts(db);

    return facts->galera && ret_accepted[0] && strcmp(ret_accepted, facts->cluster) != 0;
}
