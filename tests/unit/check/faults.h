/*
 * Each function breaks one thing in the healthy lease. Only findings.c includes this file; it has the
 * expected verdict for each.
 */
#ifndef TEST_CHECK_FAULTS_H
#define TEST_CHECK_FAULTS_H

#include <stdio.h>
#include <string.h>

#include "config/options.h"
#include "database/schema/schema.h"
#include "fixture.h"

/* Removes the grants that contain @text. */
static void revoke_grants(const char *text)
{
    for (size_t i = 0; i < catalog->grant_count; i++)
        if (strstr(catalog->grants[i], text))
            catalog->grants[i] = fixture_text("GRANT USAGE ON *.* TO `x`");
}

/* Replaces text in the provider options of node @i, or of all nodes if @i is negative. */
static void replace_provider_option(int i, const char *from, const char *to)
{
    for (size_t n = 0; n < facts.node_count; n++) {
        const char *old = facts_provider_options(&facts.nodes[n]), *at = strstr(old, from);

        if (i >= 0 && n != (size_t)i)
            continue;
        assert_non_null(at);
        set_value(&facts.nodes[n], "wsrep_provider_options",
                  fixture_text("%.*s%s%s", (int)(at - old), old, to, at + strlen(from)));
    }
}

static void set_time_option(const char *option, uint64_t ns)
{
    const struct option_row *o = option_find(option);

    memcpy((char *)&config + o->offset, &ns, sizeof ns);
    config.origins[o - option_rows].line = 1;
}

static void make_node_unreachable(size_t i, unsigned error, const char *text)
{
    const char *endpoint = facts.nodes[i].endpoint;

    facts.nodes[i] = (struct node_facts){.endpoint = endpoint, .failure.code = error};
    strcpy(facts.nodes[i].failure.text, text);
}

static void make_unreachable(unsigned error, const char *text)
{
    for (size_t i = 0; i < facts.node_count; i++)
        make_node_unreachable(i, error, text);
    facts.database = (struct database_facts){};
}

static void make_non_primary(size_t i)
{
    facts.nodes[i].server.primary = false;
    strcpy(facts.nodes[i].server.cluster_status, "non-Primary");
}

/* Sets the component that node @i reports. */
static void set_view(size_t i, uint64_t conf_id, uint64_t size)
{
    facts.nodes[i].view.conf_id = conf_id;
    facts.nodes[i].view.size = size;
}

#define FAULT(name, ...)                                                                                     \
    static void name(void)                                                                                   \
    {                                                                                                        \
        __VA_ARGS__;                                                                                         \
    }

FAULT(one_unreachable, make_node_unreachable(1, 2002, "refused"))
FAULT(all_unreachable, make_unreachable(2002, "refused"))
FAULT(all_silent, make_unreachable(CR_SERVER_LOST, WORKER_TIMEOUT_TEXT))
FAULT(wrong_password, make_unreachable(1045, "Access denied"))
FAULT(one_endpoint, facts.node_count = 1)
FAULT(one_cut_off, make_non_primary(0))
FAULT(no_quorum, make_non_primary(0); make_non_primary(1); make_non_primary(2))
FAULT(no_galera, facts.nodes[2].server.galera = false)
FAULT(wsrep_off, facts.nodes[2].server.galera = false; facts.nodes[2].server.wsrep_off = true)

/* Writes to node @i are not replicated. */
static void make_unusable(size_t i, unsigned error)
{
    facts.nodes[i].unusable.code = error;
    strcpy(facts.nodes[i].unusable.text, "binlog_ignore_db or binlog_do_db leaves it out");
}

static void move_to_other_cluster(size_t i)
{
    facts.nodes[i].unusable.code = WORKER_ERROR_OTHER_CLUSTER;
    strcpy(facts.nodes[i].unusable.text, "this node is in cluster B, but the lease belongs to cluster A");
    set_value(&facts.nodes[i], "wsrep_cluster_state_uuid", "B");
}

FAULT(bootstrapped_alone, move_to_other_cluster(0))
FAULT(restored_to_other_cluster, for (size_t i = 0; i < facts.node_count; i++) move_to_other_cluster(i))
FAULT(one_filtered, make_unusable(1, WORKER_ERROR_NOT_REPLICATED))
FAULT(all_filtered,
      for (size_t i = 0; i < facts.node_count; i++) make_unusable(i, WORKER_ERROR_NOT_REPLICATED))
