#include "cli/sandbox.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "config/sandbox.h"
#include "util/fsio.h"

#define PROTECT_SYSTEM "ProtectSystem=full\n"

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
    "NoNewPrivileges=yes\n"
    "ReadOnlyPaths=-/proc/sys -/proc/sysrq-trigger\n"
    "ProtectKernelModules=yes\n"
    "ProtectKernelLogs=yes\n"
    "RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK\n"
    "RestrictNamespaces=yes\n"
    "RestrictRealtime=yes\n"
    "RestrictSUIDSGID=yes\n"
    "LockPersonality=yes\n"
    "MemoryDenyWriteExecute=yes\n"
    "SystemCallArchitectures=native\n"
    "SystemCallFilter=@system-service\n"
    "# A library then falls back to an older system call.\n"
    "SystemCallErrorNumber=ENOSYS\n";

bool sandbox_format_drop_in(const struct config *c, char *buf, size_t size)
{
    if (sandbox_any_custom_option(c))
        return false;
    int length = snprintf(buf, size, "%s%s", settings, sandbox_needs_system_write(c) ? "" : PROTECT_SYSTEM);

    return length > 0 && (size_t)length < size;
}

bool sandbox_is_outdated(const struct config *c)
{
    char path[PATH_MAX], text[SANDBOX_TEXT_SIZE];

    snprintf(path, sizeof path, SANDBOX_DROP_IN_PATH, c->name);
    if (fsio_read(path, text, sizeof text, NULL) < 0 || !strstr(text, SANDBOX_VARIABLE))
        return false;
    return sandbox_any_custom_option(c) || (sandbox_needs_system_write(c) && strstr(text, PROTECT_SYSTEM));
}
