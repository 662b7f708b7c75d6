#include "db/cluster.h"

#include <string.h>

#include "util/cleanup.h"

void cluster_accepted(struct sync *sync, char ret[static WORKER_CLUSTER_SIZE])
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct sync_error error;

    ret[0] = '\0';
    if (sync_query(sync, false, CLUSTER_ACCEPTED, &t, &error) == SYNC_OK)
        table_sanitise(ret, WORKER_CLUSTER_SIZE, table_text(t, 0, 0));
}

bool cluster_is_accepted(struct sync *sync)
{
    const struct worker_facts *facts = sync_facts(sync);
    char accepted[WORKER_CLUSTER_SIZE];

    if (!facts->galera)
        return true;
    cluster_accepted(sync, accepted);
    return strcmp(accepted, facts->cluster) == 0;
}

bool cluster_is_other(struct sync *sync, char ret_accepted[static WORKER_CLUSTER_SIZE])
{
    cluster_accepted(sync, ret_accepted);
    const struct worker_facts *facts = sync_facts(sync);

    return facts->galera && ret_accepted[0] && strcmp(ret_accepted, facts->cluster) != 0;
}
