/* delete: an administrator removes a lease that nothing uses from the database (R42). */
#include <inttypes.h>
#include <string.h>

#include "cli/config_path.h"
#include "cli/setup/admin.h"
#include "cli/setup/setup.h"
#include "cli/terminal.h"
#include "database/blocking/blocking_request.h"
#include "database/sql/site_sql.h"
#include "util/format.h"
#include "util/heap.h"

/* The configuration may be gone already. A server that the flags name comes before its endpoints. */
static int log_in(struct session *s)
{
    const struct cli_options *o = s->options;
    char name[CONFIG_PATH_MAX];
    bool needs_no_file =
        config_path_is_of_new_lease(o, name) ||
        (o->given->endpoint_count > 0 && advice_lease_of_config(o->config_path, name, sizeof name));
    int r = needs_no_file ? setup_connect(s) : session_load(s, false) ?: admin_connect(s);

    if (needs_no_file)
        snprintf(s->config->name, sizeof s->config->name, "%.*s", LEASE_NAME_MAX, name);
    return r ?: session_require_current_schema(s);
}

static int verify_unused(struct session *s)
{
    struct lease_row row;
    bool found = false;

    if (blocking_read_lease(s->db, true, s->config->name, &row, &found) != BLOCKING_OK && !found)
        return session_fail(s, "cannot read the lease, so nothing was changed");
    if (!found)
        return output_fail(CLI_NO_LEADER, "there is no lease %s in this database", s->config->name);
    return blocking_write(s->db, REQUIRE_UNUSED_SQL, s->config->name) == BLOCKING_OK
               ? CLI_OK
               : session_fail(s, "nothing was changed");
}

static int confirm(struct session *s)
{
    const struct cli_options *o = s->options;

    if (o->yes)
        return CLI_OK;
    if (!terminal_may_ask(o))
        return output_verb_fail(CLI_USAGE, "delete",
                                "there is no terminal to ask: give --yes. Nothing was changed");
    fprintf(stderr,
            "This deletes the lease %s from the database, with its history, its runs and its stored files.\n",
            s->config->name);
    if (!terminal_confirm("Delete it?"))
        return output_verb_fail(CLI_FAILED, "delete", "not confirmed. Nothing was changed");
    blocking_set_timeout(s->db, s->limit_ns);
    return CLI_OK;
}

/* An administrator who may not read the accounts gets none. */
static char *find_own_accounts(struct session *s)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(s->db, OWN_ACCOUNT_SQL, s->config->name);
    char *accounts = NULL;

    for (size_t i = 0; t && i < t->rows; i++)
        heap_append_item(&accounts, table_text(t, i, 0));
    return accounts;
}

int verb_delete(struct session *s)
{
    const char *name = s->config->name;
    uint64_t epoch = 0;

    if (!s->options->config_path[0])
        return output_verb_fail(CLI_USAGE, "delete", "give --lease NAME");
    int r = log_in(s) ?: verify_unused(s) ?: confirm(s);

    if (r != CLI_OK)
        return r;
    _cleanup_(freep) char *accounts = find_own_accounts(s);

    if (blocking_call(s->db, &epoch, DELETE_LEASE_SQL, name) != BLOCKING_OK)
        return session_fail(s, "the lease is not deleted, or only in part. Repeat this");
    if (s->options->json)
        return output_json(
            stdout, json_pack("{s:s, s:b, s:I}", "lease", name, "done", true, "epoch", (json_int_t)epoch));
    printf("The lease %s is deleted. A later one with that name continues above epoch %" PRIu64 ".\n"
           "No host was changed. On each, remove what remains of it:\n"
           "    rm -rf " ADVICE_CONFIG_DIR "%s.{conf,key,run-password} /var/lib/galera-lease/%s{,.left}\n",
           name, epoch, name, name);
    if (accounts)
        printf("Its account serves no lease now. Drop it, in SQL:\n    DROP USER %s;\n", accounts);
    return CLI_OK;
}