FAULT(donor, facts.nodes[0].server.synced = false;
      set_value(&facts.nodes[0], "wsrep_local_state_comment", "Donor/Desynced"))
FAULT(all_donors, for (size_t i = 0; i < 3; i++) facts.nodes[i].server.synced = false)
FAULT(one_read_only, facts.nodes[0].server.writable = false)
FAULT(all_read_only, for (size_t i = 0; i < 3; i++) facts.nodes[i].server.writable = false)
FAULT(rejects_queries, set_value(&facts.nodes[1], "wsrep_reject_queries", "ALL"))
FAULT(old_server, strcpy(facts.nodes[1].server.version, "10.11.8-MariaDB"))
FAULT(foreign_server, strcpy(facts.nodes[1].server.version, "8.0.36"))
FAULT(other_galera, set_value(&facts.nodes[1], "wsrep_provider_version", "26.4.16"))
FAULT(other_cluster, set_value(&facts.nodes[2], "wsrep_cluster_state_uuid", "bbbb"))
FAULT(same_node, facts.nodes[2].server.instance = facts.nodes[1].server.instance)
FAULT(two_nodes, set_value(&facts.nodes[0], "wsrep_cluster_size", "2"))
FAULT(one_of_three_is_off, set_value(&facts.nodes[0], "wsrep_cluster_size", "2");
      facts.nodes[2].reached = false)
FAULT(bootstrapped_twice, set_view(0, 6, 1))
FAULT(bootstrapped_twice_with_equal_views, set_view(0, 5, 2); set_view(1, 5, 2); set_view(2, 5, 2))
FAULT(bootstrapped_twice_and_a_donor, facts.nodes[0].view.steady = false; set_view(1, 6, 1))
FAULT(view_is_changing, set_view(0, 6, 1); facts.nodes[0].view.steady = false)
FAULT(views_read_at_different_times, set_view(0, 6, 1); facts.nodes[0].view.from_ns = 1800000000;
      facts.nodes[0].view.to_ns = 2800000000)
FAULT(same_single_node_twice, set_value(&facts.nodes[0], "wsrep_cluster_size", "1"); set_view(0, 5, 1);
      facts.node_count = 2; facts.nodes[1].server.instance = 7; set_view(1, 5, 1))
FAULT(ignore_sb, replace_provider_option(1, "ignore_sb = false", "ignore_sb = true"))
FAULT(boolean_synonyms, replace_provider_option(-1, "ignore_sb = false", "ignore_sb = no");
      replace_provider_option(-1, "ignore_quorum = false", "ignore_quorum = NO"))
FAULT(ignore_sb_yes, set_value(&facts.nodes[1], "wsrep_provider_pc_weight", "1");
      replace_provider_option(1, "ignore_sb = false", "ignore_sb = yes"))
FAULT(ignore_quorum, replace_provider_option(1, "ignore_quorum = false", "ignore_quorum = true"))
FAULT(commit_order, replace_provider_option(1, "commit_order = 3", "commit_order = 2"))
FAULT(flush_log, set_value(&facts.nodes[1], "innodb_flush_log_at_trx_commit", "2"))
FAULT(desync, set_value(&facts.nodes[1], "wsrep_desync", "ON"))
FAULT(short_wait_timeout, set_value(&facts.nodes[1], "wait_timeout", "10"))
FAULT(wait_timeout_above_pings, set_value(&facts.nodes[1], "wait_timeout", "30"))
FAULT(wait_timeout_below_renewals, wait_timeout_above_pings(); config.timing.renew_ns = 40 * LEASE_NS_PER_S)
FAULT(pxc_without_log, facts.nodes[1].server.server = SERVER_PXC;
      set_value(&facts.nodes[1], "init_connect", "SET NAMES utf8, @@SQL_LOG_BIN:=0"))
FAULT(harmless_init_connect, set_value(&facts.nodes[1], "init_connect",
                                       "SET sql_log_bin = 0, foreign_key_checks = 1, @old_wsrep_on = 0"))
FAULT(setting_unreadable, set_value(&facts.nodes[1], "binlog_format", ""))
FAULT(short_ttl, set_ttl(6))
FAULT(tuned_ttl, set_ttl(6); replace_provider_option(-1, "suspect_timeout = PT5S", "suspect_timeout = PT1S");
      replace_provider_option(-1, "keepalive_period = PT1S; evs.s", "keepalive_period = PT0.25S; evs.s");
      replace_provider_option(-1, "inactive_check_period = PT0.5S", "inactive_check_period = PT0.25S");
      replace_provider_option(-1, "join_retrans_period = PT1S", "join_retrans_period = PT0.3S");
      replace_provider_option(-1, "install_timeout = PT7.5S", "install_timeout = PT3S"))
