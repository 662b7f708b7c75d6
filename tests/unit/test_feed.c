/* How a watchdog is fed: whatever happens to the guardian, the host is reset before the deadline, and not
 * while a fence may still succeed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/guardian/feed.h"

#define S_NS  UINT64_C(1000000000)
#define MS_NS UINT64_C(1000000)

/* A chip behind a driver. */
static const struct chip {
    struct feed_device device;
    uint32_t expiries; /* what the chip really does */
} chips[] = {
    {{1, 60, 1}, 1}, {{2, 60, 1}, 1}, {{3, 60, 1}, 1}, {{3, 4, 1}, 1},
    {{2, 30, 2}, 1}, {{2, 30, 2}, 2}, {{5, 30, 2}, 1}, {{5, 30, 2}, 2},
};

enum { CHIPS = sizeof chips / sizeof chips[0] };

struct run {
    const struct chip *chip;
    uint64_t deadline, now, reset_at; /* fires: 0 while it was never fed */
    uint32_t timeout_s;
};

static uint64_t reset_after(const struct run *r, uint64_t fed)
{
    return fed + r->timeout_s * S_NS * r->chip->expiries;
}

/* The shortest lease that lets a healthy leader feed the chip. */
static uint64_t shortest_lease(const struct chip *c)
{
    return 2 * S_NS * c->device.min_timeout_s * c->device.expiries + FEED_RESET_LEAD_NS;
}

/* Feeds the chip as planned, and advances to the next feeding. The guardian wakes @delay_ns late. */
static void feed_once(struct run *r, uint64_t delay_ns)
{
    struct feed f = feed_plan(r->deadline - r->now, &r->chip->device);

    if (f.timeout_s > 0) {
        r->timeout_s = f.timeout_s;
        r->reset_at = reset_after(r, r->now);
    }
    r->now += f.wait_ns + delay_ns;
}

static void test_reset_comes_within_margin(void **state)
{
    (void)state;
    for (const struct chip *c = chips; c < chips + CHIPS; c++)
        for (uint64_t left = shortest_lease(c); left < 50 * S_NS; left += 37 * MS_NS) {
            struct run r = {.chip = c, .deadline = left};

            while (r.reset_at == 0 || r.now < r.reset_at)
                feed_once(&r, 10 * MS_NS);
            assert_true(r.reset_at < r.deadline);
            assert_true(r.reset_at + feed_margin_ns(c->device.min_timeout_s, c->device.expiries) >=
                        r.deadline);
        }
}

/* The kernel feeds it once more when the last process that has it open is killed. */
static void test_reset_precedes_deadline_after_kill(void **state)
{
    (void)state;
    for (const struct chip *c = chips; c < chips + CHIPS; c++)
        for (uint64_t killed = 10 * MS_NS; killed < 45 * S_NS; killed += 13 * MS_NS) {
            struct run r = {.chip = c, .deadline = 45 * S_NS};

            while (r.now < killed && (r.reset_at == 0 || r.now < r.reset_at))
                feed_once(&r, 0);
            if (killed < r.reset_at)
                r.reset_at = reset_after(&r, killed);
            assert_true(r.reset_at < r.deadline);
        }
}

static void test_renewals_prevent_reset(void **state)
{
    struct run r = {.chip = &chips[0]};

    (void)state;
    for (uint64_t renewed = 0; renewed < 100 * S_NS; renewed += S_NS / 2) {
        r.deadline = renewed + 99 * S_NS / 10;
        while (r.now < renewed + S_NS / 2)
            feed_once(&r, 0);
        assert_true(r.reset_at > r.now + 5 * S_NS); /* the guardian may be delayed this long */
    }
}

/* A device that is accepted is fed on a healthy leader. */
static void test_accepted_device_can_be_fed(void **state)
{
    (void)state;
    assert_int_equal(feed_min_timeout_limit_s(&(struct feed_lease){1300 * MS_NS, 9400 * MS_NS}, 1), 1);
    assert_int_equal(feed_min_timeout_limit_s(&(struct feed_lease){0, 9400 * MS_NS}, 1), 0);
    for (uint32_t expiries = 1; expiries <= 2; expiries++)
        for (uint64_t healthy = S_NS; healthy < 30 * S_NS; healthy += 70 * MS_NS)
            for (uint64_t margin = 0; margin < healthy; margin += 110 * MS_NS) {
                uint32_t min_timeout_s =
                    feed_min_timeout_limit_s(&(struct feed_lease){margin, healthy}, expiries);

                if (min_timeout_s == 0)
                    continue;
                assert_true(feed_margin_ns(min_timeout_s, expiries) <= margin);
                assert_true(feed_plan(healthy, &(struct feed_device){min_timeout_s, 60, expiries}).timeout_s >
                            0);
            }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reset_comes_within_margin),
        cmocka_unit_test(test_reset_precedes_deadline_after_kill),
        cmocka_unit_test(test_renewals_prevent_reset),
        cmocka_unit_test(test_accepted_device_can_be_fed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
