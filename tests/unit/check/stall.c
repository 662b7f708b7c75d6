/* What check reports during a write stall, and before one. */
#include <string.h>

#include "fixture.h"
#include "util/macro.h"

/* The level of the first finding that has @text in its text or its fix; FINDING_LEVELS: none. */
static enum finding_level finding_level_for(const char *text)
{
    findings_deinit(&findings);
    check_all(&facts, &findings);
    for (size_t i = 0; i < findings.count; i++)
        if (strstr(findings.list[i].text, text) || strstr(findings.list[i].remedy, text))
            return findings.list[i].level;
    return FINDING_LEVELS;
}

static void simulate_stall(enum holder_evidence evidence)
{
    fixture_reset();
    facts.database.freshness = (struct freshness){.stale_ms = 7200000, .evidence = evidence};
    for (size_t i = 0; i < 3; i++) {
        facts.nodes[i].freshness = facts.database.freshness;
        members[i].seen_ms += facts.database.freshness.stale_ms;
    }
}

static void test_stall_with_pulses_is_one_warning(void **state)
{
    (void)state;
    simulate_stall(EVIDENCE_PULSE);
    facts.nodes[0].unusable.code = CR_SERVER_LOST;
    facts.host.status.unhealthy = true;
    strcpy(facts.host.status.health_text, "no answer");
    assert_int_equal(finding_level_for("writes are stalled; node1 keeps leading"), FINDING_WARN);
    assert_int_equal(findings.level_counts[FINDING_WARN] + findings.level_counts[FINDING_FAIL], 1);
}

static void test_stall_without_pulses_fails(void **state)
{
    (void)state;
    simulate_stall(EVIDENCE_NONE);
    assert_int_equal(finding_level_for("node1 leads until its lease runs out"), FINDING_FAIL);
    strcpy(facts.host.status.role, "follower");
    assert_int_equal(finding_level_for("unknown whether node1 still leads"), FINDING_FAIL);
    assert_int_equal(findings.level_counts[FINDING_WARN] + findings.level_counts[FINDING_FAIL], 1);
}

static void test_forget_is_advised_only_after_long_silence(void **state)
{
    (void)state;
    fixture_reset();
    members[2].seen_ms = 600000;
    assert_int_equal(finding_level_for("forget"), FINDING_LEVELS);
    members[2].seen_ms = 7200000;
    assert_int_equal(finding_level_for("forget --member node3"), FINDING_WARN);
    facts.nodes[2].freshness.stale_ms = 7200000;
    assert_int_equal(finding_level_for("forget"), FINDING_LEVELS);
    assert_int_equal(finding_level_for("this node is behind"), FINDING_WARN);
}

/* The warning has its remedy and names hold. Afterwards the facts are healthy again. */
static void assert_unprotected_at(enum finding_level level, const char *cause, const char *remedy)
{
    assert_int_equal(finding_level_for(cause), level);
    const struct check_finding *last = &findings.list[findings.count - 1];

    assert_non_null(strstr(last->remedy, remedy));
    assert_non_null(strstr(last->remedy, "galera-lease hold"));
    fixture_reset();
}

static void assert_unprotected(const char *cause, const char *remedy)
{
    assert_unprotected_at(FINDING_WARN_EXIT_0, cause, remedy);
}

static void assert_no_warning(const char *cause, const char *remedy)
{
    finding_level_for(cause);
    assert_int_equal(findings_worst_level(&findings), FINDING_OK);
    assert_unprotected_at(FINDING_NOTE, cause, remedy);
}

static void test_ordinary_set_up_gets_only_a_note(void **state)
{
    (void)state;
    fixture_reset();
    facts.node_count = 1;
    assert_no_warning("reaches 1 of the cluster's 3", "the local socket is not enough");
    facts.node_count = 2;
    assert_no_warning("reaches 2 of", "garbd");
    facts.nodes[2].server.instance = facts.nodes[1].server.instance;
    assert_no_warning("reaches 2 of", "not a proxy");
    config.priority = 0;
    strcpy(facts.host.status.role, "follower");
    facts.database.freshness.evidence = EVIDENCE_RENEWAL;
    assert_no_warning("not ready to pulse", "leader's host");
}

static void test_thread_pool_ends_the_promise(void **state)
{
    (void)state;
    fixture_reset();
    facts.database.row.marked = true;
    facts.database.row.pulse = 1;
    facts.database.freshness.evidence = EVIDENCE_RENEWAL;
    assert_int_equal(finding_level_for("would keep leading"), FINDING_OK);
    set_value(&facts.nodes[1], "thread_handling", "pool-of-threads");
    assert_int_equal(finding_level_for("would keep leading"), FINDING_LEVELS);
    assert_no_warning("thread pool", "before each long schema change");
}

