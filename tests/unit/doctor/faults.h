/*
 * Each function breaks one thing in the healthy lease. Only verdicts.c includes this file; it has the
 * expected verdict for each.
 */
#ifndef TEST_DOCTOR_FAULTS_H
#define TEST_DOCTOR_FAULTS_H

#include <stdio.h>
#include <string.h>

#include "config/options.h"
#include "db/schema.h"
#include "kit.h"

/* Takes out the grants that hold @text. */
static void revoke(const char *text)
{
    for (size_t i = 0; i < x.database.grant_count; i++)
        if (strstr(x.database.grants[i], text))
            strcpy(x.database.grants[i], "GRANT USAGE ON *.* TO `x`");
}

/* In every node's options; else in that of node @i. */
static void provider(int i, const char *from, const char *to)
{
    for (size_t n = 0; n < x.node_count; n++) {
        char rest[DOCTOR_PROVIDER_MAX], *at = strstr(x.nodes[n].provider, from);

        if (i >= 0 && n != (size_t)i)
            continue;
        assert_non_null(at);
        snprintf(rest, sizeof rest, "%s", at + strlen(from));
        snprintf(at, sizeof x.nodes[n].provider - (size_t)(at - x.nodes[n].provider), "%s%s", to, rest);
    }
}

static void given(const char *option, uint64_t ns)
{
    const struct option_row *o = option_find(option);

    memcpy((char *)&config + o->offset, &ns, sizeof ns);
    config.origins[o - option_rows].line = 1;
}

static void unreached(size_t i, unsigned error, const char *text)
{
    const char *endpoint = x.nodes[i].endpoint;

    x.nodes[i] = (struct doctor_node){.endpoint = endpoint, .error = error};
    snprintf(x.nodes[i].error_text, sizeof x.nodes[i].error_text, "%s", text);
}

static void away(unsigned error, const char *text)
{
    for (size_t i = 0; i < x.node_count; i++)
        unreached(i, error, text);
    x.database = (struct doctor_database){0};
}

static void cut_off(size_t i)
{
    x.nodes[i].said.primary = false;
    strcpy(x.nodes[i].said.status, "non-Primary");
}

/* Which component a node says it is in. */
static void view(size_t i, uint64_t conf_id, uint64_t size)
{
    x.nodes[i].view.conf_id = conf_id;
    x.nodes[i].view.size = size;
}

#define SPOIL(name, ...)                                                                                     \
    static void name(void)                                                                                   \
    {                                                                                                        \
        __VA_ARGS__;                                                                                         \
    }

SPOIL(one_away, unreached(1, 2002, "refused"))
SPOIL(all_away, away(2002, "refused"))
SPOIL(all_silent, away(2013, ""))
SPOIL(password, away(1045, "Access denied"))
SPOIL(one_endpoint, x.node_count = 1)
SPOIL(one_cut_off, cut_off(0))
SPOIL(no_quorum, cut_off(0); cut_off(1); cut_off(2))
SPOIL(no_galera, x.nodes[2].said.galera = false)
SPOIL(wsrep_off, x.nodes[2].said.galera = false; x.nodes[2].said.wsrep_off = true)

/* Writes to node @i stay there. */
static void kept(size_t i, unsigned error)
{
    x.nodes[i].kept_error = error;
    strcpy(x.nodes[i].kept_text, "binlog_ignore_db or binlog_do_db leaves it out");
}

static void in_another_cluster(size_t i)
{
    x.nodes[i].kept_error = WORKER_ERROR_OTHER_CLUSTER;
    strcpy(x.nodes[i].kept_text, "this node is in cluster B, but the lease belongs to cluster A");
    set(&x.nodes[i], "wsrep_cluster_state_uuid", "B");
}

