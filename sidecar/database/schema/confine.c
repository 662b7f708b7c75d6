/*
 * init --confine: limits a sidecars' account of an earlier release to its leases (R39).
 *
 * The account gets its rows and its mark before it loses anything. So its sidecars go on at each statement,
 * and an interrupted run can be repeated.
 */
#include <stdio.h>
#include <string.h>

#include "database/schema/rights.h"
#include "database/schema/work.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/strbuf.h"

#define STEP "the confinement of the account"

/* Of the rows of `rights`: the sidecars' accounts. Takes user, host, and a second host. */
#define OWN_ACCOUNTS_SQL                                                                                     \
    "User = '%s' AND (serves OR Host IN ('%s', '%s') OR (User, Host) IN (SELECT User, Host FROM mysql.db d " \
    "WHERE " DIALECT_MARK_SQL "))"
#define OWN_ACCOUNTS(plan)                                                                                   \
    (plan)->sidecar.user, (plan)->sidecar.host, (plan)->sidecar_local.host ?: (plan)->sidecar.host

/* Copies the first name of the list @names, and returns the rest. NULL: the list has ended. */
static const char *next_name(const char *names, char ret[static LEASE_NAME_MAX + 2])
{
    if (!names)
        return NULL;
    size_t length = strcspn(names, ",");

    snprintf(ret, LEASE_NAME_MAX + 2, "%.*s", (int)length, names);
    return names + length;
}

#define FOREACH_NAME(name, list)                                                                             \
    for (const char *at = next_name(list, name); at; at = next_name(*at ? at + 1 : NULL, name))

bool schema_confine_list_ok(const char *leases)
{
    char name[LEASE_NAME_MAX + 2];

    FOREACH_NAME(name, leases)
    if (!rows_name_ok(name))
        return false;
    return !leases || strlen(leases) <= SCHEMA_CONFINE_MAX;
}

/* ---------------------------------------------------------------- the refusals */

static int refuse_unknown_leases(struct sink *sink, const struct schema_plan *plan)
{
    char name[LEASE_NAME_MAX + 2], unknown[SCHEMA_STEP_SIZE] = "";

    FOREACH_NAME(name, plan->confine)
    if (strcmp(name, plan->lease) != 0 &&
        !sink_finds(sink, FORMAT(256, "SELECT 1 FROM galera_lease.lease WHERE name = '%s'", name)))
        strbuf_append_item(unknown, sizeof unknown, name);
    strcpy(sink->step, unknown);
    return unknown[0] ? SCHEMA_UNKNOWN_LEASES : 0;
}

/* An SQL condition: the lease `l.name` has a row for the user name @account, or will get one from us. */
static const char *format_is_named(char *ret, size_t size, const struct schema_work *w, const char *account)
{
    format_text(ret, size, "FIND_IN_SET(l.name, '%s,%s')", w->plan->lease, w->plan->confine);
    if (schema_survey_has_object(&w->survey, "TABLE lease_access"))
        strbuf_append_or_cut(ret, size,
                             " OR l.name IN (SELECT lease FROM galera_lease.lease_access WHERE account = %s)",
                             account);
    return ret;
}

/* A host that is off can come back, so every listed member counts. */
static int refuse_stranded_members(struct schema_work *w)
{
    char named[SCHEMA_CONFINE_MAX + 512];
    const char *user = FORMAT(128, "'%s'", w->plan->sidecar.user);

    return sink_refuse_found(
               w->sink, SCHEMA_ROLE_MEMBERS,
               FORMAT(WORKER_SQL_MAX,
                      "SELECT CONCAT(m.name, ' of lease ', m.lease) FROM galera_lease.member m JOIN "
                      "galera_lease.lease l ON l.name = m.lease WHERE m.sidecar REGEXP "
                      "'^0[.][0-7][.]' AND (%s)",
                      format_is_named(named, sizeof named, w, user)))
               ?: sink_refuse_found(w->sink, SCHEMA_UNNAMED_LEASES,
                                    FORMAT(WORKER_SQL_MAX,
                                           "SELECT name FROM galera_lease.lease l WHERE NOT (%s)",
                                           format_is_named(named, sizeof named, w, "account")));
}

/* No row can limit an account that may write to all our tables. */
static bool is_administrator(const struct sink *sink, const struct schema_plan *plan)
{
    return sink_finds(sink, RIGHTS_QUERY(sink->server,
                                         "SELECT 1 FROM rights WHERE writes_all AND " OWN_ACCOUNTS_SQL,
                                         OWN_ACCOUNTS(plan)));
}

static int refuse_shared_name(struct sink *sink, const struct schema_plan *plan)
{
    if (is_administrator(sink, plan))
        return 0;
    return sink_refuse_found(sink, SCHEMA_SHARED_NAME,
                             RIGHTS_QUERY(sink->server,
                                          "SELECT " RIGHTS_GRANTEE_SQL
                                          " FROM rights WHERE User = '%s' AND operates "
                                          "AND NOT (" OWN_ACCOUNTS_SQL ")",
                                          plan->sidecar.user, OWN_ACCOUNTS(plan)));
}

int schema_confine_refuse(struct schema_work *w)
{
    int r = refuse_unknown_leases(w->sink, w->plan) ?: refuse_stranded_members(w);

    if (r == 0)
        r = refuse_shared_name(w->sink, w->plan);
    return r == 0 ? schema_previous_check_removal(w->sink, w->plan->sidecar.user) : r;
}

/* ---------------------------------------------------------------- the change */

static int mark(struct schema_work *w)
{
    const char *user = w->plan->sidecar.user, *own = FORMAT(128, "User = '%s'", user);
    const char *grants = RIGHTS_QUERY(
        w->sink->server,
        "SELECT CONCAT('GRANT SELECT, EXECUTE, REFERENCES ON galera_lease.* TO ', " RIGHTS_GRANTEE_SQL
        ") FROM rights WHERE " OWN_ACCOUNTS_SQL " AND (User, Host) NOT IN (SELECT User, Host FROM wide WHERE "
        "may_select AND may_execute AND may_reference)",
        OWN_ACCOUNTS(w->plan));
    bool is_new = sink_finds(w->sink, grants);
    int r = sink_run_found(w->sink, STEP, grants) ?: schema_access_follow_marks(w->sink)
            ?: sink_run_found(w->sink, STEP, rights_format_revokes((char[RIGHTS_SQL_SIZE]){""}, own, own));

    if (r == 0 && is_new)
        schema_work_announce(w, "confined USER ", user);
    return r;
}

static int leave_unconfined(struct sink *sink, const char *user)
{
    sink_warn(sink,
              "%s may write to all our tables, as an administrator does. So it is not confined\n"
              "give the sidecars an account of their own: user in the configuration",
              user);
    return sink_runf(sink, STEP, "DELETE FROM galera_lease.lease_access WHERE account = '%s' AND lease = '*'",
                     user);
}

int schema_confine_run(struct schema_work *w)
{
    const char *user = w->plan->sidecar.user;
    char name[LEASE_NAME_MAX + 2];
    int r = 0;

    FOREACH_NAME(name, w->plan->confine)
    r = r ?: schema_access_add_lease(w->sink, user, name);
    if (r == 0)
        r = is_administrator(w->sink, w->plan) ? leave_unconfined(w->sink, user) : mark(w);
    return r == 0 ? schema_previous_remove_roles(w) : r;
}
