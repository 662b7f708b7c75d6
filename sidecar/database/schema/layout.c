/*
 * Changes the layout of the lease table (R31). init may be killed at any time: after each statement, a claim
 * still makes the former leader's transactions fail. No DDL here can fail on a valid row. That matters
 * because Galera's nodes vote on a failed DDL, and evict those that disagree.
 *
 * DDL on another table can abort a query while the server parses the lease table's triggers. That node then
 * caches a false parse error for them. So such DDL comes first, and an ALTER of `lease` then empties the
 * cache.
 */
#include "database/schema/layout.h"

#include <string.h>

#include "database/schema/work.h"
#include "database/sql/rows.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

/* The names of two CHECK constraints, as in sql/00_lock.sql and sql/10_tables.sql. */
#define INIT_BLOCK  "init_needs_galera_lease_0_5_0"
#define CLAIM_BLOCK "claim_needs_galera_lease_0_5_0"
#define NO_NONCE    "x'00000000000000000000000000000000'"

#define ADD_INIT_BLOCK                                                                                       \
    "ADD CONSTRAINT " INIT_BLOCK " CHECK (LEFT(nonce, 4) IN (x'00000000', x'" SCHEMA_LOCK_NONCE_PREFIX "'))"

/* Adds the CHECK that refuses claims by UPDATE. It has no effect on a row while claimed_nonce is NULL. */
#define ADD_CLAIM_BLOCK                                                                                      \
    "ADD claimed_epoch BIGINT UNSIGNED NOT NULL DEFAULT 0, ADD claimed_nonce BINARY(4) NULL, "               \
    "ADD CONSTRAINT " CLAIM_BLOCK " CHECK (claimed_nonce IS NULL OR nonce = " NO_NONCE                       \
    " OR (LEFT(nonce, 4) = claimed_nonce AND epoch <= claimed_epoch))"
#define BLOCK_NEW_LEASES   "ALTER claimed_nonce SET DEFAULT ''"
#define DROP_CLAIM_COLUMNS "DROP claimed_epoch, DROP claimed_nonce"

#define BLOCK_FREE_LEASES_SQL                                                                                \
    "UPDATE galera_lease.lease SET claimed_nonce = '' WHERE claimed_nonce IS NULL AND nonce = " NO_NONCE
#define UNBLOCKED_LEASES_SQL "SELECT name FROM galera_lease.lease WHERE claimed_nonce IS NULL"

/* The leases whose row may be written now: they are held, or a running sidecar may claim them. */
#define BUSY_LEASES_SQL                                                                                      \
    "SELECT name FROM galera_lease.lease l WHERE nonce <> " NO_NONCE " OR (stopped_at IS NULL AND "          \
    "(retired_at IS NULL OR reviving) AND EXISTS (SELECT 1 FROM galera_lease.member m "                      \
    "WHERE m.lease = l.name AND m.role <> 'ended'))"

#define MEMBERS_SQL                                                                                          \
    "SELECT CONCAT(m.name, ' of lease ', m.lease) FROM galera_lease.member m JOIN galera_lease.lease l "     \
    "ON l.name = m.lease WHERE "
#define OLD_MEMBERS_SQL MEMBERS_SQL ROWS_CLAIMS_BY_UPDATE_SQL
/* The running members of version 0.1, which send claims even for a stopped lease. */
#define CLAIMING_MEMBERS_SQL MEMBERS_SQL "m.sidecar LIKE '0.1.%' AND m.role <> 'ended'"

#define STEP "the layout of the lease table"

/*
 * The lease table's triggers can write these tables. A *link* is a foreign key from one of them to `lease`.
 * It makes Galera order DDL on that table and the writes to the lease.
 */
static const char *const linked_tables[] = {"request", "epoch", "writer"};

static bool has_link(const struct table *objects, const char *table)
{
    return schema_names_have(objects, FORMAT(64, "CONSTRAINT %s_lease_link", table));
}

/* Also matches the copy NAME_twin, which an interrupted init can leave on MySQL. */
static bool is_our_trigger(const char *object)
{
    SCHEMA_FOREACH_PART (part, SERVER_MARIADB)
        if (part->file == SCHEMA_FILE_TRIGGERS &&
            (strcmp(object, part->name) == 0 || strcmp(object, FORMAT(64, "%s_twin", part->name)) == 0))
            return true;
    return false;
}

