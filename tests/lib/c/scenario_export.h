#pragma once
/* Exports a failing run as a scenario (tests/scenario) of the member that broke the rule. */
#include "lease/core/lease.h"

#define SCENARIO_EXPORT_HOSTS_MAX 9 /* hosts, and members in one reading of their table */

void scenario_export_reset(void);
/* Stores an event of @host's core. A start event discards the earlier events. */
void scenario_export_record(unsigned host, const struct lease_config *config,
                            const struct lease_event *event);
/* Copies the stored events of @from to @to. */
void scenario_export_clone(unsigned from, unsigned to);
void scenario_export_print(unsigned host);
