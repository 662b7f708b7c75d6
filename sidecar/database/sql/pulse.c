#include "database/sql/pulse.h"

#include <errno.h>
#include <string.h>

#include "database/sql/offer.h"
#include "database/sql/rows.h"
#include "database/sql/statement.h"
#include "util/hash.h"
#include "util/utf8.h"

#define STATUS(name) "MAX(IF(variable_name = '" name "', variable_value, NULL))"

/* What only a survey asks. */
#define OWN_WEIGHT "SUBSTRING_INDEX(SUBSTRING_INDEX(@@wsrep_provider_options, 'pc.weight = ', -1), ';', 1)"
#define VIEW_NAMES ", 'wsrep_local_index', 'wsrep_cluster_weight', 'wsrep_incoming_addresses'"
// clang-format off
#define VIEW_COLUMNS                                                                                         \
    ", " STATUS("wsrep_local_index") ", " STATUS("wsrep_cluster_weight") ", "                                \
    STATUS("wsrep_incoming_addresses") ", @@port, " OWN_WEIGHT
// clang-format on
enum {
    COLUMN_INDEX = 5,
    COLUMN_TOTAL_WEIGHT,
    COLUMN_ADDRESSES,
    COLUMN_PORT,
    COLUMN_WEIGHT,
    COLUMN_PULSE,
    COLUMN_VERSION
};

/*
 * What a survey adds for a quick ttl. It takes the lease three times. In a thread pool, pulses would wait
 * behind the commits that Galera's pause holds up.
 */
#define READING_COLUMNS                                                                                      \
    ", IF(" OFFER_READ_SQL " IS NULL OR @@thread_handling = 'pool-of-threads', NULL, " PULSE_READ_SQL        \
    "), " OFFER_VERSION_SQL

int pulse_statement(char *buffer, size_t size, const char *lease, const struct lease_nonce *nonce,
                    bool has_quick_ttl)
{
    struct strbuf s;

    if (!rows_name_ok(lease))
        return -EINVAL;
    strbuf_init(&s, buffer, size);
    strbuf_add(&s, "BEGIN NOT ATOMIC CALL galera_lease.pulse('%s', ", lease);
    if (nonce)
        statement_add_nonce(&s, nonce);
    else
        strbuf_add(&s, "NULL");
    strbuf_add(&s, "); SELECT @galera_lease_pulsed, %s, %s, %s, %s%s", STATUS("wsrep_cluster_status"),
               STATUS("wsrep_gcomm_uuid"), STATUS("wsrep_cluster_conf_id"), STATUS("wsrep_cluster_size"),
               nonce ? "" : VIEW_COLUMNS);
    if (has_quick_ttl && !nonce)
        strbuf_add(&s, READING_COLUMNS, lease, lease, lease);
    strbuf_add(&s,
               " FROM information_schema.global_status WHERE variable_name IN ('wsrep_cluster_status', "
               "'wsrep_gcomm_uuid', 'wsrep_cluster_conf_id', 'wsrep_cluster_size'%s); END",
               nonce ? "" : VIEW_NAMES);
    return statement_end(&s);
}

struct pulse_answer pulse_decode(const struct table *table)
{
    uint64_t view, size, pulse;

    if (!table || !table_equals(table, 0, 0, "1") || !table_equals(table, 0, 1, "Primary") ||
        !table_text(table, 0, 2)[0] || !table_u64(table, 0, 3, &view) || !table_u64(table, 0, 4, &size) ||
        size > UINT32_MAX)
        return (struct pulse_answer){};
    if (!table_u64(table, 0, COLUMN_PULSE, &pulse))
        pulse = 0;
    return (struct pulse_answer){.ok = true,
                                 .instance = hash_text(table_text(table, 0, 2)),
                                 .view = view,
                                 .size = (uint32_t)size,
                                 .pulse = pulse,
                                 .version = offer_decode_version(table_text(table, 0, COLUMN_VERSION))};
}

void pulse_decode_view(const struct table *table, struct cluster_view *ret)
{
    const struct pulse_answer answer = pulse_decode(table);

    *ret = (struct cluster_view){.id = answer.view, .instance = answer.instance};
    ret->known = answer.ok && table_u64(table, 0, COLUMN_INDEX, &ret->index);
    table_u64(table, 0, COLUMN_TOTAL_WEIGHT, &ret->total_weight);
    table_u64(table, 0, COLUMN_PORT, &ret->port);
    table_u64(table, 0, COLUMN_WEIGHT, &ret->weight);
    utf8_copy(ret->addresses, sizeof ret->addresses, table_text(table, 0, COLUMN_ADDRESSES));
}
