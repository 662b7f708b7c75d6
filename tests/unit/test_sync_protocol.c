/* What the simulator cannot pin of file sync (R18): stored forms, retention, times, and rare sequences. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "optional/files/protocol.h"
#include "optional/files/retention.h"

#define MS LEASE_NS_PER_MS
#define S  LEASE_NS_PER_S

#define N(x)  0, 0, 0, 0, 0, 0, 0, x
#define W(x)  0, 0, 0, x
#define ID(x) x, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0

/* ------------------------------------------------------------------ stored forms */

/* Later releases must read these bytes. */
static void test_stored_forms_are_fixed(void **state)
{
    static const uint8_t head_bytes[] = {1, ID(1), ID(2), N(3), N(4), N(5), 1, N(6), 1, N(7), N(8), W(9)};
    static const uint8_t record_bytes[] = {1, ID(1), N(2), N(3), N(4), W(9), N(5), 1,
                                           0, 1,     N(6), 1,    N(7), N(8), W(9)};
    static const uint8_t restore_bytes[] = {1, N(1), N(2), ID(3)};
    uint8_t data[SYNC_HEAD_MAX];
    struct sync_head h;
    struct sync_record r;
    struct sync_restore q;

    (void)state;
    assert_true(sync_head_decode(head_bytes, sizeof head_bytes, &h));
    assert_true(h.owner.bytes[0] == 1 && h.root.bytes[0] == 2 && h.proven == 3 && h.restore_epoch == 4);
    assert_true(h.stored_s == 5 && h.torn && h.lineage.floor == 6 && h.lineage.last[0].writer == 9);
    assert_true(sync_lineage_end(&h.lineage).epoch == 7 && sync_lineage_end(&h.lineage).number == 8);
    assert_int_equal(sync_head_encode(&h, data), sizeof head_bytes);
    assert_memory_equal(data, head_bytes, sizeof head_bytes);

    assert_true(sync_record_decode(record_bytes, sizeof record_bytes, &r));
    assert_true(r.host.bytes[0] == 1 && r.machine == 2 && r.sent.epoch == 3 && r.sent.number == 4);
    assert_true(r.push_epoch == 5 && r.applying && !r.ran && r.forked && r.stored.floor == 6);
    assert_int_equal(sync_record_encode(&r, data), sizeof record_bytes);
    assert_memory_equal(data, record_bytes, sizeof record_bytes);

    assert_true(sync_restore_decode(restore_bytes, sizeof restore_bytes, &q));
    assert_true(q.epoch == 1 && q.number == 2 && q.root.bytes[0] == 3);
    assert_int_equal(sync_restore_encode(&q, data), sizeof restore_bytes);
    assert_memory_equal(data, restore_bytes, sizeof restore_bytes);
}

/* 0.3.0 takes only a request that ends after the root. */
static void test_partial_request_is_longer(void **state)
{
    static const uint8_t bytes[] = {1, N(1), N(2), ID(3), N(4), N(5)};
    uint8_t data[SYNC_RESTORE_MAX + 8] = {0};
    struct sync_restore q;

    (void)state;
    assert_true(sync_restore_decode(bytes, sizeof bytes, &q));
    assert_true(q.only.count == 2 && q.only.digests[0] == 4 && q.only.digests[1] == 5);
    assert_int_equal(sync_restore_encode(&q, data), sizeof bytes);
    assert_memory_equal(data, bytes, sizeof bytes);
    assert_false(sync_restore_decode(data, sizeof bytes - 1, &q));
    assert_false(sync_restore_decode(data, sizeof data, &q));
}

static void test_other_forms_are_refused(void **state)
{
    struct sync_head full = {.lineage = {.count = SYNC_LINEAGE_MAX}}, h;
    uint8_t data[SYNC_HEAD_MAX] = {0};
    size_t size = sync_head_encode(&full, data);

    (void)state;
    for (size_t i = 0; i <= size + 1; i++)
        assert_int_equal(sync_head_decode(data, i, &h), i == size);
    data[size - (size_t)20 * SYNC_LINEAGE_MAX - 1]++; /* the count */
    assert_false(sync_head_decode(data, size + 20, &h));
    size = sync_head_encode(&full, data);
    data[0]++;
    assert_false(sync_head_decode(data, size, &h));
    assert_false(sync_head_decode(data, sync_head_encode(&(struct sync_head){0}, data), &h));
}

static void test_lineage_forgets_the_oldest_starts(void **state)
{
    struct sync_lineage l = {0};

    (void)state;
    for (uint64_t i = 1; i <= SYNC_LINEAGE_MAX + 1; i++) {
        assert_false(sync_lineage_contains(&l, (struct sync_position){2, 11}));
        sync_lineage_extend(&l, (struct sync_position){2 * i, 10 * i - 1});
        sync_lineage_extend(&l, (struct sync_position){2 * i, 10 * i});
    }
    assert_int_equal(l.count, SYNC_LINEAGE_MAX);
    assert_true(sync_lineage_contains(&l, (struct sync_position){2, 11}));
    assert_false(sync_lineage_contains(&l, (struct sync_position){3, 1}));
    assert_true(sync_lineage_contains(&l, (struct sync_position){4, 20}));
    assert_false(sync_lineage_contains(&l, (struct sync_position){4, 21}));
}

static void test_interrupted_apply_is_an_unfinished_start(void **state)
{
    struct lease_saved_state saved = {0};

    (void)state;
    protocol_amend_saved_state(&(struct sync_record){.ran = true}, &saved);
    assert_false(saved.mid_promote);
    protocol_amend_saved_state(&(struct sync_record){.applying = true}, &saved);
    assert_true(saved.mid_promote);
}

