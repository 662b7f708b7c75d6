#pragma once
/*
 * The state of a run, and the steps that its cases share.
 *
 * A *round* plays a test case once.
 */
#include "database/selftest/selftest.h"
#include "database/sql/selftest_sql.h"

#define STEP_LIMIT_NS (4 * LEASE_NS_PER_S)

struct node_status {
    uint64_t before_ns, after_ns; /* when the query was sent, and answered */
    uint64_t committed, loops, bytes_sent;
    unsigned cluster_size, data_nodes; /* data_nodes leaves out the arbitrators */
    bool flow_control;
    char provider[64];
};

struct test_node {
    unsigned number;          /* from 1; also the id of its row */
    struct blocking *db;      /* for the steps of a round */
    struct blocking *watcher; /* a second connection, outside the rounds' transactions */
    struct node_status first_status;
    bool has_row;
    bool faulty; /* its writes do not reach the other nodes, or it misses theirs */
};

struct run {
    uint64_t id;
    uint64_t end_ns;
    void (*progress)(const char *line);
    struct test_node nodes[LEASE_ENDPOINTS_MAX];
    size_t node_count;
    unsigned ballast; /* how often a transaction updates the filler rows, to make other nodes lag */
    bool has_shared_rows;

    unsigned error;                  /* the error of the last statement */
    uint64_t changed;                /* the rows that the last statement has changed */
    char failure[ROWS_TEXT_MAX + 1]; /* what went wrong in a BROKEN or SUSPECT round */
    bool failure_is_certain;         /* the failure counts even if the run has stopped since */
    char stop[ROWS_TEXT_MAX + 1];    /* why the run cannot go on. No statement is sent from then on */
};

enum round {
    ROUND_PROVED,  /* the round had the expected result */
    ROUND_VOID,    /* the round proves nothing: B did not lag, or another transaction came in between */
    ROUND_SUSPECT, /* the result was wrong, but chance can explain that once */
    ROUND_BROKEN,
};

struct test_case {
    const char *name, *claim;
    enum round (*play)(struct run *run, struct test_node *a, struct test_node *b, bool control);
    bool one_node; /* the case uses only B, and has no race: one round is enough */
};

extern const struct test_case selftest_cases[SELFTEST_CASES];

[[gnu::format(printf, 2, 3)]] void step_stop(struct run *run, const char *format, ...);

/* The steps return false after an error. Any error but a refused write stops the run. */
[[gnu::format(printf, 3, 4)]] bool step_write(struct run *run, struct blocking *db, const char *format, ...);
bool step_query(struct run *run, struct blocking *db, bool causal, const char *sql, struct table **ret);

/* Runs a query, and returns its first cell; 0 after an error, or without a row. */
[[gnu::format(printf, 3, 4)]] uint64_t step_read(struct run *run, struct blocking *db, const char *format,
                                                 ...);
struct node_status step_read_status(struct run *run, const struct test_node *node);

/* Polls with plain reads until @sql gives at least @wanted. */
bool step_await(struct run *run, const struct test_node *node, const char *sql, uint64_t wanted,
                uint64_t limit_ns);

/* Waits until all nodes have applied all that is committed now. It does not rely on wsrep_sync_wait. */
bool step_await_all_nodes(struct run *run, const struct test_node *writer);

/*
 * Begins a transaction and updates many filler rows. So the other nodes apply its later changes with a delay.
 */
bool step_begin_with_lag(struct run *run, const struct test_node *node);

/* Commits a transaction that has changed the run's row in the table selftest_epoch. */
bool step_commit_epoch(struct run *run, struct blocking *db);
