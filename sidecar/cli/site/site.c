#include "cli/site/site.h"

#include <string.h>

#include "cli/config_path.h"
#include "cli/setup/setup.h"
#include "database/sql/site_sql.h"
#include "util/advice.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/utf8.h"

#define NO_RUN_DIR "/nonexistent"

static struct site_lease *add_lease(struct site *site)
{
    return *HEAP_ADD(site->leases, site->count) = heap_new(1, sizeof(struct site_lease));
}

void site_deinit(struct site *site)
{
    SITE_FOREACH (lease, site)
        free(lease);
    free(site->leases);
    *site = (struct site){};
    site_speak_of(NULL);
}

void site_speak_of(const struct site_lease *lease)
{
    output_set_lease(lease ? lease->name : NULL);
    if (lease && lease->path[0])
        advice_set_config(lease->path);
    else
        advice_set_lease(lease ? lease->name : "");
    if (lease && lease->config.user[0])
        advice_set_user(lease->config.user);
}

int site_worst_code(const struct site *site)
{
    int code = CLI_OK;

    SITE_FOREACH (lease, site)
        code = lease->code > code && lease->code != CLI_SKIPPED ? lease->code : code;
    return code;
}

json_t *site_result_json(const struct site_lease *lease, json_t *result)
{
    json_t *one = result ?: json_object();

    if (!json_object_get(one, "lease"))
        json_object_set_new(one, "lease", json_string(lease->name));
    json_object_set_new(one, "exit", lease->code == CLI_SKIPPED ? json_null() : json_integer(lease->code));
    return one;
}

int site_print_json(const struct site *site, const json_t *results)
{
    json_t *list = json_array();

    SITE_FOREACH (lease, site)
        json_array_append_new(list,
                              site_result_json(lease, json_incref(json_object_get(results, lease->name))));
    return output_json(stdout, list);
}

/* ---------------------------------------------------------------- from this host's files */

static const struct site_lease *find_group(const struct site *site, const struct site_lease *lease)
{
    SITE_FOREACH (other, site)
        for (size_t i = 0; other->group && i < lease->config.endpoint_count; i++)
            if (config_has_endpoint(&other->config, lease->config.endpoints[i]) &&
                strcmp(other->config.name, lease->config.name) != 0)
                return other->group;
    return lease;
}

static void load_file(struct site *site, const char *path, bool is_quiet, bool is_named)
{
    _cleanup_(config_errors_deinit) struct config_errors errors = {};
    struct site_lease *lease = add_lease(site);
    bool is_valid = config_load_into_zeros(path, NULL, is_named, &lease->config, &errors) == 0;

    /* Such a file lacks command_user. It may belong to one user, whose password nobody else may read. */
    if (!is_valid && config_is_for_run(path)) {
        free(site->leases[--site->count]);
        return;
    }
    snprintf(lease->path, sizeof lease->path, "%s", path);
    if (!advice_lease_of_config(path, lease->name, sizeof lease->name))
        utf8_copy(lease->name, sizeof lease->name, is_valid ? lease->config.name : path);
    lease->group = is_valid ? find_group(site, lease) : NULL;
    lease->code = is_valid ? CLI_OK : CLI_USAGE;
    for (size_t i = 0; !is_quiet && i < errors.count; i++)
        fprintf(stderr, "%s\n", errors.list[i]);
}

