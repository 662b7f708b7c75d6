#include "database/link/schema_age.h"

#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"

#define REPEAT_NS (60 * LEASE_NS_PER_S)

/* A lease table gets this column when init begins to remove its triggers. */
#define PLAIN_COLUMN_SQL "SELECT claimed_nonce FROM galera_lease.lease WHERE FALSE"
#define REVISION_SQL                                                                                         \
    "SELECT revision, (" PLAIN_COLUMN_SQL ") FROM galera_lease.schema_code WHERE object = 'SCHEMA'"

/*
 * init drops this trigger last. information_schema hides triggers from the sidecars' account, and
 * list_objects is too slow for each login. But this statement is denied only if the trigger exists.
 */
#define TRIGGER_SQL "SHOW CREATE TRIGGER galera_lease.lease_moves_epoch"

/* Returns the error, or 0. It waits for no lock, because logins must be quick also beside DDL. */
static unsigned query(struct link *link, const char *sql, struct worker_result *result, uint64_t *ret_number)
{
    _cleanup_(table_freep) struct table *table = NULL;

    link_ignore_error(result);
    link_run_auxiliary(link, FORMAT(256, "%s%s", link_dialect(link)->no_wait_prefix, sql), result, &table);
    if (ret_number)
        table_u64(table, 0, 0, ret_number);
    return result->error;
}

/* With SCHEMA_AGE_UNKNOWN, @result has the error, if there was one. */
static enum schema_age read_age(struct link *link, struct worker_result *result, uint64_t *ret_revision)
{
    unsigned error = query(link, REVISION_SQL, result, ret_revision);

    if (answer_absent(error) && error != ER_BAD_FIELD_ERROR) /* the first release has no schema_code */
        error = query(link, PLAIN_COLUMN_SQL, result, NULL);
    if (error == ER_BAD_FIELD_ERROR)
        return SCHEMA_AGE_TRIGGERS;
    if (*ret_revision == 0)
        return SCHEMA_AGE_UNKNOWN;
    if (*ret_revision < SCHEMA_REVISION_OLDEST)
        return SCHEMA_AGE_TOO_OLD;
    if (*ret_revision >= SCHEMA_REVISION)
        return SCHEMA_AGE_CURRENT;
    /* A claim must not come between two statements of an init that removes the triggers (R30). */
    error = query(link, TRIGGER_SQL, result, NULL);
    if (error == 0 || error == ER_SPECIFIC_ACCESS_DENIED_ERROR)
        return SCHEMA_AGE_TRIGGERS;
    return error == ER_TRG_DOES_NOT_EXIST ? SCHEMA_AGE_PREVIOUS : SCHEMA_AGE_UNKNOWN;
}

const char *schema_age_describe(const struct worker_facts *facts, char ret[WORKER_TEXT_MAX + 1])
{
    if (facts->schema_age == SCHEMA_AGE_TRIGGERS)
        return format_text(ret, WORKER_TEXT_MAX + 1,
                           "the lease table has the triggers of an earlier release, so this version cannot "
                           "use the schema");
    return format_text(ret, WORKER_TEXT_MAX + 1,
                       "the schema has revision %u, so this version cannot use it: it needs %u or later",
                       facts->revision, (unsigned)SCHEMA_REVISION_OLDEST);
}

static void store_age(struct link *link, struct worker_result *result)
{
    uint64_t revision = 0;

    link->facts.schema_age = read_age(link, result, &revision);
    link->facts.revision = (uint32_t)min_u64(revision, UINT32_MAX);
    link->schema_age_read_ns = clocks_boot_ns();
}

enum schema_age schema_age_read_again(struct link *link)
{
    store_age(link, &(struct worker_result){}); /* the next statement reports a broken connection */
    return link->facts.schema_age;
}

/* With @claims, a conflict fails the test, because the DDL of init may be its cause. */
static bool test(struct link *link, bool claims, struct worker_result *result)
{
    const struct worker_facts *facts = &link->facts;
    char text[WORKER_TEXT_MAX + 1];

    store_age(link, result);
    bool conflict = result->error == ER_LOCK_WAIT_TIMEOUT || result->error == ER_LOCK_DEADLOCK;

    if (schema_age_is_unusable(facts->schema_age) && link->config->require_lease_support)
        return link_set_refused(result, WORKER_ERROR_OLD_SCHEMA, "%s", schema_age_describe(facts, text));
    return !answer_disconnected(result->error) && !(claims && conflict) && link_ignore_error(result);
}

/* A rehearsal commits nothing, and its regular logins must stay cheap. */
bool schema_age_test(struct link *link, struct worker_result *result)
{
    return link->config->for_rehearsal || link->facts.schema != SCHEMA_VERSION || test(link, false, result);
}

bool schema_age_test_if_due(struct link *link, bool claims, struct worker_result *result)
{
    enum schema_age age = link->facts.schema_age;
    bool is_stale = age != SCHEMA_AGE_CURRENT && clocks_boot_ns() - link->schema_age_read_ns >= REPEAT_NS;
    bool repeats = link->config->for_background_queue && is_stale;
    bool is_due = claims ? age == SCHEMA_AGE_UNKNOWN && !link->config->for_rehearsal : repeats;

    /* So that the other connections begin to use the procedures, too. A leader may renew on any schema. */
    if (!is_due && is_stale && age == SCHEMA_AGE_PREVIOUS && link->config->require_lease_support)
        schema_age_read_again(link);
    return !is_due || test(link, claims, result);
}

void schema_age_explain_error(struct link *link, struct worker_result *result)
{
    struct worker_result refusal = {.id = result->id, .kind = result->kind};

    if (link->config->require_lease_support && result->outcome == LEASE_RESULT_REFUSED &&
        answer_absent(result->error) && !schema_age_test(link, &refusal) &&
        refusal.error == WORKER_ERROR_OLD_SCHEMA)
        *result = refusal;
}
