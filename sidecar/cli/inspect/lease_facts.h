#pragma once
/* The facts of the report (report/lease_report.h), for the verbs: from the database and the status file. */
#include "cli/inspect/local_status.h"
#include "config/config.h"
#include "database/blocking/blocking.h"
#include "report/lease_report.h"

/* Call it after the row and the members were watched. A failure shows in blocking_has_failed(). */
void lease_facts_read(struct blocking *db, const struct config *config, const struct lease_row *row,
                      struct lease_summary *ret_summary, struct sync_summary *ret_files);
void lease_facts_read_sync(struct blocking *db, const struct config *config, struct sync_summary *ret);

/* Adds what this host knows to the @facts from the database. Pure. Borrows from both. */
void lease_facts_add_host(struct lease_facts *facts, const struct config *config,
                          const struct local_status *local);