FAULT(tiny_ttl, set_ttl(2))
FAULT(big_demote_budget, set_time_option("demote_budget", 12 * LEASE_NS_PER_S))
FAULT(long_suspect_timeout, replace_provider_option(0, "suspect_timeout = PT5S", "suspect_timeout = PT14S"))
FAULT(install_timeout_too_short,
      replace_provider_option(-1, "install_timeout = PT7.5S", "install_timeout = PT2S"))
FAULT(slow_retrans, replace_provider_option(-1, "join_retrans_period = PT1S", "join_retrans_period = PT1.8S");
      replace_provider_option(-1, "suspect_timeout = PT5S", "suspect_timeout = PT3.5S"))
FAULT(rare_keepalive,
      replace_provider_option(-1, "keepalive_period = PT1S; evs.s", "keepalive_period = PT2S; evs.s"))
FAULT(short_inactive_timeout,
      replace_provider_option(-1, "inactive_timeout = PT15S", "inactive_timeout = PT4S"))
FAULT(times_differ, replace_provider_option(2, "suspect_timeout = PT5S", "suspect_timeout = PT6S"))
FAULT(long_peer_timeout, replace_provider_option(-1, "peer_timeout = PT3S", "peer_timeout = PT11S"))
FAULT(short_causal_timeout,
      replace_provider_option(-1, "causal_read_timeout = PT30S", "causal_read_timeout = PT0.1S"))
FAULT(no_provider, set_value(&facts.nodes[1], "wsrep_provider_options", ""))
FAULT(clock_offset, facts.nodes[1].samples[0].server_us += 2000900;
      facts.nodes[1].samples[1].server_us += 2000900)
FAULT(clock_offset_within_error, facts.nodes[1].samples[0].server_us += 2000000;
      facts.nodes[1].samples[1].server_us += 2000000)
FAULT(clock_fast, facts.nodes[1].samples[1].server_us += 12000)
FAULT(clock_slow, facts.nodes[1].samples[1].server_us -= 12000)
FAULT(clock_fast_within_error, facts.nodes[1].samples[1].server_us += 10500)
FAULT(no_schema, facts.nodes[0].server.schema = WORKER_SCHEMA_NONE)
FAULT(new_schema, facts.nodes[1].server.schema = SCHEMA_VERSION + 1)
FAULT(myisam, facts.database.tables[1].engine = fixture_text("MyISAM"))
FAULT(no_primary_key, facts.database.tables[1].primary_key = false)
FAULT(no_lease, facts.database.lease_found = false)
FAULT(definer_missing, facts.database.lease_found = false;
      facts.database.lease_failure.code = ER_NO_SUCH_USER;
      strcpy(facts.database.lease_failure.text, "The user specified as a definer does not exist"))
FAULT(tables_not_listed, facts.database.tables_read = false; facts.database.table_count = 0)
FAULT(cluster_not_recorded, facts.database.cluster_recorded = false)
FAULT(table_missing, catalog->schema.known = false;
      facts.database.tables[3].name = fixture_text("foreign_table"))
FAULT(later_revision, catalog->schema.revision = 99)
FAULT(no_revision, catalog->schema.known = false)
FAULT(part_missing, catalog->schema.missing_count = 1; strcpy(catalog->schema.missing, "VIEW leader"))
FAULT(table_lost_on_one_node, facts.nodes[1].catalog = *catalog;
      catalog->schema.missing_count = catalog->schema.missing_tables = 1)
FAULT(part_outdated, catalog->schema.outdated_count = 1; strcpy(catalog->schema.outdated, "PROCEDURE ask"))
FAULT(previous_schema, facts.database.server.schema_age = SCHEMA_AGE_PREVIOUS)
FAULT(schema_too_old, facts.nodes[1].server.schema_age = SCHEMA_AGE_TOO_OLD;
      facts.nodes[1].server.revision = 20)
