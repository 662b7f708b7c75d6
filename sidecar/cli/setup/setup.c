#include "cli/setup/setup.h"

#include <ctype.h>
#include <errmsg.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "cli/arguments.h"
#include "cli/print_config.h"
#include "cli/service.h"
#include "cli/setup/ca_file.h"
#include "cli/setup/config_edit.h"
#include "cli/setup/dba.h"
#include "cli/setup/enable_room.h"
#include "cli/setup/unreached.h"
#include "cli/sidecar_login.h"
#include "controller/hook/pid_directory.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/wait.h"

#define TEXT_MAX         131072
#define PROBE_TIMEOUT_NS (5 * LEASE_NS_PER_S)
#define LOGIN_TRIES      25
#define LOGIN_PAUSE_NS   (200 * NS_PER_MS)
#define INIT_TIMEOUT_NS  (60 * LEASE_NS_PER_S)

/* The program of @command: its first word, or the second if that is a path, as in "python3 /opt/app.py". */
static void extract_program(const char *command, char *buf, size_t size)
{
    size_t length = strcspn(command, " ");

    if (command[length] == ' ' && command[length + 1] == '/') {
        command += length + 1;
        length = strcspn(command, " ");
    }
    snprintf(buf, size, "%.*s", (int)length, command);
}

void setup_derive_lease_name(const struct cli_options *o, char *buf, size_t size)
{
    const char *units = o->given->controller_unit[0] ? o->given->controller_unit : o->given->track_unit;
    const char *command = o->given->controller_command;
    char program[CONFIG_TEXT_MAX];

    if (!command[0])
        snprintf(program, sizeof program, "%.*s", (int)strcspn(units, " "), units);
    else
        extract_program(command, program, sizeof program);
    const char *slash = strrchr(program, '/');

    snprintf(buf, size, "%s", slash ? slash + 1 : program);
    char *suffix = command[0] ? NULL : strrchr(buf, '.');

    if (suffix)
        *suffix = '\0';
    for (char *c = buf; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("._-", *c))
            *c = '-';
}

const char *setup_subject(const struct config *c)
{
    return config_driver(c)->words->subject;
}

static void print_flags(const char *name, const struct config_list *list)
{
    for (size_t i = 0; list && i < list->count; i++) {
        char text[5 * CONFIG_TEXT_MAX] = "";

        arguments_append_flag(text, sizeof text, name, list->text[i]);
        fputs(text, stderr);
    }
}

void setup_print_command(const struct cli_options *o, const struct config_list *paths,
                         const struct config_list *excludes)
{
    fprintf(stderr, "galera-lease enable%s", o->other_flags);
    print_flags("sync", paths);
    print_flags("sync-exclude", excludes);
    fputc('\n', stderr);
}

/* Takes NAME from /etc/galera-lease/NAME.conf. False: it is no valid lease name. */
static bool name_from_path(const struct cli_options *o, char *buf, size_t size)
{
    snprintf(buf, size, "%s", strrchr(o->config_path, '/') + 1);
    char *end = strrchr(buf, '.');

    if (end)
        *end = '\0';
    return parse_name_valid(buf);
}

/*
 * The password meets the server's rules: upper and lower case, digits, and a special character. A package
 * purge recognises it by this form.
 */
static int make_password(void *context)
{
    struct first_host *f = context;
    uint8_t bytes[16];
    char text[2 * sizeof bytes + 8] = "Gl-";

    if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes)
        return output_fail(CLI_FAILED, "no random bytes for a password: %s", strerror(errno));
    format_hex(bytes, sizeof bytes, text + strlen(text));
    strcat(text, "\n");
    f->made_password = true;
    return service_write_file(f->values.password_file, text, 0600);
}

static bool format_config_or_fail(const struct config *s, const char *path, char ret[TEXT_MAX])
{
    bool fits = setup_format_config(s, ret, TEXT_MAX);

    if (!fits)
        output_error("%s would be too long", path);
    return fits;
}