SPOIL(bootstrapped_alone, in_another_cluster(0))
SPOIL(restored, for (size_t i = 0; i < x.node_count; i++) in_another_cluster(i))
SPOIL(one_filtered, kept(1, WORKER_ERROR_NOT_REPLICATED))
SPOIL(all_filtered, for (size_t i = 0; i < x.node_count; i++) kept(i, WORKER_ERROR_NOT_REPLICATED))
SPOIL(donor, x.nodes[0].said.synced = false; set(&x.nodes[0], "wsrep_local_state_comment", "Donor/Desynced"))
SPOIL(all_donors, for (size_t i = 0; i < 3; i++) x.nodes[i].said.synced = false)
SPOIL(one_read_only, x.nodes[0].said.writable = false)
SPOIL(all_read_only, for (size_t i = 0; i < 3; i++) x.nodes[i].said.writable = false)
SPOIL(rejects, set(&x.nodes[1], "wsrep_reject_queries", "ALL"))
SPOIL(old_server, strcpy(x.nodes[1].said.version, "10.11.8-MariaDB"))
SPOIL(foreign_server, strcpy(x.nodes[1].said.version, "8.0.36"))
SPOIL(other_galera, set(&x.nodes[1], "wsrep_provider_version", "26.4.16"))
SPOIL(other_cluster, set(&x.nodes[2], "wsrep_cluster_state_uuid", "bbbb"))
SPOIL(same_node, x.nodes[2].said.instance = x.nodes[1].said.instance)
SPOIL(two_nodes, set(&x.nodes[0], "wsrep_cluster_size", "2"))
SPOIL(bootstrapped_twice, view(0, 6, 1))
SPOIL(bootstrapped_twice_alike, view(0, 5, 2); view(1, 5, 2); view(2, 5, 2))
SPOIL(bootstrapped_twice_and_a_donor, x.nodes[0].view.steady = false; view(1, 6, 1))
SPOIL(half_is_behind, view(0, 6, 1); x.nodes[0].view.steady = false)
SPOIL(looked_at_one_after_the_other, view(0, 6, 1); x.nodes[0].view.from_ns = 1800000000;
      x.nodes[0].view.to_ns = 2800000000)
SPOIL(twice_one_and_the_same, set(&x.nodes[0], "wsrep_cluster_size", "1"); view(0, 5, 1); x.node_count = 2;
      x.nodes[1].said.instance = 7; view(1, 5, 1))
SPOIL(ignore_sb, provider(1, "ignore_sb = false", "ignore_sb = true"))
SPOIL(other_words, provider(-1, "ignore_sb = false", "ignore_sb = no");
      provider(-1, "ignore_quorum = false", "ignore_quorum = NO"))
SPOIL(ignore_sb_yes, set(&x.nodes[1], "wsrep_provider_pc_weight", "1");
      provider(1, "ignore_sb = false", "ignore_sb = yes"))
SPOIL(ignore_quorum, provider(1, "ignore_quorum = false", "ignore_quorum = true"))
SPOIL(commit_order, provider(1, "commit_order = 3", "commit_order = 2"))
SPOIL(flush_log, set(&x.nodes[1], "innodb_flush_log_at_trx_commit", "2"))
SPOIL(applier_triggers, set(&x.nodes[1], "slave_run_triggers_for_rbr", "YES"))
SPOIL(desync, set(&x.nodes[1], "wsrep_desync", "ON"))
SPOIL(wait_short, set(&x.nodes[1], "wait_timeout", "30"))
SPOIL(unsaid, set(&x.nodes[1], "binlog_format", ""))
SPOIL(short_ttl, ttl(6))
SPOIL(tuned_ttl, ttl(6); provider(-1, "suspect_timeout = PT5S", "suspect_timeout = PT1S");
      provider(-1, "keepalive_period = PT1S; evs.s", "keepalive_period = PT0.25S; evs.s");
      provider(-1, "inactive_check_period = PT0.5S", "inactive_check_period = PT0.25S");
      provider(-1, "join_retrans_period = PT1S", "join_retrans_period = PT0.3S");
      provider(-1, "install_timeout = PT7.5S", "install_timeout = PT3S"))
