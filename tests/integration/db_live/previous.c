/* The texts for the previous schema do what the procedures do. root can send both on the same tables. */
#include "database/sql/previous.h"

#include <string.h>

#include "database/schema/schema.h"
#include "database/sql/member_detail.h"
#include "database/sql/statement.h"
#include "database/sql/timer.h"
#include "fixture.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"

#define LEASE         "twice"
#define TIMER_COLUMNS 9 /* that the last release has */

/* Sends the statement that @builder makes, which must change a row or not, as @changes says. */
#define WRITE(changes, builder, ...)                                                                         \
    do {                                                                                                     \
        char sql[WORKER_SQL_MAX];                                                                            \
        assert_true(builder(sql, sizeof sql, LEASE, __VA_ARGS__) > 0);                                       \
        write_and_record(run, sql, changes);                                                                 \
    } while (0)

struct pass {
    struct blocking *db;
    bool is_previous;
    unsigned step;
    struct strbuf record;
};

static const char *const tables[] = {"lease", "member", "member_detail", "timer", "request", "event"};
static const struct lease_nonce first = {{'a'}}, second = {{'b'}};
static struct blocking_error error;

static const char *where(const char *table)
{
    return strcmp(table, "lease") == 0 ? "name = '" LEASE "'" : "lease = '" LEASE "'";
}

static void record_table(struct pass *run, const char *table)
{
    _cleanup_(table_freep) struct table *t = blocking_query_or_null(
        run->db, "SELECT * FROM galera_lease.%s WHERE %s ORDER BY 1, 2", table, where(table));
    size_t skipped = strcmp(table, "event") == 0; /* its id */

    assert_non_null(t);
    for (size_t row = 0; row < t->rows; row++)
        for (size_t column = skipped; column < (strcmp(table, "timer") == 0 ? TIMER_COLUMNS : t->columns);
             column++)
            strbuf_add(&run->record, "%s|", table_text_or_null(t, row, column) ?: "NULL");
}

/* Each step has its own time, so a column that keeps an earlier one shows. */
static void write_and_record(struct pass *run, const char *sql, bool changes)
{
    char previous[WORKER_SQL_MAX];
    uint64_t changed = 0;

    assert_true(previous_statement(previous, sizeof previous, SERVER_MARIADB, sql) > 0);
    exec_expect(run->db, FORMAT(64, "SET timestamp = %u", 1800000000 + run->step++), 0);
    assert_int_equal(blocking_exec(run->db, run->is_previous ? previous : sql, &changed, &error),
                     BLOCKING_OK);
    assert_int_equal(changed > 0, changes);
    for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
        record_table(run, tables[i]);
    strbuf_add(&run->record, "\n");
}

static void write_lease(struct pass *run)
{
    struct lease_version from = {.epoch = 3, .counter = 5, .nonce = first};
    struct lease_row to = {.version = from,
                           .ttl_ms = 9000,
                           .state = LEASE_ROW_HELD,
                           .holder = "n1",
                           .marked = true,
                           .pulse_ttl_ms = 4000,
                           .hold_ms = 60000,
                           .offer.ttl_ms = 3000};

    to.version.counter++;
    WRITE(false, statement_write_lease, LEASE_WRITE_RENEW, &from, &to, NULL, STATEMENT_NO_ROW);
    WRITE(false, statement_write_lease, LEASE_WRITE_RENEW, &from, &to, NULL, STATEMENT_UNBLOCKED);
    WRITE(true, statement_write_lease, LEASE_WRITE_RENEW, &from, &to, "it's due", 0);
    WRITE(false, statement_write_lease, LEASE_WRITE_RENEW, &from, &to, NULL, 0);
    from.counter++, to.version.counter++;
    to.marked = false, to.offer.ttl_ms = 0;
    WRITE(true, statement_write_lease, LEASE_WRITE_RENEW, &from, &to, NULL, 0);
    from.counter++;
    to = (struct lease_row){.version = {3, from.counter + 1},
                            .ttl_ms = 8000,
                            .state = LEASE_ROW_FREE,
                            .holder = "n1",
                            .target = "n2"};
    from.nonce = second;
    WRITE(false, statement_write_lease, LEASE_WRITE_RELEASE, &from, &to, NULL, STATEMENT_UNMARK);
    from.nonce = first;
    WRITE(true, statement_write_lease, LEASE_WRITE_RELEASE, &from, &to, NULL, STATEMENT_UNMARK);
}

