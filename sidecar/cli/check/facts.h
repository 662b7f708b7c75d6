#pragma once
/*
 * What `check` collects (collect.h) and judges (check.h). Text from the database is sanitised. The code of a
 * problem with the database is its error number. The facts own their lists, and each `char *`, which is NULL
 * if there is no such text.
 */
#include <stddef.h>
#include <stdint.h>

#include "cli/inspect/hook_probe.h"
#include "cli/inspect/local_status.h"
#include "cli/inspect/proxies.h"
#include "cli/inspect/rival_units.h"
#include "config/running.h"
#include "config/watchdog.h"
#include "controller/copies.h"
#include "controller/systemd/shape.h"
#include "controller/systemd/startable.h"
#include "controller/systemd/trackable.h"
#include "database/blocking/connections.h"
#include "database/facts/freshness.h"
#include "database/facts/lease_summary.h"
#include "database/facts/selftest_record.h"
#include "database/facts/sync_summary.h"
#include "database/link/worker.h"
#include "database/schema/survey.h"
#include "database/sql/cluster_view.h"
#include "database/sql/rows.h"
#include "optional/files/head.h"
#include "optional/files/review.h"
#include "report/member_status.h"
#include "util/unreadable.h"

/* The parts of struct database_facts whose read can fail. No check judges a part that is unknown. */
enum facts_part {
    FACTS_PART_CONNECTION,
    FACTS_PART_SELFTEST,
    FACTS_PART_SCHEMA,
    FACTS_PART_CLUSTER,
    FACTS_PART_PULSE,
    FACTS_PART_LEASE,
    FACTS_PART_MEMBERS,
    FACTS_PART_SUMMARY,
    FACTS_PART_HEAD,
    FACTS_PARTS,
};

/* A reading of a server's clock, between two readings of our clock. */
struct clock_sample {
    uint64_t before_ns, after_ns; /* clocks_boot_ns() */
    int64_t wall_us;              /* our wall clock, half way */
    int64_t server_us;            /* the server's wall clock, some time in between */
};

/*
 * The Galera component of a server between two readings. All nodes of a component agree on conf_id and size.
 * But a node sees a change only when it reaches that change in its apply queue.
 */
struct component_view {
    bool steady;             /* Primary, Synced, empty queue, and equal in both readings */
    uint64_t conf_id, size;  /* wsrep_cluster_conf_id (counts membership changes); node count */
    uint64_t from_ns, to_ns; /* clocks_boot_ns() */
};

/* Two views must be steady together for this long: nodes learn of a change at different times. */
#define STEADY_OVERLAP_MIN_NS (LEASE_NS_PER_S / 4)

/* On which leases the account may act, as a call has shown. */
enum lease_access {
    LEASE_ACCESS_UNKNOWN,
    LEASE_ACCESS_CONFINED,
    LEASE_ACCESS_OTHERS_TOO,
    LEASE_ACCESS_DENIED, /* not on this lease */
};

/* Routines and grants. Galera replicates the statements that change them, but each node keeps its own. */
struct catalog_facts {
    bool read; /* false: the node's state did not allow it */
    struct problem schema_failure, grants_failure;
    struct schema_inventory schema; /* compared with this program's schema */
    char role[64];                  /* the active role; empty: none */
    char **grants;
    size_t grant_count;
    enum lease_access access;
};

struct node_facts {
    const char *endpoint;
    bool reached;             /* connected, and the session set up */
    struct problem failure;   /* why not */
    bool timed_out;           /* at our own limit; a sidecar may wait longer */
    const char *lookup_error; /* it was reached at the last addresses of its name; else NULL */
    struct worker_facts server;
    struct problem unknown; /* the first query that failed */
    struct catalog_facts catalog;
    struct connections connections;
    struct node_value {
        char *name, *text;
    } *values; /* global variables and status */
    size_t value_count;
    size_t sample_count;
    struct clock_sample samples[2];
    struct component_view view;
    struct freshness freshness;
    bool blocked; /* a read has timed out, so @freshness is not valid */
    struct cluster_view survey;
    bool pulse_refused;
    struct problem pulse_failure; /* code 0: the survey ran without error, but reported a refusal */
    /*
     * Why no member can lead through this node although it answers: a lease write is not replicated, is
     * refused or gets no answer (2013), or the node is in another cluster. Code 0: no such problem, or not
     * tested.
     */
    struct problem unusable;
};

