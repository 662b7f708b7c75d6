#include "cli/setup/dba.h"

#include <string.h>
#include <unistd.h>

#include "cli/config_path.h"
#include "cli/service.h"
#include "cli/setup/admin.h"
#include "cli/setup/setup.h"
#include "cli/sidecar_login.h"
#include "database/schema/survey.h"
#include "database/sql/offer.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"

#define LOOK_LIMIT_NS (3 * LEASE_NS_PER_S)

bool dba_has_prepared(const struct cli_options *o)
{
    return o->user && strcmp(o->user, SETUP_USER) == 0;
}

static int verify_schema_and_lease(struct session *s, const char *lease)
{
    struct blocking *db = s->db;
    struct schema_inventory schema;
    struct lease_row row;
    bool found = false;

    schema_inventory_read(db, &schema);
    bool current =
        schema.known && !schema_age_is_unusable(blocking_facts(db)->schema_age) && schema.missing_count == 0;

    if (current)
        blocking_read_lease(db, true, lease, &row, &found);
    if (answer_closed_by_load(blocking_error(db)->error))
        return session_fail(s, "nothing was changed");
    int r = session_require_reads(s, "cannot tell whether the database is prepared, so nothing was changed");

    if (r != CLI_OK || found)
        return r;
    if (current)
        output_error(
            "the database has no lease %s, and the sidecars' account may not create one. Nothing was "
            "changed. If the lease has another name there, give it with --lease",
            lease);
    else
        output_error(
            "the schema is incomplete or too old for this program, and the sidecars' account may not "
            "change it. Nothing was changed");
    admin_advise_dba(s->options);
    return CLI_FAILED;
}

static int store_password(void *context)
{
    (void)context;
    return service_write_file(SETUP_PASSWORD_FILE,
                              FORMAT(ENDPOINT_PASSWORD_MAX + 2, "%s\n", admin_password()), 0600);
}

/* Another lease may use the file, so it is never replaced. */
static int verify_stored_password(const struct cli_options *o)
{
    char stored[ENDPOINT_PASSWORD_MAX + 1];
    int r = endpoint_password_read(SETUP_PASSWORD_FILE, stored);
    bool same = r == ENDPOINT_OK && strcmp(stored, admin_password()) == 0;

    explicit_bzero(stored, sizeof stored);
    if (same || (r != ENDPOINT_OK && o->dry_run && geteuid() != 0))
        return CLI_OK;
    return output_fail(CLI_FAILED,
                       SETUP_PASSWORD_FILE " %s, so the sidecar could not log in. Nothing was changed\n"
                                           "if no other lease uses that file, remove it",
                       r == ENDPOINT_OK ? "has another password" : endpoint_result_text(r));
}

int dba_plan(struct plan *plan, struct session *s, const char *lease)
{
    const struct cli_options *o = s->options;

    if (o->account_host || o->change_password || o->accept_cluster)
        return output_verb_fail(CLI_USAGE, "enable",
                                "--account-host, --change-password and --accept-cluster need an "
                                "administrator: leave them out with --user " SETUP_USER);
    if (!admin_password()[0])
        return output_verb_fail(CLI_USAGE, "enable",
                                "the account " SETUP_USER " needs a password: give it with --password-file");
    int r = verify_schema_and_lease(s, lease);

    if (r != CLI_OK)
        return r;
    if (fsio_exists(SETUP_PASSWORD_FILE))
        return verify_stored_password(o);
    plan_call(plan, store_password, NULL, "write %s", SETUP_PASSWORD_FILE);
    return CLI_OK;
}

/* ---------------------------------------------------------------- the script for another lease */

static bool is_new_in_current_schema(struct blocking *db, const char *lease)
{
    struct schema_inventory schema;
    struct lease_row row;
    bool found = true;

    schema_inventory_read(db, &schema);
    return schema.known && schema.revision == SCHEMA_REVISION && schema.missing_count == 0 &&
           schema.outdated_count == 0 && blocking_read_lease(db, true, lease, &row, &found) == BLOCKING_OK &&
           !found;
}

/* False: @c cannot log in. */
static bool narrow_by(const struct cli_options *o, const struct config *c, struct schema_plan *plan)
{
    struct blocking_error error;
    _cleanup_(blocking_closep) struct blocking *db = sidecar_login_try(c, NULL, LOOK_LIMIT_NS, &error);

    if (!db || !is_new_in_current_schema(db, plan->lease))
        return db != NULL;
    _cleanup_(table_freep) struct table *offers = blocking_query_or_null(db, OFFER_FIND_COLUMN_SQL);

    if (blocking_has_failed(db))
        return true;
    bool has_account = strcmp(c->user, plan->sidecar.user) == 0 && !o->account_host &&
                       (plan->proof != SCHEMA_PROOF_ALWAYS || c->tls_proof_for[0]);

    plan->scope = has_account ? SCHEMA_SCOPE_LEASE : SCHEMA_SCOPE_LEASE_AND_ACCOUNT;
    plan->has_quick_ttl &= !table_equals(offers, 0, 0, "1");
    return true;
}

void dba_narrow_script(const struct session *s, struct schema_plan *plan)
{
    const struct cli_options *o = s->options;
    const struct config *c = s->config;

    if (o->change_password || o->accept_cluster || (c->file[0] && narrow_by(o, c, plan)))
        return;
    OTHER_LEASE_FOREACH (other, c->file)
        if (other.is_valid && narrow_by(o, &other.config, plan))
            return;
}