enum schema_layout schema_layout_of(const struct table *objects)
{
    if (!schema_names_have(objects, "TABLE lease"))
        return SCHEMA_LAYOUT_NONE;
    if (!schema_names_have(objects, "CONSTRAINT " CLAIM_BLOCK))
        return SCHEMA_LAYOUT_TRIGGERS;
    for (size_t i = 0; i < ARRAY_SIZE(linked_tables); i++)
        if (has_link(objects, linked_tables[i]))
            return SCHEMA_LAYOUT_MIXED;
    for (size_t i = 0; i < objects->rows; i++)
        if (is_our_trigger(table_text(objects, i, 0)))
            return SCHEMA_LAYOUT_MIXED;
    return SCHEMA_LAYOUT_PLAIN;
}

static int alter(struct schema_work *w, const char *table, const char *change)
{
    return sink_runf(w->sink, STEP, "ALTER TABLE galera_lease.%s %s", table, change);
}

/* Returns @refusal if the query finds names, and lists them in sink->step. */
static int refuse_if_any(struct sink *sink, const char *sql, enum schema_result refusal)
{
    _cleanup_(table_freep) struct table *t = NULL;

    strcpy(sink->step, STEP);
    int r = blocking_query(sink->db, true, sql, &t, sink->error);

    if (r != BLOCKING_OK || t->rows == 0)
        return sink_result(r);
    sink->step[0] = '\0';
    for (size_t i = 0; i < t->rows; i++)
        strbuf_append_item(sink->step, SCHEMA_STEP_SIZE, table_text(t, i, 0));
    utf8_sanitise(sink->step);
    return (int)refusal;
}

static int add_link(struct schema_work *w, const char *table)
{
    if (w->sink->server != SERVER_MARIADB || has_link(w->survey.objects, table))
        return 0;
    return alter(w, table,
                 FORMAT(512,
                        "ADD COLUMN IF NOT EXISTS lease_link VARCHAR(63) CHARACTER SET ascii COLLATE "
                        "ascii_bin NULL INVISIBLE COMMENT 'always NULL', ADD CONSTRAINT %s_lease_link "
                        "FOREIGN KEY (lease_link) REFERENCES galera_lease.lease (name)",
                        table));
}

static int drop_links(struct schema_work *w)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < ARRAY_SIZE(linked_tables); i++)
        if (has_link(w->survey.objects, linked_tables[i]))
            r = alter(w, linked_tables[i],
                      FORMAT(64, "DROP FOREIGN KEY %s_lease_link, DROP lease_link", linked_tables[i]));
    return r;
}

/*
 * Makes the table refuse claims by UPDATE. A lease that was taken since our last query is left out, so that
 * its holder can still renew. The result is then SCHEMA_LEASES_BUSY.
 */
static int block_old_claims(struct schema_work *w)
{
    bool lacks_block = w->survey.layout == SCHEMA_LAYOUT_TRIGGERS;
    int r = 0;

    /* If the CHECK was dropped by hand, its columns still exist. Drop them, so that we can add all again. */
    if (lacks_block && schema_names_have(w->survey.columns, "lease.claimed_nonce"))
        r = alter(w, "lease", DROP_CLAIM_COLUMNS);
    if (r == 0 && lacks_block)
        r = alter(w, "lease", ADD_CLAIM_BLOCK);
    if (r == 0)
        r = alter(w, "lease", BLOCK_NEW_LEASES);
    if (r == 0)
        r = sink_run(w->sink, STEP, BLOCK_FREE_LEASES_SQL);
    return r == 0 ? refuse_if_any(w->sink, UNBLOCKED_LEASES_SQL, SCHEMA_LEASES_BUSY) : r;
}

static int drop_triggers(struct schema_work *w)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < w->survey.objects->rows; i++) {
        const char *object = table_text(w->survey.objects, i, 0);

        if (is_our_trigger(object))
            r = sink_runf(w->sink, STEP, "DROP TRIGGER IF EXISTS galera_lease.%s", strchr(object, ' ') + 1);
    }
    return r;
}

/*
 * Changes to the plain layout, and drops the foreign keys first. While those keys exist, DDL on the lease
 * table must wait for the controller's open transactions that have checked their epoch with guard().
 */
