#pragma once
/*
 * Tests on a running cluster what galera-lease assumes about Galera (R21). It writes only its own scratch
 * rows. It runs no DDL, locks no table and sets no global variable.
 *
 * A case uses two nodes: A writes first, and B is tested. Each node is B once. Most cases need a B that
 * *lags*: A commits its change in one transaction behind many other row changes, and B acts while it still
 * applies those. A round in which B was too quick proves nothing, and is repeated with more row changes. Each
 * case has a *control*: the same steps without the protection, which must give the opposite result. That
 * shows that the case can fail.
 */
#include "database/blocking/blocking.h"
#include "database/facts/selftest_record.h"

#define SELFTEST_LIMIT_S 50 /* a last statement and the clean-up may add 9 s */
#define SELFTEST_CASES   7

struct selftest_case_result {
    const char *name, *claim;
    enum selftest_verdict verdict;
    unsigned rounds, controls; /* how many of each had the expected result */
    char detail[ROWS_TEXT_MAX + 1];
};

struct selftest_node_result {
    char version[64], provider[64];
    uint64_t appliers;
};

/* The result names nodes by number, and has no address or account. So a user can publish it. */
struct selftest_result {
    enum selftest_verdict verdict;
    char detail[ROWS_TEXT_MAX + 1]; /* why the test has not passed */
    bool stored;
    enum server server;
    uint32_t revision;
    uint64_t took_ms;
    size_t node_count;
    struct selftest_node_result nodes[LEASE_ENDPOINTS_MAX];
    struct selftest_case_result cases[SELFTEST_CASES];
};

/*
 * Runs the cases up to the first failure, and stores the verdict. @progress gets lines for the operator,
 * which may contain addresses.
 */
void selftest_run(const struct blocking_config *connection, void (*progress)(const char *line),
                  struct selftest_result *ret);
