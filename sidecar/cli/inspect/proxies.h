#pragma once
/*
 * The services on this host that listen at an endpoint: a proxy, a tunnel, or a database with an unusual
 * unit. A shutdown must stop the sidecar before them, or it can neither store the files nor release the
 * lease.
 *
 * All calls block. Only root sees the sockets of other users.
 */
#include "config/config.h"
#include "controller/systemd/unit_name.h"

struct proxy {
    char unit[UNIT_NAME_SIZE];
    bool ordered; /* the sidecar's unit has After= for this unit */
    /*
     * A unit that starts after the sidecar, and is the proxy itself or starts before it. Ordering the sidecar
     * after the proxy would then make a cycle. Empty: none.
     */
    char obstacle[UNIT_NAME_SIZE];
};

struct proxies {
    size_t count;
    struct proxy list[2 * CONFIG_ENDPOINTS_MAX];
};

/*
 * @earlier: the units that an earlier call has found. They stay in the list while a local endpoint has no
 * known listener. A failed read is noted (util/unreadable.h).
 */
void proxies_find(const struct config *config, const char *earlier, struct proxies *ret);