static int change_to_plain(struct schema_work *w)
{
    int r = refuse_if_any(w->sink, OLD_MEMBERS_SQL, SCHEMA_OLD_MEMBERS);

    if (r == 0)
        r = refuse_if_any(w->sink, BUSY_LEASES_SQL, SCHEMA_LEASES_BUSY);
    if (r == 0)
        r = drop_links(w);
    if (r == 0)
        r = block_old_claims(w);
    return r == 0 ? drop_triggers(w) : r;
}

/*
 * Adds the triggers, and also the foreign keys of linked_tables. Otherwise the init of 0.4.0 would add these
 * keys later, while sidecars run. Like that init, we skip the table `writer` while it has rows.
 */
static int change_to_triggers(struct schema_work *w)
{
    int r = refuse_if_any(w->sink, CLAIMING_MEMBERS_SQL, SCHEMA_CLAIMING_MEMBERS);

    if (r == 0)
        r = refuse_if_any(w->sink, BUSY_LEASES_SQL, SCHEMA_LEASES_BUSY);
    for (size_t i = 0; r == 0 && i < ARRAY_SIZE(linked_tables); i++)
        if (!w->survey.has_writers || strcmp(linked_tables[i], "writer") != 0)
            r = add_link(w, linked_tables[i]);
    if (r == 0)
        r = alter(w, "lease", BLOCK_NEW_LEASES); /* only to empty the nodes' table cache */
    w->survey.layout = SCHEMA_LAYOUT_TRIGGERS;   /* so the triggers count as missing */
    if (r == 0)
        r = schema_work_run(w, SCHEMA_FILE_TRIGGERS, SCHEMA_FILE_TRIGGERS);
    if (r == 0)
        r = schema_work_record_revision(w);
    return r == 0 ? alter(w, "lease", "DROP CONSTRAINT " CLAIM_BLOCK ", " DROP_CLAIM_COLUMNS) : r;
}

static bool has_init_block(const struct schema_work *w)
{
    return schema_survey_has_object(&w->survey, "CONSTRAINT " INIT_BLOCK);
}

/*
 * INIT_BLOCK locks out an init before 0.5.0, and CLAIM_BLOCK refuses the claims of a sidecar before 0.5.0.
 * True if both exist, or neither. They can disagree because INIT_BLOCK is on the table schema_lock, which a
 * dump and a schema of the first release lack.
 */
static bool init_block_fits(const struct schema_work *w)
{
    return !w->survey.known || has_init_block(w) == (w->survey.layout != SCHEMA_LAYOUT_TRIGGERS);
}

void schema_layout_choose(struct schema_work *w)
{
    /*
     * If the lease table was dropped, init recreates it without triggers. A missing INIT_BLOCK shows that it
     * had triggers. We then add them again, because old sidecars need them.
     */
    bool had_triggers = w->version == SCHEMA_VERSION && w->survey.known &&
                        w->survey.layout == SCHEMA_LAYOUT_NONE && !has_init_block(w);

    if (w->plan->layout != SCHEMA_LAYOUT_NONE || had_triggers)
        w->wanted_layout = w->plan->layout ?: SCHEMA_LAYOUT_TRIGGERS;
}

bool schema_layout_must_change(const struct schema_work *w)
{
    return w->wanted_layout != SCHEMA_LAYOUT_NONE && w->wanted_layout != w->survey.layout;
}

bool schema_layout_ready(const struct schema_work *w)
{
    return !schema_layout_must_change(w) && init_block_fits(w);
}

int schema_layout_link_requests(struct schema_work *w)
{
    return w->survey.layout == SCHEMA_LAYOUT_TRIGGERS ? add_link(w, "request") : 0;
}

int schema_layout_set(struct schema_work *w)
{
    int r = schema_work_survey(w);

    if (r == 0 && schema_layout_must_change(w)) {
        bool plain = w->wanted_layout == SCHEMA_LAYOUT_PLAIN;

        r = plain ? change_to_plain(w) : change_to_triggers(w);
        w->survey.layout = w->wanted_layout;
        if (r == 0)
            schema_work_announce(w, "changed the layout of TABLE lease to ", plain ? "plain" : "triggers");
    }
    if (r != 0 || init_block_fits(w))
        return r;
    return alter(w, "schema_lock", has_init_block(w) ? "DROP CONSTRAINT " INIT_BLOCK : ADD_INIT_BLOCK);
}
