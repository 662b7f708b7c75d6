/* What a healthy lease looks like: the nodes, their settings, the grants, the tables and the host. */
#include <stdio.h>
#include <string.h>

#include "database/schema/schema.h"
#include "fixture.h"

#define PROVIDER                                                                                             \
    "base_host = 10.0.0.1; evs.causal_keepalive_period = PT1S; evs.inactive_check_period = PT0.5S; "         \
    "evs.inactive_timeout = PT15S; evs.install_timeout = PT7.5S; evs.join_retrans_period = PT1S; "           \
    "evs.keepalive_period = PT1S; evs.suspect_timeout = PT5S; evs.view_forget_timeout = P1D; "               \
    "gmcast.peer_timeout = PT3S; pc.ignore_quorum = false; pc.ignore_sb = false; pc.weight = 1; "            \
    "repl.causal_read_timeout = PT30S; repl.commit_order = 3; "

struct check_facts facts;
struct config config;
struct findings findings;
struct rows_member members[3];
struct catalog_facts *const catalog = &facts.nodes[0].catalog;

/* The lists of the facts. They are not on the heap, so that a test may overwrite any part of the facts. */
static struct node_value values_of_node[3][48];
static char *grants[64];
static struct table_facts tables[7];
static struct unit_facts unit;
static char **texts;
static size_t text_count;

char *fixture_text(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    char *text = heap_vformat(format, args);

    va_end(args);
    return *HEAP_ADD(texts, text_count) = text;
}

void set_value(struct node_facts *n, const char *name, const char *text)
{
    size_t i = 0;

    while (i < n->value_count && strcmp(n->values[i].name, name) != 0)
        i++;
    if (i == n->value_count)
        n->value_count++;
    n->values = values_of_node[n - facts.nodes];
    n->values[i] = (struct node_value){fixture_text("%s", name), fixture_text("%s", text)};
}

static void healthy_node(size_t i)
{
    static const char *const endpoints[] = {"unix:/s", "10.0.0.2:3306", "10.0.0.3:3306"};
    static const char *const values[][2] = {{"version", "10.11.14-MariaDB"},
                                            {"wsrep_cluster_state_uuid", "aaaa"},
                                            {"wsrep_cluster_size", "3"},
                                            {"wsrep_provider_version", "26.4.23"},
                                            {"wsrep_local_state_comment", "Synced"},
                                            {"wsrep_provider_options", PROVIDER},
                                            {"wsrep_ready", "ON"},
                                            {"wsrep_reject_queries", "NONE"},
                                            {"wsrep_desync", "OFF"},
                                            {"read_only", "OFF"},
                                            {"wait_timeout", "28800"},
                                            {"binlog_format", "ROW"},
                                            {"innodb_flush_log_at_trx_commit", "1"}};
    struct node_facts *n = &facts.nodes[i];

    *n = (struct node_facts){
        .endpoint = endpoints[i],
        .reached = true,
        .server = {.instance = 7 + i,
                   .galera = true,
                   .primary = true,
                   .writable = true,
                   .synced = true,
                   .schema = SCHEMA_VERSION,
                   .cluster_status = "Primary",
                   .version = "10.11.14-MariaDB"},

        .view = {true, 5, 3, 1000000000, 2000000000},
        .sample_count = 2,
        .samples = {{1000000000, 1001000000, 5000000, 5000400}, {2000000000, 2001000000, 6000000, 6000300}}};
    snprintf(n->server.node_name, sizeof n->server.node_name, "n%zu", i + 1);
    for (size_t v = 0; v < sizeof values / sizeof values[0]; v++)
        set_value(n, values[v][0], values[v][1]);
}

/* The output of SHOW GRANTS after the `init` of 0.7.0 (measured). */
static const char *const previous_grants[] = {
    "GRANT `galera_lease_sidecar` TO `sidecar`@`localhost`",
    "GRANT USAGE ON *.* TO `sidecar`@`localhost` IDENTIFIED BY PASSWORD "
    "'*14E65567ABDB5135D0CFD9A70B3032C179A49EE7'",
    "GRANT `galera_lease_operator` TO `galera_lease_sidecar`",
    "GRANT USAGE ON *.* TO `galera_lease_sidecar`",
    "GRANT UPDATE (`outcome`, `claimed_at`, `finished_at`, `claimed_by`) ON `galera_lease`.`request` TO "
    "`galera_lease_sidecar`",
    "GRANT INSERT, UPDATE ON `galera_lease`.`member` TO `galera_lease_sidecar`",
    "GRANT UPDATE (`epoch`, `state`, `acquired_at`, `counter`, `renewed_at`, `nonce`, `ttl_ms`, `target`, "
    "`holder`, "
    "`hold_reason`, `hold_until`) ON `galera_lease`.`lease` TO `galera_lease_sidecar`",
    "GRANT INSERT, DELETE ON `galera_lease`.`event` TO `galera_lease_sidecar`",
    "GRANT EXECUTE ON PROCEDURE `galera_lease`.`hold` TO `galera_lease_operator`",
    "GRANT EXECUTE ON PROCEDURE `galera_lease`.`release_stopped` TO `galera_lease_operator`",
    "GRANT EXECUTE ON PROCEDURE `galera_lease`.`restart` TO `galera_lease_operator`",
    "GRANT EXECUTE ON PROCEDURE `galera_lease`.`unhold` TO `galera_lease_operator`",
    "GRANT EXECUTE ON PROCEDURE `galera_lease`.`step_down` TO `galera_lease_operator`",
    "GRANT EXECUTE ON PROCEDURE `galera_lease`.`alarm_ack` TO `galera_lease_operator`",
    "GRANT EXECUTE ON PROCEDURE `galera_lease`.`switchover` TO `galera_lease_operator`",
    "GRANT EXECUTE ON PROCEDURE `galera_lease`.`request_outcome` TO `galera_lease_operator`",
    "GRANT EXECUTE ON PROCEDURE `galera_lease`.`write_lease` TO `galera_lease_sidecar`",
    "GRANT SELECT, INSERT, UPDATE ON `galera_lease`.`member_detail` TO `galera_lease_sidecar`",
    "GRANT SELECT ON `galera_lease`.`leader` TO `galera_lease_reader`",
    "GRANT SELECT ON `galera_lease`.`lease` TO `galera_lease_reader`",
    "GRANT SELECT ON `galera_lease`.`event` TO `galera_lease_reader`",
    "GRANT SELECT ON `galera_lease`.`lease_and_epoch` TO `galera_lease_reader`",
    "GRANT SELECT ON `galera_lease`.`schema_version` TO `galera_lease_reader`",
    "GRANT SELECT ON `galera_lease`.`request` TO `galera_lease_reader`",
    "GRANT SELECT ON `galera_lease`.`member` TO `galera_lease_reader`",
    "GRANT SELECT ON `galera_lease`.`controllers` TO `galera_lease_reader`",
    "GRANT SELECT ON `galera_lease`.`alarms` TO `galera_lease_reader`",
    "GRANT SELECT ON `galera_lease`.`history` TO `galera_lease_reader`",
    "GRANT SELECT ON `galera_lease`.`requests` TO `galera_lease_reader`",
    "SET DEFAULT ROLE `galera_lease_sidecar` FOR `sidecar`@`localhost`",
};

