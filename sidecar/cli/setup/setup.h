#pragma once
/*
 * Creates the configuration on the first host, from the settings of the database server.
 *
 * One configuration serves all hosts. The file is put in place only after init has run, so it is never
 * incomplete. An interrupted setup starts again from the beginning, and keeps the existing password.
 */
#include "cli/session.h"
#include "cli/setup/units.h"
#include "config/config.h"

#define SETUP_PASSWORD_FILE "/etc/galera-lease/password"

/* The default lease name, by a unit or the command: "cmon.service" and "/usr/sbin/cmon -d" give cmon. */
void setup_derive_lease_name(const struct cli_options *options, char *buf, size_t size);

/* What the lease moves, for messages: "the controller" or "the floating IP". */
const char *setup_subject(const struct config *config);

/* Ends a line on stderr with the user's own enable command, but with these values of the sync flags. */
void setup_print_command(const struct cli_options *options, const struct config_list *paths,
                         const struct config_list *excludes);

/* The text of the file; false: it does not fit. */
bool setup_format_config(const struct config *values, char *buf, size_t size);

/* The state of the steps. The caller sets the first field. */
struct first_host {
    struct session *admin; /* logs in as the administrator, or see dba.h */
    struct config values;  /* for the new file: those of the flags, and what the server has shown */
    bool has_left_out;     /* a node has failed its probe */
    bool has_tls_failure;  /* ... at its certificate */
    bool lacks_tls;        /* so the other nodes were not tried */
    char name[LEASE_NAME_MAX + 1], cluster[WORKER_CLUSTER_UUID_SIZE];
    bool made_password;
};

/*
 * Plans the steps that make options->config_path and prepare the database. Loads that configuration, as it
 * will be. CLI_OK, or an exit code after a line on stderr.
 */
int setup_plan(struct plan *plan, struct first_host *first, const struct units *units);

/* Does the node @text accept the sidecar's login, and is it in @cluster? Otherwise @ret_error says why not.
 */
bool setup_probe_node(const struct config *config, const char *text, const char *cluster,
                      struct blocking_error *ret_error);

/* The rest is in setup_probe.c. */

/* admin_connect() without a configuration: to the server that the flags name, or else to this host's. */
int setup_connect(struct session *admin);

/* Finds the server, and fills in endpoints, address and ttl. @ca: the file with the servers' CA; "": none. */
int setup_probe(struct session *admin, struct config *values, char *ca, size_t size);

/* The accounts of @user: how many log in with the password on this host, and how many with another one. */
struct setup_logins {
    size_t total, same_password, other_password;
};

struct setup_logins setup_compare_logins(struct blocking *db, const char *user, const char *password_file);

/* Prints how to copy the configuration of the first host. Returns CLI_FAILED. */
int setup_refuse_second_host(struct session *admin);

/* @address as the host in a command line, or "HOST" if it is no plain name or address. Returns @ret. */
const char *setup_format_scp_host(const char *address, char ret[CONFIG_TEXT_MAX + 2]);

/* Does the endpoint @text name this host? Loopback does not count: it may be a tunnel. */
bool setup_is_on_this_host(const char *text);

/* Does it belong to root or to the server's user? Otherwise its owner would get the administrator's login. */
bool setup_socket_is_trusted(const char *path);