SPOIL(tiny_ttl, ttl(2))
SPOIL(big_budget, given("demote_budget", 12 * LEASE_NS_PER_S))
SPOIL(slow_suspicion, provider(0, "suspect_timeout = PT5S", "suspect_timeout = PT14S"))
SPOIL(trap, provider(-1, "install_timeout = PT7.5S", "install_timeout = PT2S"))
SPOIL(slow_retrans, provider(-1, "join_retrans_period = PT1S", "join_retrans_period = PT1.8S");
      provider(-1, "suspect_timeout = PT5S", "suspect_timeout = PT3.5S"))
SPOIL(rare_keepalive, provider(-1, "keepalive_period = PT1S; evs.s", "keepalive_period = PT2S; evs.s"))
SPOIL(inactive_first, provider(-1, "inactive_timeout = PT15S", "inactive_timeout = PT4S"))
SPOIL(differ, provider(2, "suspect_timeout = PT5S", "suspect_timeout = PT6S"))
SPOIL(peer, provider(-1, "peer_timeout = PT3S", "peer_timeout = PT11S"))
SPOIL(causal, provider(-1, "causal_read_timeout = PT30S", "causal_read_timeout = PT0.1S"))
SPOIL(no_provider, x.nodes[1].provider[0] = '\0')
SPOIL(clock_off, x.nodes[1].samples[0].server_us += 2000900; x.nodes[1].samples[1].server_us += 2000900)
SPOIL(clock_maybe_off, x.nodes[1].samples[0].server_us += 2000000; x.nodes[1].samples[1].server_us += 2000000)
SPOIL(clock_fast, x.nodes[1].samples[1].server_us += 12000)
SPOIL(clock_slow, x.nodes[1].samples[1].server_us -= 12000)
SPOIL(clock_maybe_fast, x.nodes[1].samples[1].server_us += 10500)
SPOIL(no_schema, x.nodes[0].said.schema = WORKER_SCHEMA_NONE)
SPOIL(new_schema, x.nodes[1].said.schema = SCHEMA_VERSION + 1)
SPOIL(myisam, strcpy(x.database.tables[1].engine, "MyISAM"))
SPOIL(no_key, x.database.tables[1].primary_key = false)
SPOIL(no_lease, x.database.lease_found = false)
SPOIL(no_owner, x.database.lease_found = false; x.database.lease_error = 1449;
      strcpy(x.database.lease_error_text, "The user specified as a definer does not exist"))
SPOIL(tables_silent, x.database.tables_asked = false; x.database.table_count = 0)
SPOIL(nothing_accepted, x.database.accepted = false)
SPOIL(table_gone, x.database.schema.known = false; strcpy(x.database.tables[3].name, "of_somebody_else"))
SPOIL(old_schema, x.database.schema.known = false)
SPOIL(part_gone, x.database.schema.missing_count = 1; strcpy(x.database.schema.missing, "VIEW leader"))
SPOIL(part_outdated, x.database.schema.behind = true; x.database.schema.outdated_count = 1;
      strcpy(x.database.schema.outdated, "PROCEDURE ask"))
SPOIL(epochs_differ, x.database.row.epoch_table = 43)
SPOIL(other_ttl, x.database.row.ttl_ms = 6000)
SPOIL(held_longer, x.database.row.ttl_ms = 600000; x.database.held_longer = true)
SPOIL(alarms, x.database.open_alarms = 2)
SPOIL(no_default_role, x.database.role[0] = '\0')
SPOIL(no_role, x.database.role[0] = '\0'; revoke("galera_lease"))
SPOIL(few_columns, revoke("`galera_lease`.`lease` TO `galera_lease_sidecar`");
      grant("GRANT UPDATE (`epoch`, `state`), SELECT (`counter`) ON `galera_lease`.`lease` TO `x`"))