static int write_config(const struct config *s, const char *path)
{
    char text[TEXT_MAX];

    return format_config_or_fail(s, path, text) ? service_write_file(path, text, 0644) : CLI_FAILED;
}

/* Connects as the sidecar would. Retries, because the changes of init may not have reached this node yet. */
static int open_node(const struct blocking_config *k, struct blocking **ret, struct blocking_error *error)
{
    int r;

    for (unsigned tries = 0; (r = blocking_open(k, ret, error)) != BLOCKING_OK && tries < LOGIN_TRIES;
         tries++) {
        if (error->error >= CR_MIN_ERROR) /* a connection error */
            break;
        wait_pause(LOGIN_PAUSE_NS);
    }
    return r;
}

bool setup_probe_node(const struct config *c, const char *text, const char *cluster,
                      struct blocking_error *ret_error)
{
    _cleanup_(sidecar_login_deinit) struct sidecar_login login = {};
    _cleanup_(blocking_closep) struct blocking *db = NULL;

    *ret_error =
        (struct blocking_error){.error = WORKER_ERROR_PASSWORD_FILE, .text = "password_file is unusable"};
    if (!sidecar_login_init(&login, c, text, PROBE_TIMEOUT_NS) ||
        open_node(&login.connection, &db, ret_error) != BLOCKING_OK)
        return false;
    *ret_error =
        (struct blocking_error){.error = WORKER_ERROR_OTHER_CLUSTER, .text = "it is in another cluster"};
    return strcmp(blocking_facts(db)->cluster, cluster) == 0;
}

static void print_left_out(struct first_host *f, const char *endpoint, const struct blocking_error *error)
{
    struct problem cause;

    if (unreached_explain(f->admin, endpoint, error, &cause)) {
        problem_print(stdout, "%s is left out: %s\n%s", endpoint, cause.text, cause.remedy);
        return;
    }
    printf("%s is left out: %s\n", endpoint, error->text);
    f->has_tls_failure |= error->error == CR_SSL_CONNECTION_ERROR;
}

static int keep_usable_nodes(struct first_host *f, const struct config *config)
{
    struct config *s = &f->values;
    struct blocking_error error;
    size_t count = 0;

    for (size_t i = 0; i < s->endpoint_count; i++)
        if (starts_with(s->endpoints[i], "unix:") ||
            setup_probe_node(config, s->endpoints[i], f->cluster, &error))
            memmove(s->endpoints[count++], s->endpoints[i], sizeof s->endpoints[0]);
        else
            print_left_out(f, s->endpoints[i], &error);
    f->has_left_out = count < s->endpoint_count;
    s->endpoint_count = count;
    s->own_node_first = count > 1;
    if (count == 0)
        return output_fail(CLI_UNREACHABLE, "no node of the cluster is left");
    if (count == 1 && starts_with(s->endpoints[0], "unix:") && !f->admin->options->given->tls_ca[0]) {
        s->tls_ca[0] = s->tls_fingerprint[0] = s->tls_proof_for[0] = '\0';
        s->tls_by_password = false;
    }
    return CLI_OK;
}

static void warn_about_missing_nodes(const struct first_host *f)
{
    const struct config *s = &f->values, *c = f->admin->config;
    struct problem closed;

    if (f->has_left_out)
        printf("To add a node that is left out, list it in endpoints in %s, %s.%s%s Then repeat this "
               "command.\n",
               f->admin->options->config_path,
               f->has_tls_failure ? "by the name or address in its certificate" : "once it can be reached",
               s->endpoint_count == 1 ? " Set own_node_first = true." : "",
               s->tls_ca[0] || s->tls_by_password || !s->tls ? "" : " Set tls_ca or tls_by_password.");
    else if (s->endpoint_count == 1 && !s->command_user[0])
        printf(
            "Each host uses its own database server only: when that server is stopped, %s moves to another "
            "host. A long schema change %s it.%s\n",
            setup_subject(c), config_driver(c)->words->stops,
            f->lacks_tls ? " To avoid this, use TLS between the hosts (--tls-ca FILE)." : "");
    /* With a loopback address in bind_address, a node announces no address. So no probe has failed. */
    if (unreached_is_closed(f->admin, &closed))
        problem_print(stdout, "Note: no other host can use the server at %s: it %s\n%s",
                      blocking_endpoint(f->admin->db), closed.text, closed.remedy);
}

