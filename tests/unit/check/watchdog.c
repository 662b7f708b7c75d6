/* A watchdog that does not fit: the advice, and the findings of `check`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fixture.h"
#include "util/format.h"

static void load_config(const char *times)
{
    static struct config_errors errors;
    char path[] = "/tmp/test_check.XXXXXX";
    FILE *file = fdopen(mkstemp(path), "w");

    assert_non_null(file);
    fprintf(file,
            "name = \"cmon\"; user = \"u\"; endpoints = (\"unix:/run/db.sock\"); controller_command = "
            "\"/bin/c\";\n"
            "watchdog = \"required\"; %s\n",
            times);
    fclose(file);
    int r = config_load(path, NULL, &config, &errors);

    unlink(path);
    if (r != 0)
        fail_msg("%s: %s", times, errors.list[0]);
}

static void assert_advised_times_fit(const char *ttl_text, const char *others, enum device_driver driver,
                                     uint32_t min_timeout_s)
{
    char times[256], remedy[PROBLEM_TEXT_SIZE], margin[32], advised_ttl[32];

    snprintf(times, sizeof times, "ttl = \"%s\"; %s", ttl_text, others);
    load_config(times);
    const struct lease_timing before = config.timing;

    config_watchdog_format_remedy(&config, DEVICE_TOO_SLOW, driver, min_timeout_s, remedy, sizeof remedy);
    assert_int_equal(sscanf(remedy, "Set margin = %31s and ttl = %31s", margin, advised_ttl), 2);
    assert_non_null(strstr(remedy, "has the commands")); /* it is not truncated */
    snprintf(times, sizeof times, "ttl = %s; margin = %s; %s", advised_ttl, margin, others);
    load_config(times);
    const struct feed_lease lease = config_watchdog_lease_times(&config.timing);
    uint64_t silent_ns = lease_timing_silence_ns(&config.timing);

    assert_true(feed_min_timeout_limit_s(&lease, device_driver_expiries(driver)) >= min_timeout_s);
    assert_true(config.timing.ttl_ns >= before.ttl_ns);
    assert_true(silent_ns >= lease_timing_silence_ns(&before) || silent_ns >= 10 * LEASE_NS_PER_S);
}

static void test_advised_times_fit_the_watchdog(void **state)
{
    static const char *const ttls[] = {"6s", "10s", "10500ms", "20s", "1m", "10m"};
    static const char *const others[] = {"", "renew = \"1s\"; kill_budget = \"1500ms\";"};

    (void)state;
    for (size_t t = 0; t < sizeof ttls / sizeof ttls[0]; t++)
        for (size_t o = 0; o < sizeof others / sizeof others[0]; o++)
            for (uint32_t min_timeout_s = 1; min_timeout_s <= 60; min_timeout_s++) {
                assert_advised_times_fit(ttls[t], others[o], DEVICE_DRIVER_OTHER, min_timeout_s);
                assert_advised_times_fit(ttls[t], others[o], DEVICE_DRIVER_WDAT, min_timeout_s);
            }
}

/* The changelog and the manual name these. */
static void test_remedy_names_margin_and_ttl_that_fit(void **state)
{
    char remedy[PROBLEM_TEXT_SIZE];

    (void)state;
    load_config("");
    config_watchdog_format_remedy(&config, DEVICE_TOO_SLOW, DEVICE_DRIVER_ITCO, 5, remedy, sizeof remedy);
    assert_non_null(strstr(remedy, "margin = \"15300ms\" and ttl = \"46s\""));
    assert_non_null(strstr(remedy, "Or use softdog: blacklist iTCO_wdt"));
    config_watchdog_format_remedy(&config, DEVICE_TOO_SLOW, DEVICE_DRIVER_WDAT, 1, remedy, sizeof remedy);
    assert_non_null(strstr(remedy, "margin = \"3300ms\" and ttl = \"24s\""));
    config_watchdog_format_remedy(&config, DEVICE_TOO_SLOW, DEVICE_DRIVER_WDAT, 2, remedy, sizeof remedy);
    assert_non_null(strstr(remedy, "margin = \"6300ms\" and ttl = \"30s\""));
    config_watchdog_format_remedy(&config, DEVICE_TOO_SLOW, DEVICE_DRIVER_WDAT, 3, remedy, sizeof remedy);
    assert_non_null(strstr(remedy, "margin = \"9300ms\" and ttl = \"35s\""));
}

