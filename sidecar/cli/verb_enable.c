/* enable: this host competes for the lease from now on, after each boot, too. */
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/adopt.h"
#include "cli/service.h"
#include "cli/setup.h"
#include "doctor/judge.h"
#include "doctor/look.h"
#include "doctor/status_file.h"
#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/words.h"

#define LOOK_MS       100
#define TAKES_PART_MS 5000
#define ARGUMENTS_MAX 4096
#define SURVEY_NS     (3 * LEASE_NS_PER_S)
#define CGROUP_MAX    4096

static int check_options(const struct cli_options *o)
{
    const char *wrong = NULL;

    if (o->units[0] && o->command)
        wrong = "--unit or --command: give one of them";
    else if (o->command && (o->excluded[0] || o->accept_risk))
        wrong = "--exclude-unit and --accept-risk are for units, not for --command";
    else if (o->config_path[0] == '\0' && !o->units[0] && !o->command)
        wrong = "/etc/galera-lease has no configuration, or several (then give --lease NAME).\n"
                "On the first host name the controller: galera-lease enable --unit NAME.service\n"
                "If another host has been enabled, copy its configuration first: scp -rp "
                "HOST:/etc/galera-lease /etc/";
    WORDS_FOREACH (unit, o->excluded)
        if (words_contain(o->units, unit.word))
            wrong = "--unit and --exclude-unit name the same unit";
    if (wrong)
        fprintf(stderr, "galera-lease enable: %s\n", wrong);
    return wrong ? CLI_USAGE : CLI_OK;
}

static int check_other_leases(const struct cli_options *o, const struct units *units)
{
    char other[CONFIG_PATH_MAX];
    const struct unit_info *unit = units_find_config(units, o->config_path, other);

    if (unit)
        fprintf(stderr,
                "galera-lease enable: %s has the controller_unit %s already: a second lease would start it "
                "twice\n",
                other, unit->id);
    return unit ? CLI_USAGE : CLI_OK;
}

/* Sets the path, and makes the file on the first host. @given: the units of --unit. */
static int choose_config(struct cli_options *o, struct units *given, bool *ret_first)
{
    char name[CONFIG_TEXT_MAX];
    int r = check_options(o);

    if (r == CLI_OK && o->units[0])
        r = units_read(o, o->units, given);
    if (r != CLI_OK)
        return r;
    if (o->config_path[0] == '\0' && !units_find_config(given, "", o->config_path)) {
        setup_lease_name(o, name, sizeof name);
        snprintf(o->config_path, sizeof o->config_path, SERVICE_FOLDER "%s.conf", name);
    }
    *ret_first = access(o->config_path, F_OK) < 0 && (o->units[0] || o->command) &&
                 strncmp(o->config_path, SERVICE_FOLDER, strlen(SERVICE_FOLDER)) == 0;
    if (*ret_first && o->units[0])
        r = units_choose(o, given);
    if (r == CLI_OK)
        r = check_other_leases(o, given);
    return r == CLI_OK && *ret_first ? setup_first_host(o, given) : r;
}

static int refuse_given(const struct config *c, const char *key, const char *has, const char *option,
                        const char *given)
{
    fprintf(stderr,
            "%s: controller_%s = \"%s\", not \"%s\": change it there on every host, or leave out --%s. "
            "Nothing was changed\n",
            c->file, key, has, given, option);
    return CLI_USAGE;
}

/* Refuses options for the controller that differ from the configuration. */
static int check_given(const struct cli_options *o, const struct config *c, const struct units *units)
{
    if (o->command && strcmp(o->command, c->controller_command) != 0)
        return refuse_given(c, "command", c->controller_command, "command", o->command);
    WORDS_FOREACH (unit, o->units)
        if (!unit_set_find(&units->set, unit.word))
            return refuse_given(c, "unit", c->controller_unit, "unit", unit.word);
    WORDS_FOREACH (unit, o->excluded)
        if (!unit_names_contain(c->controller_exclude, unit.word))
            return refuse_given(c, "exclude", c->controller_exclude, "exclude-unit", unit.word);
    if (!o->accept_risk || c->controller_accept_risk)
        return CLI_OK;
    fprintf(stderr,
            "%s: --accept-risk does not change this file: set controller_accept_risk = true in it, on every "
            "host. Nothing was changed\n",
            c->file);
    return CLI_USAGE;
}