SPOIL(no_procedure, revoke("`hold` TO"))
SPOIL(no_function, revoke("`file_drift` TO"))
SPOIL(table_right, revoke("`galera_lease`.`lease` TO `galera_lease_sidecar`");
      grant("GRANT UPDATE ON `galera_lease`.`lease` TO `x`"))
SPOIL(root, grant("GRANT ALL PRIVILEGES ON *.* TO `x`@`localhost` WITH GRANT OPTION"))
SPOIL(whole_schema, grant("GRANT SELECT, UPDATE ON `galera\\_lease`.* TO `x`"))
SPOIL(on_epoch, grant("GRANT SELECT ON `galera_lease`.`epoch` TO `x`"))
SPOIL(on_guard, grant("GRANT INSERT ON `galera_lease`.`guard` TO `x`"))
SPOIL(guard_procedure, grant("GRANT EXECUTE ON PROCEDURE `galera_lease`.`guard` TO `x`"))
SPOIL(on_writer, grant("GRANT SELECT, UPDATE ON `galera_lease`.`writer` TO `x`"))
SPOIL(no_grants, x.database.grant_count = 0)
SPOIL(double_name, strcpy(members[0].address, "10.0.0.9"))
SPOIL(double_gone, strcpy(config.member, "node3"); strcpy(members[2].address, "10.0.0.9");
      members[2].seen_ms = 60000; strcpy(members[2].role, "ended"))
SPOIL(name_without_sidecar, x.host.sidecar = false)
SPOIL(unseen, members[2].seen_ms = 9001)
SPOIL(unseen_for_a_shorter_ttl, x.database.row.ttl_ms = 6000; members[2].seen_ms = 3401)
SPOIL(ended, members[2].seen_ms = 90001; strcpy(members[2].role, "ended"))
static bool http_away[3] = {false, true, false};
SPOIL(no_http, x.database.http_away = http_away; members[1].http_port = 8008)
SPOIL(drift, members[1].member.drifted = true)
SPOIL(same_address, strcpy(members[2].address, "10.0.0.2"))
SPOIL(nobody, x.database.row.state = LEASE_ROW_FREE)
SPOIL(stopping, x.database.row.stopped = true)
SPOIL(stopped, nobody(); stopping(); x.database.unrenewed_s = 64)
SPOIL(retired, nobody(); x.database.row.retired = true; strcpy(x.database.row.retired_by, "node2"))
SPOIL(nobody_for_long, nobody(); x.database.unrenewed_s = 64)
SPOIL(nobody_lives, nobody(); for (size_t i = 0; i < 3; i++) members[i].seen_ms = 60000)
SPOIL(odd_hook, nobody_lives(); strcpy(x.host.role, "boot");
      strcpy(x.host.why, "It stops its controller: exit code 9");
      strcpy(x.host.action, "run the check hook by hand"))
SPOIL(controller_ended, odd_hook(); strcpy(x.host.printed, "cmon: no such table");
      strcpy(x.host.log, "/var/log/cmon.log"))
SPOIL(unhealthy, strcpy(x.host.unhealthy, "it answered 404"))
SPOIL(not_healthy_yet, unhealthy(); x.host.starting = true)
SPOIL(boots_elsewhere, nobody(); strcpy(members[1].role, "boot"); strcpy(members[1].why_not, "exit code 9"))
static void refuses(size_t i, unsigned error)
{
    x.nodes[i].kept_error = error;
    strcpy(x.nodes[i].kept_text, "has exceeded the 'max_updates_per_hour' resource");
}
SPOIL(limit_used_up, for (size_t i = 0; i < x.node_count; i++) refuses(i, 1226))
SPOIL(limit_used_up_on_one, refuses(1, 1226))
SPOIL(writes_hang, for (size_t i = 0; i < x.node_count; i++) refuses(i, 2013))
SPOIL(limited,
      grant("GRANT USAGE ON *.* TO `x`@`%` IDENTIFIED BY PASSWORD '*1' WITH MAX_UPDATES_PER_HOUR 100 "
            "MAX_USER_CONNECTIONS 50"))
