/* drain and undrain: a host takes part in no election of any lease, until that is undone (R41). */
#include <string.h>

#include "cli/inspect/local_status.h"
#include "cli/site/each_lease.h"
#include "database/blocking/blocking_request.h"
#include "database/sql/drain.h"
#include "util/heap.h"

struct drain {
    const struct cli_options *options;
    struct site site;
    char host[LEASE_NAME_MAX + 1]; /* for messages */
    char *needy;                   /* the leases that cannot spare it */
    char *busy;                    /* the leases in which a command of it runs */
    char *failed;
    struct site_lease **changed;
    size_t changed_count;
};

static void drain_deinit(struct drain *d)
{
    site_deinit(&d->site);
    free(d->needy);
    free(d->busy);
    free(d->failed);
    free(d->changed);
}

static const char *member_in(const struct drain *d, const struct site_lease *lease,
                             char buf[LEASE_NAME_MAX + 1])
{
    return d->options->member ?: local_status_member(&lease->config, buf);
}

#define MEMBER_IN(d, lease) member_in(d, lease, (char[LEASE_NAME_MAX + 1]){""})

/* A host that runs commands is listed only meanwhile. So each such lease of this host counts. */
static int choose_leases(struct session *s, struct drain *d)
{
    const char *member = d->options->member;
    int r = site_load_files(s, false, &d->site) ?: site_worst_code(&d->site);
    bool is_known = !member;

    if (r == CLI_OK && member)
        r = site_add_leases_of(&d->site, member);
    if (r != CLI_OK)
        return r;
    strcpy(d->host, MEMBER_IN(d, d->site.leases[0]));
    SITE_FOREACH (lease, &d->site) {
        bool serves =
            !member || lease->lists_member || lease->has_run || strcmp(lease->config.member, member) == 0;

        is_known = is_known || serves;
        lease->is_skipped = !serves && !config_driver(&lease->config)->starts_once;
    }
    return is_known ? CLI_OK
                    : output_fail(CLI_NO_LEADER,
                                  "no lease has a member %s. Nothing was changed\n"
                                  "galera-lease list --long shows the members",
                                  member);
}

static int find_need(struct session *s, struct site_lease *lease, void *context)
{
    struct drain *d = context;
    int r = session_require_current_schema(s)
                ?: session_require_fresh(s, "It is unknown who could take over, so nothing was changed");
    _cleanup_(table_freep) struct table *t =
        r == CLI_OK ? blocking_query_lease(s->db, s->config->name, LAST_CANDIDATES_SQL, s->config->name)
                    : NULL;

    for (size_t i = 0; t && i < t->rows; i++)
        if (table_equals(t, i, 0, MEMBER_IN(d, lease)))
            heap_append_item(&d->needy, lease->name);
    return r ?: session_require_reads(s, "cannot read the members, so nothing was changed");
}

static int refuse_if_needed(struct drain *d)
{
    int r = site_read(&d->site, find_need, d);

    if (r != CLI_OK || !d->needy)
        return r;
    return output_fail(
        CLI_FAILED,
        "no member but %s could lead: %s. Nothing was changed\n"
        "start or undrain another member: galera-lease list shows what they lack. If such a lease "
        "may be down: galera-lease stop --lease NAME --reason TEXT",
        d->host, d->needy);
}

/* With the lease's own login. *@ret_is_refused: the procedure has refused, and not the login. */
static int mark(struct drain *d, struct site_lease *lease, bool drains, bool *ret_changed,
                bool *ret_is_refused)
{
    _cleanup_(session_end) struct session s = session_beside(d->site.session);
    const char *name = lease->config.name;
    uint64_t changed = 0;

    s.config = &lease->config;
    site_speak_of(lease);
    int r = session_connect(&s, SESSION_WRITES) ?: session_require_current_schema(&s);

    if (r == CLI_OK &&
        (drains ? blocking_drain(s.db, name, MEMBER_IN(d, lease), d->options->reason, &changed)
                : blocking_call(s.db, &changed, UNDRAIN_SQL, name, MEMBER_IN(d, lease))) != BLOCKING_OK) {
        *ret_is_refused = blocking_error(s.db)->error == ER_SIGNAL_EXCEPTION;
        r = session_fail(&s, drains ? "cannot drain" : "cannot undrain");
    }
    site_speak_of(NULL);
    *ret_changed = changed != 0;
    return r;
}

