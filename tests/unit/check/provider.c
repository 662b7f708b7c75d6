/* The options of Galera's provider: how they are read, and the times that are recommended for them. */
#include <stdio.h>
#include <string.h>

#include "cli/check/provider.h"
#include "fixture.h"
#include "util/cleanup.h"

/* For every ttl, `check` accepts the timeouts that it recommends. */
static void test_recommended_times_pass_the_check(void **state)
{
    char value[32];

    (void)state;
    for (unsigned s = 3; s <= 120; s++) {
        uint64_t stall;

        fixture_reset();
        set_ttl(s);
        _cleanup_(freep) char *options = check_suggest_evs(lease_timing_silence_ns(&config.timing));

        if (!options) {
            assert_true(s < 4);
            continue;
        }
        const char *all =
            fixture_text("%s;gmcast.peer_timeout = PT1S; pc.ignore_quorum = false; pc.ignore_sb = false; "
                         "repl.causal_read_timeout = PT30S; repl.commit_order = 3; ",
                         options);

        for (size_t i = 0; i < facts.node_count; i++)
            set_value(&facts.nodes[i], "wsrep_provider_options", all);
        check_times(&facts, &findings);
        if (findings_worst_level(&findings) != FINDING_OK)
            print_findings();
        assert_int_equal(findings_worst_level(&findings), FINDING_OK);
        assert_true(check_node_death_stall_ns(all, &stall));
        assert_in_range(check_ttl_needed_s(&config, stall), 1, s);
        assert_true(provider_get_value(options, "evs.suspect_timeout", value, sizeof value));
    }
}

static void test_iso_durations_are_parsed(void **state)
{
    static const struct {
        const char *text;
        uint64_t ms; /* UINT64_MAX: none */
    } texts[] = {
        {"PT5S", 5000},
        {"PT0.25S", 250},
        {"PT7.5S", 7500},
        {"PT1M", 60000},
        {"PT1M30S", 90000},
        {"P1D", 86400000},
        {"PT1H", 3600000},
        {"P1DT1S", 86401000},
        {"PT0S", 0},
        {"5", 5000},
        {"2.900000", 2900},
        {"2.9.1", UINT64_MAX},
        {".", UINT64_MAX},
        {"P", UINT64_MAX},
        {"PT", UINT64_MAX},
        {"5S", UINT64_MAX},
        {"PTS", UINT64_MAX},
        {"P1M", UINT64_MAX},
        {"PT1D", UINT64_MAX},
        {"PT5", UINT64_MAX},
        {"", UINT64_MAX},
        {"PT-1S", UINT64_MAX},
        {"PT99999999999999999999S", UINT64_MAX},
    };
    uint64_t ns;
    char text[32];

    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        bool ok = provider_parse_duration(texts[i].text, &ns);

        if (ok != (texts[i].ms != UINT64_MAX) || (ok && ns != texts[i].ms * LEASE_NS_PER_MS))
            fail_msg("%s", texts[i].text);
    }
    provider_format_duration(250 * LEASE_NS_PER_MS, text, sizeof text);
    assert_string_equal(text, "PT0.25S");
    provider_format_duration(10 * LEASE_NS_PER_S, text, sizeof text);
    assert_string_equal(text, "PT10S");
}

static void test_provider_values_are_found_by_key(void **state)
{
    char v[16];

    (void)state;
    assert_true(provider_get_value("a = 1; ab = 2 ;b=3;c = ; d = PT5S", "ab", v, sizeof v));
    assert_string_equal(v, "2");
    assert_true(provider_get_value("a = 1; ab = 2 ;b=3", "b", v, sizeof v));
    assert_string_equal(v, "3");
    assert_true(provider_get_value("a = 1; c = ; d = 4", "c", v, sizeof v));
    assert_string_equal(v, "");
    assert_true(provider_get_value("a = 1; d = PT5S", "d", v, sizeof v));
    assert_string_equal(v, "PT5S");
    assert_false(provider_get_value("ab = 1", "a", v, sizeof v));
    assert_false(provider_get_value("", "a", v, sizeof v));
    assert_false(provider_get_value("a = 0123456789012345678901234567890", "a", v, sizeof v));
}

int check_provider_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_recommended_times_pass_the_check),
        cmocka_unit_test(test_iso_durations_are_parsed),
        cmocka_unit_test(test_provider_values_are_found_by_key),
    };

    return cmocka_run_group_tests_name("provider", tests, NULL, NULL);
}
