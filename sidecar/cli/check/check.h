#pragma once
/* Turns facts into findings, each with a reason and a remedy. Pure: no clock, no file, no database. */
#include "cli/check/facts.h"
#include "cli/check/findings.h"
#include "report/lease_report.h"

#define CHECK_INIT_REMEDY "run {init}"

/* Adds a fault in one node's catalog that init repairs. check_catalogs() then names that node. */
#define check_add_for_init(f, level, topic, ...)                                                             \
    (void)(findings_add(f, level, topic, NULL, advise(CHECK_INIT_REMEDY), __VA_ARGS__)->needs_init = true)

/* The lease's report (R22), and all of its findings as those of `check`. */
void check_make_report(const struct check_facts *facts, struct lease_report *ret);
void check_add_report(const struct lease_report *report, struct findings *f);

void check_unknown(const struct check_facts *facts, struct findings *f);
void check_endpoints(const struct check_facts *facts, struct findings *f);
void check_replication(const struct check_facts *facts, struct findings *f);
void check_cluster(const struct check_facts *facts, struct findings *f);
void check_settings(const struct check_facts *facts, struct findings *f);
void check_connections(const struct check_facts *facts, struct findings *f);
void check_times(const struct check_facts *facts, struct findings *f);
void check_clocks(const struct check_facts *facts, struct findings *f);
void check_certificates(const struct check_facts *facts, struct findings *f);
void check_schema(const struct check_facts *facts, struct findings *f);
void check_selftest(const struct check_facts *facts, struct findings *f);
void check_members(const struct check_facts *facts, const struct lease_report *report, struct findings *f);
void check_sync(const struct check_facts *facts, const struct lease_report *report, struct findings *f);
void check_host(const struct check_facts *facts, struct findings *f);

/*
 * Checks the routines and grants of each node. With @merge, a finding that all nodes share is added only
 * once, without a node's name.
 */
void check_catalogs(const struct check_facts *facts, bool merge, struct findings *f);
void check_grants(const struct check_facts *facts, const struct node_facts *node, struct findings *f);
/* Returns how many rights the account lacks. */
size_t check_previous_grants(const struct check_facts *facts, const struct node_facts *n, struct findings *f);

/* A lagging node, or a pulse that cannot be read. */
void check_current_stall(const struct check_facts *facts, struct findings *f);

/* Which node causes the stall, as a clause that begins with "; ". NULL: none. The caller frees it. */
char *check_describe_stall_cause(const struct check_facts *facts);

/* Would the leader keep leading through a write stall? */
void check_stall_protection(const struct check_facts *facts, struct findings *f);

/* The same, without the checks of the current leader. Returns the number of warnings. */
size_t check_stall_setup(const struct check_facts *facts, struct findings *f);

void check_quick_ttl(const struct check_facts *facts, struct findings *f);

/* For enable: the times that the quick ttl gives. The caller frees that text. */
char *check_describe_quick_ttl(const struct check_facts *facts);

/* Why this host could not use it; NULL: it could. @can_pulse: check_stall_setup() has no warning. */
const char *check_quick_ttl_obstacle(const struct check_facts *facts, bool can_pulse);

/* All of the above. */
void check_all(const struct check_facts *facts, struct findings *f);

/*
 * The longest write stall when a node dies: the time to suspect the node, to notice that, and to agree on it
 * (measured: 6.0 to 6.4 s with 5 + 0.5 + 1, 1.1 to 2.2 s with 1 + 0.25 + 1). false: unknown.
 */
bool check_node_death_stall_ns(const char *provider, uint64_t *ret_ns);

/*
 * The shortest ttl, in whole seconds, that survives a silence of @stall_ns. Times that @config sets
 * explicitly stay unchanged. 0: no such ttl.
 */
uint64_t check_ttl_needed_s(const struct config *config, uint64_t stall_ns);

/* Provider options that limit the stall after a node's death to @silent_ns; NULL: none are safe. To be freed.
 */
char *check_suggest_evs(uint64_t silent_ns);

/* Parts of check_host(). */
void check_watchdog(const struct check_facts *facts, struct findings *f);
void check_units(const struct check_facts *facts, struct findings *f);
void check_boot(const struct check_facts *facts, struct findings *f);
