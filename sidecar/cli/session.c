#include "cli/session.h"

#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "cli/config_path.h"
#include "cli/database_error.h"
#include "controller/hook/hook.h"
#include "database/blocking/blocking_request.h"
#include "database/blocking/report_read.h"
#include "util/unreadable.h"
#include "util/utf8.h"

static void *or_exit(void *allocated)
{
    if (!allocated)
        exit(output_fail(CLI_FAILED, "out of memory"));
    return allocated;
}

static void print_unreadable(const char *prefix, const struct unreadable *file)
{
    output_error("%scannot read %s: %s\n%s", prefix, file->path, unreadable_reason(file),
                 unreadable_remedy(file));
}

struct session session_new(const struct cli_options *o)
{
    return (struct session){.options = o,
                            .config = or_exit(calloc(1, sizeof(struct config))),
                            .db = or_exit(blocking_new()),
                            .limit_ns = o->timeout_ns};
}

int session_run(int (*verb)(struct session *), const struct cli_options *o)
{
    return session_run_with(verb, o, NULL);
}

int session_run_with(int (*verb)(struct session *), const struct cli_options *o, const struct config *c)
{
    _cleanup_(session_end) struct session s = session_new(o);
    struct unreadable_list files = {}, *outer_files = unreadable_keep_notes(&files);

    s.is_loaded = c != NULL;
    if (c)
        *s.config = *c;
    int r = verb(&s);

    fflush(stdout);
    if ((r == CLI_OK || r == CLI_NO_LEADER) && blocking_has_failed(s.db))
        r = session_fail(&s, "this result may be wrong, because a statement has failed");
    unreadable_keep_notes(outer_files);
    for (size_t i = 0; i < files.count; i++)
        if (!files.list[i].forbidden)
            print_unreadable("warning: ", &files.list[i]);
    return r;
}

struct session session_beside(struct session *parent)
{
    return (struct session){.options = parent->options,
                            .config = parent->config,
                            .db = or_exit(blocking_new()),
                            .limit_ns = parent->limit_ns,
                            .batch = parent->batch,
                            .batch_count = parent->batch_count,
                            .parent = parent};
}

void session_end(struct session *s)
{
    if (!s->parent)
        free(s->config);
    else if (blocking_has_failed(s->db))
        blocking_keep_error(s->parent->db, blocking_error(s->db));
    blocking_close(s->db);
    explicit_bzero(s, sizeof *s);
}

/* ---------------------------------------------------------------- the configuration */

