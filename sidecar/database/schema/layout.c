/*
 * Makes an older lease table plain (R31). init may be killed at any time: after each statement, a claim still
 * makes the former leader's transactions fail. No DDL here can fail on a valid row. That matters because
 * Galera's nodes vote on a failed DDL, and evict those that disagree.
 */
#include <string.h>

#include "database/schema/work.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/macro.h"

#define INIT_BLOCK "init_needs_galera_lease_0_5_0" /* the CHECK in sql/00_lock.sql */
#define NO_NONCE   "x'00000000000000000000000000000000'"

#define ADD_INIT_BLOCK                                                                                       \
    "ADD CONSTRAINT " INIT_BLOCK " CHECK (LEFT(nonce, 4) IN (x'00000000', x'" SCHEMA_LOCK_NONCE_PREFIX "'))"

/* The CHECK that refuses claims by UPDATE. It has no effect on a row while claimed_nonce is NULL. */
#define ADD_CLAIM_BLOCK                                                                                      \
    "ADD CONSTRAINT " SCHEMA_CLAIM_BLOCK " CHECK (claimed_nonce IS NULL OR nonce = " NO_NONCE                \
    " OR (LEFT(nonce, 4) = claimed_nonce AND epoch <= claimed_epoch))"
#define EXEMPT_LEASES_SQL "UPDATE galera_lease.lease SET claimed_nonce = NULL"
/* A holder may still renew, or release. Its claim has fenced the earlier epochs. */
#define BLOCK_LEASES_SQL                                                                                     \
    "UPDATE galera_lease.lease SET claimed_nonce = LEFT(nonce, 4), claimed_epoch = epoch "                   \
    "WHERE claimed_nonce IS NULL"

/*
 * The leases whose row may be written: they are held, or a member that has not ended may claim them. The
 * second column rises with each write of their sidecars. The third is how long a sidecar may be silent, in
 * ms, as in the views. The first %s is true if the ttl says nothing about that. The second is what a lease
 * needs for a claim.
 */
#define OPEN_LEASES_SQL                                                                                      \
    "SELECT l.name, l.counter + COALESCE(SUM(m.heartbeat), 0), "                                             \
    "IF(%s, LEAST(l.ttl_ms, 60000), l.ttl_ms) * 2 DIV 5 + 1000 "                                             \
    "FROM galera_lease.lease l LEFT JOIN galera_lease.member m ON m.lease = l.name AND m.role <> 'ended' "   \
    "WHERE l.nonce <> " NO_NONCE " OR (m.name IS NOT NULL AND %s) GROUP BY l.name"
#define IN_HOLD_SQL    "l.hold_until IS NOT NULL"
#define NOT_BARRED_SQL "l.stopped_at IS NULL AND (l.retired_at IS NULL OR l.reviving)"

#define QUIET_WAIT_NS (10 * LEASE_NS_PER_S) /* a longer watch is announced */

#define STEP "making the lease table plain"

/*
 * In the order in which init drops them: sidecars wait for the last one (database/link/schema_age.c). An
 * interrupted init on MySQL may have left a copy of one, whose name ends with _twin.
 */
static const char *const our_triggers[] = {"lease_keeps_epoch", "lease_makes_epoch", "lease_refuses_damage",
                                           "lease_bars_claims", "lease_moves_epoch"};

/* The triggers could write these tables. A *link* is a foreign key from one of them to `lease`. */
static const char *const linked_tables[] = {"request", "epoch", "writer"};

static bool has_link(const struct table *objects, const char *table)
{
    return schema_names_have(objects, FORMAT(64, "CONSTRAINT %s_lease_link", table));
}

static bool is_our_trigger(const char *object)
{
    for (size_t i = 0; i < ARRAY_SIZE(our_triggers); i++)
        if (strcmp(object, FORMAT(64, "TRIGGER %s", our_triggers[i])) == 0 ||
            strcmp(object, FORMAT(64, "TRIGGER %s_twin", our_triggers[i])) == 0)
            return true;
    return false;
}

bool schema_layout_has_triggers(const struct schema_work *w)
{
    const struct table *objects = w->survey.objects;

    for (size_t i = 0; i < ARRAY_SIZE(linked_tables); i++)
        if (has_link(objects, linked_tables[i]))
            return true;
    for (size_t i = 0; objects && i < objects->rows; i++)
        if (is_our_trigger(table_text(objects, i, 0)))
            return true;
    return false;
}

bool schema_layout_must_change(const struct schema_work *w)
{
    return schema_survey_lacks_claim_block(&w->survey) || schema_layout_has_triggers(w);
}

void schema_layout_print_test(FILE *file)
{
    fputs("EXISTS (SELECT 1 FROM information_schema.table_constraints WHERE table_schema = 'galera_lease'\n"
          "        AND constraint_name = '" SCHEMA_CLAIM_BLOCK "')\n"
          "    AND NOT EXISTS (SELECT 1 FROM information_schema.triggers\n"
          "        WHERE event_object_schema = 'galera_lease' AND event_object_table = 'lease' AND (FALSE",
          file);
    for (size_t i = 0; i < ARRAY_SIZE(our_triggers); i++)
        fprintf(file, "\n            OR trigger_name LIKE '%s%%'", our_triggers[i]);
    fputs("))", file);
}

