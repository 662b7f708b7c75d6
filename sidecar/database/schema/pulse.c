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
#include "util/format.h"

bool schema_pulse_ready(const struct sink *sink, const struct schema_plan *plan)
{
    return !plan->lease || plan->standalone || !sink_dialect(sink)->has_pulses ||
           sink_finds(sink, FORMAT(512, "SELECT " PULSE_READ_SQL, plan->lease));
}

int schema_pulse_create(struct sink *sink, const struct schema_plan *plan)
{
    if (schema_pulse_ready(sink, plan))
        return 0;
    int r =
        sink_runf(sink, "the pulse table",
                  "EXECUTE IMMEDIATE CONCAT('CREATE TABLE IF NOT EXISTS galera_lease.', " PULSE_TABLE_SQL
                  ", ' (id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY) ENGINE = InnoDB "
                  "STATS_PERSISTENT = 0 "
                  "COMMENT ''always empty; a leader raises its AUTO_INCREMENT while writes are stalled''')",
                  plan->lease);

    /* If we are denied, the lease still works, but has no pulses. `galera-lease check` warns of that. */
    return r == SCHEMA_FAILED && sink_denied(sink) ? 0 : r;
}

bool schema_offers_ready(const struct sink *sink, const struct schema_plan *plan)
{
    return !plan->has_quick_ttl || plan->standalone || !sink_dialect(sink)->has_pulses ||
           sink_finds(sink, OFFER_FIND_COLUMN_SQL);
}

int schema_offers_create(struct sink *sink, const struct schema_plan *plan)
{
    if (schema_offers_ready(sink, plan))
        return 0;
    int r = sink_runf(sink, "the column for the quick ttl",
                      "ALTER TABLE galera_lease.lease ADD COLUMN IF NOT EXISTS %s", OFFER_COLUMN_SQL);

    /* If we are denied, the lease keeps its ttl, and its members warn. */
    return r == SCHEMA_FAILED && sink_denied(sink) ? 0 : r;
}