FAULT(lease_triggers, facts.nodes[0].server.schema_age = SCHEMA_AGE_TRIGGERS)
FAULT(epochs_differ, facts.database.row.epoch_table = 43)
FAULT(other_ttl, facts.database.row.ttl_ms = 6000)
FAULT(on_hold, facts.database.row.ttl_ms = 600000; strcpy(facts.database.summary.hold.until, "2026-01-02"))
FAULT(alarms, facts.database.summary.alarms.total = 2)
FAULT(no_default_role, use_previous_schema(); catalog->role[0] = '\0')
FAULT(no_role, use_previous_schema(); catalog->role[0] = '\0'; revoke_grants("galera_lease"))
FAULT(grant_lacks_columns, use_previous_schema();
      revoke_grants("`galera_lease`.`lease` TO `galera_lease_sidecar`");
      add_grant("GRANT UPDATE (`epoch`, `state`), SELECT (`counter`) ON `galera_lease`.`lease` TO `x`"))
FAULT(no_procedure, use_previous_schema(); revoke_grants("`hold` TO"))
FAULT(grant_on_whole_table, use_previous_schema();
      revoke_grants("`galera_lease`.`lease` TO `galera_lease_sidecar`");
      add_grant("GRANT UPDATE ON `galera_lease`.`lease` TO `x`"))
FAULT(grant_on_all_databases, add_grant("GRANT ALL PRIVILEGES ON *.* TO `x`@`localhost` WITH GRANT OPTION"))
FAULT(grant_on_whole_schema, add_grant("GRANT SELECT, UPDATE ON `galera\\_lease`.* TO `x`"))
FAULT(grant_on_epoch, use_previous_schema(); add_grant("GRANT SELECT ON `galera_lease`.`epoch` TO `x`"))
FAULT(grant_on_guard, add_grant("GRANT INSERT ON `galera_lease`.`guard` TO `x`"))
FAULT(grant_on_guard_procedure, add_grant("GRANT EXECUTE ON PROCEDURE `galera_lease`.`guard` TO `x`"))
FAULT(previous_grants, use_previous_schema())
FAULT(no_execute, revoke_grants("EXECUTE"); add_grant("GRANT SELECT ON `galera_lease`.* TO `x`"))
FAULT(no_lease_row, catalog->access = LEASE_ACCESS_DENIED)
FAULT(every_lease, catalog->access = LEASE_ACCESS_OTHERS_TOO)
FAULT(access_unknown, catalog->access = LEASE_ACCESS_UNKNOWN)
FAULT(writes_tables, add_grant("GRANT UPDATE (`counter`) ON `galera_lease`.`lease` TO `x`"))
FAULT(no_grants, catalog->grant_count = 0)
FAULT(duplicate_name, strcpy(members[0].address, "10.0.0.9"))
FAULT(name_of_ended_member_reused, strcpy(config.member, "node3"); strcpy(members[2].address, "10.0.0.9");
      members[2].seen_ms = 60000; strcpy(members[2].role, "ended"))
FAULT(name_without_sidecar, facts.host.status = (struct local_status){0})
FAULT(member_not_seen, members[2].seen_ms = 9001)
FAULT(member_not_seen_with_short_ttl, facts.database.row.ttl_ms = 6000; members[2].seen_ms = 3401)
FAULT(member_ended, members[2].seen_ms = 90001; strcpy(members[2].role, "ended"))
static bool http_unreachable[3] = {false, true, false};
FAULT(no_http, facts.database.http_unreachable = http_unreachable; members[1].http_port = 8008)
FAULT(drift, members[1].member.drifted = true)
FAULT(same_address, strcpy(members[2].address, "10.0.0.2"))
FAULT(no_leader, facts.database.row.state = LEASE_ROW_FREE)
FAULT(stopping, facts.database.row.stopped = true)
FAULT(stopped, no_leader(); stopping(); facts.database.summary.unrenewed_ms = 64000)
FAULT(retired, no_leader(); facts.database.row.retired = true; strcpy(facts.database.row.retired_by, "node2"))
FAULT(no_leader_for_long, no_leader(); facts.database.summary.unrenewed_ms = 64000)
FAULT(no_live_member, no_leader(); for (size_t i = 0; i < 3; i++) members[i].seen_ms = 60000)
FAULT(check_hook_error, no_live_member(); strcpy(facts.host.status.role, "boot");
      strcpy(facts.host.status.why_not.text, "It stops its controller: exit code 9");
      strcpy(facts.host.status.why_not.remedy, "run the check hook by hand"))
