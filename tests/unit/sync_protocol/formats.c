/* The encoded head, record and restore request, and what they remember. */
#include "fixture.h"

#define N(x)  0, 0, 0, 0, 0, 0, 0, x
#define W(x)  0, 0, 0, x
#define ID(x) x, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0

/* Later releases must read these bytes. */
static void test_stored_formats_are_fixed(void **state)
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
    uint8_t data[SYNC_RESTORE_MAX + 8] = {};
    struct sync_restore q;

    (void)state;
    assert_true(sync_restore_decode(bytes, sizeof bytes, &q));
    assert_true(q.only.count == 2 && q.only.digests[0] == 4 && q.only.digests[1] == 5);
    assert_int_equal(sync_restore_encode(&q, data), sizeof bytes);
    assert_memory_equal(data, bytes, sizeof bytes);
    assert_false(sync_restore_decode(data, sizeof bytes - 1, &q));
    assert_false(sync_restore_decode(data, sizeof data, &q));
}

static void test_other_formats_are_refused(void **state)
{
    struct sync_head full = {.lineage = {.count = SYNC_LINEAGE_MAX}}, h;
    uint8_t data[SYNC_HEAD_MAX] = {};
    size_t size = sync_head_encode(&full, data);

    (void)state;
    for (size_t i = 0; i <= size + 1; i++)
        assert_int_equal(sync_head_decode(data, i, &h), i == size);
    data[size - (size_t)20 * SYNC_LINEAGE_MAX - 1]++; /* the count */
    assert_false(sync_head_decode(data, size + 20, &h));
    size = sync_head_encode(&full, data);
    data[0]++;
    assert_false(sync_head_decode(data, size, &h));
    assert_false(sync_head_decode(data, sync_head_encode(&(struct sync_head){}, data), &h));
}

static void test_lineage_forgets_the_oldest_starts(void **state)
{
    struct sync_lineage l = {};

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
    struct lease_saved_state saved = {};

    (void)state;
    protocol_amend_saved_state(&(struct sync_record){.ran = true}, &saved);
    assert_false(saved.mid_promote);
    protocol_amend_saved_state(&(struct sync_record){.applying = true}, &saved);
    assert_true(saved.mid_promote);
}

int formats_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stored_formats_are_fixed),
        cmocka_unit_test(test_partial_request_is_longer),
        cmocka_unit_test(test_other_formats_are_refused),
        cmocka_unit_test(test_lineage_forgets_the_oldest_starts),
        cmocka_unit_test(test_interrupted_apply_is_an_unfinished_start),
    };

    return cmocka_run_group_tests_name("formats", tests, NULL, NULL);
}