/* A snapshot every six hours; 97 is torn. */
static void test_retention(void **state)
{
    static struct sync_snapshot list[100];
    struct sync_stored stored = {.state = SYNC_HEAD_VALID, .head = {.proven = 3}, .restore = {.number = 5}};
    enum retention kept[100];

    (void)state;
    sync_lineage_extend(&stored.head.lineage, (struct sync_position){1, 100});
    for (uint64_t i = 0; i < 100; i++)
        list[i] = (struct sync_snapshot){100 - i, i != 1, {.stored_s = (99 - i) * 6 * 3600, .torn = i == 3}};
    retention_choose(list, 100, &stored, 7, kept);
    for (uint64_t n = 1; n <= 100; n++) {
        bool needed = n == 100 || n == 3 || n == 5 || n == 7;

        assert_int_equal(kept[100 - n], needed               ? RETENTION_KEEP
                                        : n >= 75 && n != 99 ? RETENTION_IF_ROOM
                                                             : RETENTION_DROP);
    }
    for (uint64_t i = 0; i < 100; i++) /* one a day, after 30 within one hour */
        list[i].head.stored_s = (i < 30 ? 100 : 129 - i) * 86400;
    retention_choose(list, 100, &stored, 0, kept);
    assert_true(kept[9] == RETENTION_IF_ROOM && kept[10] == RETENTION_DROP && kept[30] == RETENTION_IF_ROOM);
}

/* ------------------------------------------------------------------ one host */

#define BUSY_NS (10 * MS) /* such a writer disturbs each scan */

static struct host {
    struct sync_protocol p;
    struct sync_stored db;
    struct sync_id disk;
    uint64_t now_ns, change_every_ns, changed_ns, new_bytes, sent_bytes, scan_ns;
    unsigned commits, scans, backups;
    bool unreachable, commits_fail, backup_fails;
    struct sync_pause pause; /* the answer to a request */
    unsigned pauses, torn_commits;
    bool outside_writer, restores_torn, head_damaged;
    enum sync_package package;
    struct sync_found_edits edits;
    uint8_t saved[SYNC_HEAD_MAX];
    size_t saved_size;
} t;

static void change(void)
{
    if (++t.disk.bytes[0] == 0)
        t.disk.bytes[1]++;
    t.changed_ns = t.now_ns;
    protocol_note_change(&t.p, t.now_ns);
}

static void perform(const struct sync_step *step)
{
    struct sync_outcome o = {.stored = t.db, .root = t.disk, .watched = true, .edits = t.edits};

    if (t.unreachable && step->kind != SYNC_SAVE) {
        o = (struct sync_outcome){.result = SYNC_RETRY, .problem = {"no connection", "connect"}};
    } else if (t.commits_fail && step->kind == SYNC_COMMIT) {
        o = (struct sync_outcome){.result = SYNC_RETRY, .problem = {"full", "free space"}};
    } else if (t.backup_fails && step->kind == SYNC_SET_ASIDE) {
        o = (struct sync_outcome){.result = SYNC_FAILED, .problem = {"too large", "remove it"}};
    } else if (step->kind == SYNC_COMMIT) {
        t.db.head = step->head;
        t.db.state = SYNC_HEAD_VALID;
        t.sent_bytes += step->snapshot ? t.new_bytes : 0;
        t.commits++;
        t.torn_commits += step->snapshot && step->head.torn;
    } else if (step->kind == SYNC_SAVE) {
        t.saved_size = sync_record_encode(&t.p.record, t.saved);
    } else if (step->kind == SYNC_RECORD_START) {
        t.db.starts = step->starts;
    } else if (t.head_damaged && step->kind == SYNC_STAGE && sync_id_equal(&step->root, &t.db.head.root)) {
        o = (struct sync_outcome){.result = SYNC_DAMAGED, .problem = {"damaged", "seed"}};
    } else if (step->kind == SYNC_STAGE) {
        t.disk = step->root;
        if (sync_id_equal(&step->root, &t.db.head.root) ? t.db.head.torn : t.restores_torn)
            o.problem = (struct problem){"torn", "restore"};
    } else if (step->kind == SYNC_SCAN) {
        o.pause = step->pause ? t.pause : o.pause;
        o.unsteady = t.change_every_ns == BUSY_NS && (o.pause.result != SYNC_PAUSE_HELD || t.outside_writer);
        t.pauses += step->pause;
        t.now_ns += o.pause.length_ns + t.scan_ns;
    }
    o.new_bytes = sync_id_equal(&t.disk, &t.db.head.root) ? 0 : t.new_bytes;
    t.scans += step->kind == SYNC_SCAN;
    t.backups += step->backup_all;
    t.now_ns += MS;
    protocol_done(&t.p, step, &o, t.now_ns);
}

static void run(uint64_t duration_ns)
{
    for (uint64_t end_ns = t.now_ns + duration_ns; t.now_ns < end_ns;) {
        if (t.change_every_ns != 0 && t.now_ns - t.changed_ns >= t.change_every_ns)
            change();
        protocol_set_package(&t.p, t.package, t.now_ns);
        struct sync_step step = protocol_next(&t.p, t.now_ns);

        if (step.kind == SYNC_WAIT)
            t.now_ns += 10 * MS;
        else
            perform(&step);
    }
}

static void order(enum lease_sync_task task, uint64_t epoch, bool healthy)
{
    static uint32_t id;

    protocol_set_order(&t.p, &(struct lease_sync_order){task, task ? ++id : 0, epoch, healthy}, t.now_ns);
    run(S);
}