void add_grant(const char *text)
{
    catalog->grants = grants;
    grants[catalog->grant_count++] = fixture_text("%s", text);
}

void use_previous_schema(void)
{
    facts.nodes[0].server.schema_age = SCHEMA_AGE_PREVIOUS;
    *catalog = (struct catalog_facts){.read = true, .schema.known = true, .role = "galera_lease_sidecar"};
    for (size_t i = 0; i < sizeof previous_grants / sizeof previous_grants[0]; i++)
        add_grant(previous_grants[i]);
}

static void healthy_database(void)
{
    static const char *const names[] = {"lease",  "member",         "request", "event",
                                        "writer", "schema_version", "cluster"};

    for (size_t i = 0; i < 7; i++)
        tables[i] = (struct table_facts){fixture_text("%s", names[i]), fixture_text("InnoDB"), true};
    facts.database = (struct database_facts){.connected = true,
                                             .endpoint = "unix:/s",
                                             .lease_found = true,
                                             .row = {.version = {.epoch = 42},
                                                     .epoch_table = 42,
                                                     .ttl_ms = 20000,
                                                     .state = LEASE_ROW_HELD,
                                                     .holder = "node1"},
                                             .members = members,
                                             .member_count = 3,
                                             .cluster_recorded = true,
                                             .pulse_readable = true,
                                             .schema = &catalog->schema,
                                             .tables_read = true,
                                             .table_count = 7,
                                             .tables = tables};
    *catalog = (struct catalog_facts){.read = true, .schema.known = true, .access = LEASE_ACCESS_CONFINED};
    add_grant("GRANT USAGE ON *.* TO `sidecar`@`localhost`");
    add_grant("GRANT SELECT, REFERENCES, EXECUTE ON `galera_lease`.* TO `sidecar`@`localhost`");
    for (size_t i = 0; i < 3; i++) {
        members[i] = (struct rows_member){.member = {.priority = 100, .reads_pulse = true},
                                          .seen_ms = 900,
                                          .has_takeover = i != 0,
                                          .takeover_ms = 1000,
                                          .seen_at = "2026-01-02 03:04:05"};
        snprintf(members[i].member.name, sizeof members[i].member.name, "node%zu", i + 1);
        snprintf(members[i].address, sizeof members[i].address, "10.0.0.%zu", i + 1);
        strcpy(members[i].role, i == 0 ? "leader" : "follower");
    }
}

void fixture_reset(void)
{
    memset(&config, 0, sizeof config);
    lease_timing_defaults(20 * LEASE_NS_PER_S, &config.timing);
    config.stall_timeout_ns = 3600 * LEASE_NS_PER_S;
    config.priority = 100;
    strcpy(config.name, "cmon");
    strcpy(config.member, "node1");
    strcpy(config.address, "10.0.0.1");
    strcpy(config.check, "/hooks/check");
    memset(&facts, 0, sizeof facts);
    memset(&unit, 0, sizeof unit);
    heap_free_texts(texts, text_count);
    texts = NULL;
    text_count = 0;
    findings_deinit(&findings);
    facts.config = &config;
    facts.node_count = 3;
    for (size_t i = 0; i < 3; i++) {
        healthy_node(i);
        strcpy(config.endpoints[config.endpoint_count++], facts.nodes[i].endpoint);
    }
    healthy_database();
    facts.host = (struct host_facts){
        .status = {.exists = true, .fresh = true, .role = "leader", .pid = 77, .guardian_up = true},
        .guardian_executable = true,
        .launcher_executable = true,
        .units = &unit,
        .libexec_dir = "/libexec"};
}

void set_ttl(unsigned s)
{
    lease_timing_defaults(s * LEASE_NS_PER_S, &config.timing);
    facts.database.row.ttl_ms = s * 1000;
}

void print_findings(void)
{
    for (size_t i = 0; i < findings.count; i++)
        print_message("  %s %s %s: %s | %s\n", finding_level_name(findings.list[i].level),
                      findings.list[i].topic, findings.list[i].where, findings.list[i].text,
                      findings.list[i].remedy);
}
