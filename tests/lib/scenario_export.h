#pragma once
/* A failing run, retold as a scenario (tests/scenario) of the member that broke the rule. */
#include "core/lease.h"

#define SCENARIO_EXPORT_HOSTS_MAX 9 /* hosts, and members in one reading of their table */

void scenario_export_forget(void);
/* What @host's core is told; a start begins its tale anew. */
void scenario_export_note(unsigned host, const struct lease_config *config, const struct lease_event *event);
/* @to goes on with all that @from was told. */
void scenario_export_clone(unsigned from, unsigned to);
void scenario_export_print(unsigned host);
