#include "cli/service.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "controller/unit.h"
#include "util/fsio.h"

#define DROP_IN_MAX 2048
#define NEEDRESTART "/etc/needrestart/conf.d"
#define LOCAL_UNITS "/usr/local/lib/systemd/system"
#define TEMPLATE    "/galera-lease@.service"

int service_config(const struct cli_options *o, bool verify, struct config *ret, char *service, size_t size)
{
    char path[CONFIG_PATH_MAX];
    int r = session_config(o, verify, ret);

    if (r != CLI_OK)
        return r;
    snprintf(path, sizeof path, SERVICE_FOLDER "%s.conf", ret->name);
    if (strcmp(path, o->config_path) != 0) {
        fprintf(stderr,
                "galera-lease: the service of lease %s reads %s, not %s: move the configuration there\n",
                ret->name, path, o->config_path);
        return CLI_USAGE;
    }
    if (geteuid() != 0 && !o->dry_run) {
        fprintf(stderr, "galera-lease: only root may do that; --dry-run says what would be done\n");
        return CLI_FAILED;
    }
    snprintf(service, size, "galera-lease@%s.service", ret->name);
    return CLI_OK;
}

/* The name sorts last, so this drop-in overrides the others in the folder. */
static void drop_in_path(const char *unit, char *buf, size_t size)
{
    snprintf(buf, size, "/etc/systemd/system/%s.d/zz-galera-lease.conf", unit);
}

static void drop_in_text(const struct config *c, char *buf, size_t size)
{
    char gate[CONFIG_PATH_MAX + 64];

    snprintf(gate, sizeof gate, "%s/" UNIT_GATE, c->run_dir);
    snprintf(
        buf, size,
        "# Written by galera-lease enable: this unit runs where the lease %s is held, and only galera-lease "
        "starts it.\n"
        "# Stop or move it with galera-lease step-down; galera-lease disable takes this file away.\n"
        "[Unit]\n"
        "Documentation=man:galera-lease(1)\n"
        "# At shutdown it ends first, while the lease is renewed.\n"
        "After=galera-lease@%s.service\n"
        "ConditionPathExists=%s\n"
        "[Service]\n"
        "# Each start has an epoch of its own.\n"
        "Restart=no\n"
        "EnvironmentFile=-%s/" UNIT_ENVIRONMENT "\n"
        "# Asked for once more by the new process: so no start that is under way can slip through.\n"
        "LoadCredential=galera-lease:%s\n",
        c->name, c->name, gate, c->run_dir, gate);
}

bool service_unit(const char *given, char *buf, size_t size)
{
    snprintf(buf, size, "%s%s", given, strchr(given, '.') ? "" : ".service");
    return !strchr(given, '/');
}

/* CLI_OK or CLI_FAILED. */
static int run(char *const argv[])
{
    int status;
    pid_t pid;
    int r = posix_spawnp(&pid, argv[0], NULL, NULL, argv, environ);

    if (r != 0) {
        fprintf(stderr, "galera-lease: %s cannot be run: %s\n", argv[0], strerror(r));
        return CLI_FAILED;
    }
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? CLI_OK : CLI_FAILED;
}

int service_manage(const struct cli_options *o, const char *verb, const char *more, const char *unit)
{
    char *const argv[] = {(char *)"systemctl", (char *)verb, (char *)(more ? more : unit),
                          (char *)(more ? unit : NULL), NULL};

    printf("systemctl %s%s%s%s%s\n", verb, more ? " " : "", more ? more : "", unit ? " " : "",
           unit ? unit : "");
    fflush(stdout);
    return o->dry_run ? CLI_OK : run(argv);
}

bool service_is_active(const char *unit)
{
    char *const argv[] = {(char *)"systemctl", (char *)"is-active", (char *)"--quiet", (char *)unit, NULL};

    return run(argv) == CLI_OK;
}

/* False after a line on stderr. */
static bool write_file(const char *path, const char *text)
{
    char folder[PATH_MAX];

    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path), path);
    int r = fsio_mkdir_p(folder, 0755);

    if (r == 0)
        r = fsio_replace(path, text, strlen(text), 0644, true);
    if (r < 0)
        fprintf(stderr, "galera-lease: %s cannot be written: %s\n", path, strerror(-r));
    return r == 0;
}

static void needrestart_path(const struct config *c, char *buf, size_t size)
{
    snprintf(buf, size, NEEDRESTART "/galera-lease-%s.conf", c->name);
}