FAULT(controller_ended, check_hook_error(); facts.host.last_output = fixture_text("cmon: no such table");
      strcpy(facts.host.log_path, "/var/log/cmon.log"))
FAULT(unhealthy, facts.host.status.unhealthy = true; strcpy(facts.host.status.health_text, "it answered 404"))
FAULT(not_healthy_yet, unhealthy(); facts.host.status.starting = true)
FAULT(other_member_in_boot, no_leader(); strcpy(members[1].role, "boot");
      strcpy(members[1].why_not, "exit code 9"))
static void make_node_refuse(size_t i, unsigned error)
{
    facts.nodes[i].unusable.code = error;
    strcpy(facts.nodes[i].unusable.text, "has exceeded the 'max_updates_per_hour' resource");
}
FAULT(limit_used_up, for (size_t i = 0; i < facts.node_count; i++) make_node_refuse(i, 1226))
FAULT(limit_used_up_on_one, make_node_refuse(1, 1226))
FAULT(writes_hang, for (size_t i = 0; i < facts.node_count; i++) make_node_refuse(i, 2013))
FAULT(account_limit, use_previous_schema();
      add_grant("GRANT USAGE ON *.* TO `x`@`%` IDENTIFIED BY PASSWORD '*1' WITH MAX_UPDATES_PER_HOUR 100 "
                "MAX_USER_CONNECTIONS 50"))
FAULT(no_eligible_member, no_leader(); members[1].member.priority = 0;
      strcpy(members[1].why_not, "The disk is full."))
FAULT(own_node_unreachable, make_node_unreachable(0, 2002, "refused"))
FAULT(only_other_member_eligible, members[0].member.priority = 0; members[2].member.priority = 0)
FAULT(no_other_eligible_member, members[1].has_takeover = members[2].has_takeover = false;
      strcpy(members[1].why_not, "The disk is full."))
FAULT(no_follower_in_time, members[1].takeover_ms = 1700000; members[2].takeover_ms = 160000;
      members[2].member.priority = 0)
FAULT(no_sidecar, facts.host.status = (struct local_status){0})
FAULT(sidecar_frozen, facts.host.status.fresh = false; facts.host.status.age_s = 60)
FAULT(state_full, facts.host.state_dir_full = true)
FAULT(state_read_only, facts.host.state_dir_read_only = true)
FAULT(run_dir_full, facts.host.status.fresh = false; facts.host.run_dir_full = true;
      facts.host.status.age_s = 60; strcpy(config.run_dir, "/run/x"))
FAULT(old_build, facts.host.old_build = true)
FAULT(no_guardian, facts.host.status.guardian_up = false)
FAULT(no_guardian_file, facts.host.guardian_executable = false)
FAULT(no_launcher, facts.host.launcher_executable = false)
FAULT(epoch_regressed, facts.host.status.regression = true)
static void set_unit_state(const char *state)
{
    strcpy(config.controller_unit, "cmon.service");
    strcpy(facts.host.units[0].name, "cmon.service");
    facts.host.unit_count = 1;
    strcpy(facts.host.units[0].file_state, state);
}
FAULT(unit_enabled, set_unit_state("enabled"))
FAULT(unit_runtime, set_unit_state("enabled-runtime"))
FAULT(unit_gated, set_unit_state("enabled"); facts.host.units[0].gated = true)
FAULT(unit_gate_not_read, set_unit_state("enabled");
      facts.host.units[0].gated = facts.host.units[0].needs_reload = true)
FAULT(unit_loses_files, set_unit_state("enabled");
      facts.host.units[0].gated = facts.host.units[0].outdated = facts.host.units[0].loses_files = true)
FAULT(unit_without_gate, set_unit_state("disabled"); config.driver = DRIVER_UNIT)
FAULT(unit_disabled, set_unit_state("disabled"))
FAULT(unit_missing, set_unit_state("not-found"))
FAULT(unit_state_unknown, set_unit_state(""))
static void set_role_and_unit_activity(const char *role, const char *state)
{
    set_unit_state("disabled");
    strcpy(facts.host.status.role, role);
    strcpy(facts.host.units[0].active_state, state);
}
FAULT(unit_runs_on_follower, set_role_and_unit_activity("follower", "active"))
FAULT(unit_activating_on_follower, set_role_and_unit_activity("follower", "activating"))
FAULT(unit_runs_without_sidecar, set_role_and_unit_activity("leader", "active");
      facts.host.status = (struct local_status){0})
