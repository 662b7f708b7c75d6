/* Common setup and error messages for the verbs that use the database. */
#include <errmsg.h>
#include <errno.h>
#include <glob.h>
#include <mysqld_error.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/service.h"
#include "controller/hook/hook.h"
#include "database/blocking/report_read.h"
#include "database/facts/freshness.h"
#include "database/link/remedy.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/strbuf.h"
#include "util/unreadable.h"
#include "util/utf8.h"

const char *session_default_config(void)
{
    static char path[CONFIG_PATH_MAX];
    _cleanup_(globfree) glob_t found = {};

    if (fsio_glob(SERVICE_CONFIG_DIR, "*.conf", 0, &found) != 0 || found.gl_pathc != 1 ||
        strlen(found.gl_pathv[0]) >= sizeof path)
        return "";
    return strcpy(path, found.gl_pathv[0]);
}

/* Like glob(), but a missing directory is an empty one. */
static int find_configs(glob_t *ret)
{
    int r = glob(SERVICE_CONFIG_DIR "*.conf", GLOB_ERR, NULL, ret);

    return r == GLOB_ABORTED && errno == ENOENT ? GLOB_NOMATCH : r;
}

bool session_lease_of_config(const char *path, char ret[CONFIG_PATH_MAX])
{
    return advice_lease_of_config(path, ret, CONFIG_PATH_MAX);
}

bool session_lease_is_new(const struct cli_options *o, char ret_name[CONFIG_PATH_MAX])
{
    return session_lease_of_config(o->config_path, ret_name) && access(o->config_path, F_OK) < 0 &&
           errno == ENOENT;
}

void session_print_no_config(const char *verb)
{
    _cleanup_(globfree) glob_t found = {};
    char names[768] = "", name[CONFIG_PATH_MAX];
    int r = find_configs(&found);

    if (r == GLOB_NOMATCH) {
        output_message(verb, "no lease is set up in " SERVICE_CONFIG_DIR "\n"
                             "give --config FILE, or see how to set one up: galera-lease enable --help");
        return;
    }
    for (size_t i = 0; r == 0 && i < found.gl_pathc; i++)
        if (session_lease_of_config(found.gl_pathv[i], name))
            strbuf_append_item(names, sizeof names, name);
    output_message(verb, "which lease? give --config FILE or --lease NAME. %s%s",
                   r == 0 ? "This host has: " : SERVICE_CONFIG_DIR " cannot be read", names);
}

int session_load_config_with_errors(const struct cli_options *o, bool verify_hooks, struct config *ret,
                                    struct config_errors *errors)
{
    if (o->config_path[0] == '\0') {
        errors->timing_invalid = true;
        session_print_no_config(NULL);
        return CLI_USAGE;
    }
    int r = (verify_hooks && !o->has_command ? config_load : config_load_any)(
        o->config_path, verify_hooks ? hook_verify : NULL, ret, errors);

    if (r == 0)
        advice_set_user(ret->user);
    for (size_t i = 0; i < errors->count; i++)
        fprintf(stderr, "%s\n", errors->list[i]);
    for (size_t i = 0; verify_hooks && i < errors->nonfatal_count; i++)
        fprintf(stderr, "%s\n", errors->nonfatal[i]);
    for (size_t i = 0; verify_hooks && r == 0 && errors->nonfatal_count == 0 && i < errors->warning_count;
         i++)
        fprintf(stderr, "%s\n", errors->warnings[i]);
    if (r != 0 && config_is_for_run(o->config_path) && !o->has_command)
        output_error("without a controller, this file serves only for: {run} -- COMMAND");
    return r == 0 ? CLI_OK : CLI_USAGE;
}

int session_load_config(const struct cli_options *o, bool verify_hooks, struct config *ret)
{
    static struct config_errors errors;

    return session_load_config_with_errors(o, verify_hooks, ret, &errors);
}

static void print_unreadable(const char *prefix, const struct unreadable *file)
{
    output_error("%scannot read %s: %s\n%s", prefix, file->path, unreadable_reason(file),
                 unreadable_remedy(file));
}