int session_load_with_errors(struct session *s, bool verify_hooks, struct config_errors *errors)
{
    const struct cli_options *o = s->options;

    if (s->is_loaded)
        return CLI_OK;
    if (o->config_path[0] == '\0') {
        errors->timing_invalid = true;
        config_path_print_missing(NULL, o->takes_all);
        return CLI_USAGE;
    }
    int r = (verify_hooks && !o->has_command ? config_load : config_load_any)(
        o->config_path, verify_hooks ? hook_verify : NULL, s->config, errors);

    if (r == 0)
        advice_set_user(s->config->user);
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

int session_load(struct session *s, bool verify_hooks)
{
    _cleanup_(config_errors_deinit) struct config_errors errors = {};

    return session_load_with_errors(s, verify_hooks, &errors);
}

int session_read_password(struct session *s, const char **ret)
{
    const char *file = s->config->password_file;
    int r = file[0] ? endpoint_password_read(file, s->password) : ENDPOINT_OK;

    *ret = file[0] ? s->password : NULL;
    if (r == ENDPOINT_OK)
        return CLI_OK;
    fprintf(stderr, "%s: password_file: %s %s\n", s->batch ? s->config->file : s->options->config_path, file,
            endpoint_result_text(r));
    return CLI_USAGE;
}

uint64_t session_stop_time_ns(const struct session *s)
{
    return s->config->stop_timeout_ns + (s->config->sync.count > 0 ? LEASE_FLUSH_NS : 0);
}

/* ---------------------------------------------------------------- the connection */

void session_load_sightings(struct session *s)
{
    for (size_t i = 0; i < (s->batch_count ?: 1); i++)
        config_follow(s->batch ? s->batch[i] : s->config, s->db);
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

static int set_login(struct blocking *db)
{
    struct utsname host = {};
    char login[ROWS_TEXT_MAX + 1];

    uname(&host);
    snprintf(login, sizeof login, "%.128s@%s", login_name(), host.nodename);
    utf8_sanitise(login);
    return blocking_set_login(db, login);
}

/*
 * Uses the password that was read last. @only: the one endpoint to try; NULL: all. @errors: see struct
 * blocking_config.
 */
static int log_in(struct session *s, const char *only, uint64_t limit_ns, struct blocking_error *errors)
{
    struct blocking_config all, k;

    config_get_connection(s->config, only, &all);
    k = all;
    for (size_t i = 0; i < k.endpoint_count; i++)
        k.endpoints[i] = all.endpoints[(s->first_endpoint + i) % k.endpoint_count];
    k.password = s->config->password_file[0] ? s->password : NULL;
    k.limit_ns = limit_ns;
    k.prefer_writable = s->use != SESSION_READS;
    k.bulk = s->bulk;
    k.errors = errors;
    int r = blocking_connect(s->db, &k);

    if (r != BLOCKING_OK)
        return r;
    session_load_sightings(s);
    r = s->use == SESSION_WRITES ? set_login(s->db) : BLOCKING_OK;
    if (r != BLOCKING_OK)
        session_abandon(s);
    return r;
}

int session_connect(struct session *s, enum session_use use)
{
    struct blocking_error errors[CONFIG_ENDPOINTS_MAX] = {};
    const char *password;
    int r =
        session_require_reads(s, "an earlier statement has failed") ?: session_read_password(s, &password);

    if (r != CLI_OK)
        return r;
    s->use = use;
    if (log_in(s, NULL, s->limit_ns, errors) == BLOCKING_OK)
        return CLI_OK;
    const struct blocking_error last = blocking_take_error(s->db);

    if (last.result != BLOCKING_UNREACHABLE)
        return database_error_print_login(&last);
    for (size_t i = 0; i < s->config->endpoint_count; i++)
        if (errors[i].error == WORKER_ERROR_OLD_SCHEMA) /* all nodes have the same schema */
            return database_error_print_login(&errors[i]);
    for (size_t i = 0; i < s->config->endpoint_count; i++)
        database_error_print_login(&errors[i]);
    return CLI_UNREACHABLE;
}

/* A password that has just been changed counts. If its file is unusable now, the last one gets a try. */
static bool log_in_quietly(struct session *s, const char *only, uint64_t limit_ns)
{
    char password[sizeof s->password];

    if (s->config->password_file[0] &&
        endpoint_password_read(s->config->password_file, password) == ENDPOINT_OK)
        strcpy(s->password, password);
    explicit_bzero(password, sizeof password);
    return log_in(s, only, limit_ns, NULL) == BLOCKING_OK;
}

bool session_connect_to(struct session *s, const char *endpoint)
{
    s->use = SESSION_READS;
    return log_in_quietly(s, endpoint, s->limit_ns);
}

void session_abandon(struct session *s)
{
    const struct config *c = s->config;
    const char *used =
        blocking_is_connected(s->db) ? blocking_endpoint(s->db) : blocking_error(s->db)->endpoint;

    for (size_t i = 0; i < c->endpoint_count; i++)
        if (strcmp(c->endpoints[i], used) == 0)
            s->first_endpoint = i + 1;
    blocking_disconnect(s->db);
}

bool session_resume(struct session *s, uint64_t connect_ns, uint64_t limit_ns)
{
    if (!blocking_is_connected(s->db) && !log_in_quietly(s, NULL, connect_ns))
        return false;
    blocking_set_timeout(s->db, limit_ns);
    return true;
}

/* ---------------------------------------------------------------- failures */

int session_fail(struct session *s, const char *what)
{
    const struct blocking_error error = blocking_take_error(s->db);
    int code = database_error_print(what, &error);

    s->has_lost_database = code != CLI_FAILED || answer_disconnected(error.error);
    return code;
}

int session_require_current_schema(const struct session *s)
{
    if (blocking_facts(s->db)->schema_age != SCHEMA_AGE_PREVIOUS)
        return CLI_OK;
    return output_fail(CLI_FAILED,
                       "the schema is that of 0.7.0, which is too old for this. Nothing was changed\n"
                       "upgrade it first: {init}");
}

int session_require_reads(struct session *s, const char *what)
{
    return blocking_has_failed(s->db) ? session_fail(s, what) : CLI_OK;
}

int session_require_readable_files(const char *consequence)
{
    bool failed = unreadable_any();
    const struct unreadable_list files = unreadable_take();

    for (size_t i = 0; i < files.count; i++)
        print_unreadable(files.list[i].forbidden ? "warning: " : "", &files.list[i]);
    return failed ? output_fail(CLI_FAILED, "%s", consequence) : CLI_OK;
}

/* ---------------------------------------------------------------- reads that report their failure */

int session_query(struct session *s, const char *what, struct table **ret, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    int r = blocking_vread(s->db, false, ret, format, arguments);

    va_end(arguments);
    return r == BLOCKING_OK ? CLI_OK : session_fail(s, what);
}

int session_read_lease(struct session *s, bool causal, struct lease_row *ret)
{
    bool found = false;

    if (blocking_read_lease(s->db, causal, s->config->name, ret, &found) != BLOCKING_OK)
        return session_fail(s, "cannot read the lease");
    if (found)
        return CLI_OK;
    return output_fail(CLI_NO_LEADER,
                       "there is no lease %s in this database. If you have deleted it, remove its "
                       "configuration. Else run {init}. If galera-lease disable removed "
                       "it, its controller may still run on the host where disable was run: start on that "
                       "host, or stop the controller first",
                       s->config->name);
}

int session_read_members(struct session *s, bool causal, struct member_rows *members)
{
    int r = blocking_read_members(s->db, causal, s->config->name, members);

    return r == BLOCKING_OK ? CLI_OK : session_fail(s, "cannot read the members");
}

int session_refuse_stall(struct session *s, const char *consequence)
{
    const struct config *c = s->config;
    struct lease_row row;
    char text[FRESHNESS_TEXT_SIZE];
    bool found = false;
    int r = blocking_read_lease(s->db, false, c->name, &row, &found);

    if (!found) { /* without a row, the caller's next statement reports that */
        blocking_keep_error(s->db, blocking_error(s->db));
        return CLI_OK;
    }
    /* Assume that a malformed row is held: its holder may still lead by pulses. */
    if (r == BLOCKING_MALFORMED)
        row = (struct lease_row){.state = LEASE_ROW_HELD, .ttl_ms = UINT32_MAX, .holder = "the holder"};
    struct freshness freshness = freshness_read(s->db, c->name, &row, c->timing.ttl_ns / LEASE_NS_PER_MS);

    if (freshness.stale_ms == 0)
        return CLI_OK;
    output_error("%s: %s. %s", blocking_endpoint(s->db),
                 freshness_describe(&freshness, &row, text, sizeof text), consequence);
    blocking_take_error(s->db); /* the stall explains it */
    return CLI_FAILED;
}

int session_require_fresh(struct session *s, const char *consequence)
{
    return session_refuse_stall(s, consequence)
               ?: session_require_reads(s, "cannot tell whether writes are stalled");
}
