#include "daemon/pollers.h"

#include <string.h>

#include "daemon/sidecar.h"
#include "util/log.h"

void pollers_start(struct sidecar *sc, const char *what, poller_check_fn check, loop_fn on_result,
                   struct poller **ret)
{
    int r = poller_new(check, sc, sc->config->timing.check_interval_ns, ret);

    if (r == 0)
        r = loop_watch(sc->loop, poller_fd(*ret), on_result, sc);
    if (r < 0)
        log_error("watch", "Cannot start this monitor. Its check does not run",
                  "Check the limit on processes, then restart the sidecar", "lease=%s what=%s error=\"%s\"",
                  sc->config->name, what, strerror(-r));
}
