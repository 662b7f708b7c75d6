#include "cli/service.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "util/fsio.h"
#include "util/words.h"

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

bool service_write_file(const char *path, const char *text)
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

void service_spare(const struct config *c, const char *units)
{
    char path[PATH_MAX], text[4 * CONFIG_UNITS_SIZE], name[2 * CONFIG_PATH_MAX];

    if (access(NEEDRESTART, F_OK) < 0)
        return;
    needrestart_path(c, path, sizeof path);
    quote_perl(c->name, name, sizeof name);
    int n = snprintf(
        text, sizeof text,
        "# Written by galera-lease enable: a restart of these would move the controller to another host.\n"
        "$nrconf{override_rc}{qr(^galera-lease\\@%s\\.service$)} = 0;\n",
        name);
    WORDS_FOREACH (unit, units) {
        quote_perl(unit.word, name, sizeof name);
        n += snprintf(text + n, sizeof text - (size_t)n, "$nrconf{override_rc}{qr(^%s$)} = 0;\n", name);
    }
    service_write_file(path, text);
}

void service_spare_no_more(const struct config *c)
{
    char path[PATH_MAX];

    needrestart_path(c, path, sizeof path);
    unlink(path);
}

/* Does the unit file exist? */
static bool is_installed(const char *unit)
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

    if (is_installed(service))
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