static uint64_t head_number(void)
{
    return sync_lineage_end(&t.db.head.lineage).number;
}

/* This host has seeded snapshot 1, and its controller is healthy under epoch 5. */
static int lead(void **state)
{
    (void)state;
    t = (struct host){.db = {.epoch = 5}, .disk = {{1}}, .now_ns = S, .new_bytes = 100};
    t.pause.result = SYNC_PAUSE_IMPOSSIBLE;
    protocol_init(&t.p, &(struct sync_record){.host = {{1}}}, 60 * S);
    protocol_set_seed(&t.p, &(struct sync_seed){.present = true, .epoch = 4});
    order(LEASE_SYNC_PREPARE, 5, false);
    order(LEASE_SYNC_NONE, 5, true);
    t.commits = t.scans = t.p.notes = 0;
    return head_number() != 1;
}

/* Another host starts under @epoch, and stores a snapshot. */
static void other_leads(uint64_t epoch)
{
    t.db.epoch = epoch;
    t.db.other_holder = true;
    t.db.head.owner = t.db.head.root = (struct sync_id){{200}};
    sync_lineage_extend(&t.db.head.lineage,
                        (struct sync_position){epoch, head_number() + 1, sync_writer_of(t.db.head.owner)});
}

static void test_single_change_needs_two_scans_and_no_pause(void **state)
{
    (void)state;
    change();
    run(100 * MS);
    assert_true(t.scans == 1 && t.commits == 0);
    run(100 * MS);
    assert_true(t.scans == 2 && t.commits == 1 && t.pauses == 0 && !t.db.head.torn);
}

static void test_good_reads_do_not_hide_failing_commits(void **state)
{
    struct sync_status s;

    (void)state;
    t.commits_fail = true;
    change();
    run(3 * S);
    for (int step = 0; step < 300; step++) {
        run(1);
        protocol_status(&t.p, &s);
        assert_string_equal(s.problem.reason, "full");
    }
    t.commits_fail = false;
    while (t.commits == 0)
        run(1);
    change();
    protocol_status(&t.p, &s);
    assert_string_equal(s.problem.reason, "");
}

static void test_constant_change_is_stored_as_torn_after_a_second(void **state)
{
    (void)state;
    t.change_every_ns = BUSY_NS;
    run(S);
    assert_int_equal(t.commits, 0);
    run(250 * MS);
    assert_true(t.commits == 1 && t.db.head.torn);
    t.change_every_ns = 0;
    run(3 * S);
    assert_false(t.db.head.torn);
}

static void test_steady_change_is_paced(void **state)
{
    (void)state;
    t.change_every_ns = 20 * MS;
    run(50 * S);
    assert_in_range(t.commits, 40, 50);
    assert_in_range(t.scans, 0, 3 * (t.commits + 1));
    t.change_every_ns = 0;
    run(5 * S);
    for (unsigned i = 0; i < 3; i++) { /* single changes do not wait */
        change();
        run(300 * MS);
        assert_true(sync_id_equal(&t.disk, &t.db.head.root));
    }
    change();
    protocol_request_push(&t.p, t.now_ns);
    run(20 * MS);
    assert_true(sync_id_equal(&t.disk, &t.db.head.root));
}

/* No event tells of a write through mmap(). A slow scan makes the routine ones 10 s apart. */
static void test_steady_change_without_events_is_stored_within_3_s(void **state)
{
    (void)state;
    t.scan_ns = 30 * MS;
    change();
    for (unsigned i = 0; i < 10; i++) {
        uint64_t before = head_number();

        for (unsigned tick = 0; tick < 6; tick++) {
            t.disk.bytes[2]++;
            run(S / 2);
        }
        assert_true(head_number() > before);
    }
}

/* Three chunks a second and the manifest of 30 MB, with the burst spent. */
static void test_age_of_steady_change_is_true_and_below_3_s(void **state)
{
    struct sync_status status;
    uint64_t oldest_ns = 0;

    (void)state;
    t.p.pace.paid_until_ns = t.now_ns + 580 * S;
    for (unsigned tick = 0; tick < 10000; tick++) {
        if (tick % 100 == 0) {
            t.new_bytes = (oldest_ns != 0 ? t.new_bytes : 16 << 10) + (96 << 10);
            oldest_ns = oldest_ns != 0 ? oldest_ns : t.now_ns;
            change();
        }
        run(10 * MS);
        oldest_ns = sync_id_equal(&t.disk, &t.db.head.root) ? 0 : oldest_ns;
        protocol_status(&t.p, &status);
        assert_int_equal(status.unstored_since_ns, oldest_ns);
        assert_in_range(sync_unstored_ns(&status, t.now_ns), 0, 3 * S);
    }
}

static void test_change_during_a_long_push_is_as_old_as_that(void **state)
{
    struct sync_status status;
    struct sync_step step;

    (void)state;
    change();
    for (; (step = protocol_next(&t.p, t.now_ns)).kind != SYNC_COMMIT; t.now_ns += MS)
        if (step.kind != SYNC_WAIT)
            perform(&step);
    t.now_ns += 12 * S;
    perform(&step);
    change();
    protocol_status(&t.p, &status);
    assert_in_range(sync_unstored_ns(&status, t.now_ns), 12 * S, 13 * S);
}

static void test_rate_is_limited_but_not_for_a_flush(void **state)
{
    (void)state;
    t.new_bytes = 8 << 20;
    t.change_every_ns = 500 * MS;
    run(600 * S);
    assert_in_range(t.sent_bytes, UINT64_C(600) * 128 << 10, UINT64_C(600) * 256 << 10);
    t.change_every_ns = 0;
    change();
    order(LEASE_SYNC_FLUSH, 5, false);
    assert_true(t.p.answered_ok && sync_id_equal(&t.disk, &t.db.head.root));
}