/* Read through one usable endpoint: the first whose rows are current, if there is one. */
struct database_facts {
    bool connected;
    const char *endpoint;
    struct worker_facts server;
    struct problem unknown[FACTS_PARTS];
    struct selftest_record selftest;
    bool lease_found;
    struct problem lease_failure; /* of the lease query; code 0: none */
    struct lease_row row;
    bool pulse_readable;
    struct freshness freshness;
    struct rows_member *members;
    size_t member_count;
    bool *http_unreachable; /* per member: its HTTP port is unreachable */
    struct lease_summary summary;
    struct sync_summary files;
    char *unproven_fences;                 /* the members that have passed no forced stop (R33) */
    bool cluster_recorded;                 /* the database says which cluster the leases belong to */
    const struct schema_inventory *schema; /* of one node's catalog; NULL: none has it */
    bool tables_read;
    struct table_facts {
        char *name, *engine;
        bool primary_key;
    } *tables;
    size_t table_count;
};

struct unit_facts {
    char name[UNIT_NAME_SIZE];
    char file_state[64], active_state[64]; /* as systemctl is-enabled and is-active say; empty: not known */
    bool gated;                            /* its drop-in lets only the lease start it */
    bool blocked;                          /* disable has written a drop-in that forbids each start */
    bool needs_reload;                     /* systemd has not read its newest files */
    bool outdated;                         /* enable would write another drop-in */
    bool lacks_spare;                      /* see drop_in_has_spare() */
    bool loses_files;                      /* a stop removes its synced RuntimeDirectory= */
    bool unsafe_hold;                      /* see drop_in_has_unsafe_hold() */
    /*
     * It lacks only the command that stores the synced files when a package upgrade stops the unit (0.5.0).
     */
    bool lacks_hold;
    bool unloaded;    /* masked, not installed, or with a bad setting */
    bool is_volatile; /* it is gone after a boot */
    enum startable startable;
    struct problem start_problem; /* why not */
};

/* This host. */
struct host_facts {
    struct local_status status;
    bool run_dir_full;                        /* run_dir is too full for the status file */
    bool state_dir_full, state_dir_read_only; /* state_dir, if it is there */
    char log_path[CONFIG_PATH_MAX + 16];      /* the controller's log, with the process hook */
    char *last_output;                        /* ... and its last line */
    struct config_changes changes;
    struct problem next_watchdog;                  /* as this build and this configuration would find it */
    bool guardian_executable, launcher_executable; /* both can be run */
    char libexec_dir[CONFIG_PATH_MAX];
    bool old_build; /* the sidecar's program has been replaced since it started */
    struct unit_facts *units;
    size_t unit_count;
    struct shape_problems shape;
    struct copies copies; /* R13.5 */
    struct rival_units rivals;
    bool units_changed;                       /* the sidecar runs with another controller_unit */
    char unlisted_gated_unit[UNIT_NAME_SIZE]; /* has our drop-in, but is not configured; empty: none */
    char stopped_requirement[UNIT_NAME_SIZE]; /* controller/systemd/dependencies.h; empty: none */
    char service_state[64]; /* of galera-lease@NAME, as systemctl is-enabled says; empty: it does not run */
    bool outside_service;   /* a sidecar runs, but surely not as that unit */
    bool service_installed; /* that unit exists, and would read this configuration */
    bool service_enabled;
    struct proxies proxies;
    char running_member[LEASE_NAME_MAX + 1]; /* the sidecar's name, if the host name decides; else empty */
    char boot_member[LEASE_NAME_MAX + 1];    /* the host name after the next boot; empty: unknown */
    struct trackable *tracked;
    size_t tracked_count;
    bool check_hook_ran; /* only with --hooks */
    struct hook_probe check_hook;
};

