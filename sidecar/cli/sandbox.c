#include "cli/sandbox.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "config/sandbox.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/utf8.h"

#define PROTECT_SYSTEM "ProtectSystem=full\n"
#define SYNC_RIGHTS    "CapabilityBoundingSet=CAP_CHOWN CAP_FSETID\n"
#define NETWORK_RIGHTS "CapabilityBoundingSet=CAP_NET_ADMIN CAP_NET_RAW\n"
#define READ_ONLY      "ReadOnlyPaths="
#define WRITABLE       "ReadWritePaths="

/*
 * Left out on purpose:
 * - ProtectProc and ProtectControlGroups: a fence must find and kill the processes of other units.
 * - ProtectKernelTunables: it mounts a new /proc, which in a container shows the boot id of the host.
 * - PrivateDevices, DevicePolicy and ProtectClock: each closes the watchdog device.
 * - PrivateTmp and ProtectHome: database sockets, directories and traces may be there.
 */
static const char settings[] =
    "# Written by galera-lease enable: the sandbox of the sidecar. Run enable again after you add a hook.\n"
    "[Service]\n"
    "Environment=" SANDBOX_VARIABLE "=yes\n"
    "# To find and kill the controller's processes, whatever their user.\n"
    "CapabilityBoundingSet=CAP_KILL CAP_SYS_PTRACE\n"
    "# To use files, cgroups and sockets of other users.\n"
    "CapabilityBoundingSet=CAP_DAC_OVERRIDE CAP_DAC_READ_SEARCH CAP_FOWNER\n"
    "# To stop the controller in time when the host is short of CPU or memory.\n"
    "CapabilityBoundingSet=CAP_SYS_NICE CAP_SYS_RESOURCE\n"
    "# To serve HTTP on any port, as another user.\n"
    "CapabilityBoundingSet=CAP_NET_BIND_SERVICE CAP_SETUID CAP_SETGID\n"
    "# To add and announce floating IPs. A reload can bring the first one.\n" NETWORK_RIGHTS
    "NoNewPrivileges=yes\n"
    "ReadOnlyPaths=-/proc/sys -/proc/sysrq-trigger\n"
    "ProtectKernelModules=yes\n"
    "ProtectKernelLogs=yes\n"
    "RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK AF_PACKET\n"
    "RestrictNamespaces=yes\n"
    "RestrictRealtime=yes\n";

static const char last_settings[] = "LockPersonality=yes\n"
                                    "MemoryDenyWriteExecute=yes\n"
                                    "SystemCallArchitectures=native\n"
                                    "SystemCallFilter=@system-service\n"
                                    "# A library then falls back to an older system call.\n"
                                    "SystemCallErrorNumber=ENOSYS\n";

/*
 * These stay read-only when file sync needs a writable /etc. Only directories are listed: a listed file would
 * become a mount point, and could not be replaced.
 */
static const char *const sensitive_directories[] = {"/etc/galera-lease", "/etc/systemd",  "/etc/sudoers.d",
                                                    "/etc/pam.d",        "/etc/security", "/etc/ssh",
                                                    "/etc/ld.so.conf.d"};
static const char *const system_directories[] = {SANDBOX_SYSTEM_DIRECTORIES};

/* Appends one line that gives @path to @setting, quoted and escaped for a unit file. */
static void add_path(struct strbuf *s, const char *setting, const char *prefix, const char *path)
{
    strbuf_add(s, "%s\"%s", setting, prefix);
    for (const char *c = path; *c; c++)
        strbuf_add(s, "%s%c", *c == '%' ? "%" : *c == '"' || *c == '\\' ? "\\" : "", *c);
    strbuf_add(s, "\"\n");
}

static bool is_listed(const struct sandbox_directories *list, const char *path)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->path[i], path) == 0)
            return true;
    return false;
}

/* Can all paths be written into a unit file? A resolved symlink may contain unprintable characters. */
static bool are_printable(const struct sandbox_directories *list)
{
    char copy[PATH_MAX];

    for (size_t i = 0; i < list->count; i++) {
        utf8_copy(copy, sizeof copy, list->path[i]);
        if (strcmp(copy, list->path[i]) != 0)
            return false;
    }
    return true;
}

static bool touches_sync(const struct config *c, const char *directory)
{
    char real[PATH_MAX];

    for (size_t i = 0; i < c->sync.count; i++)
        if (config_paths_overlap(c->sync.text[i], directory) ||
            config_paths_overlap(sandbox_resolve(c->sync.text[i], real), directory))
            return true;
    return false;
}

/*
 * Makes the system directories read-only, except where file sync writes. ProtectSystem overrides
 * ReadWritePaths for the same directory. So if all of /etc, say, must be writable, ProtectSystem is left out,
 * and the other system directories are listed as read-only.
 */