static void test_change_is_stored_as_soon_as_a_stall_ends(void **state)
{
    (void)state;
    protocol_set_order(&t.p, &(struct lease_sync_order){.epoch = 5, .healthy = true, .stalled = true},
                       t.now_ns);
    change();
    run(200 * MS);
    assert_true(t.scans == 1 && t.commits == 0);
    order(LEASE_SYNC_NONE, 5, true);
    assert_int_equal(head_number(), 2);
}

/* Long names can make the manifest that large. */
static void test_snapshot_above_the_burst_is_stored(void **state)
{
    (void)state;
    t.new_bytes = 80 << 20;
    change();
    run(5 * S);
    assert_int_equal(head_number(), 2);
    change();
    run(600 * S);
    assert_int_equal(head_number(), 2);
    run(60 * S);
    assert_int_equal(head_number(), 3);
}

static unsigned count_alarms(unsigned seconds)
{
    unsigned alarms = 0;

    for (t.p.notes = 0; seconds > 0; seconds--, t.p.notes = 0) {
        run(S);
        alarms += t.p.notes >> SYNC_NOTE_UNSTORED & 1;
    }
    return alarms;
}

static void test_fast_writer_raises_one_alarm(void **state)
{
    (void)state;
    t.new_bytes = 8 << 20;
    t.change_every_ns = 500 * MS;
    assert_int_equal(count_alarms(600), 1);
    t.change_every_ns = 0;
    assert_int_equal(count_alarms(700), 0);
    t.change_every_ns = 500 * MS;
    assert_int_equal(count_alarms(600), 1);
    t.unreachable = true;
    assert_int_equal(count_alarms(100), 1);
}

static void test_no_pause_while_reading_again_helps(void **state)
{
    (void)state;
    t.change_every_ns = 30 * MS;
    run(20 * S);
    assert_true(t.commits >= 10 && t.torn_commits == 0 && t.pauses == 0);
}

static void test_pauses_take_a_twentieth_of_the_time(void **state)
{
    (void)state;
    t.change_every_ns = BUSY_NS;
    t.pause = (struct sync_pause){SYNC_PAUSE_HELD, 150 * MS};
    run(30 * S);
    assert_in_range(t.pauses, 9, 10);
    assert_true(t.commits >= 9 && t.torn_commits == 0);
}

static void test_delayed_push_gets_all_its_tries(void **state)
{
    (void)state;
    t.new_bytes = 8 << 20;
    t.change_every_ns = BUSY_NS;
    t.pause = (struct sync_pause){SYNC_PAUSE_HELD, 10 * MS};
    run(600 * S);
    assert_int_equal(t.torn_commits, 0);
    assert_int_equal(t.pauses, head_number() - 1);
}

static void test_missed_pause_keeps_the_whole_head(void **state)
{
    struct sync_status status;

    (void)state;
    t.change_every_ns = BUSY_NS;
    t.pause = (struct sync_pause){SYNC_PAUSE_MISSED, 200 * MS};
    assert_int_equal(count_alarms(100), 1);
    assert_int_equal(head_number(), 1);
    protocol_status(&t.p, &status);
    assert_true(status.state == SYNC_STATE_UNSTORED && !status.push_fails);
    t.pause.result = SYNC_PAUSE_HELD;
    run(5 * S);
    assert_true(head_number() > 1 && t.torn_commits == 0);
}

static void test_outside_writer_gives_a_torn_snapshot(void **state)
{
    (void)state;
    t.change_every_ns = BUSY_NS;
    t.outside_writer = true;
    t.pause = (struct sync_pause){SYNC_PAUSE_HELD, 100 * MS};
    run(3 * S);
    assert_true(t.pauses == 2 && t.torn_commits == 1);
}

static void test_applied_torn_snapshot_stays_torn(void **state)
{
    (void)state;
    order(LEASE_SYNC_NONE, 0, false);
    other_leads(6);
    t.db.head.torn = true;
    t.db.epoch = 7;
    t.db.other_holder = false;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_true(t.p.answered_ok && (t.p.notes >> SYNC_NOTE_TORN & 1));
    order(LEASE_SYNC_NONE, 7, true);
    run(200 * S);
    assert_true(head_number() == 2 && t.db.head.torn && t.db.head.proven == 0);
}

static void test_restored_torn_snapshot_stays_torn(void **state)
{
    (void)state;
    t.db.restore = (struct sync_restore){.epoch = 5, .number = 1, .root = {{99}}};
    t.restores_torn = true;
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    assert_true(t.p.answered_ok && (t.p.notes >> SYNC_NOTE_TORN & 1));
    order(LEASE_SYNC_NONE, 6, true);
    run(200 * S);
    assert_true(head_number() == 2 && t.db.head.torn && t.db.head.proven == 0);
}

/* Another host took over snapshot 20. Only 4, 5, 21 and 22 are whole. */
static void test_last_whole_snapshots_are_kept(void **state)
{
    static struct sync_snapshot list[40];
    struct sync_stored stored = {.state = SYNC_HEAD_VALID};
    enum retention kept[40];

    (void)state;
    sync_lineage_extend(&stored.head.lineage, (struct sync_position){1, 20, 1});
    sync_lineage_extend(&stored.head.lineage, (struct sync_position){2, 30, 2});
    sync_lineage_extend(&stored.head.lineage, (struct sync_position){3, 40, 2});
    for (uint64_t n = 1; n <= 40; n++)
        list[40 - n] = (struct sync_snapshot){n, true, {.torn = n != 4 && n != 5 && n != 21 && n != 22}};
    retention_choose(list, 40, &stored, 0, kept);
    for (uint64_t n = 1; n <= 40; n++)
        assert_int_equal(kept[40 - n] == RETENTION_KEEP, n == 5 || n == 22 || n == 40);
}

