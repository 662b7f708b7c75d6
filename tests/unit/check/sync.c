/* The findings and warnings about synced files that depend on time, or on another version. */
#include <string.h>

#include "report/lease_report.h"
#include "fixture.h"

static struct sync_summary *const files = &facts.database.files;

static int reset(void **state)
{
    (void)state;
    fixture_reset();
    config.sync.count = 1;
    facts.database.row.syncs = true;
    *files = (struct sync_summary){.mode = SYNC_MODE_ON,
                                   .snapshot = 7,
                                   .age_ms = 90 * UINT64_C(86400000),
                                   .files = 2,
                                   .bytes = 5,
                                   .owner = "node1"};
    return 0;
}

static void gather_findings(void)
{
    struct findings all = {};

    findings_deinit(&findings);
    check_all(&facts, &all);
    FINDINGS_FOREACH (f, &all)
        if (strcmp(f->topic, "sync") == 0)
            findings_add(&findings, f->level, f->topic, f->where, f->remedy, "%s", f->text)->code = f->code;
    findings_deinit(&all);
}

static void assert_only_finding(enum finding_level level, const char *text)
{
    gather_findings();
    if (findings.count != 1 || findings.list[0].level != level || !strstr(findings.list[0].text, text)) {
        print_findings();
        fail_msg("wanted only: %s", text);
    }
}

static void set_unstored(const char *name, uint64_t ms)
{
    struct sync_member m = {.unstored = true, .unstored_ms = ms};

    strcpy(m.name, name);
    sync_summary_set_member(files, &m);
}

static void test_old_snapshot_is_healthy_and_torn_one_is_a_notice(void **state)
{
    (void)state;
    assert_only_finding(FINDING_OK, "snapshot 7, stored 90d ago: 2 file(s), 5 B");
    files->torn = true;
    assert_only_finding(FINDING_WARN_EXIT_0, "snapshot is torn");
    assert_string_equal(findings.list[0].code, "files-torn");
}

static void test_only_a_late_push_of_the_holder_or_owner_is_a_warning(void **state)
{
    (void)state;
    set_unstored("node2", 99000);
    set_unstored("node1", SYNC_SUMMARY_LATE_MS - 1);
    assert_only_finding(FINDING_OK, "snapshot 7");
    set_unstored("node1", SYNC_SUMMARY_LATE_MS);
    assert_only_finding(FINDING_WARN, "node1 has not stored its changed files for 10.0s");
    facts.database.row.state = LEASE_ROW_FREE;
    assert_only_finding(FINDING_WARN, "node1 has not stored");
    facts.database.freshness.stale_ms = 20000;
    assert_only_finding(FINDING_OK, "snapshot 7");
}

static void test_right_to_write_to_the_stored_files_is_a_warning(void **state)
{
    (void)state;
    config.sync.count = 0; /* or the rights for file sync would be missing, too */
    add_grant("GRANT DELETE ON `galera_lease`.`file_chunk` TO `sidecar`@`localhost`");
    check_grants(&facts, &facts.nodes[0], &findings);
    assert_int_equal(findings.count, 1);
    assert_non_null(strstr(findings.list[0].text, "stored files"));
}

int check_sync_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_old_snapshot_is_healthy_and_torn_one_is_a_notice, reset),
        cmocka_unit_test_setup(test_only_a_late_push_of_the_holder_or_owner_is_a_warning, reset),
        cmocka_unit_test_setup(test_right_to_write_to_the_stored_files_is_a_warning, reset),
    };

    return cmocka_run_group_tests_name("sync", tests, NULL, NULL);
}