int session_require_readable_files(const char *consequence)
{
    bool failed = unreadable_any();
    const struct unreadable_list files = unreadable_take();

    for (size_t i = 0; i < files.count; i++)
        print_unreadable(files.list[i].forbidden ? "warning: " : "", &files.list[i]);
    return failed ? output_fail(CLI_FAILED, "%s", consequence) : CLI_OK;
}

void session_warn_of_unreadable_files(void)
{
    const struct unreadable_list files = unreadable_take();

    for (size_t i = 0; i < files.count; i++)
        if (!files.list[i].forbidden)
            print_unreadable("warning: ", &files.list[i]);
}

uint64_t session_stop_time_ns(const struct config *c)
{
    return c->stop_timeout_ns + (c->sync.count > 0 ? LEASE_FLUSH_NS : 0);
}

int session_read_password(const struct cli_options *o, const struct config *c, const char **ret)
{
    static char password[ENDPOINT_PASSWORD_MAX + 1];
    int r = c->password_file[0] ? endpoint_password_read(c->password_file, password) : ENDPOINT_OK;

    *ret = c->password_file[0] ? password : NULL;
    if (r == ENDPOINT_OK)
        return CLI_OK;
    fprintf(stderr, "%s: password_file: %s %s\n", o->config_path, c->password_file, endpoint_result_text(r));
    return CLI_USAGE;
}

/* @only_index: the one endpoint to try; NULL: all. */
static int open_database(const struct cli_options *o, const struct config *c, bool writes,
                         const size_t *only_index, struct blocking **ret)
{
    static struct blocking_error errors[CONFIG_ENDPOINTS_MAX];
    struct blocking_config k;
    struct blocking_error error = {};

    config_get_connection(c, only_index ? c->endpoints[*only_index] : NULL, &k);
    k.limit_ns = o->timeout_ns;
    k.prefer_writable = writes;
    k.bulk = o->bulk;
    k.errors = errors;
    if (session_read_password(o, c, &k.password) != CLI_OK)
        return CLI_USAGE;
    int r = blocking_open(&k, ret, &error);

    if (r == 0)
        blocking_keep_sightings(*ret, c->run_dir, lease_timing_heartbeat_ns(&c->timing),
                                lease_timing_slowest_renew_ns(&c->timing));
    if (only_index)
        return r == 0 ? CLI_OK : CLI_UNREACHABLE;
    if (r != BLOCKING_UNREACHABLE)
        return r == 0 ? CLI_OK : session_print_connect_error(r, &error);
    for (size_t i = 0; i < c->endpoint_count; i++)
        if (errors[i].error == WORKER_ERROR_OLD_SCHEMA) /* all nodes have the same schema */
            return session_print_connect_error(BLOCKING_FAILED, &errors[i]);
    for (size_t i = 0; i < c->endpoint_count; i++)
        session_print_connect_error(r, &errors[i]);
    return CLI_UNREACHABLE;
}

int session_open_current(const struct cli_options *o, const struct config *c, struct blocking **ret)
{
    return open_database(o, c, true, NULL, ret);
}

/* The person behind sudo or su. */
static const char *login_name(void)
{
    const char *name = getenv("SUDO_USER") ?: getlogin();

    if (name && name[0])
        return name;
    const struct passwd *user = getpwuid(getuid());

    return user ? user->pw_name : "unknown";
}

int session_open(const struct cli_options *o, const struct config *c, bool writes, struct blocking **ret)
{
    struct blocking_error error = {};
    struct utsname host = {};
    char login[ROWS_TEXT_MAX + 1];
    int r = open_database(o, c, writes, NULL, ret);

    if (r != CLI_OK || !writes)
        return r;
    uname(&host);
    snprintf(login, sizeof login, "%.128s@%s", login_name(), host.nodename);
    utf8_sanitise(login);
    r = blocking_set_login(*ret, login, &error);
    if (r == BLOCKING_OK)
        return CLI_OK;
    *ret = blocking_close(*ret);
    return session_print_connect_error(r, &error);
}

