#pragma once
/*
 * Collects the facts and changes nothing: no statement writes, no hook but `check` runs, and systemd is only
 * queried.
 *
 * Thread: the caller's. doctor_collect_nodes() starts one thread per endpoint and joins them before it
 * returns.
 */
#include "cli/check/facts.h"

/* How to log in, as a sidecar of @config would. @password NULL: none. */
struct doctor_login {
    const struct config *config;
    const char *password;
    uint64_t limit_ns; /* for everything asked through one connection */
    uint64_t watch_ns; /* in addition, for freshness_watch() */
};

/* Queries all endpoints in parallel, so a silent endpoint does not delay the others. */
void doctor_collect_nodes(const struct doctor_login *login, struct doctor_facts *facts);

/* For init: reads only the catalog of each endpoint, after that node has applied all earlier changes. */
void doctor_collect_catalogs(const struct doctor_login *login, struct doctor_facts *facts);

/* Reads the contents of the database through one usable endpoint. */
void doctor_collect_database(const struct doctor_login *login, struct doctor_facts *facts);

/*
 * Tries the HTTP ports of the other members, if this member also serves HTTP to other hosts. Blocks for one
 * second at most.
 */
void doctor_collect_http(struct doctor_facts *facts);

/* Sidecar, guardian, launcher, unit. */
void doctor_collect_host(struct doctor_facts *facts);

void doctor_collect_certificates(struct doctor_facts *facts);

/* Runs the check hook. Blocks for check_budget at most. */
void doctor_collect_check_hook(struct doctor_facts *facts);

void doctor_facts_deinit(struct doctor_facts *facts);

/* As blocking_take_failed_read(). */
void doctor_take_failure(struct blocking *db, struct doctor_failure *ret);

/* A part of doctor_collect_host(). */
void doctor_collect_units(struct doctor_facts *facts);
void doctor_collect_other_units(struct doctor_facts *facts); /* the sidecar's own, and the tracked ones */

/* A part of doctor_collect_database(). @db must allow bulk answers. NULL: it reads only the key. */
void doctor_collect_sync(struct blocking *db, struct doctor_facts *facts);
