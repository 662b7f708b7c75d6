#pragma once
/*
 * SIGHUP reloads the configuration. A separate thread reads the file, because reading may block. A file with
 * an error that would prevent a start changes nothing. Otherwise, options marked OPTION_RELOADABLE take
 * effect at once. Other changes need a restart; the log and the status list them.
 *
 * Under systemd, `enable --reload` prepares the host first, and then sends the signal (R28).
 *
 * A reload does not start, stop or check the controller.
 */
#include "config/config.h"
#include "config/refusal.h"
#include "daemon/context.h"
#include "report/view.h"
#include "util/work.h"

struct reload {
    struct context *ctx;
    struct {
        struct floating_ips *floating_ips;
        struct hooks *hooks;
        struct http_child *http_child;
        struct monitors *monitors;
        struct notifications *notifications;
        struct own_address *own_address;
        struct sync_child *sync;
    } uses;

    struct config *config;    /* the active configuration */
    char real_path[PATH_MAX]; /* of the configuration file; the reading thread changes it */
    bool has_curl;
    struct work *reading;
    bool pending; /* SIGHUP arrived during the read */

    /* owned by the thread while it reads */
    struct config loaded;
    struct config_errors errors;
    struct problem address_problem; /* of the floating IPs in `loaded` */
    struct config_refusal refusal;

    struct view_reload status;
    bool wants_restart; /* restart the sidecar in a new sandbox once it is a follower */
};

/*
 * Installs the handler for SIGHUP. @config is the active configuration. A reload changes it in the loop's
 * thread. Negative: an errno.
 */
int reload_start(struct reload *reload, struct config *config);

/* ---------------------------------------------------------------- accessors for other files */

static inline const struct view_reload *reload_status(const struct reload *reload)
{
    return &reload->status;
}

static inline bool reload_wants_restart(const struct reload *reload)
{
    return reload->wants_restart;
}
