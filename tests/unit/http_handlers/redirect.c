/* Tests /redirect and its URL templates. */
#include <errno.h>
#include <string.h>

#include "fixture.h"

static void test_follower_redirects_to_a_live_leader(void **state)
{
    (void)state;
    assert_int_equal(get("/redirect"), 307);
    assert_string_equal(reply.location, "https://10.0.0.2:9501/ui");
    view.holder_leads = false;
    assert_response("/redirect", 503, "no leader is seen right now\n");
    view.holder_leads = true;
    view.row.state = LEASE_ROW_HANDOVER;
    assert_int_equal(get("/redirect"), 503);
    view.row.state = LEASE_ROW_FREE;
    assert_response("/redirect", 503, "no member holds the lease right now\n");
    view.row.state = LEASE_ROW_HELD;
    /* If the row is unchanged for this long, its holder is about to be stopped. */
    view.db_answered_fast_ns += 100 * S;
    run_loop_ns(12 * S - 1);
    assert_int_equal(get("/redirect"), 307);
    run_loop_ns(1);
    assert_response("/redirect", 503, "no leader is seen right now\n");
    view.row.ttl_ms = 600000; /* a hold */
    assert_int_equal(get("/redirect"), 503);
}

static void test_redirect_rejects_an_invalid_address(void **state)
{
    static const char *const bad[] = {"10.0.0.2/evil?", "a b",  "x\r\nSet-Cookie: y",
                                      "user@host",      "\xff", "a\"b"};

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        strcpy(view.leader_address, bad[i]);
        assert_response("/redirect", 503, "the leader's address is no host name or address\n");
        assert_string_equal(reply.location, "");
    }
    strcpy(view.leader_address, "");
    assert_response("/redirect", 503, "the leader's address or controller_port is not configured there\n");
    strcpy(view.leader_address, "fd00::2");
    assert_int_equal(get("/redirect"), 307);
    assert_string_equal(reply.location, "https://[fd00::2]:9501/ui");
    view.leader_port = 0;
    assert_int_equal(get("/redirect"), 503);
}

static void test_redirect_templates_are_checked_and_filled(void **state)
{
    static const char *const good[] = {"http://{address}:{port}/", "https://{address}/x?y=%20&z",
                                       "http://ui.example/"};
    static const char *const bad[] = {"",          "ftp://{address}/",  "{address}",   "http://{host}/",
                                      "http://{/", "http://{address}}", "http://a/\"", "http://a b/",
                                      "HTTP://a/", "javascript:http://"};
    static const struct {
        const char *given;
        uint16_t port;
        const char *url;
    } addresses[] = {
        {"10.0.0.1:9501", 9501, "http://10.0.0.1:9501/"}, {"10.0.0.1:9502", 9501, "http://10.0.0.1:9501/"},
        {"10.0.0.1:9501", 0, "http://10.0.0.1:9501/"},    {"db.example:443", 0, "http://db.example:443/"},
        {"fd00::1", 9501, "http://[fd00::1]:9501/"},      {"[fd00::1]", 9501, "http://[fd00::1]:9501/"},
        {"[fd00::1]:9501", 0, "http://[fd00::1]:9501/"},  {"db.example", 1, "http://db.example:1/"}};
    char url[REDIRECT_URL_MAX];

    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++)
        assert_int_equal(redirect_check_template(good[i]), 0);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        assert_int_equal(redirect_check_template(bad[i]), -EINVAL);
    assert_int_equal(redirect_format_url("http://{address}/", "host.example", 0, url, sizeof url), 0);
    assert_string_equal(url, "http://host.example/");
    assert_int_equal(redirect_format_url("http://{address}/", "host.example", 0, url, 20), -EINVAL);
    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        assert_int_equal(redirect_format_url("http://{address}:{port}/", addresses[i].given,
                                             addresses[i].port, url, sizeof url),
                         0);
        assert_string_equal(url, addresses[i].url);
    }
    assert_int_equal(redirect_format_url("http://{address}:{port}/", "db:x", 0, url, sizeof url), -ENOENT);
}

int redirect_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_follower_redirects_to_a_live_leader, make_follower),
        cmocka_unit_test_setup(test_redirect_rejects_an_invalid_address, make_follower),
        cmocka_unit_test(test_redirect_templates_are_checked_and_filled),
    };

    return cmocka_run_group_tests_name("redirect", tests, NULL, NULL);
}
