/*
 * Creates the table for a lease's pulse (database/sql/pulse.h). The files in sql/ cannot create it, because
 * its name depends on the lease.
 *
 * Also adds the column for offers (database/sql/offer.h), but only for a lease with a quick ttl: it makes
 * the renewals of all leases larger.
 */

#include "database/schema/internal.h"
#include "database/sql/offer.h"
#include "database/sql/pulse.h"
#include "util/cleanup.h"
#include "util/macro.h"

/* SELECT is granted before INSERT, so that followers can read pulses before the leader can send any. */
static const struct {
    const char *before, *after;
} steps[] = {
    {"CREATE TABLE IF NOT EXISTS",
     "(id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY) ENGINE = InnoDB STATS_PERSISTENT = 0 "
     "COMMENT ''always empty; a leader raises its AUTO_INCREMENT while writes are stalled''"},
    {"GRANT SELECT ON", "TO galera_lease_reader"},
    {"GRANT INSERT ON", "TO galera_lease_sidecar"},
};

bool schema_pulse_ready(const struct sink *sink, const struct schema_plan *plan)
{
    static const char sql[] = "SELECT " PULSE_READ_SQL " IS NOT NULL AND COUNT(*) = 2 FROM mysql.tables_priv "
                              "WHERE Db = 'galera_lease' AND Table_name = " PULSE_TABLE_SQL " AND Host = '' "
                              "AND FIND_IN_SET(CASE User WHEN 'galera_lease_reader' THEN 'Select' "
                              "WHEN 'galera_lease_sidecar' THEN 'Insert' END, Table_priv)";

    if (!plan->lease || plan->standalone || !sink_dialect(sink)->has_pulses)
        return true;
    _cleanup_(table_freep) struct table *t =
        sink->db ? blocking_query_or_null(sink->db, sql, plan->lease, plan->lease) : NULL;

    return table_equals(t, 0, 0, "1");
}

int schema_pulse_create(struct sink *sink, const struct schema_plan *plan)
{
    int r = 0;

    if (schema_pulse_ready(sink, plan))
        return 0;
    for (size_t i = 0; r == 0 && i < ARRAY_SIZE(steps); i++)
        r = sink_runf(sink, "the pulse table",
                      "EXECUTE IMMEDIATE CONCAT('%s galera_lease.', " PULSE_TABLE_SQL ", ' %s')",
                      steps[i].before, plan->lease, steps[i].after);
    /* If we are denied, the lease still works, but has no pulses. `galera-lease check` warns of that. */
    return r == SCHEMA_FAILED && sink_denied(sink) ? 0 : r;
}

bool schema_offers_ready(const struct sink *sink, const struct schema_plan *plan)
{
    static const char sql[] =
        "SELECT COUNT(*) FROM information_schema.columns c JOIN mysql.columns_priv p "
        "ON p.Db = 'galera_lease' AND p.Table_name = 'lease' AND p.Column_name = 'quick_offer' "
        "AND p.User = 'galera_lease_sidecar' AND p.Host = '' AND FIND_IN_SET('Update', p.Column_priv) "
        "WHERE c.table_schema = 'galera_lease' AND c.table_name = 'lease' AND c.column_name = 'quick_offer'";

    if (!plan->has_quick_ttl || plan->standalone || !sink_dialect(sink)->has_pulses)
        return true;
    _cleanup_(table_freep) struct table *t = sink->db ? blocking_query_or_null(sink->db, "%s", sql) : NULL;

    return table_equals(t, 0, 0, "1");
}

int schema_offers_create(struct sink *sink, const struct schema_plan *plan)
{
    static const char step[] = "the column for the quick ttl";

    if (schema_offers_ready(sink, plan))
        return 0;
    int r =
        sink_runf(sink, step, "ALTER TABLE galera_lease.lease ADD COLUMN IF NOT EXISTS %s", OFFER_COLUMN_SQL)
            ?: sink_runf(sink, step,
                         "GRANT UPDATE (quick_offer) ON galera_lease.lease TO galera_lease_sidecar");

    /* If we are denied, the lease keeps its ttl, and its members warn. */
    return r == SCHEMA_FAILED && sink_denied(sink) ? 0 : r;
}