/* Checks whether init failed because another host, enabled at the same time, has made the account first. */
static int handle_init_failure(const struct first_host *f)
{
    blocking_set_timeout(f->admin->db, PROBE_TIMEOUT_NS);
    struct setup_logins logins = setup_compare_logins(f->admin->db, f->values.user, f->values.password_file);

    if (session_require_reads(f->admin, "cannot read the sidecars' accounts") != CLI_OK ||
        logins.other_password == 0)
        return CLI_FAILED; /* init has printed the reason */
    if (f->made_password && logins.same_password == 0)
        unlink(f->values.password_file);
    return setup_refuse_second_host(f->admin);
}

/* Runs init unless a DBA has done its work. Then finds the nodes that the sidecar can use. */
static int prepare_database(void *context)
{
    struct first_host *f = context;
    struct cli_options init = *f->admin->options;

    /* Use a temporary name, so that the service and verbs without --lease do not find the file yet. */
    if (snprintf(init.config_path, sizeof init.config_path, "%s.new", f->admin->options->config_path) >=
        (int)sizeof init.config_path)
        return CLI_USAGE;
    if (!init.timeout_given)
        init.timeout_ns = INIT_TIMEOUT_NS;
    f->values.own_node_first = false; /* init uses the first endpoint, and only that one is known to work */
    int r = write_config(&f->values, init.config_path);

    if (r == CLI_OK && !dba_has_prepared(&init))
        r = session_run(verb_init_previewed, &init);
    if (r == CLI_FAILED)
        r = handle_init_failure(f);
    if (r == CLI_OK)
        r = keep_usable_nodes(f, f->admin->config);
    unlink(init.config_path);
    return r;
}

static int install_config(void *context)
{
    struct first_host *f = context;
    int r = write_config(&f->values, f->admin->options->config_path);

    warn_about_missing_nodes(f);
    return r == CLI_OK ? service_load_config(f->admin, true) : r;
}

/* Loads the configuration from @text. The rest of the plan needs it, but the file is not written yet. */
static int load_planned_config(const struct first_host *f, const char *text)
{
    _cleanup_(config_errors_deinit) struct config_errors errors = {};
    int r = config_edit_load(text, f->admin->options->config_path, f->admin->config, &errors);

    if (r < 0)
        return output_fail(CLI_FAILED, "cannot check the configuration: %s", strerror(-r));
    for (size_t i = 0; i < errors.count; i++)
        fprintf(stderr, "%s\n", errors.list[i]);
    return r == 0 ? CLI_OK : CLI_USAGE;
}

static int plan_password(struct plan *plan, struct first_host *f)
{
    if (dba_has_prepared(f->admin->options))
        return dba_plan(plan, f->admin, f->name);
    if (!fsio_exists(f->values.password_file))
        plan_call(plan, make_password, f, "write %s", f->values.password_file);
    return CLI_OK;
}

static int plan_database_and_config(struct plan *plan, struct first_host *f)
{
    const struct cli_options *o = f->admin->options;
    char text[TEXT_MAX];

    if (!format_config_or_fail(&f->values, o->config_path, text))
        return CLI_FAILED;
    if (dba_has_prepared(o))
        plan_call_quietly(plan, prepare_database, f);
    else
        plan_init_schema(plan, prepare_database, f);
    if (o->dry_run)
        plan_call(plan, install_config, f, "write %s:\n%.*s", o->config_path, (int)strlen(text) - 1, text);
    else
        plan_call(plan, install_config, f, "write %s", o->config_path);
    plan_set_progress(plan, "writing configuration files");
    int r = load_planned_config(f, text);

    if (r == CLI_OK && !f->values.command_user[0])
        r = enable_room_verify(f->admin);
    return r != CLI_OK || dba_has_prepared(o) ? r : verb_init_preview(f->admin);
}