/* A member may have failed since the first look. */
static int take_back(struct drain *d)
{
    bool changed, is_refused;
    int r = CLI_OK;

    for (size_t i = 0; i < d->changed_count; i++) {
        int code = mark(d, d->changed[i], false, &changed, &is_refused);

        r = code != CLI_OK ? code : r;
    }
    return r == CLI_OK ? output_fail(CLI_FAILED, "%s is not drained, and no lease was moved", d->host)
                       : output_fail(r, "%s is drained in some leases only\ngalera-lease undrain %s", d->host,
                                     d->host);
}

/* A lease that fails is noted, and skipped from then on. Only a refusal ends this. */
static int mark_all(struct drain *d, bool drains)
{
    SITE_FOREACH (lease, &d->site) {
        bool changed = false, is_refused = false;

        lease->code = lease->is_skipped ? CLI_SKIPPED : mark(d, lease, drains, &changed, &is_refused);
        if (changed)
            *HEAP_ADD(d->changed, d->changed_count) = lease;
        if (is_refused && drains)
            return take_back(d);
        if (lease->code != CLI_OK && lease->code != CLI_SKIPPED)
            heap_append_item(&d->failed, lease->name);
        lease->is_skipped = lease->code != CLI_OK;
    }
    return CLI_OK;
}

static int find_command(struct session *s, struct site_lease *lease, void *context)
{
    struct drain *d = context;
    _cleanup_(table_freep) struct table *t =
        config_driver(&lease->config)->starts_once
            ? blocking_query_lease(s->db, s->config->name, LEADING_HOST_SQL, s->config->name)
            : NULL;

    if (t && t->rows > 0 &&
        (table_equals(t, 0, 0, MEMBER_IN(d, lease)) || table_equals(t, 0, 1, MEMBER_IN(d, lease))))
        heap_append_item(&d->busy, lease->name);
    return session_require_reads(s, "it is unknown whether a command still runs");
}

static json_t *describe(const struct drain *d)
{
    json_t *names = json_array();

    SITE_FOREACH (lease, &d->site)
        if (lease->code == CLI_OK)
            json_array_append_new(names, json_string(lease->name));
    return json_pack("{s:s, s:o, s:b}", "member", d->host, "leases", names, "changed", d->changed_count > 0);
}

static int print_failed(const struct drain *d, const char *state)
{
    return output_fail(CLI_FAILED,
                       "%s may %s in: %s\nremove the cause, and repeat this. If this host's account "
                       "does not serve such a lease, repeat it on %s",
                       d->host, state, d->failed, d->host);
}

int verb_drain(struct session *s)
{
    const struct cli_options *o = s->options;
    _cleanup_(drain_deinit) struct drain d = {.options = o};
    json_t *moves;

    if (!o->reason || !o->reason[0])
        return output_verb_fail(CLI_USAGE, "drain", "give --reason TEXT: your colleagues see it in list");
    int r = choose_leases(s, &d) ?: refuse_if_needed(&d) ?: mark_all(&d, true);

    if (r != CLI_OK)
        return r;
    json_auto_t *result = describe(&d);

    int read_code = site_read(&d.site, find_command, &d);

    r = each_lease_move(&d.site, &moves) ?: read_code;
    fflush(stdout);
    if (d.failed)
        r = print_failed(&d, "still be elected");
    else if (r == CLI_OK && d.busy)
        r = output_fail(CLI_FAILED,
                        "%s is drained, but a command still runs there: %s\nrepeat this until it has ended",
                        d.host, d.busy);
    else if (r != CLI_OK)
        output_error("%s is drained, but not all of its leases have moved\nremove the cause, and repeat this",
                     d.host);
    else if (!o->json)
        printf(
            "%s is drained in %zu lease(s), and leads none. That lasts across reboots, until: galera-lease "
            "undrain %s\n",
            d.host, json_array_size(json_object_get(result, "leases")), d.host);
    json_object_set_new(result, "moves", moves);
    json_object_set_new(result, "done", json_boolean(r == CLI_OK));
    return o->json ? output_json(stdout, json_incref(result)) ?: r : r;
}

/* Without a database, this fails once, and not for each lease. */
static int require_schema(struct session *s, struct site_lease *, void *)
{
    return session_require_current_schema(s);
}

int verb_undrain(struct session *s)
{
    _cleanup_(drain_deinit) struct drain d = {.options = s->options};
    int r = choose_leases(s, &d) ?: site_read(&d.site, require_schema, NULL) ?: mark_all(&d, false);

    if (r != CLI_OK || d.failed)
        return r ?: print_failed(&d, "still be drained");
    if (s->options->json)
        return output_json(stdout, describe(&d));
    if (d.changed_count == 0)
        printf("%s was not drained.\n", d.host);
    else
        printf("%s can be elected again in %zu lease(s). No lease moves by that, except by failback.\n",
               d.host, d.changed_count);
    return CLI_OK;
}