static int check_controller(const struct cli_options *o, const struct config *c, struct units *units,
                            bool first)
{
    units_free(units);
    int r = c->controller_unit[0] ? units_read(o, c->controller_unit, units) : CLI_OK;

    if (r == CLI_OK)
        r = check_given(o, c, units);
    if (r == CLI_OK)
        r = check_other_leases(o, units);
    return r == CLI_OK && c->controller_unit[0] ? units_verify(c, units, first) : r;
}

/*
 * Checks that the lease can be read. Otherwise a running controller would stop, and no member could start it.
 */
static int ask_lease(const struct cli_options *o, const struct config *c)
{
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    struct lease_row row;
    int r = session_open(o, c, false, &db);

    return r == CLI_OK ? session_lease(db, true, c->name, &row) : r;
}

/* Copies the role from the local sidecar's status; "": the sidecar does not answer. */
static void role_of(const struct config *c, char *buf, size_t size)
{
    long long age;
    bool answers;
    json_auto_t *status = status_file_read(c, &age, &answers);
    const char *role = json_string_value(json_object_get(status, "role"));

    snprintf(buf, size, "%s", answers && role ? role : "");
}

/* systemd reports the sidecar as started before it has checked its configuration, name and database. */
static int wait_until_it_takes_part(const struct config *c, const char *service)
{
    char role[32] = "";

    for (int ms = 0; ms < TAKES_PART_MS && (!role[0] || strcmp(role, "boot") == 0); ms += LOOK_MS) {
        poll(NULL, 0, LOOK_MS);
        role_of(c, role, sizeof role);
    }
    if (service_is_active(service))
        return CLI_OK;
    fprintf(stderr,
            "galera-lease: the sidecar has exited, so this host does not compete for the lease: journalctl "
            "-u %s says why\n",
            service);
    return CLI_FAILED;
}

/* Is @program what process @pid runs, by itself or by an interpreter? */
static bool runs(const char *pid, const char *program)
{
    char path[64], arguments[ARGUMENTS_MAX] = "";
    size_t size = 0;

    snprintf(path, sizeof path, "/proc/%.20s/cmdline", pid);
    int r = fsio_read(path, arguments, sizeof arguments, &size);

    if (r == -EFBIG)
        size = sizeof arguments - 1; /* the beginning was read */
    const char *second = arguments + strlen(arguments) + 1;

    return size > 0 &&
           (strcmp(arguments, program) == 0 || (second < arguments + size && strcmp(second, program) == 0));
}

/* hooks/process knows only what it has started itself. */
static int check_command(const struct config *c, const char *service)
{
    char program[CONFIG_TEXT_MAX];
    DIR *processes = service_is_active(service) ? NULL : opendir("/proc");
    int r = CLI_OK;

    setup_program(c->controller_command, program, sizeof program);
    for (struct dirent *e; r == CLI_OK && processes && (e = readdir(processes));) {
        if (!isdigit((unsigned char)e->d_name[0]) || !runs(e->d_name, program))
            continue;
        fprintf(stderr,
                "galera-lease: %s runs already, as process %s. Stop it, and disable its automatic start: "
                "from now on only galera-lease starts it. Then enable again\n",
                program, e->d_name);
        r = CLI_FAILED;
    }
    if (processes)
        closedir(processes);
    return r;
}

/*
 * A sidecar may already run in a shell, or in a custom unit from before the package. Our service would then
 * wait for its lock.
 */
