/* The comment at the top of the printed SQL: what an administrator must know before running it. */
#include "database/schema/internal.h"
#include "database/schema/replicas.h"
#include "util/macro.h"

static unsigned count_parts(enum server server, const char *kind)
{
    unsigned count = 0;

    SCHEMA_FOREACH_PART (part, server)
        count += part->kind != SCHEMA_PART_GRANT && starts_with(part->name, kind);
    return count;
}

static void print_account(FILE *file, const struct schema_account *account)
{
    if (account->user)
        fprintf(file, "--   * the sidecars' account '%s'@'%s', with the role galera_lease_sidecar\n",
                account->user, account->host);
}

static void print_objects(const struct sink *sink, const struct schema_plan *plan)
{
    static const char *const extra_privileges[SERVER_KINDS] = {
        [SERVER_MARIADB] = "BINLOG ADMIN, in the optional last part",
        [SERVER_MYSQL] = "no privilege",
        [SERVER_PXC] = "REPLICATION CLIENT, and SELECT on the replication filters and the status"};
    enum server server = sink->server;

    fprintf(sink->file,
            "--   * the database galera_lease: %u tables, %u views and %u routines\n"
            "--   * %u roles, galera_lease_*, with privileges only in that database\n"
            "--   * the locked account galera_lease_owner@localhost, which is the definer.\n"
            "--     Outside that database it gets %s\n",
            count_parts(server, "TABLE ") + !schema_pulse_ready(sink, plan), count_parts(server, "VIEW "),
            count_parts(server, "PROCEDURE ") + count_parts(server, "FUNCTION "),
            count_parts(server, "ROLE "), extra_privileges[server]);
    print_account(sink->file, &plan->sidecar);
    print_account(sink->file, &plan->sidecar_local);
    if (plan->lease)
        fprintf(sink->file, "--   * the row of the lease %s\n", plan->lease);
}

void schema_summary_print(const struct sink *sink, const struct schema_plan *plan)
{
    FILE *file = sink->file;

    fputs("-- galera-lease runs a service on one host at a time. Its sidecars compete for a row, the lease.\n"
          "-- Its page docs/dba.md covers privileges, load, backups, replicas and removal.\n--\n"
          "-- This script creates or upgrades:\n",
          file);
    print_objects(sink, plan);
    fprintf(file, "-- It touches none of your tables. An existing account %s.\n",
            plan->change_logins ? "of the sidecars gets the new login" : "keeps its password");
    if (sink->server == SERVER_MARIADB)
        fputs("-- A dump with --system=users then needs the database galera_lease, with --routines.\n", file);
    fputs("-- It binds all leases to this cluster. On a restored copy, first stop the old cluster.\n"
          "-- A lease table from before 0.5.0 keeps its triggers. With those, stop the sidecars first: DDL\n"
          "-- beside their writes can hang the cluster.\n--\n",
          file);
    fputs("-- First run this on each asynchronous replica that has a replication filter, or it may stop:\n",
          file);
    replicas_print_step(file, sink->server, "--     ");
    fprintf(file, "--\n-- Then %srun the script on one node, as an administrator: %s <FILE\n\n",
            plan->sidecar.password && sink->hide_passwords ? "fill in the password below, and " : "",
            sink->server == SERVER_MARIADB ? "mariadb" : "mysql");
}