/* Each endpoint has answered a survey, in a cluster whose nodes have @addresses. */
static void survey(const char *addresses, uint64_t size)
{
    for (size_t i = 0; i < 3; i++) {
        facts.nodes[i].view.size = size;
        facts.nodes[i].survey = (struct cluster_view){.known = true, .id = 9, .index = i, .port = 3307};
        strcpy(facts.nodes[i].survey.addresses, addresses);
    }
}

static void test_unlisted_node_is_named_in_a_command(void **state)
{
    (void)state;
    fixture_reset();
    survey("a:1,b:1,c:1,10.0.0.4:0,,[fd00::5]:3306", 6);
    assert_no_warning("reaches 3 of", "--endpoint 10.0.0.4:3307 --endpoint '[fd00::5]:3306'. Until");
    survey("a:1,b:1,c:1,", 4);
    assert_no_warning("reaches 3 of", "garbd");
    survey("a:1,b:1,c:1,d:1", 4);
    facts.nodes[1].server.proxied = true;
    assert_no_warning("reaches 3 of", "not a proxy");
}

static void test_port_of_replication_is_not_advised(void **state)
{
    (void)state;
    fixture_reset();
    set_value(&facts.nodes[0], "wsrep_provider_options",
              fixture_text("%s; base_port = 4567", facts_provider_options(&facts.nodes[0])));
    survey("10.0.0.1:0,10.0.0.2:0,10.0.0.3:0,10.0.0.4:4567", 4);
    assert_no_warning("reaches 3 of", "wsrep_node_incoming_address");
}

/* The endpoint of a joining node may have another name than the one that the node publishes. */
static void test_silent_endpoint_may_be_the_missing_node(void **state)
{
    const struct cluster_view old = {.known = true, .id = 8, .index = 1},
                              new = {.known = true, .id = 9, .addresses = "10.0.0.1:1,10.0.0.2:1"};
    const struct cluster_view_endpoint endpoints[] = {{"db1", &new}, {"db2", &old}};
    char flags[64];

    (void)state;
    assert_int_equal(cluster_view_find_unlisted(endpoints, 2, flags, sizeof flags), 0);
    assert_int_equal(cluster_view_find_unlisted(endpoints, 1, flags, sizeof flags), 1);
}

static void set_position(size_t node, const char *committed, const char *asks_for_pause)
{
    set_value(&facts.nodes[node], "wsrep_last_committed", committed);
    set_value(&facts.nodes[node], "wsrep_flow_control_requested", asks_for_pause);
    set_value(&facts.nodes[node], "wsrep_flow_control_active", "true");
}

static void test_stall_names_its_cause(void **state)
{
    (void)state;
    simulate_stall(EVIDENCE_PULSE);
    for (size_t i = 0; i < 3; i++)
        set_position(i, "50", "true");
    assert_int_equal(finding_level_for("no node that answers is behind"), FINDING_WARN);
    set_position(0, "50", "false");
    set_position(1, "49", "false");
    assert_int_equal(finding_level_for("n2 (10.0.0.2:3306) is 1 write set(s) behind"), FINDING_WARN);
    set_position(2, "30", "true");
    assert_int_equal(finding_level_for("n3 (10.0.0.3:3306) has paused the cluster"), FINDING_WARN);
    facts.nodes[2].server.synced = false; /* a donor */
    assert_int_equal(finding_level_for("n2 (10.0.0.2:3306) is 1"), FINDING_WARN);
    facts.node_count = 1;
    assert_int_equal(finding_level_for("a node that this host does not reach has paused"), FINDING_WARN);
    set_position(0, "50", "true");
    assert_int_equal(finding_level_for("In a schema change all nodes may"), FINDING_WARN);
}

static void test_missing_stall_protection_is_only_a_notice(void **state)
{
    (void)state;
    fixture_reset();
    facts.nodes[2].reached = false;
    assert_unprotected("reaches 2 of", "reachable");
    facts.database.pulse_readable = false;
    assert_unprotected("pulse table", "galera-lease init");
    members[1].member.reads_pulse = false;
    assert_int_equal(finding_level_for("forget"), FINDING_LEVELS);
    assert_unprotected("last heartbeat", "on that host");
    members[1].member.reads_pulse = false;
    strcpy(members[1].role, "ended");
    assert_unprotected("last heartbeat", "forget --member node2");
    facts.nodes[1].pulse_refused = true;
    facts.nodes[1].pulse_failure.code = ER_TABLEACCESS_DENIED_ERROR;
    assert_unprotected("refuses pulses", "galera-lease init");
    facts.database.freshness.evidence = EVIDENCE_RENEWAL;
    assert_unprotected("not ready to pulse", "leader's host");
    facts.node_count = 2;
    config.stall_timeout_ns = 0;
    assert_int_equal(finding_level_for("stall_timeout is 0"), FINDING_SKIP);
    assert_int_equal(findings_worst_level(&findings), FINDING_OK);
}