/* On a node that lags, a prune would take the head's chunks for unused ones. */
static void test_new_connection_begins_with_a_causal_read(void **state)
{
    (void)state;
    t.p.prune_due = true;
    protocol_note_disconnect(&t.p);
    struct sync_step step = protocol_next(&t.p, t.now_ns);

    assert_true(step.kind == SYNC_READ && step.causal);
}

static void test_whole_snapshot_is_proven_by_a_healthy_minute(void **state)
{
    (void)state;
    run(50 * S);
    order(LEASE_SYNC_NONE, 5, false);
    order(LEASE_SYNC_NONE, 5, true);
    t.change_every_ns = BUSY_NS;
    run(55 * S);
    assert_int_equal(t.db.head.proven, 0);
    run(10 * S);
    assert_int_equal(t.db.head.proven, 1);
    run(200 * S); /* all later ones are torn */
    assert_int_equal(t.db.head.proven, 1);
}

static void test_lost_snapshot_does_not_become_the_proven_one(void **state)
{
    (void)state;
    run(70 * S);
    const struct sync_stored old = t.db;

    change();
    run(5 * S);
    t.db = old;
    run(58 * S);
    assert_int_equal(head_number(), 3);
    assert_int_equal(t.db.head.proven, 1);
}

static void test_alarm_after_30_s_without_a_connection(void **state)
{
    struct sync_status status;

    (void)state;
    t.unreachable = true;
    run(60 * S);
    assert_int_equal(t.p.notes, 0); /* nothing has changed */
    change();
    run(29 * S);
    protocol_status(&t.p, &status);
    assert_true(status.state == SYNC_STATE_UNSTORED && t.p.notes == 0);
    run(3 * S);
    assert_int_equal(t.p.notes, 1u << SYNC_NOTE_UNSTORED);
    t.unreachable = false;
    run(2 * S);
    protocol_status(&t.p, &status);
    assert_int_equal(status.state, SYNC_STATE_STORED);
}

/* The worker has missed the other member's whole term. */
static void test_seed_is_void_once_another_host_has_led(void **state)
{
    (void)state;
    order(LEASE_SYNC_NONE, 0, false);
    protocol_set_seed(&t.p, &(struct sync_seed){.present = true, .replace = true, .epoch = 5});
    other_leads(6);
    t.db.epoch = 7;
    t.db.other_holder = false;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_true(t.p.answered_ok && t.disk.bytes[0] == 200 && t.db.head.root.bytes[0] == 200);
}

/* Otherwise the host of the lost snapshot would take itself for an ancestor, and make no backup. */
static void test_seed_does_not_descend_from_lost_snapshots(void **state)
{
    (void)state;
    order(LEASE_SYNC_NONE, 0, false);
    protocol_set_seed(&t.p, &(struct sync_seed){.present = true, .replace = true, .epoch = 7});
    t.db.epoch = 8;
    order(LEASE_SYNC_PREPARE, 8, false);
    assert_int_equal(head_number(), 2);
    assert_true(sync_lineage_contains(&t.db.head.lineage,
                                      (struct sync_position){5, 1, sync_writer_of(t.p.record.host)}));
    assert_false(sync_lineage_contains(
        &t.db.head.lineage, (struct sync_position){6, 2, sync_writer_of((struct sync_id){{200}})}));
}

/* This host is a copy of the holder, or lost commits have repeated the epoch. */
static void test_nothing_is_stored_under_another_members_epoch(void **state)
{
    (void)state;
    t.db.other_holder = true;
    run(2 * S);
    change();
    run(5 * S);
    t.db = (struct sync_stored){.epoch = 5, .other_holder = true};
    run(5 * S);
    order(LEASE_SYNC_PREPARE, 5, false);
    assert_int_equal(t.commits, 0);
}

static void test_lost_files_are_backed_up_if_another_host_has_led(void **state)
{
    const struct sync_stored old = t.db;

    (void)state;
    change();
    order(LEASE_SYNC_FLUSH, 5, false);
    t.db = old;
    other_leads(6);
    order(LEASE_SYNC_NONE, 0, false);
    run(5 * S);
    assert_int_equal(t.backups, 1);
    assert_int_equal(t.p.notes, 1u << SYNC_NOTE_REGRESSION);
}

static void test_lost_files_are_backed_up_if_their_position_is_used_again(void **state)
{
    const struct sync_stored old = t.db;

    (void)state;
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    change();
    order(LEASE_SYNC_FLUSH, 6, false);
    t.db = old;
    other_leads(6);
    assert_int_equal(head_number(), sync_lineage_end(&t.p.record.stored).number);
    order(LEASE_SYNC_NONE, 0, false);
    run(5 * S);
    assert_int_equal(t.backups, 1);
    assert_int_equal(t.p.notes, 1u << SYNC_NOTE_REGRESSION);
}

static void test_host_is_unfit_while_its_backup_fails(void **state)
{
    struct sync_status status;

    (void)state;
    t.backup_fails = true;
    other_leads(6);
    order(LEASE_SYNC_NONE, 0, false);
    run(30 * S);
    protocol_status(&t.p, &status);
    assert_false(status.fit);
    assert_string_equal(status.problem.reason, "too large");
    t.backup_fails = false;
    run(12 * S);
    protocol_status(&t.p, &status);
    assert_true(status.fit);
}

