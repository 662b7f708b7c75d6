/*
 * disable: this host no longer competes for the lease. If other members are alive, the controller moves to
 * one of them, and its unit stays stopped here. On the last member, the controller runs on without a lease.
 */
#include <stdio.h>
#include <string.h>

#include "cli/admin.h"
#include "cli/last_member.h"
#include "cli/service.h"
#include "cli/units.h"
#include "util/cleanup.h"

/* Without the row no member can take the lease, not even a host that is off now and returns later. */
static int remove_lease(const struct cli_options *o, const struct config *c)
{
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    char sql[256];
    struct blocking_error error = {0};
    uint64_t changed = 0;

    printf("remove the lease %s from the database; galera-lease init creates it again\n", c->name);
    if (o->dry_run)
        return CLI_OK;
    int r = admin_open(o, c, &db);

    if (r != CLI_OK)
        return r;
    snprintf(sql, sizeof sql, "DELETE FROM galera_lease.lease WHERE name = '%s' AND state = 'free'", c->name);
    r = blocking_exec(db, sql, &changed, &error);
    if (r != BLOCKING_OK)
        return session_failed("cannot remove the lease", r, &error);
    if (changed == 0)
        fprintf(stderr,
                "galera-lease: the lease is held: another member has it, or it could not be released\n");
    return changed == 1 ? CLI_OK : CLI_FAILED;
}

/* Check before anything is stopped: the last member needs administrator rights to keep its controller. */
static int check_administrator(const struct cli_options *o, const struct config *c)
{
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    int r = admin_open(o, c, &db);

    if (r != CLI_OK)
        fprintf(stderr, "galera-lease: no other member is alive, so the controller would keep running here "
                        "without the lease. Only a database administrator can remove the lease: give --user "
                        "and --password-file. Nothing was changed\n");
    return r;
}

static int let_go(const struct cli_options *o, const struct config *c, const struct units *units, bool keeps)
{
    const char *unit = units->set.units[0].id;

    keeps = keeps && unit_info_loaded(&units->set.units[0]) && remove_lease(o, c) == CLI_OK;
    int r = units_ungate(o, c, units);

    if (r == CLI_OK && keeps)
        r = units_start(o, units);
    if (r != CLI_OK || o->dry_run)
        return r;
    if (keeps)
        printf("%s keeps running here without a lease: no other member was there to take it\n", unit);
    else
        printf(
            "%s is stopped and disabled here. Start it without the lease only when no other host runs it\n",
            unit);
    return CLI_OK;
}

int verb_disable(const struct cli_options *o)
{
    static struct config config;
    _cleanup_(units_free) struct units units = {0};
    char service[CONFIG_PATH_MAX];
    int r = service_config(o, false, &config, service, sizeof service);

    if (r == CLI_OK && config.controller_unit[0])
        r = units_read(o, config.controller_unit, &units);
    if (r != CLI_OK)
        return r;
    bool has_unit = units.set.count > 0;
    bool may_keep = has_unit && config.priority > 0;
    size_t gone = 0;

    if (may_keep && units_active(&units) && last_member(o, &config, &gone))
        r = check_administrator(o, &config);
    if (r == CLI_OK)
        r = service_manage(o, "disable", "--now", service);
    if (r != CLI_OK)
        return r;
    if (!o->dry_run)
        service_spare_no_more(&config);
    /* Check again: hosts that are disabled at the same time have all seen each other alive. */
    if (has_unit)
        return let_go(o, &config, &units, may_keep && last_member(o, &config, &gone));
    if (!o->dry_run)
        printf("The controller of %s is stopped here, and this host no longer competes for the lease\n",
               config.name);
    return CLI_OK;
}