SPOIL(nobody_can, nobody(); members[1].member.priority = 0; strcpy(members[1].why_not, "The disk is full."))
SPOIL(own_node_away, unreached(0, 2002, "refused"))
SPOIL(only_the_other_can, members[0].member.priority = 0; members[2].member.priority = 0)
SPOIL(alone, members[1].member.priority = 0; members[2].member.priority = 0)
SPOIL(no_sidecar, x.host.sidecar = false)
SPOIL(frozen, x.host.answers = false; x.host.age_s = 60)
SPOIL(state_full, x.host.state_full = true)
SPOIL(state_read_only, x.host.state_read_only = true)
SPOIL(full, x.host.answers = false; x.host.no_room = true; x.host.age_s = 60;
      strcpy(config.run_dir, "/run/x"))
SPOIL(old_build, x.host.old_build = true)
SPOIL(no_guardian, x.host.guardian_up = false)
SPOIL(no_guardian_file, x.host.guardian_file = false)
SPOIL(no_launcher, x.host.launcher_file = false)
SPOIL(went_back, x.host.regression = true)
static void unit(const char *state)
{
    strcpy(config.controller_unit, "cmon.service");
    strcpy(x.host.units[0].name, "cmon.service");
    x.host.unit_count = 1;
    strcpy(x.host.units[0].state, state);
}
SPOIL(unit_enabled, unit("enabled"))
SPOIL(unit_runtime, unit("enabled-runtime"))
SPOIL(unit_gated, unit("enabled"); x.host.units[0].gated = true)
SPOIL(unit_gate_not_read, unit("enabled"); x.host.units[0].gated = x.host.units[0].reload = true)
SPOIL(unit_without_gate, unit("disabled"); strcpy(config.promote, "/usr/libexec/galera-lease/hooks/systemd"))
SPOIL(unit_disabled, unit("disabled"))
SPOIL(unit_missing, unit("not-found"))
SPOIL(unit_unasked, unit(""))
static void runs_as(const char *role, const char *state)
{
    unit("disabled");
    strcpy(x.host.role, role);
    strcpy(x.host.units[0].active, state);
}
SPOIL(unit_runs_on_follower, runs_as("follower", "active"))
SPOIL(unit_begins_on_follower, runs_as("follower", "activating"))
SPOIL(unit_runs_without_sidecar, runs_as("leader", "active"); x.host.sidecar = false)
SPOIL(unit_runs_on_leader, runs_as("leader", "active"))
SPOIL(unit_stopped_on_follower, runs_as("follower", "inactive"))
static void hook(const char *role, enum doctor_check said)
{
    strcpy(x.host.role, role);
    x.host.check = said;
}
SPOIL(runs_on_leader, hook("leader", DOCTOR_CHECK_RUNS))
SPOIL(stopped_on_follower, hook("follower", DOCTOR_CHECK_STOPPED))
SPOIL(runs_on_follower, hook("follower", DOCTOR_CHECK_RUNS))
SPOIL(stopped_on_leader, hook("leader", DOCTOR_CHECK_STOPPED))
SPOIL(hook_unhealthy, hook("leader", DOCTOR_CHECK_UNHEALTHY);
      strcpy(x.host.check_text, "no answer within check_budget"))
SPOIL(hook_while_promoting, hook("promoting", DOCTOR_CHECK_STOPPED))
SPOIL(runs_alone, hook("", DOCTOR_CHECK_RUNS); x.host.sidecar = false)
SPOIL(runs_unknown, hook("leader", DOCTOR_CHECK_RUNS); x.host.answers = false)
SPOIL(hook_slow, hook("leader", DOCTOR_CHECK_RUNS); x.host.check_took_ns = 1500 * LEASE_NS_PER_MS)

#endif
