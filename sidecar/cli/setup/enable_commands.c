#include "cli/setup/enable_commands.h"

#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/service.h"
#include "cli/setup/enable_drain.h"
#include "cli/setup/enable_selftest.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"

struct owner {
    const char *path;
    uid_t uid;
};

static int change_owner(void *context)
{
    const struct owner *o = context;
    _cleanup_(closep) int fd = open(o->path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

    if (fd < 0 || fchmod(fd, 0600) < 0 || fchown(fd, o->uid, (gid_t)-1) < 0)
        return output_fail(CLI_FAILED, "%s cannot be given to its user: %m", o->path);
    return CLI_OK;
}

/* Any other file may hold the password of other leases. */
static void plan_owner(struct plan *plan, const struct config *c, struct owner *o, const char *user)
{
    struct stat st;

    if (strcmp(o->path, FORMAT(CONFIG_PATH_MAX, SERVICE_CONFIG_DIR "%s" ENDPOINT_COMMAND_PASSWORD_SUFFIX,
                               c->name)) == 0 &&
        (stat(o->path, &st) < 0 || st.st_uid != o->uid || (st.st_mode & 0777) != 0600))
        plan_call(plan, change_owner, o, "chown %s %s", user, o->path);
}

int enable_commands_verify_user(const char *name)
{
    if (!name[0] || getpwnam(name))
        return CLI_OK;
    return output_verb_fail(CLI_USAGE, "enable", "this host has no user %s. Nothing was changed", name);
}

/* The new account could write the lease's row, so it must not get a controller's lease. */
static int verify_lease(struct session *admin)
{
    const struct config *c = admin->config;
    _cleanup_(member_rows_deinit) struct member_rows members = {};
    struct lease_row row = {};
    bool found = false;

    if (blocking_facts(admin->db)->schema_age == SCHEMA_AGE_PREVIOUS)
        return output_fail(
            CLI_FAILED,
            "the schema is that of 0.7.0, which has no account for only one lease. Nothing was "
            "changed\n"
            "upgrade it first, with another lease of this cluster: galera-lease init --lease NAME");
    if (blocking_read_lease(admin->db, false, c->name, &row, &found) == BLOCKING_OK && found)
        blocking_read_members(admin->db, false, c->name, &members);
    int r = session_require_reads(admin, "cannot read the lease, so nothing was changed");
    const char *host = found && row.retired ? row.retired_by : NULL;

    for (size_t i = 0; i < members.count; i++)
        host = rows_member_runs_command(&members.list[i]) ? host : members.list[i].member.name;
    if (r != CLI_OK || !host)
        return r;
    return output_fail(CLI_FAILED,
                       "the lease %s belongs to a controller on %s. Nothing was changed\n"
                       "give the commands another name with --lease",
                       c->name, host);
}

static int require_lease(void *session)
{
    struct lease_row row;

    return session_connect(session, SESSION_READS) ?: session_read_lease(session, true, &row);
}

/* A copy, or the umask of an earlier enable, may have closed what the user must read. */
static int verify_readable(void *context)
{
    const struct config *c = context;
    const char *const paths[] = {SERVICE_CONFIG_DIR, c->file, c->tls_ca};
    struct stat st;

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
        if (starts_with(paths[i], SERVICE_CONFIG_DIR) && stat(paths[i], &st) == 0 && st.st_gid == 0 &&
            !(st.st_mode & (S_ISDIR(st.st_mode) ? S_IXOTH : S_IROTH)) && strcmp(c->command_user, "root") != 0)
            return output_fail(CLI_FAILED, "%s cannot use %s\nchmod o+%c %s, and repeat this",
                               c->command_user, paths[i], S_ISDIR(st.st_mode) ? 'x' : 'r', paths[i]);
    return CLI_OK;
}

static void print_result(const struct config *c, bool is_first_host)
{
    plan_begin_result();
    printf("The user %s can run commands under the lease %s on this host. For example, in /etc/cron.d:\n"
           "    0 3 * * * %s galera-lease run --lease %s --once-per 1d -- COMMAND\n",
           c->command_user, c->name, c->command_user, c->name);
    if (!is_first_host)
        return;
    printf("\nNext, add each other host. Run this here, with that host's name as HOST:\n"
           "    ssh HOST mkdir -p -m 755 /etc/galera-lease\n"
           "    scp -p %s %s%s%s HOST:" SERVICE_CONFIG_DIR "\n"
           "    ssh HOST galera-lease enable --lease %s\n",
           c->file, c->password_file, c->tls_ca[0] ? " " : "", c->tls_ca, c->name);
}

int enable_commands(struct plan *plan, struct session *s, struct first_host *first,
                    struct enable_config *edit)
{
    const struct cli_options *o = s->options;
    struct config *c = s->config;
    struct enable_selftest selftest = {.options = o, .config = c};
    struct enable_drain drain = {.session = s};
    int r = enable_commands_verify_user(c->command_user);

    if (r != CLI_OK)
        return r;
    struct owner owner = {c->password_file, getpwnam(c->command_user)->pw_uid};

    if (first)
        r = verify_lease(first->admin);
    else
        r = enable_options_match_config(o, c, &(struct units){}) ?: enable_config_edit(edit) ?: require_lease(s)
            ?: enable_config_verify_endpoints(edit, s);
    r = r ?: enable_selftest_plan(plan, &selftest, first ? first->admin : s, false);
    r = r ?: enable_drain_plan(plan, &drain, first ? first->admin : s, false);
    if (r != CLI_OK)
        return r;
    enable_config_plan(plan, edit);
    plan_remove(plan, FORMAT(PATH_MAX, SERVICE_LEFT_MARK, c->name));
    plan_call_quietly(plan, require_lease, s);
    plan_call_quietly(plan, verify_readable, c);
    plan_owner(plan, c, &owner, c->command_user);
    r = plan_run(plan, o->dry_run);
    if (r == CLI_OK && !plan_has_changes(plan))
        printf("Nothing to change: the user %s can run commands under the lease %s\n", c->command_user,
               c->name);
    else if (r == CLI_OK && !o->dry_run)
        print_result(c, first);
    return r;
}

int disable_commands(struct session *s, json_t *lines)
{
    const struct config *c = s->config;
    _cleanup_(plan_deinit) struct plan plan = {.lines = lines};
    struct owner owner = {c->password_file, 0};

    plan_owner(&plan, c, &owner, "root");
    plan_write(&plan, FORMAT(PATH_MAX, SERVICE_LEFT_MARK, c->name),
               PLAN_FILE_HEADER "disable, so that enable --all skips this lease.\n");
    int r = plan_run(&plan, s->options->dry_run);

    if (r == CLI_OK && !s->options->dry_run)
        printf(
            "The lease %s has no daemon. Only root may read its password here now. Remove this host's cron "
            "lines that use it.\n",
            c->name);
    return r;
}