/* The login has worked, and no query after it. */
static void time_out(struct node_facts *n)
{
    *n = (struct node_facts){.endpoint = n->endpoint,
                             .reached = true,
                             .server = n->server,
                             .unknown = {WORKER_TIMEOUT_TEXT, "run check again", CR_SERVER_LOST}};
}

static void test_timeout_proves_nothing_about_a_node(void **state)
{
    static const char *const claims[] = {"finish the upgrade", "all endpoints that answer", "correct on 3",
                                         "would keep leading"};
    (void)state;

    for (size_t node = 1; node < 3; node++) {
        fixture_reset();
        facts.database.row.marked = true;
        facts.database.row.pulse = 1;
        facts.database.freshness.evidence = EVIDENCE_RENEWAL;
        time_out(&facts.nodes[node]);
        for (size_t i = 0; i < ARRAY_SIZE(claims); i++)
            assert_int_equal(finding_level_for(claims[i]), FINDING_LEVELS);
        assert_int_equal(finding_level_for(WORKER_TIMEOUT_TEXT), FINDING_WARN);
        assert_int_equal(findings.level_counts[FINDING_WARN] + findings.level_counts[FINDING_FAIL], 1);
    }
}

static void test_setting_is_blamed_only_if_it_was_read(void **state)
{
    (void)state;
    fixture_reset();
    facts.nodes[1].pulse_refused = true;
    assert_int_equal(finding_level_for("check_constraint_checks"), FINDING_LEVELS);
    set_value(&facts.nodes[1], "check_constraint_checks", "OFF");
    assert_unprotected("check_constraint_checks is off", "SET GLOBAL check_constraint_checks = 1");
}

static void test_timeout_proves_nothing_about_the_database(void **state)
{
    const struct problem timeout = {WORKER_TIMEOUT_TEXT, "run check again", CR_SERVER_LOST};
    (void)state;

    fixture_reset();
    config.timing.quick_ttl_ns = 3 * LEASE_NS_PER_S;
    facts.database.member_count = 0;
    facts.database.unknown[FACTS_PART_MEMBERS] = timeout;
    assert_int_equal(finding_level_for("no standby is ready"), FINDING_LEVELS);

    fixture_reset();
    facts.database = (struct database_facts){.unknown[FACTS_PART_CONNECTION] = timeout};
    assert_int_equal(finding_level_for("no endpoint is usable"), FINDING_LEVELS);
    facts.nodes[1] =
        (struct node_facts){.endpoint = "db2", .failure.text = WORKER_TIMEOUT_TEXT, .timed_out = true};
    assert_int_equal(finding_level_for("may be unable to use it"), FINDING_WARN);

    fixture_reset();
    facts.nodes[1].catalog = (struct catalog_facts){
        .read = true, .schema_failure = timeout, .schema.revision = catalog->schema.revision};
    catalog->schema.missing_count = catalog->schema.missing_tables = 1;
    assert_int_equal(finding_level_for("has lost data"), FINDING_LEVELS);
}

static void test_mark_that_prevents_a_takeover_fails(void **state)
{
    (void)state;
    fixture_reset();
    facts.database.row.marked = true;
    assert_int_equal(finding_level_for("the pulse cannot be read"), FINDING_FAIL);
    facts.database.row.pulse = 1;
    members[0].seen_ms = 60000;
    members[1].member.reads_pulse = false;
    assert_int_equal(finding_level_for("--i-stopped-it"), FINDING_LEVELS);
    members[2].member.reads_pulse = false;
    assert_int_equal(finding_level_for("--i-stopped-it"), FINDING_FAIL);
    facts.database.freshness.evidence = EVIDENCE_RENEWAL;
    assert_int_equal(finding_level_for("--i-stopped-it"), FINDING_LEVELS);
}

int check_stall_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stall_with_pulses_is_one_warning),
        cmocka_unit_test(test_stall_without_pulses_fails),
        cmocka_unit_test(test_forget_is_advised_only_after_long_silence),
        cmocka_unit_test(test_missing_stall_protection_is_only_a_notice),
        cmocka_unit_test(test_ordinary_set_up_gets_only_a_note),
        cmocka_unit_test(test_thread_pool_ends_the_promise),
        cmocka_unit_test(test_unlisted_node_is_named_in_a_command),
        cmocka_unit_test(test_port_of_replication_is_not_advised),
        cmocka_unit_test(test_silent_endpoint_may_be_the_missing_node),
        cmocka_unit_test(test_stall_names_its_cause),
        cmocka_unit_test(test_timeout_proves_nothing_about_a_node),
        cmocka_unit_test(test_setting_is_blamed_only_if_it_was_read),
        cmocka_unit_test(test_timeout_proves_nothing_about_the_database),
        cmocka_unit_test(test_mark_that_prevents_a_takeover_fails),
    };

    return cmocka_run_group_tests_name("stall", tests, NULL, NULL);
}