/* Moves the used endpoint to the end. If it is silent, trying it first would waste time again. */
static void move_endpoint_last(struct config *c, const char *used)
{
    for (size_t i = 0; i + 1 < c->endpoint_count; i++) {
        if (strcmp(c->endpoints[i], used) == 0) {
            char next[CONFIG_TEXT_MAX];

            memcpy(next, c->endpoints[i + 1], sizeof(next));
            memcpy(c->endpoints[i + 1], c->endpoints[i], sizeof(next));
            memcpy(c->endpoints[i], next, sizeof(next));
        }
    }
}

int session_reopen(const struct cli_options *o, struct config *c, bool writes, const char *used,
                   struct blocking **db)
{
    *db = blocking_close(*db);
    move_endpoint_last(c, used);
    return session_open(o, c, writes, db);
}

int session_open_endpoint(const struct cli_options *o, const struct config *c, size_t index,
                          struct blocking **ret)
{
    return open_database(o, c, false, &index, ret);
}

int session_require_reads(struct blocking *db, const char *what)
{
    struct blocking_error error;
    int r = blocking_take_failed_read(db, &error);

    return r == BLOCKING_OK ? CLI_OK : session_print_error(what, r, &error);
}

int session_require_fresh(struct blocking *db, const struct config *c, const char *consequence)
{
    struct blocking_error error = {};
    struct lease_row row;
    char text[FRESHNESS_TEXT_SIZE];
    bool found = false;
    int r = blocking_read_lease(db, false, c->name, &row, &found, &error);

    if (!found) /* without a row, the caller's next statement reports that */
        return r == BLOCKING_OK ? CLI_OK
                                : session_print_error("cannot tell whether writes are stalled", r, &error);
    /* Assume that a malformed row is held: its holder may still lead by pulses. */
    if (r == BLOCKING_MALFORMED)
        row = (struct lease_row){.state = LEASE_ROW_HELD, .ttl_ms = UINT32_MAX, .holder = "the holder"};
    struct freshness freshness = freshness_read(db, c->name, &row, c->timing.ttl_ns / LEASE_NS_PER_MS);

    if (freshness.stale_ms == 0)
        return session_require_reads(db, "cannot tell whether writes are stalled");
    return output_fail(CLI_FAILED, "%s: %s. %s", blocking_endpoint(db),
                       freshness_describe(&freshness, &row, text, sizeof text), consequence);
}

int session_read_lease(struct blocking *db, bool causal, const char *lease, struct lease_row *ret)
{
    struct blocking_error error = {};
    bool found = false;
    int r = blocking_read_lease(db, causal, lease, ret, &found, &error);

    if (r != 0)
        return session_print_error("cannot read the lease", r, &error);
    if (found)
        return CLI_OK;
    return output_fail(CLI_NO_LEADER,
                       "there is no lease %s in this database: run {init}. If galera-lease disable removed "
                       "it, its controller may still run on the host where disable was run: start on that "
                       "host, or stop the controller first",
                       lease);
}

int session_open_and_read_lease(const struct cli_options *o, const struct config *c, bool writes, bool causal,
                                struct blocking **ret_db, struct lease_row *ret_row)
{
    int r = session_open(o, c, writes, ret_db);

    return r == CLI_OK ? session_read_lease(*ret_db, causal, c->name, ret_row) : r;
}

int session_read_members(struct blocking *db, bool causal, const char *lease, struct rows_member **ret,
                         size_t *ret_count)
{
    struct blocking_error error = {};
    int r = blocking_read_members(db, causal, lease, ret, ret_count, &error);

    return r == BLOCKING_OK ? CLI_OK : session_print_error("cannot read the members", r, &error);
}

int session_query(struct blocking *db, const char *what, struct table **ret, const char *format, ...)
{
    struct blocking_error error = {};
    char sql[1024];
    va_list arguments;

    va_start(arguments, format);
    bool fits = vsnprintf(sql, sizeof sql, format, arguments) < (int)sizeof sql;

    va_end(arguments);
    int r = fits ? blocking_query(db, false, sql, ret, &error) : -E2BIG;

    return r == BLOCKING_OK ? CLI_OK : session_print_error(what, r, &error);
}