int site_load_files(struct session *s, bool is_quiet, struct site *ret)
{
    _cleanup_(globfree) glob_t found = {};

    *ret = (struct site){.session = s};
    if (s->options->config_path[0])
        load_file(ret, s->options->config_path, is_quiet, true);
    else if (fsio_glob(ADVICE_CONFIG_DIR, "*.conf", 0, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++)
            load_file(ret, found.gl_pathv[i], is_quiet, false);
    if (ret->count > 0)
        return CLI_OK;
    config_path_print_missing(s->options->verb, false);
    return CLI_USAGE;
}

/* ---------------------------------------------------------------- the login of a group */

static bool is_due(const struct site_lease *lease, const struct site_lease *group)
{
    return lease->group == group && !lease->is_skipped;
}

/* Prefers a login whose password this user can read, and the sidecars' account to that of commands. */
static int rank_login(const struct config *c)
{
    char password[ENDPOINT_PASSWORD_MAX + 1];
    bool is_usable =
        !c->password_file[0] || endpoint_password_read(c->password_file, password) == ENDPOINT_OK;

    explicit_bzero(password, sizeof password);
    return 2 * is_usable + !c->command_user[0];
}

/* NULL: no lease of the group is due. */
static struct site_lease *choose_opener(const struct site *site, const struct site_lease *group)
{
    struct site_lease *best = NULL;

    SITE_FOREACH (lease, site)
        if (is_due(lease, group) && (!best || (!config_logs_in_alike(&lease->config, &best->config) &&
                                               rank_login(&lease->config) > rank_login(&best->config))))
            best = lease;
    return best;
}

/* ---------------------------------------------------------------- from the database */

/* @login gives the endpoints and the account. */
static struct site_lease *add_from_row(struct site *site, const struct config *login, const struct table *t,
                                       size_t row)
{
    struct site_lease *lease = add_lease(site);
    struct config *c = &lease->config;
    uint64_t ttl_ms = 0;

    config_set_fixed_defaults(c);
    config_copy_login(c, login);
    table_u64(t, row, SITE_TTL_MS, &ttl_ms);
    config_timing_with_ttl(c, max_u64(ttl_ms * LEASE_NS_PER_MS, LEASE_NS_PER_S), &c->timing);
    strcpy(c->name, table_text(t, row, SITE_LEASE));
    strcpy(c->run_dir, NO_RUN_DIR);
    c->driver = table_equals(t, row, SITE_FOR_COMMANDS, "1") ? DRIVER_ONCE : DRIVER_HOOKS;
    strcpy(lease->name, c->name);
    return lease;
}

static int read_leases(struct session *s, const char *member, struct table **ret)
{
    return session_query(s, "cannot read the leases", ret, SITE_LEASES_SQL, member, member, member);
}

static int load_from_database(struct session *s, struct site *ret)
{
    _cleanup_(table_freep) struct table *t = NULL;
    const char *path = s->options->config_path;
    char only[CONFIG_PATH_MAX] = "";

    *ret = (struct site){.session = s};
    if (path[0] && !advice_lease_of_config(path, only, sizeof only))
        return output_fail(CLI_USAGE, "--config has its own login. With another one, give --lease NAME");
    int r = setup_connect(s) ?: session_require_current_schema(s) ?: read_leases(s, "", &t);

    for (size_t i = 0; r == CLI_OK && i < t->rows; i++)
        if (rows_name_ok(table_text(t, i, SITE_LEASE)) &&
            (!only[0] || table_equals(t, i, SITE_LEASE, only))) {
            struct site_lease *lease = add_from_row(ret, s->config, t, i);

            lease->group = ret->leases[0];
        }
    if (r != CLI_OK || ret->count > 0)
        return r;
    return output_fail(CLI_NO_LEADER, "there is no lease%s%s in this database", only[0] ? " " : "", only);
}

int site_load(struct session *s, struct site *ret)
{
    return cli_names_login(s->options) ? load_from_database(s, ret) : site_load_files(s, false, ret);
}

struct search {
    struct site *site;
    const char *member;
    const struct site_lease *searched_group;
};

static struct site_lease *find_lease(const struct site *site, const struct site_lease *group,
                                     const char *name)
{
    SITE_FOREACH (lease, site)
        if (lease->group ? lease->group == group && strcmp(lease->config.name, name) == 0
                         : strcmp(lease->name, name) == 0)
            return lease;
    return NULL;
}

static int search_group(struct session *s, struct site_lease *first, void *context)
{
    _cleanup_(table_freep) struct table *t = NULL;
    struct search *search = context;

    if (search->searched_group == first->group)
        return CLI_OK;
    if (blocking_facts(s->db)->schema_age != SCHEMA_AGE_CURRENT) {
        first->lists_member = true; /* as far as we know */
        return CLI_OK;
    }
    search->searched_group = first->group;
    int r = read_leases(s, search->member, &t);

    for (size_t i = 0; r == CLI_OK && i < t->rows; i++) {
        const char *name = table_text(t, i, SITE_LEASE);
        struct site_lease *lease = find_lease(search->site, first->group, name);
        bool lists = table_equals(t, i, SITE_LISTS, "1");
        bool has_run = table_equals(t, i, SITE_HAS_RUN, "1") && table_equals(t, i, SITE_FOR_COMMANDS, "1");

        if (!lease && (lists || has_run) && rows_name_ok(name) && !s->options->config_path[0]) {
            lease = add_from_row(search->site, &choose_opener(search->site, first->group)->config, t, i);
            lease->group = first->group;
        }
        if (lease) {
            lease->lists_member = lists;
            lease->has_run = has_run;
        }
    }
    return r;
}

int site_add_leases_of(struct site *site, const char *member)
{
    return site_read(site, search_group, &(struct search){site, member});
}

/* ---------------------------------------------------------------- reading */

/* Returns the code for the rest of the group, or CLI_OK if it can be read. */
static int read_one(struct session *s, struct site_lease *lease, site_read_fn read, void *context)
{
    s->config = &lease->config;
    site_speak_of(lease);
    lease->code = read(s, lease, context);
    if (blocking_has_failed(s->db))
        lease->code = session_fail(s, "this result may be wrong, because a statement has failed");
    return s->has_lost_database ? lease->code : CLI_OK;
}

static void read_group(struct site *site, const struct site_lease *group, site_read_fn read, void *context)
{
    struct site_lease *opener = choose_opener(site, group);
    bool has_login = site->session->use == SESSION_ADMIN;

    if (!opener)
        return;
    _cleanup_(session_end) struct session s = session_beside(site->session);

    SITE_FOREACH (lease, site)
        if (is_due(lease, group))
            *HEAP_ADD(s.batch, s.batch_count) = &lease->config;
    s.config = &opener->config;
    site_speak_of(opener);
    output_set_lease(NULL); /* a failure concerns them all */
    if (has_login) {
        SWAP(s.db, site->session->db);
        s.use = SESSION_ADMIN;
        session_load_sightings(&s);
    }
    int shared_code = has_login ? CLI_OK : session_connect(&s, SESSION_READS);

    SITE_FOREACH (lease, site)
        if (is_due(lease, group) && shared_code != CLI_OK)
            lease->code = shared_code;
        else if (is_due(lease, group))
            shared_code = read_one(&s, lease, read, context);
    free(s.batch);
}

int site_read(struct site *site, site_read_fn read, void *context)
{
    SITE_FOREACH (lease, site)
        if (lease->group == lease)
            read_group(site, lease, read, context);
    site_speak_of(NULL);
    return site_worst_code(site);
}