/* ---------------------------------------------------------------- leases in use */

static int read_open_leases(struct schema_work *w, struct table **ret)
{
    bool has_bars = schema_names_have(w->survey.columns, "lease.reviving");
    const char *sql = FORMAT(1024, OPEN_LEASES_SQL, w->plan->restored ? "TRUE" : IN_HOLD_SQL,
                             has_bars ? NOT_BARRED_SQL : "TRUE");

    strcpy(w->sink->step, "the search for leases in use");
    return sink_result(blocking_query(w->sink->db, true, sql, ret, w->sink->error));
}

static uint64_t longest_silence_ns(const struct table *leases)
{
    uint64_t longest_ms = 0, ms;

    for (size_t i = 0; i < leases->rows; i++)
        if (table_u64(leases, i, 2, &ms))
            longest_ms = max_u64(longest_ms, ms);
    return longest_ms * LEASE_NS_PER_MS;
}

static bool has_written(const struct table *before, const struct table *now)
{
    for (size_t i = 0; i < now->rows; i++)
        if (!table_equals(now, i, 1, table_find_value(before, table_text(now, i, 0)) ?: ""))
            return true;
    return false;
}

/*
 * The rows of a dump, or of hosts that have crashed, look like a lease in use. So we watch them once, for as
 * long as a sidecar may be silent. That uses up none of the time limit.
 */
int schema_layout_refuse_leases_in_use(struct schema_work *w)
{
    if (!schema_layout_has_triggers(w))
        return 0;
    uint64_t left_ns = blocking_time_left_ns(w->sink->db), until_ns = 0;

    if (!w->silent_leases) {
        int r = read_open_leases(w, &w->silent_leases);

        if (r != 0)
            return r;
        uint64_t wait_ns = longest_silence_ns(w->silent_leases);

        until_ns = clocks_boot_ns() + wait_ns;
        if (wait_ns > QUIET_WAIT_NS)
            sink_warn(w->sink, "watching the leases for %u s, to see that no sidecar runs",
                      (unsigned)(wait_ns / LEASE_NS_PER_S));
    }
    for (;; sink_pause()) {
        _cleanup_(table_freep) struct table *now = NULL;
        bool is_last = clocks_boot_ns() >= until_ns;

        blocking_set_timeout(w->sink->db, left_ns);
        int r = read_open_leases(w, &now);

        if (r == 0 && has_written(w->silent_leases, now))
            return sink_refuse(w->sink, now, SCHEMA_LEASES_BUSY);
        if (r != 0 || is_last)
            return r;
    }
}

/* ---------------------------------------------------------------- the change */

static int alter(struct schema_work *w, const char *table, const char *change)
{
    return sink_runf(w->sink, STEP, "ALTER TABLE galera_lease.%s %s", table, change);
}

int schema_layout_drop_links(struct schema_work *w)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < ARRAY_SIZE(linked_tables); i++)
        if (has_link(w->survey.objects, linked_tables[i]))
            r = alter(w, linked_tables[i],
                      FORMAT(64, "DROP FOREIGN KEY %s_lease_link, DROP lease_link", linked_tables[i]));
    return r;
}

/* Makes the table refuse claims by UPDATE. Without the triggers, the old epoch could still commit. */
static int block_claims_by_update(struct schema_work *w)
{
    int r = 0;

    if (schema_survey_lacks_claim_block(&w->survey))
        r = sink_run(w->sink, STEP, EXEMPT_LEASES_SQL) ?: alter(w, "lease", ADD_CLAIM_BLOCK);
    else /* an interrupted init of 0.7.0 leaves the default NULL */
        r = alter(w, "lease", "ALTER claimed_nonce SET DEFAULT ''");
    return r == 0 ? sink_run(w->sink, STEP, BLOCK_LEASES_SQL) : r;
}

static int drop_trigger(struct schema_work *w, const char *name)
{
    return schema_survey_has_object(&w->survey, FORMAT(64, "TRIGGER %s", name))
               ? sink_runf(w->sink, STEP, "DROP TRIGGER IF EXISTS galera_lease.%s", name)
               : 0;
}

static int drop_triggers(struct schema_work *w)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < ARRAY_SIZE(our_triggers); i++)
        r = drop_trigger(w, FORMAT(64, "%s_twin", our_triggers[i])) ?: drop_trigger(w, our_triggers[i]);
    return r;
}

static bool lacks_init_block(const struct schema_work *w)
{
    return schema_survey_has_object(&w->survey, "TABLE schema_lock") &&
           !schema_survey_has_object(&w->survey, "CONSTRAINT " INIT_BLOCK);
}

bool schema_layout_ready(const struct schema_work *w)
{
    return !schema_layout_must_change(w) && !lacks_init_block(w);
}

int schema_layout_make_plain(struct schema_work *w)
{
    int r = lacks_init_block(w) ? alter(w, "schema_lock", ADD_INIT_BLOCK) : 0;

    if (r != 0 || !schema_layout_must_change(w))
        return r;
    r = block_claims_by_update(w) ?: drop_triggers(w);
    if (r == 0)
        schema_work_announce(w, "changed the layout of TABLE lease to ", "plain");
    return r;
}