static void test_remedy_names_the_shortest_quick_ttl(void **state)
{
    char remedy[PROBLEM_TEXT_SIZE];

    (void)state;
    load_config("quick_ttl = \"5200ms\"; margin = \"3300ms\";");
    config_watchdog_format_remedy(&config, DEVICE_TOO_SLOW, DEVICE_DRIVER_OTHER, 3, remedy, sizeof remedy);
    assert_non_null(strstr(remedy, "The shortest quick_ttl that fits this device is 6800ms"));
    config_watchdog_format_remedy(&config, DEVICE_TOO_SLOW, DEVICE_DRIVER_ITCO, 5, remedy, sizeof remedy);
    assert_non_null(strstr(remedy, "no quick_ttl fits this device"));
}

static void test_softdog_is_advised_when_no_times_fit(void **state)
{
    char remedy[PROBLEM_TEXT_SIZE];

    (void)state;
    load_config("");
    config_watchdog_format_remedy(&config, DEVICE_TOO_SLOW, DEVICE_DRIVER_WDAT, 1000, remedy, sizeof remedy);
    assert_ptr_equal(strstr(remedy, "Use softdog: blacklist wdat_wdt"), remedy);
    config_watchdog_format_remedy(&config, DEVICE_UNDESCRIBED, DEVICE_DRIVER_IPMI, 1, remedy, sizeof remedy);
    assert_ptr_equal(strstr(remedy, "Use softdog: blacklist ipmi_watchdog"), remedy);
    config_watchdog_format_remedy(&config, DEVICE_BUSY, DEVICE_DRIVER_ITCO, 5, remedy, sizeof remedy);
    assert_string_equal(remedy, "");
}

static void assert_finding(enum finding_level level, const char *text, const char *remedy)
{
    findings_deinit(&findings);
    check_watchdog(&facts, &findings);
    assert_int_equal(findings.count, 1);
    assert_int_equal(findings.list[0].level, level);
    assert_non_null(strstr(findings.list[0].text, text));
    assert_string_equal(findings.list[0].remedy, remedy);
}

/* After an upgrade, the running sidecar still accepts the device. */
static void test_check_reports_watchdog_that_fails_after_restart(void **state)
{
    (void)state;
    fixture_reset();
    strcpy(config.watchdog, "required");
    facts.host.next_watchdog = (struct problem){"slow", "times"};
    assert_finding(FINDING_FAIL, "after a restart of the sidecar: slow", "times");
    facts.host.status = (struct local_status){0};
    assert_finding(FINDING_FAIL, "cannot be used: slow", "times");
    strcpy(config.watchdog, "automatic");
    assert_finding(FINDING_WARN, "This host is not reset", "times");
}

/* Only the guardian has opened the device. */
static void test_check_reports_watchdog_error_of_running_sidecar(void **state)
{
    (void)state;
    fixture_reset();
    strcpy(config.watchdog, "required");
    facts.host.status.watchdog.fault = (struct problem){"slow", "times"};
    assert_finding(FINDING_FAIL, "cannot be used: slow", "times");
}

/* With a watchdog, the default margin of a short ttl is larger. */
static void test_advised_ttl_counts_the_watchdogs_margin(void **state)
{
    (void)state;
    for (uint64_t stall_ns = LEASE_NS_PER_S; stall_ns <= 10 * LEASE_NS_PER_S;
         stall_ns += LEASE_NS_PER_S / 2) {
        load_config("");
        load_config(FORMAT(32, "ttl = \"%us\";", (unsigned)check_ttl_needed_s(&config, stall_ns)));
        assert_true(lease_timing_silence_ns(&config.timing) >= stall_ns);
    }
}

int check_watchdog_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_advised_times_fit_the_watchdog),
        cmocka_unit_test(test_advised_ttl_counts_the_watchdogs_margin),
        cmocka_unit_test(test_remedy_names_margin_and_ttl_that_fit),
        cmocka_unit_test(test_remedy_names_the_shortest_quick_ttl),
        cmocka_unit_test(test_softdog_is_advised_when_no_times_fit),
        cmocka_unit_test(test_check_reports_watchdog_that_fails_after_restart),
        cmocka_unit_test(test_check_reports_watchdog_error_of_running_sidecar),
    };

    return cmocka_run_group_tests_name("watchdog", tests, NULL, NULL);
}
