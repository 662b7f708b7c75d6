#pragma once
/* Turns facts into findings, each with a reason and a remedy. Pure: no clock, no file, no database. */
#include "cli/check/facts.h"
#include "report/lease_report.h"

#define DOCTOR_INIT_REMEDY "run {init}"

/* The lease's report (R22), and all of its findings as those of `check`. */
void doctor_make_report(const struct doctor_facts *facts, struct lease_report *ret);
void doctor_add_report(const struct lease_report *report, struct findings *f);

void doctor_check_unknown(const struct doctor_facts *facts, struct findings *f);
void doctor_check_endpoints(const struct doctor_facts *facts, struct findings *f);
void doctor_check_replication(const struct doctor_facts *facts, struct findings *f);
void doctor_check_cluster(const struct doctor_facts *facts, struct findings *f);
void doctor_check_settings(const struct doctor_facts *facts, struct findings *f);
void doctor_check_times(const struct doctor_facts *facts, struct findings *f);
void doctor_check_clocks(const struct doctor_facts *facts, struct findings *f);
void doctor_check_certificates(const struct doctor_facts *facts, struct findings *f);
void doctor_check_schema(const struct doctor_facts *facts, struct findings *f);
void doctor_check_protection(const struct doctor_facts *facts, struct findings *f);
void doctor_check_selftest(const struct doctor_facts *facts, struct findings *f);
void doctor_check_members(const struct doctor_facts *facts, const struct lease_report *report,
                          struct findings *f);
void doctor_check_sync(const struct doctor_facts *facts, const struct lease_report *report,
                       struct findings *f);
void doctor_check_host(const struct doctor_facts *facts, struct findings *f);

/* The routines and grants of each node. With @merge, a finding of all nodes comes once, and names none. */
void doctor_check_catalogs(const struct doctor_facts *facts, bool merge, struct findings *f);
void doctor_check_grants(const struct doctor_facts *facts, const struct doctor_node *node,
                         struct findings *f);

/* A lagging node, or a pulse that cannot be read. */
void doctor_check_current_stall(const struct doctor_facts *facts, struct findings *f);

/* Which node causes the stall, as a clause that begins with "; ". Empty if the nodes show no cause. */
void doctor_describe_stall_cause(const struct doctor_facts *facts, char *buf, size_t size);

/* Would the leader keep leading through a write stall? */
void doctor_check_stall_protection(const struct doctor_facts *facts, struct findings *f);

/* The same, without the checks of the current leader. Returns the number of warnings. */
size_t doctor_check_stall_setup(const struct doctor_facts *facts, struct findings *f);

/* All of the above. */
void doctor_check_all(const struct doctor_facts *facts, struct findings *f);

/*
 * The longest write stall when a node dies: the time to suspect the node, to notice that, and to agree on it
 * (measured: 6.0 to 6.4 s with 5 + 0.5 + 1, 1.1 to 2.2 s with 1 + 0.25 + 1). false: unknown.
 */
bool doctor_node_death_stall_ns(const char *provider, uint64_t *ret_ns);

/*
 * The shortest ttl, in whole seconds, that survives a silence of @stall_ns. Times that @config sets
 * explicitly stay unchanged. 0: no such ttl.
 */
uint64_t doctor_ttl_needed_s(const struct config *config, uint64_t stall_ns);

/* Provider options that limit the stall after a node's death to @silent_ns; false: no safe values exist. */
bool doctor_suggest_evs(uint64_t silent_ns, char *buf, size_t size);

/* Parts of doctor_check_host(). */
void doctor_check_watchdog(const struct doctor_facts *facts, struct findings *f);
void doctor_check_units(const struct doctor_facts *facts, struct findings *f);
void doctor_check_boot(const struct doctor_facts *facts, struct findings *f);