enum certificate_use {
    CERTIFICATE_SERVER,
    CERTIFICATE_DATABASE_CA,
    CERTIFICATE_CLIENT,
    CERTIFICATE_HTTP,
    CERTIFICATE_WEB_CA,
};

/* The certificate in a file that expires first. */
struct certificate_facts {
    enum certificate_use use;
    const char *path;
    char subject[256];
    int64_t expires_s; /* Unix time */
};

/* A database that file sync would damage. */
struct hazard_facts {
    char *reason;
    char **changes; /* flags of enable if @adds_path, else edits of the configuration */
    size_t change_count;
    bool adds_path;
};

/* Only with the option sync. */
struct sync_facts {
    char key_file[2 * CONFIG_PATH_MAX];
    bool key_forbidden;         /* to this user */
    struct problem key_problem; /* empty: none */
    enum sync_head_state head;  /* with this host's key; also SYNC_HEAD_NONE if it was not read */
    char *unstored_paths;       /* in the option, but not in the head, as far as known */
    char *unconfigured_paths;   /* the reverse */

    struct problem seed_problem, search_problem; /* empty: none */
    struct hazard_facts *hazards;
    size_t hazard_count;
    struct review access;
};

struct check_facts {
    const struct config *config;
    size_t node_count;
    struct node_facts nodes[CONFIG_ENDPOINTS_MAX];
    struct database_facts database;
    struct host_facts host;
    struct sync_facts sync;
    struct unreadable_list unreadable;
    bool password_unknown; /* password_file cannot be used, so the logins had no password */
    bool password_short;   /* too short for tls_by_password */
    bool connector_old;    /* the same */
    int64_t now_s;         /* Unix time */
    struct certificate_facts *certificates;
    size_t certificate_count;
};

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @n
#define FACTS_FOREACH_NODE(n, facts)                                                                         \
    for (const struct node_facts *n = (facts)->nodes; (n) < (facts)->nodes + (facts)->node_count; (n)++)
// NOLINTEND(bugprone-macro-parentheses)

/* Leaves zeroed facts. */
void facts_deinit(struct check_facts *facts);

/* These copy into zeroed facts: the node's settings, status, clock and component; or all but its endpoint. */
void facts_copy_readings(struct node_facts *to, const struct node_facts *from);
void facts_copy_node(struct node_facts *to, const struct node_facts *from);

/* Describes a read that has failed, and what to do about that. */
void facts_set_read_failure(struct problem *ret, unsigned error, enum answer_stage stage, const char *text);

/* A variable or status value of the server; "" if it is unknown. */
const char *facts_node_value(const struct node_facts *node, const char *name);
const char *facts_provider_options(const struct node_facts *node); /* that value */
bool facts_node_value_is(const struct node_facts *node, const char *name, const char *text);

/*
 * Can a sidecar use the node? It must be reached, Primary, synced and writable, accept statements, and have a
 * usable schema.
 */
bool facts_node_usable(const struct check_facts *facts, const struct node_facts *node);

/* A finding about one endpoint is a failure only when no endpoint is left. */
bool facts_any_node_usable(const struct check_facts *facts);

/* Both catalogs were read, and should be equal. */
bool facts_nodes_are_comparable(const struct node_facts *a, const struct node_facts *b);

/* The error shows that none of our routines can run on that node. */
bool facts_failure_stops_routines(const struct problem *failure);

bool facts_know(const struct check_facts *facts, enum facts_part part);

/* Has each node that was reached also answered all queries? A verdict on all nodes needs that. */
bool facts_know_all_nodes(const struct check_facts *facts);

uint64_t facts_ttl_ms(const struct check_facts *facts);
struct member_context facts_member_context(const struct check_facts *facts);
bool facts_sidecar_leads(const struct host_facts *host);
bool facts_role_is_unknown(const struct host_facts *host); /* its status is stale, or cannot be read */
