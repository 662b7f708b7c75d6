/*
 * Tests the findings of `check` for given facts. A healthy lease gives no warning. Each case injects one
 * fault, and names the expected finding.
 */
#include <string.h>

#include "faults.h"
#include "fixture.h"

static const struct {
    const char *name;
    void (*inject)(void);
    enum finding_level level;
    const char *topic, *text, *remedy; /* fix NULL: none */
} cases[] = {
#define CASE(name) #name, name
    {CASE(one_unreachable), FINDING_WARN, "endpoint", "refused (error 2002)",
     "check that mariadbd runs there"},
    {CASE(all_unreachable), FINDING_FAIL, "endpoint", "refused (error 2002)",
     "check that mariadbd runs there"},
    {CASE(all_unreachable), FINDING_SKIP, "schema", "no endpoint is usable", NULL},
    {CASE(all_silent), FINDING_FAIL, "endpoint", "no answer in time", "firewall"},
    {CASE(wrong_password), FINDING_FAIL, "endpoint", "Access denied (error 1045)", "password_file"},
    {CASE(one_endpoint), FINDING_NOTE, "endpoint", "one endpoint only", "all nodes"},
    {CASE(one_cut_off), FINDING_WARN, "quorum", "component that is non-Primary",
     "bring the other nodes back"},
    {CASE(no_quorum), FINDING_FAIL, "quorum", "component that is non-Primary", "all other nodes are off"},
    {CASE(no_galera), FINDING_FAIL, "quorum", "not a member of a Galera cluster", "remove it from"},
    {CASE(wsrep_off), FINDING_WARN, "replication", "wsrep_on is OFF for sessions",
     "SET GLOBAL wsrep_on = ON"},
    {CASE(bootstrapped_alone), FINDING_WARN, "cluster", "the lease belongs to cluster A",
     "galera-lease init"},
    {CASE(restored_to_other_cluster), FINDING_FAIL, "cluster", "the lease belongs to cluster A",
     "galera-lease init"},
    {CASE(cluster_not_recorded), FINDING_SKIP, "cluster", "galera-lease init adds it", NULL},
    {CASE(one_filtered), FINDING_WARN, "replication", "binlog_ignore_db or binlog_do_db",
     "restart the server"},
    {CASE(all_filtered), FINDING_FAIL, "replication", "binlog_ignore_db or binlog_do_db",
     "restart the server"},
    {CASE(donor), FINDING_WARN, "quorum", "Donor/Desynced, not Synced", "wait"},
    {CASE(all_donors), FINDING_FAIL, "quorum", "not Synced", "wait"},
    {CASE(one_read_only), FINDING_WARN, "quorum", "read_only is on", "read_only = 0"},
    {CASE(all_read_only), FINDING_FAIL, "quorum", "read_only is on", "read_only = 0"},
    {CASE(rejects_queries), FINDING_WARN, "quorum", "wsrep_reject_queries is ALL", "= NONE"},
    {CASE(old_server), FINDING_WARN, "version", "10.11.8", "upgrade it to 10.11.11"},
    {CASE(foreign_server), FINDING_WARN, "version", "8.0.36", "use MariaDB"},
    {CASE(other_galera), FINDING_WARN, "version", "26.4.16 here, 26.4.23 at unix:/s",
     "the same version on every node"},
    {CASE(other_cluster), FINDING_FAIL, "cluster", "another cluster (bbbb) than unix:/s (aaaa)",
     "remove the endpoints"},
    {CASE(same_node), FINDING_NOTE, "cluster", "the same server as 10.0.0.2:3306", "once"},
    {CASE(two_nodes), FINDING_WARN, "cluster", "has two nodes", "garbd"},
    {CASE(one_of_three_is_off), FINDING_WARN, "cluster", "has two nodes", "is missing: 10.0.0.3:3306"},
    {CASE(heavy_node), FINDING_WARN, "quorum", "this node alone carries the quorum (pc.weight 2 of 4)",
     "pc.weight"},
    {CASE(heavy_node_unseen), FINDING_WARN, "quorum", "(pc.weight 3 or more of 5)", "pc.weight"},
    {CASE(weights_unseen), FINDING_SKIP, "quorum", "run check on their hosts", NULL},
    {CASE(option_waits), FINDING_WARN, "sidecar", "until it is restarted: ttl, endpoints", "switchover"},
    {CASE(holder_not_seen), FINDING_WARN, "members", "node1 holds the lease, but is not seen leading",
     "list"},
    {CASE(follower_not_watched), FINDING_SKIP, "members", "unknown whether 1 member(s) are alive", ""},
    {CASE(holder_not_watched), FINDING_WARN, "members", "unknown whether node1 still leads", "--timeout"},
    {CASE(view_is_changing), FINDING_WARN, "cluster", "the membership is changing", "check again"},
    {CASE(views_read_at_different_times), FINDING_WARN, "cluster", "the membership is changing",
     "check again"},
    {CASE(bootstrapped_twice), FINDING_FAIL, "cluster",
     "Primary in a component of 3 node(s) (change 5), and unix:/s in another, of 1 (change 6): each may have "
     "a leader",
     "bootstrapped twice"},
    {CASE(bootstrapped_twice_and_a_donor), FINDING_FAIL, "cluster", "and 10.0.0.2:3306 in another, of 1 ",
     "bootstrapped twice"},
    {CASE(same_single_node_twice), FINDING_OK, "cluster", "one cluster of 1 node(s)", NULL},
    {CASE(bootstrapped_twice_with_equal_views), FINDING_FAIL, "cluster",
     "than the 2 node(s) of their component", "bootstrapped twice"},
    {CASE(ignore_sb), FINDING_FAIL, "setting", "pc.ignore_sb is true",
     "wsrep_provider_options = 'pc.ignore_sb=false'"},
    {CASE(ignore_sb_yes), FINDING_FAIL, "setting", "pc.ignore_sb is yes",
     "SET GLOBAL wsrep_provider_pc_ignore_sb = false on"},
    {CASE(ignore_quorum), FINDING_FAIL, "setting", "pc.ignore_quorum is true", "pc.ignore_quorum=false"},
    {CASE(commit_order), FINDING_FAIL, "setting", "repl.commit_order is 2", "repl.commit_order=3"},
    {CASE(flush_log), FINDING_WARN, "setting", "innodb_flush_log_at_trx_commit is 2", "= 1"},
    {CASE(desync), FINDING_WARN, "setting", "wsrep_desync is ON", "= OFF"},
    {CASE(short_wait_timeout), FINDING_WARN, "setting", "wait_timeout is 10 s", "wait_timeout = 28800"},
    {CASE(wait_timeout_below_renewals), FINDING_WARN, "setting", "below 43 s", "wait_timeout = 28800"},
    {CASE(pxc_without_log), FINDING_WARN, "setting", "sets sql_log_bin to 0", "init_connect"},
    {CASE(setting_unreadable), FINDING_SKIP, "setting", "binlog_format could not be read", NULL},
    {CASE(short_ttl), FINDING_FAIL, "times", "up to 6500ms", "ttl = \"10s\" or more"},
    {CASE(short_ttl), FINDING_FAIL, "times", "ttl 6s tolerates a silence of only 4174ms",
     "evs.suspect_timeout=PT1.4S;evs.keepalive_period=PT0.35S;evs.inactive_check_period=PT0.35S;"
     "evs.inactive_timeout=PT4.2S;evs.install_timeout=PT4.2S;evs.join_retrans_period=PT0.42S"},
    {CASE(short_ttl), FINDING_FAIL, "times", "6500ms",
     "evs.inactive_check_period changes only when a node starts"},
    {CASE(tuned_ttl), FINDING_OK, "times", "up to 1550ms", NULL},
    {CASE(tuned_ttl), FINDING_OK, "times", "allow a ttl of 3s", NULL},
    {CASE(tiny_ttl), FINDING_FAIL, "times", "ttl 2s tolerates a silence of only 1280ms",
     "no evs.* times are safe for ttl 2s"},
    {CASE(big_demote_budget), FINDING_FAIL, "times", "a silence of only 2800ms", "ttl = \"26s\" or more"},
    {CASE(long_suspect_timeout), FINDING_FAIL, "times", "suspect_timeout 14s", "ttl = \"35s\""},
    {CASE(long_suspect_timeout), FINDING_WARN, "times",
     "differ from those of unix:/s: evs.suspect_timeout 5s, there 14s", "same"},
    {CASE(install_timeout_too_short), FINDING_FAIL, "times", "install_timeout 2s leaves no time to retry",
     "a third"},
    {CASE(slow_retrans), FINDING_WARN, "times", "join_retrans_period 1800ms is too long", "half"},
    {CASE(rare_keepalive), FINDING_WARN, "times", "a single lost message", "proportions"},
    {CASE(short_inactive_timeout), FINDING_WARN, "times", "before it is suspected", "proportions"},
    {CASE(times_differ), FINDING_WARN, "times", "evs.suspect_timeout 6s, there 5s", "every node"},
    {CASE(times_differ), FINDING_OK, "times", "up to 7500ms", NULL},
    {CASE(long_peer_timeout), FINDING_WARN, "times", "gmcast.peer_timeout 11s is longer", "lower"},
    {CASE(short_causal_timeout), FINDING_WARN, "times", "repl.causal_read_timeout 100ms", "PT30S"},
    {CASE(no_provider), FINDING_SKIP, "times", "could not be read", NULL},
    {CASE(clock_offset), FINDING_WARN, "clock", "differs from this host's by 2.0 s", "chrony"},
    {CASE(clock_offset_within_error), FINDING_OK, "clock", "within 2000.4 ms", NULL},
    {CASE(clock_fast), FINDING_WARN, "clock", "ran at 1.01 to 1.01 times", "time service"},
    {CASE(clock_slow), FINDING_WARN, "clock", "ran at 0.99 to 0.99 times", "time service"},
    {CASE(no_schema), FINDING_FAIL, "schema", "no schema galera_lease", "galera-lease init"},
    {CASE(new_schema), FINDING_FAIL, "schema", "has version 2, this program knows 1", "same version"},
    {CASE(myisam), FINDING_FAIL, "schema", "engine is MyISAM", "InnoDB"},
    {CASE(no_primary_key), FINDING_FAIL, "schema", "no primary key", "init"},
    {CASE(no_lease), FINDING_FAIL, "lease", "no row for the lease cmon", "galera-lease init"},
    {CASE(definer_missing), FINDING_FAIL, "lease",
     "cannot be read: The user specified as a definer does not exist (error 1449)", "run galera-lease init"},
    {CASE(tables_not_listed), FINDING_SKIP, "schema", "may not list the tables", NULL},
    {CASE(table_missing), FINDING_FAIL, "schema", "the table is missing", "run galera-lease init"},
    {CASE(no_revision), FINDING_WARN_EXIT_0, "schema", "records no revision", "run galera-lease init"},
    {CASE(table_lost_on_one_node), FINDING_FAIL, "schema", "are missing", "full state transfer"},
    {CASE(part_missing), FINDING_FAIL, "schema", "1 part(s) are missing: VIEW leader",
     "run galera-lease init"},
    {CASE(later_revision), FINDING_OK, "schema", "version 1, revision 99;", NULL},
    {CASE(part_outdated), FINDING_WARN, "schema", "earlier version of galera-lease: PROCEDURE ask",
     "run galera-lease init"},
    {CASE(previous_schema), FINDING_WARN_EXIT_0, "schema", "that of the previous release",
     "galera-lease init"},
    {CASE(schema_too_old), FINDING_FAIL, "schema", "has revision 20, so this version", "galera-lease init"},
    {CASE(lease_triggers), FINDING_FAIL, "schema", "has the triggers of an earlier", "galera-lease init"},
    {CASE(epochs_differ), FINDING_FAIL, "lease", "epoch 42, the epoch table 43", "edited"},
    {CASE(other_ttl), FINDING_WARN, "lease", "the leader's ttl is 6000 ms", "same ttl"},
    {CASE(alarms), FINDING_WARN, "lease", "2 alarm(s)", "alarm ack"},
    {CASE(no_default_role), FINDING_FAIL, "rights", "not as its default", "init"},
    {CASE(no_role), FINDING_FAIL, "rights", "lacks 39 right(s): SELECT on lease_and_epoch, ",
     "galera-lease init"},
    {CASE(grant_lacks_columns), FINDING_FAIL, "rights", "lacks 9 right(s): UPDATE on lease (counter)",
     "galera-lease init"},
    {CASE(no_procedure), FINDING_FAIL, "rights", "lacks 1 right(s): EXECUTE on hold", "galera-lease init"},
    {CASE(grant_on_all_databases), FINDING_WARN, "rights", "rights on all databases", "REVOKE"},
    {CASE(grant_on_whole_schema), FINDING_WARN, "rights", "epoch and guard included", "REVOKE"},
    {CASE(grant_on_epoch), FINDING_WARN, "rights", "rights on epoch", "REVOKE"},
    {CASE(grant_on_guard), FINDING_WARN, "rights", "rights on guard", "REVOKE"},
    {CASE(no_execute), FINDING_FAIL, "rights", "lacks EXECUTE on galera_lease.*", "galera-lease init"},
    {CASE(no_lease_row), FINDING_FAIL, "rights", "has no row for the lease", "galera-lease init"},
    {CASE(every_lease), FINDING_WARN_EXIT_0, "rights", "not confined", "galera-lease init --confine"},
    {CASE(writes_tables), FINDING_WARN_EXIT_0, "rights", "not confined", "galera-lease init --confine"},
    {CASE(access_unknown), FINDING_SKIP, "rights", "unknown on which leases", NULL},
    {CASE(no_grants), FINDING_SKIP, "rights", "answered nothing", NULL},
    {CASE(duplicate_name), FINDING_FAIL, "members",
     "uses this member's name (\"10.0.0.9\", here \"10.0.0.1\")", "its own name"},
    {CASE(name_without_sidecar), FINDING_WARN, "members", "was seen 0.9 s ago", "its own name"},
    {CASE(member_not_seen), FINDING_WARN, "members", "not seen since 2026-01-02 03:04:05",
     "start its sidecar"},
    {CASE(member_not_seen_with_short_ttl), FINDING_WARN, "members", "not seen since 2026-01-02 03:04:05",
     "start its sidecar"},
    {CASE(no_http), FINDING_WARN, "http", "HTTP port 10.0.0.2:8008 cannot be reached", "http_listen"},
    {CASE(drift), FINDING_WARN, "members", "differ from the leader's", "the same"},
    {CASE(same_address), FINDING_WARN, "members", "same address as node2: 10.0.0.2", "address"},
    {CASE(no_leader), FINDING_WARN, "members", "no member holds the lease; 3 member(s) alive",
     "galera-lease list"},
    {CASE(no_eligible_member), FINDING_WARN, "members", "it cannot lead now: The disk is full.",
     "galera-lease status"},
    {CASE(stopped), FINDING_WARN, "members", "the lease is stopped", "galera-lease start"},
    {CASE(stopping), FINDING_WARN, "members", "has not confirmed the stop", "repeat galera-lease stop"},
    {CASE(retired), FINDING_WARN, "members", "may run on node2", "galera-lease enable on node2"},
    {CASE(no_leader_for_long), FINDING_FAIL, "members", "no member holds the lease; 3 member(s) alive",
     "galera-lease list"},
    {CASE(no_live_member), FINDING_FAIL, "members", "no member holds the lease; 0 member(s) alive",
     "start the sidecars"},
    {CASE(check_hook_error), FINDING_FAIL, "members",
     "0 member(s) alive; this one says: It stops its controller: exit code 9", "run the check hook by hand"},
    {CASE(controller_ended), FINDING_WARN, "members", "controller: cmon: no such table",
     "read /var/log/cmon.log"},
    {CASE(unhealthy), FINDING_FAIL, "health_url", "unhealthy: it answered 404", "fix health_url"},
    {CASE(not_healthy_yet), FINDING_WARN, "health_url", "unhealthy: it answered 404", "fix health_url"},
    {CASE(other_member_in_boot), FINDING_WARN, "members", "it cannot lead now: exit code 9",
     "galera-lease status"},
    {CASE(limit_used_up), FINDING_FAIL, "replication", "max_updates_per_hour' resource (error 1226)",
     "MAX_UPDATES_PER_HOUR 0"},
    {CASE(limit_used_up_on_one), FINDING_WARN, "replication", "refuses a write of the lease",
     "MAX_UPDATES_PER_HOUR 0"},
    {CASE(writes_hang), FINDING_FAIL, "replication", "a write had no answer in time", "SHOW PROCESSLIST"},
    {CASE(account_limit), FINDING_FAIL, "rights",
     "has a limit, MAX_UPDATES_PER_HOUR 100: ", "MAX_UPDATES_PER_HOUR 0"},
    {CASE(own_node_unreachable), FINDING_WARN, "endpoint", "until it answers, this member is not eligible",
     "controller_endpoint"},
    {CASE(one_cut_off), FINDING_WARN, "endpoint", "until it answers, this member is not eligible",
     "controller_endpoint"},
    {CASE(no_other_eligible_member), FINDING_WARN, "members", "failed. node2: The disk is full.",
     "status on node2"},
    {CASE(no_follower_in_time), FINDING_WARN, "members", "node3 needs up to 160.0 s",
     "switchover --to node3"},
    {CASE(no_sidecar), FINDING_WARN, "sidecar", "no sidecar of lease cmon runs", "start it"},
    {CASE(sidecar_frozen), FINDING_FAIL, "sidecar", "has written nothing for 60 s", "restart it"},
    {CASE(state_full), FINDING_FAIL, "sidecar",
     "state_dir is full: until it is writable, this member starts no controller", "free some space"},
    {CASE(state_read_only), FINDING_FAIL, "sidecar", "state_dir is read-only", "remount"},
    {CASE(run_dir_full), FINDING_FAIL, "sidecar", "run_dir is full", "a restart does not help"},
    {CASE(old_build), FINDING_WARN, "sidecar", "another build is installed", "switchover"},
    {CASE(no_guardian), FINDING_FAIL, "guardian", "without its guardian", "log"},
    {CASE(no_guardian_file), FINDING_FAIL, "guardian", "galera-lease-guardian is missing or not executable",
     "install"},
    {CASE(no_launcher), FINDING_FAIL, "guardian", "galera-lease-launch is missing or not executable",
     "install"},
    {CASE(epoch_regressed), FINDING_WARN, "sidecar", "went back", "alarm ack"},
    {CASE(unit_enabled), FINDING_FAIL, "unit", "is enabled: it starts at boot",
     "systemctl disable cmon.service"},
    {CASE(unit_runtime), FINDING_FAIL, "unit", "is enabled-runtime", "systemctl disable"},
    {CASE(unit_gated), FINDING_OK, "unit", "only galera-lease starts", NULL},
    {CASE(unit_gate_not_read), FINDING_FAIL, "unit", "has not read", "daemon-reload"},
    {CASE(unit_loses_files), FINDING_FAIL, "unit", "synced RuntimeDirectory=", "galera-lease enable"},
    {CASE(unit_without_gate), FINDING_FAIL, "unit", "drop-in is missing", "galera-lease enable"},
    {CASE(unit_disabled), FINDING_OK, "unit", "is disabled", NULL},
    {CASE(unit_missing), FINDING_WARN, "unit", "no such unit", "controller_unit"},
    {CASE(unit_runs_on_follower), FINDING_FAIL, "unit", "is active, and this member does not lead",
     "systemctl stop cmon.service"},
    {CASE(unit_activating_on_follower), FINDING_FAIL, "unit", "is activating", "systemctl stop"},
    {CASE(unit_runs_without_sidecar), FINDING_FAIL, "unit", "is active, and this member", "systemctl stop"},
    {CASE(unit_blocked), FINDING_OK, "unit", "has left the lease", NULL},
    {CASE(unit_blocked_and_active), FINDING_FAIL, "unit", "is active, and this member", "systemctl stop"},
    {CASE(unit_retired_by_other), FINDING_FAIL, "unit", "is active, and this member", "systemctl stop"},
    {CASE(unit_retired_here), FINDING_OK, "unit", "may run here without it", NULL},
    {CASE(unit_maybe_retired), FINDING_SKIP, "unit", "unknown whether the unit may run", NULL},
    {CASE(unit_runs_on_leader), FINDING_OK, "unit", "is disabled", NULL},
    {CASE(unit_stopped_on_follower), FINDING_OK, "unit", "is disabled", NULL},
    {CASE(unit_runs_with_stale_status), FINDING_SKIP, "unit", "role is unknown", NULL},
    {CASE(unit_in_run), FINDING_WARN, "boot", "only until the next boot", "/etc/systemd/system"},
    {CASE(sidecar_disabled), FINDING_WARN, "boot", "disabled", "systemctl enable galera-lease@cmon"},
    {CASE(password_in_tmp), FINDING_WARN_EXIT_0, "boot", "a boot empties", "move it"},
    {CASE(script_in_tmp), FINDING_WARN_EXIT_0, "boot", "a boot empties", "move it"},
    {CASE(secret_in_run), FINDING_WARN_EXIT_0, "boot", "a boot empties", "move it"},
    {CASE(address_conflict), FINDING_FAIL, "network", "another machine answers", "remove the address"},
    {CASE(unit_state_unknown), FINDING_SKIP, "unit", "systemctl: not checked", NULL},
    {CASE(runs_on_leader), FINDING_OK, "hooks", "runs, and this member leads", NULL},
    {CASE(stopped_on_follower), FINDING_OK, "hooks", "nothing runs, and this member does not lead", NULL},
    {CASE(runs_on_follower), FINDING_FAIL, "hooks", "runs, but this member is follower",
     "stop that controller"},
    {CASE(stopped_on_leader), FINDING_FAIL, "hooks", "nothing runs, but this member leads", "log"},
    {CASE(hook_unhealthy), FINDING_FAIL, "hooks", "no answer within check_budget", "by hand"},
    {CASE(hook_while_promoting), FINDING_SKIP, "hooks", "is promoting right now", NULL},
    {CASE(runs_without_sidecar), FINDING_WARN, "hooks", "but no sidecar runs", "note that"},
    {CASE(runs_with_unknown_role), FINDING_SKIP, "hooks", "this member's role is unknown", NULL},
    {CASE(hook_slow), FINDING_WARN, "hooks", "took 1500ms of its check_budget of 2s", "faster"},
};