/* No push precedes this start, as after a crash. */
static void test_partial_restore_first_stores_the_rest(void **state)
{
    const struct lease_sync_order start = {.task = LEASE_SYNC_PREPARE, .id = UINT32_MAX, .epoch = 6};
    struct sync_step step = {0};

    (void)state;
    t.db.restore = (struct sync_restore){.epoch = 5, .number = 1, .root = {{99}}, .only = {1, {7}}};
    t.db.epoch = 6;
    change();
    protocol_set_order(&t.p, &start, t.now_ns);
    for (int i = 0; i < 20 && (step = protocol_next(&t.p, t.now_ns)).kind != SYNC_STAGE; i++)
        perform(&step);
    assert_true(step.kind == SYNC_STAGE && step.root.bytes[0] == 99 && step.only.digests[0] == 7);
    assert_true(sync_id_equal(&t.db.head.root, &t.disk));
    assert_true(sync_restore_pending(&t.db));
    assert_false(t.p.notes >> SYNC_NOTE_RESTORED & 1);
}

/* This host may have the only copy of files that it has stored. */
static void test_restore_over_a_damaged_head_backs_up_all_that_differs(void **state)
{
    (void)state;
    other_leads(6);
    t.head_damaged = true;
    t.db.restore = (struct sync_restore){.epoch = 6, .number = 1, .root = {{99}}};
    t.db.epoch = 7;
    t.db.other_holder = false;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_true(t.p.answered_ok && t.disk.bytes[0] == 99 && t.backups == 1);
    assert_false(t.p.notes >> SYNC_NOTE_REGRESSION & 1);
}

static void test_replayed_restore_is_void(void **state)
{
    (void)state;
    t.db.restore = (struct sync_restore){.epoch = 4, .number = 1, .root = {{99}}};
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    assert_true(t.p.answered_ok && t.disk.bytes[0] == 1);
}

static void test_retention_keeps_the_last_good_start(void **state)
{
    static struct sync_snapshot list[30];
    const struct sync_stored stored = {.starts = {.last = {4, 3}, .previous = {2, 1}}};
    enum retention kept[30];

    (void)state;
    for (uint64_t i = 0; i < 30; i++)
        list[i] = (struct sync_snapshot){30 - i, true};
    retention_choose(list, 30, &stored, 0, kept);
    assert_true(kept[27] == RETENTION_KEEP && kept[28] == RETENTION_DROP && kept[29] == RETENTION_IF_ROOM);
}

/* Another host starts in epoch 6, and stores nothing. Does our next start keep an edit? */
static bool keeps_edit(bool by_all, uint64_t good_epoch)
{
    lead(NULL);
    t.db.starts = (struct sync_starts){.recorded = true, .by_all = by_all, .last = {good_epoch, 1}};
    t.db.head.owner = (struct sync_id){{200}};
    sync_lineage_extend(&t.db.head.lineage, (struct sync_position){6, 1, 200});
    t.db.epoch = 7;
    t.disk.bytes[0]++;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_true(t.p.answered_ok);
    return !sync_id_equal(&t.disk, &t.db.head.root);
}

static void test_files_are_kept_only_if_the_other_start_has_failed(void **state)
{
    (void)state;
    assert_true(keeps_edit(true, 5));
    assert_false(keeps_edit(true, 6));
    assert_false(keeps_edit(false, 5)); /* a sidecar of 0.3.0 does not say that its start was good */
}

static uint64_t good_start_after_crash(uint64_t epoch, bool early)
{
    t.db.epoch = epoch;
    order(LEASE_SYNC_PREPARE, epoch, false);
    order(LEASE_SYNC_NONE, epoch, true);
    run(10 * S);
    assert_int_equal(t.db.starts.last.epoch, epoch);
    protocol_set_order(&t.p, &(struct lease_sync_order){.crashed = true, .crashed_early = early}, t.now_ns);
    run(10 * S);
    return t.db.starts.last.epoch;
}

static void test_only_the_core_takes_a_good_start_back(void **state)
{
    (void)state;
    t.db.starts = (struct sync_starts){.recorded = true, .last = {5, 1}};
    assert_int_equal(good_start_after_crash(6, false), 6);
    assert_int_equal(good_start_after_crash(7, true), 6);
}

static void test_seed_ends_the_backoff(void **state)
{
    (void)state;
    other_leads(6);
    protocol_set_order(&t.p, &(struct lease_sync_order){.stopped = true}, t.now_ns);
    run(2 * S);
    assert_false(t.p.edits.corrected);
    protocol_set_seed(&t.p, &(struct sync_seed){.present = true, .replace = true, .epoch = 6});
    run(S);
    assert_true(t.p.edits.corrected);
}

/* Until then the head has the typo, and a failover would repeat the outage. */
static void test_correction_is_stored_despite_the_rate(void **state)
{
    (void)state;
    t.p.pace.paid_until_ns = t.now_ns + 1000 * S;
    change();
    t.p.edits.names.count = 1;
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    order(LEASE_SYNC_NONE, 6, true);
    assert_int_equal(head_number(), 2);
    change();
    run(10 * S);
    assert_int_equal(head_number(), 2);
}

static void test_seed_of_a_new_path_stands_in_for_the_start(void **state)
{
    (void)state;
    t.db.starts = (struct sync_starts){.recorded = true, .last = {5, 1}};
    change();
    protocol_set_seed(&t.p, &(struct sync_seed){.present = true, .epoch = 5});
    run(S);
    assert_int_equal(t.db.starts.last.number, 2);
}