/* A user who may run commands must not get the password of all leases. MySQL allows a name of 32 characters.
 */
static void choose_login(struct config *s)
{
    strcpy(s->user, SETUP_USER);
    strcpy(s->password_file, SETUP_PASSWORD_FILE);
    if (!s->command_user[0])
        return;
    if (strlen(s->name) <= 16)
        format_text(s->user, sizeof s->user, "run_%s", s->name);
    else
        format_text(s->user, sizeof s->user, "run_%.8s_%08" PRIx32, s->name,
                    (uint32_t)hash_bytes(HASH_INIT, s->name, strlen(s->name)));
    format_text(s->password_file, sizeof s->password_file,
                SERVICE_CONFIG_DIR "%s" ENDPOINT_COMMAND_PASSWORD_SUFFIX, s->name);
}

int setup_plan(struct plan *plan, struct first_host *f, const struct units *units)
{
    const struct cli_options *o = f->admin->options;
    struct config *s = &f->values;
    char ca[CONFIG_PATH_MAX] = "";

    if (!name_from_path(o, f->name, sizeof f->name))
        return output_fail(CLI_USAGE, "\"%s\" is not a valid lease name: give one with --lease NAME",
                           f->name);
    *s = *o->given;
    strcpy(s->name, f->name);
    choose_login(s);
    if (s->controller_unit[0])
        strcpy(s->controller_unit, units->names);
    pid_directory_choose_owner(s->scripts.pid_file, s->scripts.run_as, s->scripts.pid_dir_owner,
                               sizeof s->scripts.pid_dir_owner);
    int r = setup_probe(f->admin, s, ca, sizeof ca);

    if (r == CLI_OK)
        r = plan_password(plan, f);
    if (r != CLI_OK)
        return r;
    if (!s->tls_fingerprint[0] && ca_file_is_generated(ca))
        return output_fail(
            CLI_FAILED,
            "the server has generated its own certificates (%s), and they name no host. Nothing was changed\n"
            "give each node a certificate for its address. If all nodes have the same one, you can "
            "add --tls-fingerprint HASH instead. In that directory, this shows "
            "it:\n" ENDPOINT_FINGERPRINT_COMMAND,
            ca);
    f->lacks_tls = s->tls && !ca[0] && !s->tls_by_password;
    strcpy(f->cluster, blocking_facts(f->admin->db)->cluster);
    if (s->tls_ca[0] || (ca[0] && s->endpoint_count > 1 && s->tls))
        r = ca_file_plan(plan, SERVICE_CONFIG_DIR, f->name, ca, s->tls_ca);
    else
        s->tls_fingerprint[0] = '\0'; /* it needs tls_ca */
    s->own_node_first = s->endpoint_count > 1;
    return r == CLI_OK ? plan_database_and_config(plan, f) : CLI_FAILED;
}

bool setup_format_config(const struct config *values, char *buf, size_t size)
{
    _cleanup_(fclosep) FILE *f = fmemopen(buf, size, "w");

    if (!f)
        return false;
    fprintf(f, "# Written by galera-lease enable. The same file serves every host. All options: "
               "galera-lease.conf(5)\n");
    OPTION_FOREACH (o) {
        if (config_edit_is_default(values, o) && o != option_find("ttl"))
            continue;
        print_config_option(f, values, o);
        fputs(o == option_find("experimental_pxc") ? " # " DIALECT_PXC_LABEL "\n" : "\n", f);
    }
    return fflush(f) == 0;
}