/* Unusual states that must not cause a warning. */
static const struct {
    const char *name;
    void (*change)(void);
} harmless_changes[] = {{CASE(boolean_synonyms)},
                        {CASE(on_hold)},
                        {CASE(equal_weights)},
                        {CASE(one_node_with_binary_log)},
                        {CASE(one_endpoint)},
                        {CASE(same_node)},
                        {CASE(only_other_member_eligible)},
                        {CASE(cluster_not_recorded)},
                        {CASE(grant_on_whole_table)},
                        {CASE(previous_grants)},
                        {CASE(grant_on_guard_procedure)},
                        {CASE(name_of_ended_member_reused)},
                        {CASE(member_ended)},
                        {CASE(clock_fast_within_error)},
                        {CASE(clock_offset_within_error)},
                        {CASE(unit_disabled)},
                        {CASE(stopped_on_follower)},
                        {CASE(runs_on_leader)},
                        {CASE(tuned_ttl)},
                        {CASE(hook_while_promoting)},
                        {CASE(no_provider)},
                        {CASE(wait_timeout_above_pings)},
                        {CASE(harmless_init_connect)},
                        {CASE(unit_runs_on_leader)},
                        {CASE(unit_stopped_on_follower)}};

static bool has_expected_finding(size_t i)
{
    for (size_t j = 0; j < findings.count; j++) {
        const struct check_finding *finding = &findings.list[j];

        if (finding->level == cases[i].level && strcmp(finding->topic, cases[i].topic) == 0 &&
            strstr(finding->text, cases[i].text) &&
            (cases[i].remedy ? strstr(finding->remedy, cases[i].remedy) != NULL : finding->remedy[0] == '\0'))
            return true;
    }
    return false;
}

