#pragma once
/* The sidecar's systemd service, galera-lease@NAME.service. */
#include "cli/session.h"
#include "config/config.h"

#define SERVICE_CONFIG_DIR   ADVICE_CONFIG_DIR
#define SERVICE_WEB_SETTINGS SERVICE_CONFIG_DIR "web.env" /* of galera-lease web */

struct service {
    char name[CONFIG_PATH_MAX];
    bool enabled, running; /* running: also while it starts, stops or waits for its restart */
    bool need_daemon_reload;
    bool unprivileged; /* we run for `systemctl reload`, as the service's User= */
};

/* Also makes the directory. CLI_OK, or CLI_FAILED after a line on stderr. */
int service_write_file(const char *path, const char *text, unsigned mode);

/* CLI_OK for root, a dry run and a reload, else CLI_FAILED after a line on stderr. */
int service_require_root(const struct cli_options *options);

/* Loads the configuration that the service reads. CLI_OK, or an exit code after a line on stderr. */
int service_load_config(struct session *session, bool verify_hooks);

/* If systemd does not answer, the service counts as disabled and stopped. */
struct service service_read(const struct config *config);

/* Replaces service_read() in a reload that runs as the service's User=, who may be unable to ask systemd. */
struct service service_of_user_reload(const struct config *config);

/* Refuses a sidecar of this lease that runs outside the service. CLI_OK or CLI_FAILED. */
int service_refuse_other_sidecar(const struct config *config, const struct service *service);

/* Waits until the sidecar has checked its name and this host. CLI_FAILED: it has exited. */
int service_await_start(const struct config *config);

/* Did the running sidecar start without the right to add its floating IPs? */
bool service_lacks_network_rights(const struct config *config);

/* The role in the status of the local sidecar; "": none answers. */
const char *service_read_role(const struct config *config, char ret[ROWS_WORD_MAX + 1]);

/* A lease for commands has no service that shows that the host has left it. The argument is its name. */
#define SERVICE_LEFT_MARK "/var/lib/galera-lease/%s.left"

/* Has this host been a member, and was disabled since? */
bool service_has_left(const struct config *config);