static void leave_lease(const char *state)
{
    set_role_and_unit_activity("", state);
    config.driver = DRIVER_UNIT;
    facts.host.status = (struct local_status){};
    facts.host.service_enabled = false;
    facts.host.service_installed = true;
}
FAULT(unit_blocked, leave_lease("inactive"); facts.host.units[0].blocked = true)
FAULT(unit_blocked_and_active, leave_lease("active"); facts.host.units[0].blocked = true)
FAULT(unit_retired_by_other, leave_lease("active"); facts.database.row.retired = true;
      strcpy(facts.database.row.retired_by, "other"))
FAULT(unit_retired_here, unit_retired_by_other(); strcpy(facts.database.row.retired_by, config.member))
FAULT(unit_maybe_retired, leave_lease("active");
      facts.database.connected = facts.database.lease_found = false)
FAULT(unit_runs_on_leader, set_role_and_unit_activity("leader", "active"))
FAULT(unit_runs_with_stale_status, set_role_and_unit_activity("leader", "active"); run_dir_full())
FAULT(unit_in_run, unit_disabled(); facts.host.units[0].is_volatile = true)
FAULT(sidecar_disabled, strcpy(facts.host.service_state, "disabled"))
FAULT(password_in_tmp, strcpy(facts.host.service_state, "enabled"); strcpy(config.password_file, "/tmp/a"))
FAULT(script_in_tmp, strcpy(facts.host.service_state, "enabled");
      strcpy(config.scripts.demote_command, "/tmp/ctl stop"))
FAULT(secret_in_run, strcpy(facts.host.service_state, "enabled");
      strcpy(config.webhooks.list[config.webhooks.count++].secret_file, "/run/a"))
FAULT(address_conflict, strcpy(members[0].detail.network.conflict, "02:00:00:00:00:01 has 10.0.0.9"))
FAULT(unit_stopped_on_follower, set_role_and_unit_activity("follower", "inactive"))
static void set_check_result(const char *role, enum controller_state result)
{
    strcpy(facts.host.status.role, role);
    facts.host.check_hook_ran = true;
    facts.host.check_hook.state = result;
}
FAULT(runs_on_leader, set_check_result("leader", CONTROLLER_RUNNING))
FAULT(stopped_on_follower, set_check_result("follower", CONTROLLER_STOPPED))
FAULT(runs_on_follower, set_check_result("follower", CONTROLLER_RUNNING))
FAULT(stopped_on_leader, set_check_result("leader", CONTROLLER_STOPPED))
FAULT(hook_unhealthy, set_check_result("leader", CONTROLLER_UNKNOWN);
      strcpy(facts.host.check_hook.error, "no answer within check_budget"))
FAULT(hook_while_promoting, set_check_result("promoting", CONTROLLER_STOPPED))
FAULT(runs_without_sidecar, set_check_result("", CONTROLLER_RUNNING);
      facts.host.status = (struct local_status){0})
FAULT(runs_with_unknown_role, set_check_result("leader", CONTROLLER_RUNNING); facts.host.status.fresh = false)
FAULT(hook_slow, set_check_result("leader", CONTROLLER_RUNNING);
      facts.host.check_hook.elapsed_ns = 1500 * LEASE_NS_PER_MS)

#endif
FAULT(heavy_node, set_value(&facts.nodes[0], "wsrep_cluster_weight", "4");
      replace_provider_option(1, "pc.weight = 1", "pc.weight = 2"))
FAULT(heavy_node_unseen, facts.node_count = 2; set_value(&facts.nodes[0], "wsrep_cluster_weight", "5"))
FAULT(weights_unseen, facts.node_count = 1; set_value(&facts.nodes[0], "wsrep_cluster_weight", "5"))
FAULT(equal_weights, set_value(&facts.nodes[0], "wsrep_cluster_weight", "3"))
FAULT(one_node_with_binary_log, set_value(&facts.nodes[1], "version", "10.11.14-MariaDB-log"))
FAULT(option_waits, strcpy(facts.host.changes.need_restart, "ttl, endpoints"))
FAULT(holder_not_seen, members[0].seen_ms = 60000; strcpy(facts.host.status.role, "follower"))
FAULT(follower_not_watched, members[1].pace = ROWS_PACE_UNKNOWN)
FAULT(holder_not_watched, holder_not_seen(); members[0].pace = ROWS_PACE_UNKNOWN)