static void test_partial_restore_keeps_the_alarm_of_a_torn_head(void **state)
{
    (void)state;
    other_leads(6);
    t.db.head.torn = true;
    t.db.restore = (struct sync_restore){.epoch = 6, .number = 1, .root = {{1}}, .only.count = 1};
    t.db.epoch = 7;
    t.db.other_holder = false;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_true(t.p.answered_ok && t.p.notes >> SYNC_NOTE_TORN & 1);
}

static void restart_worker(void)
{
    struct sync_record record;

    assert_true(sync_record_decode(t.saved, t.saved_size, &record));
    protocol_init(&t.p, &record, 60 * S);
}

static void end_controller(bool crashed)
{
    protocol_set_order(&t.p, &(struct lease_sync_order){.stopped = true, .crashed = crashed}, t.now_ns);
    run(S);
}

/* Our controller ends, and another host's start fails. @found: the change came after the baseline. */
static bool keeps_change_after(enum sync_end end, bool found)
{
    lead(NULL);
    if (end == SYNC_END_FLUSHED)
        order(LEASE_SYNC_FLUSH, 5, false);
    end_controller(end == SYNC_END_FAILED);
    restart_worker();
    t.db.starts = (struct sync_starts){.recorded = true, .by_all = true, .last = {5, 1}};
    t.db.head.owner = (struct sync_id){{200}};
    sync_lineage_extend(&t.db.head.lineage, (struct sync_position){6, 1, 200});
    t.db.epoch = 6;
    t.edits = (struct sync_found_edits){.digest = found, .names.count = found};
    change();
    end_controller(false);
    run(5 * S);
    assert_int_equal(t.p.edits.corrected, found && end == SYNC_END_FAILED);
    t.db.epoch = 7;
    order(LEASE_SYNC_PREPARE, 7, false);
    assert_int_equal(t.p.record.end, SYNC_END_OTHER);
    return !sync_id_equal(&t.disk, &t.db.head.root);
}

static void test_only_a_host_that_failed_has_corrections(void **state)
{
    (void)state;
    assert_true(keeps_change_after(SYNC_END_FAILED, true));
    assert_false(keeps_change_after(SYNC_END_FLUSHED, true));
    assert_false(keeps_change_after(SYNC_END_FLUSHED, false));
    assert_false(keeps_change_after(SYNC_END_OTHER, true));
    assert_true(keeps_change_after(SYNC_END_OTHER, false)); /* the controller's own last writes */
}

/* Each start fails, and writes a file. Returns how often that has ended the back-off. */
static unsigned count_extra_tries(bool same_file)
{
    unsigned tries = 0;

    lead(NULL);
    t.db.starts = (struct sync_starts){.recorded = true, .by_all = true, .last = {5, 1}};
    end_controller(false);
    for (t.db.epoch = 6; t.db.epoch < 12; t.db.epoch++) {
        order(LEASE_SYNC_PREPARE, t.db.epoch, false);
        order(LEASE_SYNC_NONE, t.db.epoch, false);
        t.edits.touched = same_file ? 1 : UINT64_C(1) << t.db.epoch;
        end_controller(true);
        run(5 * S);
        tries += t.p.edits.corrected;
    }
    return tries;
}

static void test_extra_tries_are_limited(void **state)
{
    (void)state;
    assert_int_equal(count_extra_tries(true), 1);
    assert_int_equal(count_extra_tries(false), 3);
}

/* The controller writes as it stops. The stop is in the state @hold for @hold_ns. Then the package writes. */
static void package_stops(enum sync_package hold, uint64_t hold_ns)
{
    change();
    protocol_set_order(&t.p, &(struct lease_sync_order){0}, t.now_ns);
    t.package = hold;
    run(hold_ns);
    t.package = SYNC_PACKAGE_STOPPED;
    change();
    order(LEASE_SYNC_CATCH_UP, 5, false);
    end_controller(false);
    run(60 * S);
    assert_false(sync_id_equal(&t.disk, &t.db.head.root));
    assert_int_equal(t.p.notes, 0);
}

static bool reports_loss(void)
{
    struct sync_status s;

    protocol_status(&t.p, &s);
    return s.unstored_since_ns != 0 && s.problem.remedy[0];
}

static void test_package_changes_wait_for_a_good_start(void **state)
{
    (void)state;
    t.p.pace.paid_until_ns = t.now_ns + 10 * S;
    package_stops(SYNC_PACKAGE_HELD, 50 * MS);
    assert_true(head_number() == 2 && !reports_loss());
    t.db.epoch = 6;
    order(LEASE_SYNC_PREPARE, 6, false);
    t.package = SYNC_PACKAGE_NONE;
    order(LEASE_SYNC_NONE, 6, false);
    order(LEASE_SYNC_FLUSH, 6, false);
    assert_true(head_number() == 2 && !t.p.answered_ok);
    t.db.epoch = 7;
    order(LEASE_SYNC_PREPARE, 7, false);
    order(LEASE_SYNC_NONE, 7, true);
    assert_true(head_number() == 3 && !reports_loss());
}

static void test_package_changes_outlast_a_handover_and_a_boot(void **state)
{
    (void)state;
    package_stops(SYNC_PACKAGE_HELD, S);
    restart_worker();
    order(LEASE_SYNC_FLUSH, 5, false);
    assert_true(t.p.answered_ok && !reports_loss());
    restart_worker();
    t.package = SYNC_PACKAGE_NONE;
    run(10 * S);
    assert_int_equal(head_number(), 2);
}