static int check_sidecar(const struct config *c, const char *service)
{
    char path[64], cgroup[CGROUP_MAX] = "";
    long long age;
    bool answers;
    json_auto_t *status = status_file_read(c, &age, &answers);
    long long pid = json_integer_value(json_object_get(status, "pid"));

    if (!status || !answers)
        return CLI_OK;
    snprintf(path, sizeof path, "/proc/%lld/cgroup", pid);
    if (fsio_read(path, cgroup, sizeof cgroup, NULL) < 0 || strstr(cgroup, service))
        return CLI_OK;
    fprintf(
        stderr,
        "galera-lease: the sidecar of this lease runs already, as process %lld, but not as %s. Nothing was "
        "changed. Stop and disable what runs it (systemctl status %lld names its unit), then enable again\n",
        pid, service, pid);
    return CLI_FAILED;
}

static int start(const struct cli_options *o, const struct config *c, const char *service,
                 const struct units *units)
{
    if (check_sidecar(c, service) != CLI_OK || service_link(o, service) != CLI_OK)
        return CLI_FAILED;
    int r = c->controller_command[0] ? check_command(c, service) : CLI_OK;

    if (c->controller_unit[0])
        r = units_gate(o, c, units);
    if (r != CLI_OK)
        return r;
    if (!o->dry_run)
        service_spare(c, units->names);
    if (!o->dry_run && units_active(units))
        return adopt_and_start(o, c, service, units->set.units[0].id);
    return service_manage(o, "enable", "--now", service);
}

/* Prints what `check` would report about write stalls. */
static void warn_about_stalls(const struct config *c)
{
    static struct doctor_facts facts;
    static struct findings findings;
    char password[ACCESS_PASSWORD_MAX + 1] = "";
    const struct look_login login = {.config = c, .password = password, .limit_ns = SURVEY_NS};

    if (c->password_file[0] && access_password_read(c->password_file, password) != ACCESS_OK)
        return;
    facts.config = c;
    look_nodes(&login, &facts);
    look_database(&login, &facts);
    explicit_bzero(password, sizeof password);
    doctor_check_stall_setup(&facts, &findings);
    look_deinit(&facts);
    for (size_t i = 0; i < findings.count; i++) {
        const struct finding *one = &findings.list[i];

        printf("Note: %s%s%s\n      do: %s\n", one->where, one->where[0] ? ": " : "", one->text, one->fix);
    }
}

static void say_next(const struct config *c, bool first)
{
    printf("This host competes for the lease %s from now on, and after each boot. Who leads: galera-lease "
           "list --lease %s\n",
           c->name, c->name);
    if (first)
        printf("\n"
               "Next, on each other host that may run the controller:\n"
               "  1. Stop it there, and switch off its own high availability, if it has one.\n"
               "  2. Copy its files and keys, if it needs any: galera-lease does not copy them.\n"
               "  3. From here: scp -rp /etc/galera-lease HOST:/etc/\n"
               "  4. There: galera-lease enable\n");
}

int verb_enable(const struct cli_options *given)
{
    static struct config config;
    _cleanup_(units_free) struct units units = {0};
    struct cli_options o = *given;
    char service[CONFIG_PATH_MAX];
    bool first = false;

    if (geteuid() != 0 && !o.dry_run) {
        fprintf(stderr, "galera-lease: only root may do that; --dry-run says what would be done\n");
        return CLI_FAILED;
    }
    int r = choose_config(&o, &units, &first);

    if (r == CLI_OK && first && o.dry_run)
        return setup_rest(&o, &units);
    if (r == CLI_OK)
        r = service_config(&o, true, &config, service, sizeof service);
    if (r == CLI_OK)
        r = check_controller(&o, &config, &units, first);
    if (r == CLI_OK)
        r = ask_lease(&o, &config);
    if (r == CLI_OK)
        r = start(&o, &config, service, &units);
    if (r == CLI_OK && !o.dry_run)
        r = wait_until_it_takes_part(&config, service);
    if (r == CLI_OK)
        warn_about_stalls(&config);
    if (r == CLI_OK && !o.dry_run)
        say_next(&config, first);
    return r;
}