static const char *result_text(int result)
{
    switch (result) {
    case BLOCKING_TIMEOUT: return "the time limit passed";
    case BLOCKING_MALFORMED: return "the answer is invalid: was the data edited by hand?";
    default: return "no answer";
    }
}

static const char *schema_hint(const struct blocking_error *e)
{
    switch (e->error) {
    case ER_BAD_DB_ERROR:
    case ER_TABLEACCESS_DENIED_ERROR:
    case ER_NO_SUCH_TABLE:
        return advise("there is no schema galera_lease here ({init} creates it), one of its tables is "
                      "missing, or this account may not see it (it needs SELECT on galera_lease.*): ");
    default: return "";
    }
}

/* Our procedures end some refusals with a query, for a user of SQL. NULL: @e has none. */
static const char *find_advised_query(const struct blocking_error *e)
{
    return e->error == ER_SIGNAL_EXCEPTION ? strstr(e->text, "; SELECT ") : NULL;
}

/* What the user should do about @e, or NULL if we have no advice. */
static const char *remedy_for_verb(const struct blocking_error *e)
{
    const char *query = find_advised_query(e);

    if (query)
        return advise(strstr(query, ".controllers") ? "{list} shows the members" : "run {check}");
    /* An account with few privileges gets this error for a missing procedure, too. */
    if (e->error == ER_PROCACCESS_DENIED_ERROR)
        return advise(
            "use an account with EXECUTE on galera_lease.*. A sidecars' account acts only on its own leases. "
            "If the account should be able to do this, its rows or the schema are incomplete: "
            "run {init} on that node");
    /* A verb prints this for each endpoint, and "can't connect" explains itself. */
    if (e->error == CR_CONNECTION_ERROR || e->error == CR_CONN_HOST_ERROR)
        return NULL;
    return remedy_at(e->stage, e->error);
}

int session_print_error(const char *what, int result, const struct blocking_error *e)
{
    if (result < 0)
        return output_fail(CLI_FAILED, "%s: %s", what, strerror(-result));
    const char *query = find_advised_query(e), *remedy = remedy_for_verb(e);

    output_error(
        "%s: %s%s%s%.*s%s", what, e->endpoint, e->endpoint[0] ? ": " : "", schema_hint(e),
        query ? (int)(query - e->text) : WORKER_TEXT_MAX, e->text[0] ? e->text : result_text(result),
        e->non_primary
            ? " (this node has no quorum, so it cannot tell who leads: a controller may run on another host)"
            : "");
    if (remedy)
        problem_print_remedy(stderr, "%s", remedy);
    if (result == BLOCKING_TIMEOUT)
        return CLI_TIMEOUT;
    return result == BLOCKING_UNREACHABLE || e->non_primary ? CLI_UNREACHABLE : CLI_FAILED;
}

/* Client error codes (CR_*) mean that no server answered. */
int session_print_connect_error(int result, const struct blocking_error *e)
{
    bool silent = e->error == 0 || (e->error >= CR_MIN_ERROR && e->error <= CR_MAX_ERROR);

    return session_print_error(silent ? "cannot reach the database" : "cannot use the database", result, e);
}

struct blocking *session_try_login(const struct config *c, const char *endpoint, uint64_t limit_ns,
                                   struct blocking_error *ret_error)
{
    static char password[ENDPOINT_PASSWORD_MAX + 1]; /* the connection keeps this pointer */
    struct blocking *db = NULL;
    struct blocking_config k;

    if (c->password_file[0] && endpoint_password_read(c->password_file, password) != ENDPOINT_OK)
        return NULL;
    config_get_connection(c, endpoint, &k);
    k.password = c->password_file[0] ? password : NULL;
    k.limit_ns = limit_ns;
    k.require_lease_support = false;
    k.lease = k.run_dir = NULL;
    return blocking_open(&k, &db, ret_error) == BLOCKING_OK ? db : NULL;
}