static void test_missed_capture_is_a_loss(void **state)
{
    package_stops(SYNC_PACKAGE_STOPPED, S);
    assert_true(head_number() == 1 && reports_loss());
    lead(state);
    package_stops(SYNC_PACKAGE_HELD_EARLY, S);
    assert_true(head_number() == 2 && reports_loss());
    lead(state);
    t.scan_ns = 200 * MS;
    package_stops(SYNC_PACKAGE_HELD, 100 * MS);
    assert_true(head_number() == 1 && reports_loss());
    order(LEASE_SYNC_FLUSH, 5, false);
    assert_true(head_number() == 1 && !t.p.answered_ok);
}

static void test_operator_pushes_package_changes_once(void **state)
{
    (void)state;
    package_stops(SYNC_PACKAGE_STOPPED, S);
    protocol_request_push(&t.p, t.now_ns);
    run(S);
    assert_true(t.p.request_ok && head_number() == 2);
    change();
    run(10 * S);
    assert_true(head_number() == 2 && !reports_loss());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_only_a_host_that_failed_has_corrections, lead),
        cmocka_unit_test_setup(test_extra_tries_are_limited, lead),
        cmocka_unit_test_setup(test_package_changes_wait_for_a_good_start, lead),
        cmocka_unit_test_setup(test_package_changes_outlast_a_handover_and_a_boot, lead),
        cmocka_unit_test_setup(test_missed_capture_is_a_loss, lead),
        cmocka_unit_test_setup(test_operator_pushes_package_changes_once, lead),
        cmocka_unit_test_setup(test_correction_is_stored_despite_the_rate, lead),
        cmocka_unit_test_setup(test_seed_of_a_new_path_stands_in_for_the_start, lead),
        cmocka_unit_test_setup(test_partial_restore_keeps_the_alarm_of_a_torn_head, lead),
        cmocka_unit_test_setup(test_only_the_core_takes_a_good_start_back, lead),
        cmocka_unit_test_setup(test_seed_ends_the_backoff, lead),
        cmocka_unit_test(test_retention_keeps_the_last_good_start),
        cmocka_unit_test(test_files_are_kept_only_if_the_other_start_has_failed),
        cmocka_unit_test(test_stored_forms_are_fixed),
        cmocka_unit_test(test_partial_request_is_longer),
        cmocka_unit_test(test_other_forms_are_refused),
        cmocka_unit_test(test_lineage_forgets_the_oldest_starts),
        cmocka_unit_test(test_interrupted_apply_is_an_unfinished_start),
        cmocka_unit_test(test_retention),
        cmocka_unit_test_setup(test_single_change_needs_two_scans_and_no_pause, lead),
        cmocka_unit_test_setup(test_good_reads_do_not_hide_failing_commits, lead),
        cmocka_unit_test_setup(test_constant_change_is_stored_as_torn_after_a_second, lead),
        cmocka_unit_test_setup(test_steady_change_is_paced, lead),
        cmocka_unit_test_setup(test_steady_change_without_events_is_stored_within_3_s, lead),
        cmocka_unit_test_setup(test_age_of_steady_change_is_true_and_below_3_s, lead),
        cmocka_unit_test_setup(test_change_during_a_long_push_is_as_old_as_that, lead),
        cmocka_unit_test_setup(test_rate_is_limited_but_not_for_a_flush, lead),
        cmocka_unit_test_setup(test_change_is_stored_as_soon_as_a_stall_ends, lead),
        cmocka_unit_test_setup(test_snapshot_above_the_burst_is_stored, lead),
        cmocka_unit_test_setup(test_fast_writer_raises_one_alarm, lead),
        cmocka_unit_test_setup(test_no_pause_while_reading_again_helps, lead),
        cmocka_unit_test_setup(test_pauses_take_a_twentieth_of_the_time, lead),
        cmocka_unit_test_setup(test_delayed_push_gets_all_its_tries, lead),
        cmocka_unit_test_setup(test_missed_pause_keeps_the_whole_head, lead),
        cmocka_unit_test_setup(test_outside_writer_gives_a_torn_snapshot, lead),
        cmocka_unit_test_setup(test_applied_torn_snapshot_stays_torn, lead),
        cmocka_unit_test_setup(test_restored_torn_snapshot_stays_torn, lead),
        cmocka_unit_test_setup(test_last_whole_snapshots_are_kept, lead),
        cmocka_unit_test_setup(test_new_connection_begins_with_a_causal_read, lead),
        cmocka_unit_test_setup(test_whole_snapshot_is_proven_by_a_healthy_minute, lead),
        cmocka_unit_test_setup(test_lost_snapshot_does_not_become_the_proven_one, lead),
        cmocka_unit_test_setup(test_alarm_after_30_s_without_a_connection, lead),
        cmocka_unit_test_setup(test_seed_is_void_once_another_host_has_led, lead),
        cmocka_unit_test_setup(test_seed_does_not_descend_from_lost_snapshots, lead),
        cmocka_unit_test_setup(test_nothing_is_stored_under_another_members_epoch, lead),
        cmocka_unit_test_setup(test_lost_files_are_backed_up_if_another_host_has_led, lead),
        cmocka_unit_test_setup(test_lost_files_are_backed_up_if_their_position_is_used_again, lead),
        cmocka_unit_test_setup(test_host_is_unfit_while_its_backup_fails, lead),
        cmocka_unit_test_setup(test_partial_restore_first_stores_the_rest, lead),
        cmocka_unit_test_setup(test_restore_over_a_damaged_head_backs_up_all_that_differs, lead),
        cmocka_unit_test_setup(test_replayed_restore_is_void, lead),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