static void write_member(struct pass *run)
{
    const struct statement_heartbeat full = {1,
                                             2,
                                             3,
                                             4,
                                             5,
                                             .reads_pulse = true,
                                             .shared_ms = 1800000000123,
                                             .takeover_ns = 7000000,
                                             "a",
                                             "b",
                                             "c",
                                             "d",
                                             "e",
                                             "f",
                                             "g"};
    struct statement_heartbeat bare = {.heartbeat = 2, .takeover_ns = LEASE_NEVER};
    const struct member_detail failed = {
        .digest = 1,
        .down_ms = 5,
        .conditions = "[1]",
        .withheld = "w",
        .start = {START_FAILED, 3, "2027-01-01 00:00:00.000", "cause", "log", true}};

    WRITE(true, statement_write_heartbeat, "n1", &first, &full);
    WRITE(false, statement_write_heartbeat, "n1", &second, &bare);
    WRITE(true, statement_write_heartbeat, "n1", &first, &bare);
    bare.take_over = true;
    WRITE(true, statement_write_heartbeat, "n1", &second, &bare);
    WRITE(true, statement_write_heartbeat, "n1", &second, &full);
    WRITE(true, member_detail_statement, "n1", "0.8.0", &failed, 1800000000000);
    WRITE(true, member_detail_statement, "n1", "0.8.0", &(struct member_detail){.digest = 2}, 1800000000000);
    WRITE(true, member_detail_statement, "n1", "0.8.0", &(struct member_detail){.down_ms = 9}, 1800000000000);
}

static void write_history(struct pass *run)
{
    const struct statement_event event = {1, 1000, -2, 3, NULL, "rogue", "why", true, 4, "stop", "stored"};
    const struct timer_row earlier = {"t", "j1", TIMER_RUNNING, 1, 1000, 0, 1000, 0};
    const struct timer_row later = {"t", "j2", TIMER_RUNNING, 2, 2000, 3000, 4000, 5000};
    const uint64_t ids[] = {900001, 900002};

    WRITE(true, statement_insert_event, "n1", &first, &event);
    WRITE(false, statement_insert_event, "n1", &first, &event);
    WRITE(true, timer_write_statement, &earlier);
    WRITE(true, timer_write_statement, &later);
    WRITE(false, timer_write_statement, &earlier);
    WRITE(true, timer_delete_statement, "t");
    WRITE(true, statement_claim_request, ids[0], "n1");
    WRITE(false, statement_claim_request, ids[0], "n2");
    WRITE(false, statement_finish_request, ids[0], "n2", "done");
    WRITE(true, statement_finish_request, ids[0], "n1", "done");
    WRITE(true, statement_claim_request, ids[1], "n1");
    WRITE(true, statement_abandon_requests, ids, 2, "n1", "unknown");
    WRITE(true, statement_prune_events, 1);
    WRITE(false, statement_prune_events, 100000);
}

static void run_all(struct pass *run)
{
    for (size_t i = 0; i < ARRAY_SIZE(tables); i++)
        exec_expect(run->db, FORMAT(128, "DELETE FROM galera_lease.%s WHERE %s", tables[i], where(tables[i])),
                    0);
    exec_expect(run->db,
                "INSERT INTO galera_lease.lease SET name = '" LEASE
                "', ttl_ms = 2000, epoch = 3, claimed_epoch = 3, "
                "counter = 5, nonce = 'a', claimed_nonce = 'a', state = 'held', reviving = 1, created_at = "
                "'2020-01-01'",
                0);
    exec_expect(run->db,
                "INSERT INTO galera_lease.request (id, lease, action, epoch, who, asked_at) VALUES "
                "(900001, '" LEASE "', 'hold', 3, '', '2020-01-01'), (900002, '" LEASE
                "', 'hold', 3, '', '2020-01-01'), "
                "(900003, '" LEASE "', 'hold', 3, '', '2020-01-01')",
                0);
    write_lease(run);
    write_member(run);
    write_history(run);
    assert_false(run->record.overflow);
}

static void test_old_texts_leave_the_same_rows(void **state)
{
    static char records[2][1 << 16];
    const struct schema_plan plan = {.lease = LEASE, .ttl_ms = 20000, .has_quick_ttl = true};
    _cleanup_(blocking_closep) struct blocking *db = open_as("root", NULL, true, &error);
    char step[SCHEMA_STEP_SIZE];

    (void)state;
    assert_non_null(db);
    assert_int_equal(schema_apply(db, &plan, step, &error), SCHEMA_OK);
    exec_expect(db, "INSERT IGNORE INTO galera_lease.lease_access VALUES ('root', '" LEASE "')", 0);
    for (size_t i = 0; i < ARRAY_SIZE(records); i++) {
        struct pass run = {.db = db, .is_previous = i == 1};

        strbuf_init(&run.record, records[i], sizeof records[i]);
        run_all(&run);
    }
    for (char *ours = records[0], *old = records[1]; ours || old;) /* cmocka cuts a long text */
        assert_string_equal(strsep(&ours, "\n") ?: "", strsep(&old, "\n") ?: "");
}

int db_live_previous(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_old_texts_leave_the_same_rows)};

    return cmocka_run_group_tests_name("previous", tests, NULL, NULL);
}