static void test_healthy_lease_has_no_warning(void **state)
{
    (void)state;
    fixture_reset();
    check_all(&facts, &findings);
    if (findings_worst_level(&findings) != FINDING_OK)
        print_findings();
    assert_int_equal(findings_worst_level(&findings), FINDING_OK);
    assert_null(findings_first_worst(&findings));
    assert_int_equal(findings.level_counts[FINDING_SKIP], 0);
    for (size_t i = 0; i < sizeof harmless_changes / sizeof harmless_changes[0]; i++) {
        fixture_reset();
        harmless_changes[i].change();
        check_all(&facts, &findings);
        if (findings_worst_level(&findings) != FINDING_OK) {
            print_findings();
            fail_msg("%s is no reason to warn", harmless_changes[i].name);
        }
    }
}

static void test_each_fault_has_its_finding_and_remedy(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        fixture_reset();
        check_all(&facts, &findings);
        assert_false(has_expected_finding(i)); /* a healthy lease must not have this finding */
        fixture_reset();
        cases[i].inject();
        check_all(&facts, &findings);
        if (!has_expected_finding(i)) {
            print_findings();
            fail_msg("%s: finding is missing: %s %s: %s", cases[i].name, finding_level_name(cases[i].level),
                     cases[i].topic, cases[i].text);
        }
        /* Every problem and every note has a fix, and no other finding has one. */
        for (size_t j = 0; j < findings.count; j++)
            assert_int_equal(findings.list[j].remedy[0] != '\0', findings.list[j].level >= FINDING_NOTE);
    }
}

