/* The text of a floating IP, the choice of its interface, and its lifetime (R19). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "optional/address/floating_ip.h"
#include "optional/address/uplink_move.h"
#include "util/macro.h"

static struct interface links[] = {{"eth0", 2, true}, {"eth1", 3, true}, {"spare", 4, false}};

static struct interfaces make_host(void)
{
    static const struct {
        size_t link;
        const char *text;
    } given[] = {{0, "10.0.0.1/16"}, {2, "10.0.5.2/24"}, {1, "10.0.5.1/24"},
                 {1, "10.0.5.9/24"}, {1, "10.0.5.8/32"}, {2, "10.2.0.1/24"},
                 {0, "fd00::9/64"},  {0, "fd00::1/64"},  {1, "fd01::1/128"}};
    static struct interface_address addresses[ARRAY_SIZE(given)];

    for (size_t i = 0; i < ARRAY_SIZE(given); i++) {
        addresses[i].interface = &links[given[i].link];
        assert_true(address_parse_network(given[i].text, &addresses[i].address, &addresses[i].bits));
    }
    return (struct interfaces){links, addresses, ARRAY_SIZE(links), ARRAY_SIZE(addresses)};
}

static void assert_contains(const char *input, const char *text, const char *words)
{
    if (!text || !strstr(text, words))
        fail_msg("%s: \"%s\" lacks \"%s\"", input, text ? text : "", words);
}

static void test_wrong_texts_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {" ", "is not an address"},
        {"vip.example.net", "is not an address"},
        {"10.0.0.010/24", "is not an address"},
        {"10.0.0.9/33", "is not an address"},
        {"10.0.0.9/0", "is not an address"},
        {"10.0.0.9/24 eth0", "is not an address"},
        {"10.0.0.9/24, 10.0.0.8/24", "is not an address"},
        {"10.0.0.9 dev eth0 label x", "is not an address"},
        {"10.0.0.9 dev eth0:1", "name of an interface"},
        {"10.0.0.9 dev 0123456789abcdef", "name of an interface"},
        {"127.0.0.2", "loopback"},
        {"224.0.0.1", "multicast"},
        {"fe80::9/64", "link-local"},
        {"::ffff:10.0.0.9", "reserved"},
        {"10.0.0.0/24", "whole network"},
        {"10.0.0.127/25", "whole network"},
        {"fd00::/64", "whole network"},
    };
    struct floating_ip ip;

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
        assert_contains(cases[i][0], floating_ip_parse(cases[i][0], &ip), cases[i][1]);
}

static void test_interface_follows_from_the_network(void **state)
{
    static const char *const cases[][2] = {
        {"10.0.0.255/16", "eth0"},
        {"10.0.5.100/24", "eth1"},
        {"10.0.5.100", "eth1"},
        {"10.0.5.100/16 dev eth0", "eth0"},
        {"192.0.2.7 dev eth1", "eth1"},
        {"fd00::100/64", "eth0"},
        {"fd01::100/64", "eth1"},
        {"192.0.2.7", "this host has no address"},
        {"192.0.2.7/24 dev eth1", "eth1 has no address"},
        {"10.0.0.1/16", "this host has no address"},
        {"10.0.0.100/24", "which is a /16"},
        {"10.2.0.100/24", "spare, which is down"},
        {"10.0.0.100/16 dev eth7", "eth7, which this host lacks"},
    };
    const struct interfaces host = make_host();

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct floating_ip_list all = {.count = 1};
        struct problem problem = {};

        assert_null(floating_ip_parse(cases[i][0], all.list));
        const struct interface *chosen = floating_ip_choose_interface(all.list, &all, &host, &problem);

        assert_ptr_equal(chosen, interfaces_find(&host, cases[i][1]));
        if (!chosen)
            assert_contains(cases[i][0], problem.text, cases[i][1]);
    }
}

static bool is_main(const char *text)
{
    const struct interfaces host = make_host();
    struct floating_ip_list all = {.count = 1};

    assert_null(floating_ip_parse(text, all.list));
    return floating_ip_is_main_address(interfaces_find_address(&host, &all.list[0].address), &all, &host);
}

static void test_main_address_of_the_host_is_recognised(void **state)
{
    (void)state;
    assert_true(is_main("10.0.0.1") && is_main("10.0.5.1") && is_main("fd01::1"));
    assert_false(is_main("10.0.5.9") || is_main("10.0.5.8") || is_main("fd00::9") ||
                 is_main("fd01::1 dev eth1"));
}

/* Linux removes an address up to 0.5 s late, and a timer may take an eighth longer. */
static void test_lifetime_ends_before_the_lease(void **state)
{
    (void)state;
    for (uint64_t left_ms = 0; left_ms < 90000000; left_ms += 7 + left_ms / 100) {
        uint64_t lifetime_ms = floating_ip_lifetime_s(left_ms * NS_PER_MS) * UINT64_C(1000);

        assert_true(lifetime_ms == 0 || (lifetime_ms + 500) * 9 / 8 < left_ms);
        assert_true(lifetime_ms + 1700 > left_ms * 7 / 8);
    }
}

/* One round and one heartbeat a second. Returns the seconds until the handover; 0: none came in an hour. */
static unsigned seconds_until_move(struct uplink_move *move, struct uplink_comparison *c, unsigned heartbeats)
{
    for (c->round = 1; c->round < 3600; c->round++) {
        c->now_ns += NS_PER_S;
        c->heartbeat += heartbeats;
        if (uplink_move_decide(move, c))
            return c->round;
    }
    return 0;
}

static void test_silent_leader_needs_fresh_proof(void **state)
{
    (void)state;
    assert_int_equal(
        seconds_until_move(&(struct uplink_move){}, &(struct uplink_comparison){.follower = 1}, 1), 3);
    assert_int_equal(
        seconds_until_move(&(struct uplink_move){}, &(struct uplink_comparison){.follower = 1}, 0), 0);
    assert_int_equal(seconds_until_move(&(struct uplink_move){}, &(struct uplink_comparison){}, 1), 0);
    assert_int_equal(seconds_until_move(&(struct uplink_move){},
                                        &(struct uplink_comparison){.follower = 1, .blocked = true}, 1),
                     0);
    assert_true(uplink_is_better(3, 1, 2)); /* the second gateway is off */
    assert_false(uplink_is_better(1, 1, 2));
    assert_false(uplink_is_better(1, 0, 0));
}

static void test_pause_between_moves_grows(void **state)
{
    static const unsigned pauses_s[] = {3, 30, 60, 120, 240, 480, 960, 1920, 1920};
    struct uplink_comparison c = {.follower = 1};
    struct uplink_move move = {};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(pauses_s); i++)
        assert_int_equal(seconds_until_move(&move, &c, 1), pauses_s[i]);
    c.now_ns += 3600 * NS_PER_S;
    assert_int_equal(seconds_until_move(&move, &c, 1), 3);
    assert_int_equal(seconds_until_move(&move, &c, 1), 30);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_wrong_texts_are_refused),
        cmocka_unit_test(test_interface_follows_from_the_network),
        cmocka_unit_test(test_main_address_of_the_host_is_recognised),
        cmocka_unit_test(test_lifetime_ends_before_the_lease),
        cmocka_unit_test(test_silent_leader_needs_fresh_proof),
        cmocka_unit_test(test_pause_between_moves_grows),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
