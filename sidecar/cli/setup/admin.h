#pragma once
/* Connects as the database administrator, for work that the sidecar's account may not do. */
#include "cli/session.h"

/*
 * Logs in with --user and --password-file, or as root by unix_socket authentication, through --socket or the
 * first endpoint. If a local socket refuses that, the client's option files fill in what the flags
 * have left open. If the server still wants a password and stdin is a terminal, prompts for it, once for the
 * whole program.
 *
 * A configuration without a name is enable's first login: without a CA, it verifies another host by the
 * password. CLI_OK, or an exit code after a line on stderr.
 */
int admin_connect(struct session *session);

/*
 * After admin_connect(), tries --user and its password at another @endpoint. Prints nothing. NULL: it
 * has failed, or was not tried. TCP needs a password, and with tls_by_password a false server would get it.
 */
struct blocking *admin_try_endpoint(const struct session *session, const char *endpoint, uint64_t limit_ns,
                                    struct blocking_error *ret_error);

/* The account that admin_connect() has logged in with. */
const char *admin_user(void);

/* The password from --password-file or the prompt; "": none. */
const char *admin_password(void);

/* Says on stderr how to hand the work to a DBA. */
void admin_advise_dba(const struct cli_options *options);

/* With tls_by_password, refuses a password_file that is too short. CLI_OK, or CLI_USAGE after its lines. */
int admin_refuse_short_password(const struct config *config);

/* Prints that the leases belong to the cluster @accepted, and what to do. Returns CLI_FAILED. */
int admin_refuse_cluster(const struct blocking *db, const char *accepted);