/* If everything works after an upgrade of only the package, monitoring must not raise an alert. */
static void test_older_schema_is_only_a_notice(void **state)
{
    (void)state;
    fixture_reset();
    previous_schema();
    findings_deinit(&findings);
    check_schema(&facts, &findings);
    assert_int_equal(findings_worst_level(&findings), FINDING_WARN_EXIT_0);
    assert_string_equal(findings_first_worst(&findings)->topic, "schema");
    assert_string_equal(finding_level_name(FINDING_WARN_EXIT_0), "WARN");
}

/* Text from servers and files is printed to a terminal, so it must be sanitized. */
static void test_findings_are_sanitised(void **state)
{
    (void)state;
    findings_deinit(&findings);
    findings_add(&findings, FINDING_FAIL, "x", "a\033[31m", "b\n", "c\007%s", "d\x80");
    assert_int_equal(findings.level_counts[FINDING_FAIL], 1);
    assert_string_equal(findings.list[0].where, "a?[31m");
    assert_string_equal(findings.list[0].text, "c?d?");
    assert_string_equal(findings.list[0].remedy, "b?");
}

static void test_findings_are_neither_dropped_nor_cut(void **state)
{
    (void)state;
    findings_deinit(&findings);
    for (size_t i = 0; i < 1000; i++)
        findings_add(&findings, FINDING_OK, "passed", NULL, NULL, "text");
    findings_add(&findings, FINDING_FAIL, "last", NULL, NULL, "%5000s", "");
    assert_int_equal(findings.count, 1001);
    assert_int_equal(strlen(findings_first_worst(&findings)->text), 5000);
}

int check_findings_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_healthy_lease_has_no_warning),
        cmocka_unit_test(test_each_fault_has_its_finding_and_remedy),
        cmocka_unit_test(test_older_schema_is_only_a_notice),
        cmocka_unit_test(test_findings_are_sanitised),
        cmocka_unit_test(test_findings_are_neither_dropped_nor_cut),
    };

    return cmocka_run_group_tests_name("verdicts", tests, NULL, NULL);
}
