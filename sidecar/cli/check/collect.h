#pragma once
/*
 * Collects the facts and changes nothing: no statement writes, no hook but `check` runs, and systemd is only
 * queried. Only in a nearly full state_dir does a test file come and go.
 *
 * Thread: the caller's. collect_nodes() starts one thread per endpoint and joins them before it
 * returns.
 */
#include "cli/check/facts.h"

/* How to log in, as a sidecar of @config would. @password NULL: none. */
struct collect_login {
    const struct config *config;
    const char *password;
    uint64_t limit_ns; /* for everything asked about one lease through one connection */
    uint64_t watch_ns; /* in addition, for freshness_watch() */
};

/*
 * Queries all endpoints in parallel, so a silent endpoint does not delay the others. @logins and @facts have
 * one item for each of @count leases. Each node is examined once, and so is each login on it.
 */
void collect_nodes(const struct collect_login logins[], struct check_facts facts[], size_t count);

/* For init: reads only the catalog of each endpoint, after that node has applied all earlier changes. */
void collect_catalogs(const struct collect_login *login, struct check_facts *facts);

/* Reads the contents of the database through one usable endpoint. Leases with one login share that. */
void collect_database(const struct collect_login logins[], struct check_facts facts[], size_t count);

/*
 * Tries the HTTP ports of the other members, if this member also serves HTTP to other hosts. Blocks for one
 * second at most.
 */
void collect_http(struct check_facts *facts);

/* Sidecar, guardian, launcher, unit. */
void collect_host(struct check_facts *facts);

void collect_certificates(struct check_facts *facts);

/* Runs the check hook. Blocks for check_budget at most. */
void collect_check_hook(struct check_facts *facts);

/* Takes the kept failure of @db, if it has one. */
void collect_take_failure(struct blocking *db, struct problem *ret);

/* A part of collect_host(). */
void collect_units(struct check_facts *facts);
void collect_other_units(struct check_facts *facts); /* the sidecar's own, and the tracked ones */

/* A part of collect_database(). @db must allow bulk answers. NULL: it reads only the key. */
void collect_sync(struct blocking *db, struct check_facts *facts);
