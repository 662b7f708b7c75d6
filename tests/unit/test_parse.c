/* Parsing of untrusted text. */
#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "util/format.h"
#include "util/parse.h"
#include "util/utf8.h"

static void test_u64_accepts_only_digits(void **state)
{
    static const char *const bad[] = {"", "-1", "+1", " 1", "1 ", "0x1", "1.0", "a"};
    uint64_t v = 7;

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(parse_u64(bad[i], &v), -EINVAL);
    assert_int_equal(parse_u64("18446744073709551616", &v), -ERANGE);
    assert_int_equal(parse_u64("99999999999999999999999", &v), -ERANGE);
    assert_int_equal(v, 7); /* nothing written on error */
    assert_int_equal(parse_u64("18446744073709551615", &v), 0);
    assert_true(v == UINT64_MAX);
    assert_int_equal(parse_u64("0", &v), 0);
    assert_int_equal(v, 0);
}

static void test_duration_needs_whole_numbers_with_units(void **state)
{
    static const struct {
        const char *text;
        uint64_t ns;
    } good[] = {{"20s", 20000000000},  {"500ms", 500000000},   {"2m", 120000000000},
                {"1h", 3600000000000}, {"1500ms", 1500000000}, {"0s", 0}};
    static const char *const bad[] = {"",   "s",    "20",    "20 s", "1.5s",   "-1s",  "20S", "20sec",
                                      "ms", "1m30", "30s1m", "1m1m", "1m 30s", "1h30", "2w"};
    static const struct {
        const char *text;
        uint64_t s;
    } mixed[] = {{"1m30s", 90}, {"1d", 86400}, {"1d12h", 129600}, {"1h1m1s", 3661}, {"0h5s", 5}};
    static const struct {
        const char *text, *suggestion;
    } suggestions[] = {{"90", "\"90s\" or \"90m\""},
                       {"10 min", "\"10m\""},
                       {"10sec", "\"10s\""},
                       {"2 Hours", "\"2h\""},
                       {"500 msec", "\"500ms\""},
                       {"20S", "\"20s\""},
                       {"3days", "\"3d\""},
                       {"5 millis", "\"5ms\""},
                       {"6 months", NULL},
                       {"1.5s", NULL},
                       {"-1s", NULL},
                       {"", NULL},
                       {"10x", NULL}};
    char text[64];
    uint64_t ns = 7;

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(parse_duration_ns(bad[i], &ns), -EINVAL);
    assert_int_equal(parse_duration_ns("5124096h", &ns), -ERANGE);
    assert_int_equal(ns, 7);
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        assert_int_equal(parse_duration_ns(good[i].text, &ns), 0);
        assert_true(ns == good[i].ns);
        format_duration(ns, text, sizeof text);
        assert_string_equal(text, good[i].text);
    }
    for (size_t i = 0; i < sizeof mixed / sizeof mixed[0]; i++) {
        assert_int_equal(parse_duration_ns(mixed[i].text, &ns), 0);
        assert_int_equal(ns, mixed[i].s * UINT64_C(1000000000));
    }
    for (size_t i = 0; i < sizeof suggestions / sizeof suggestions[0]; i++) {
        const char *suggestion = parse_suggest_duration(suggestions[i].text, text, sizeof text);

        assert_int_equal(suggestion != NULL, suggestions[i].suggestion != NULL);
        if (suggestion)
            assert_string_equal(suggestion, suggestions[i].suggestion);
    }
}

static void test_unsafe_names_are_invalid(void **state)
{
    static const char *const bad[] = {"", "-a", ".a", "..", "a/b", "a b", "a\n", "a'", "\xc3\xa9"};
    char longest[65];

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_false(parse_name_valid(bad[i]));
    assert_true(parse_name_valid("cmon"));
    assert_true(parse_name_valid("_Node-1.example"));
    memset(longest, 'a', 64);
    longest[64] = '\0';
    assert_false(parse_name_valid(longest));
    longest[63] = '\0';
    assert_true(parse_name_valid(longest));
}

static void test_hex_needs_exact_length(void **state)
{
    uint8_t bytes[4] = {9, 9, 9, 9};
    char text[9];

    (void)state;
    assert_int_equal(parse_hex("00ff7", bytes, 4), -EINVAL);
    assert_int_equal(parse_hex("00ff7fA", bytes, 4), -EINVAL);
    assert_int_equal(parse_hex("00ff7fAg", bytes, 4), -EINVAL);
    assert_int_equal(parse_hex("00ff7fA00", bytes, 4), -EINVAL);
    assert_int_equal(bytes[0], 9);
    assert_int_equal(parse_hex("00ff7fA0", bytes, 4), 0);
    format_hex(bytes, 4, text);
    assert_string_equal(text, "00ff7fa0");
}

static void test_control_characters_are_replaced(void **state)
{
    char text[] = "a\x1b[2J\n\t\x7f\xc3\xa9 ~z";

    (void)state;
    utf8_sanitise(text);
    assert_string_equal(text, "a?[2J???\xc3\xa9 ~z");
}

static void test_socket_address_needs_number_and_port(void **state)
{
    static const char *const bad[] = {
        "",       ":80",   "127.0.0.1",      "127.0.0.1:", "127.0.0.1:0", "1.2.3.4:65536", "localhost:80",
        "::1:80", "[::1]", "[127.0.0.1]:80", "[::1:80",    "1.2.3.4:8x",  "[]:80",         "1.2.3.4 :80",
        "]:80"};
    struct sockaddr_storage a;
    const struct sockaddr_in *ipv4 = (void *)&a;
    const struct sockaddr_in6 *ipv6 = (void *)&a;
    socklen_t size = 0;

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        if (parse_socket_address(bad[i], &a, &size) != -EINVAL)
            fail_msg("\"%s\" was taken", bad[i]);
    assert_int_equal(size, 0);
    assert_int_equal(parse_socket_address("127.0.0.1:8008", &a, &size), 0);
    assert_int_equal(size, sizeof *ipv4);
    assert_int_equal(ipv4->sin_family, AF_INET);
    assert_int_equal(ipv4->sin_port, htons(8008));
    assert_int_equal(ipv4->sin_addr.s_addr, htonl(INADDR_LOOPBACK));
    assert_int_equal(parse_socket_address("[::1]:65535", &a, &size), 0);
    assert_int_equal(size, sizeof *ipv6);
    assert_int_equal(ipv6->sin6_family, AF_INET6);
    assert_int_equal(ipv6->sin6_port, 65535);
    assert_memory_equal(&ipv6->sin6_addr, &in6addr_loopback, sizeof in6addr_loopback);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_u64_accepts_only_digits),
        cmocka_unit_test(test_duration_needs_whole_numbers_with_units),
        cmocka_unit_test(test_unsafe_names_are_invalid),
        cmocka_unit_test(test_hex_needs_exact_length),
        cmocka_unit_test(test_control_characters_are_replaced),
        cmocka_unit_test(test_socket_address_needs_number_and_port),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