/* Escapes @text for a Perl regular expression. */
static void quote_perl(const char *text, char *buf, size_t size)
{
    size_t length = 0;

    for (; *text && length + 2 < size; text++) {
        if (!isalnum((unsigned char)*text))
            buf[length++] = '\\';
        buf[length++] = *text;
    }
    buf[length] = '\0';
}

void service_spare(const struct config *c, const char *unit)
{
    char path[PATH_MAX], text[DROP_IN_MAX], name[2 * CONFIG_PATH_MAX];

    if (access(NEEDRESTART, F_OK) < 0)
        return;
    needrestart_path(c, path, sizeof path);
    quote_perl(c->name, name, sizeof name);
    int n = snprintf(
        text, sizeof text,
        "# Written by galera-lease enable: a restart of these would move the controller to another host.\n"
        "$nrconf{override_rc}{qr(^galera-lease\\@%s\\.service$)} = 0;\n",
        name);
    if (unit) {
        quote_perl(unit, name, sizeof name);
        snprintf(text + n, sizeof text - (size_t)n, "$nrconf{override_rc}{qr(^%s$)} = 0;\n", name);
    }
    write_file(path, text);
}

void service_spare_no_more(const struct config *c)
{
    char path[PATH_MAX];

    needrestart_path(c, path, sizeof path);
    unlink(path);
}

bool service_is_installed(const char *unit)
{
    static const char *const folders[] = {
        "/etc/systemd/system",         "/run/systemd/system",           "/run/systemd/generator",
        "/run/systemd/generator.late", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system",
        "/lib/systemd/system"};
    char path[PATH_MAX];
    const char *at = strchr(unit, '@'), *type = strrchr(unit, '.');

    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", folders[i], unit);
        if (access(path, F_OK) == 0)
            return true;
        if (at && type) /* an instance of a template */
            snprintf(path, sizeof path, "%s/%.*s%s", folders[i], (int)(at + 1 - unit), unit, type);
        if (access(path, F_OK) == 0)
            return true;
    }
    return false;
}

/* Not into /etc: "systemctl disable" of one lease would remove the link for all leases. */
int service_link(const struct cli_options *o, const char *service)
{
    static const char file[] = GALERA_LEASE_UNITDIR TEMPLATE, path[] = LOCAL_UNITS TEMPLATE;

    if (service_is_installed(service))
        return CLI_OK;
    if (access(file, F_OK) < 0) {
        fprintf(stderr, "galera-lease: %s is missing: install the package, or run ninja install\n", file);
        return o->dry_run ? CLI_OK : CLI_FAILED;
    }
    printf("link %s to %s\n", path, file);
    if (o->dry_run)
        return CLI_OK;
    int r = fsio_mkdir_p(LOCAL_UNITS, 0755);

    unlink(path); /* a link into a prefix that is gone */
    if (r == 0 && symlink(file, path) < 0)
        r = -errno;
    if (r < 0)
        fprintf(stderr, "galera-lease: %s cannot be written: %s\n", path, strerror(-r));
    return r == 0 ? CLI_OK : CLI_FAILED;
}

int service_take(const struct cli_options *o, const struct config *c, const char *unit)
{
    char path[PATH_MAX], text[DROP_IN_MAX], found[DROP_IN_MAX];

    if (!service_is_installed(unit))
        printf("%s is not installed here. This host cannot run the controller until you install it\n", unit);
    drop_in_path(unit, path, sizeof path);
    drop_in_text(c, text, sizeof text);
    if (fsio_read(path, found, sizeof found, NULL) == 0 && strcmp(found, text) == 0) {
        printf("%s is up to date\n", path);
        return CLI_OK;
    }
    printf("write %s\n", path);
    if (!o->dry_run && !write_file(path, text))
        return CLI_FAILED;
    return service_manage(o, "daemon-reload", NULL, NULL);
}

int service_give_back(const struct cli_options *o, const char *unit)
{
    char path[PATH_MAX];

    drop_in_path(unit, path, sizeof path);
    printf("remove %s\n", path);
    if (!o->dry_run && unlink(path) < 0 && errno != ENOENT) {
        fprintf(stderr, "galera-lease: %s cannot be removed: %s\n", path, strerror(errno));
        return CLI_FAILED;
    }
    *strrchr(path, '/') = '\0';
    if (!o->dry_run)
        (void)rmdir(path); /* unless others' drop-ins are in it */
    return service_manage(o, "daemon-reload", NULL, NULL);
}