static void add_protection(struct strbuf *s, const struct config *c)
{
    static struct sandbox_directories writable;
    bool needs_whole = false;

    sandbox_list_sync_directories(c, &writable);
    if (sandbox_needs_system_write(c) || !are_printable(&writable))
        return;
    for (size_t i = 0; i < ARRAY_SIZE(system_directories); i++)
        needs_whole = needs_whole || is_listed(&writable, system_directories[i]);
    if (!needs_whole)
        strbuf_add(s, PROTECT_SYSTEM);
    for (size_t i = 0; needs_whole && i < ARRAY_SIZE(system_directories); i++)
        if (!is_listed(&writable, system_directories[i]))
            add_path(s, READ_ONLY, "-", system_directories[i]);
    for (size_t i = 0; is_listed(&writable, "/etc") && i < ARRAY_SIZE(sensitive_directories); i++)
        if (!touches_sync(c, sensitive_directories[i]))
            add_path(s, READ_ONLY, "-", sensitive_directories[i]);
    for (size_t i = 0; i < writable.count; i++)
        add_path(s, WRITABLE, "-", writable.path[i]);
}

bool sandbox_format_drop_in(const struct config *c, char *buf, size_t size)
{
    struct strbuf s;

    if (sandbox_any_custom_option(c))
        return false;
    strbuf_init(&s, buf, size);
    strbuf_add(&s, "%s%s%s", settings,
               c->sync.count > 0
                   ? "# To give synced files their owners, and directories their setgid bit.\n" SYNC_RIGHTS
                   : "RestrictSUIDSGID=yes\n",
               last_settings);
    add_protection(&s, c);
    return !s.overflow;
}

const char *sandbox_list_mounts(const char *path, char ret[UNIT_MOUNTS_SIZE])
{
    char real[PATH_MAX];

    ret[0] = '\0';
    unit_name_add_mounts(path, ret);
    unit_name_add_mounts(sandbox_resolve(path, real), ret);
    return ret;
}

/*
 * Uses Wants= and After=. With RequiresMountsFor=, stopping a mount would stop the sidecar for good.
 * WantsMountsFor= needs systemd 256.
 */
bool sandbox_format_mounts(const struct config *c, char *buf, size_t size)
{
    struct strbuf s;

    strbuf_init(&s, buf, size);
    strbuf_add(&s, "# Written by galera-lease enable: the synced paths must be mounted first.\n[Unit]\n");
    for (size_t i = 0; i < c->sync.count; i++) {
        char names[UNIT_MOUNTS_SIZE];

        sandbox_list_mounts(c->sync.text[i], names);
        strbuf_add(&s, "Wants=%s\nAfter=%s\n", names, names);
    }
    return c->sync.count > 0 && !s.overflow;
}

static bool has_line(const char *text, const char *setting, const char *path)
{
    char line[2 * PATH_MAX + 32];
    struct strbuf s;

    strbuf_init(&s, line, sizeof line);
    add_path(&s, setting, "-", path);
    return strstr(text, line) != NULL;
}

/* Does the drop-in @text allow writes in @directory? Its own line decides, or that of its nearest parent. */
static bool allows_writes(const char *text, const char *directory)
{
    char path[PATH_MAX];

    for (snprintf(path, sizeof path, "%s", directory); path[0]; *strrchr(path, '/') = '\0') {
        if (has_line(text, WRITABLE, path))
            return true;
        if (has_line(text, READ_ONLY, path))
            return false;
    }
    return !strstr(text, PROTECT_SYSTEM);
}

bool sandbox_text_fits(const char *text, const struct config *c)
{
    static struct sandbox_directories writable;
    char real[PATH_MAX];

    if (sandbox_any_custom_option(c) || (c->sync.count > 0 && !strstr(text, SYNC_RIGHTS)) ||
        (c->floating_ip.count > 0 && !strstr(text, NETWORK_RIGHTS)) ||
        (sandbox_needs_system_write(c) && (strstr(text, PROTECT_SYSTEM) || strstr(text, READ_ONLY "\""))))
        return false;
    sandbox_list_sync_directories(c, &writable);
    for (size_t i = 0; i < writable.count; i++)
        if (!allows_writes(text, writable.path[i]))
            return false;
    for (size_t i = 0; i < c->sync.count; i++)
        if (has_line(text, READ_ONLY, sandbox_resolve(c->sync.text[i], real)))
            return false;
    return true;
}

static bool read_drop_in(const struct config *c, char ret[SANDBOX_TEXT_SIZE])
{
    return fsio_read(FORMAT(PATH_MAX, SANDBOX_DROP_IN_PATH, c->name), ret, SANDBOX_TEXT_SIZE, NULL) == 0 &&
           strstr(ret, SANDBOX_VARIABLE);
}

bool sandbox_is_outdated(const struct config *c)
{
    static char text[SANDBOX_TEXT_SIZE];

    return read_drop_in(c, text) && !sandbox_text_fits(text, c);
}

bool sandbox_would_change(const struct config *c)
{
    static char text[SANDBOX_TEXT_SIZE], wanted[SANDBOX_TEXT_SIZE];
    bool exists = read_drop_in(c, text);

    return sandbox_format_drop_in(c, wanted, sizeof wanted) ? !exists || strcmp(text, wanted) != 0 : exists;
}
