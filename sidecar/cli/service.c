#include "cli/service.h"

#include <libgen.h>
#include <errno.h>
#include <limits.h>
#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cli/inspect/local_status.h"
#include "cli/sandbox.h"
#include "controller/systemd/unit_info.h"
#include "controller/systemd/unit_name.h"
#include "util/format.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/unreadable.h"
#include "util/wait.h"
#include "util/wordlist.h"

#define SYSTEMD_TIMEOUT_NS (30 * LEASE_NS_PER_S)
#define START_TIMEOUT_NS   (5 * LEASE_NS_PER_S)
#define POLL_NS            (100 * NS_PER_MS)
#define CGROUP_MAX         4096

int service_require_root(const struct cli_options *o)
{
    if (geteuid() != 0 && !o->dry_run && !o->reload)
        return output_fail(CLI_FAILED, "only root may do that; --dry-run says what would be done");
    return CLI_OK;
}

int service_load_config(struct session *s, bool verify)
{
    const struct cli_options *o = s->options;
    char path[CONFIG_PATH_MAX];
    int r = session_load(s, verify);

    if (r != CLI_OK)
        return r;
    snprintf(path, sizeof path, SERVICE_CONFIG_DIR "%s.conf", s->config->name);
    if (strcmp(path, o->config_path) != 0)
        return output_fail(CLI_USAGE,
                           "the sidecar of lease %s reads %s, not %s: move the configuration there",
                           s->config->name, path, o->config_path);
    return service_require_root(o);
}

struct service service_read(const struct config *c)
{
    _cleanup_(manager_close) struct manager m = {.deadline_ns = clocks_boot_ns() + SYSTEMD_TIMEOUT_NS};
    _cleanup_(unit_info_deinit) struct unit_info unit = {};
    struct service s = {};

    snprintf(s.name, sizeof s.name, "galera-lease@%s.service", c->name);
    int r = unit_info_read(&m, s.name, &unit);

    if (r < 0 && r != -EHOSTDOWN) /* without systemd, no service runs */
        unreadable_note(s.name, -r);
    if (r < 0)
        return s;
    s.enabled = strcmp(unit.unit_file_state, "enabled") == 0;
    s.running = !unit_info_inactive(&unit) || unit.job != 0;
    s.need_daemon_reload = unit.need_daemon_reload;
    return s;
}

struct service service_of_user_reload(const struct config *c)
{
    struct service s = {.running = true, .unprivileged = true};

    snprintf(s.name, sizeof s.name, "galera-lease@%s.service", c->name);
    return s;
}

/* Such a sidecar was started from a shell, or by a hand-written unit. Its cgroup shows that. */
int service_refuse_other_sidecar(const struct config *c, const struct service *service)
{
    char path[64], cgroup[CGROUP_MAX] = "";
    long long pid = local_status_fresh(c).pid;

    if (pid == 0)
        return CLI_OK;
    snprintf(path, sizeof path, "/proc/%lld/cgroup", pid);
    int r = fsio_read(path, cgroup, sizeof cgroup, NULL);

    unreadable_note(path, -r);
    if (r < 0 || strstr(cgroup, service->name))
        return CLI_OK;
    return output_fail(
        CLI_FAILED,
        "the sidecar of this lease runs already, as process %lld, but not as %s. Nothing was changed. Stop "
        "and disable what runs it (systemctl status %lld names its unit), then try again",
        pid, service->name, pid);
}

const char *service_read_role(const struct config *c, char ret[ROWS_WORD_MAX + 1])
{
    const struct local_status status = local_status_fresh(c);

    snprintf(ret, ROWS_WORD_MAX + 1, "%s", status.role);
    return ret;
}

/* systemd reports the sidecar as started before it has checked its configuration, name and database. */
int service_await_start(const struct config *c)
{
    uint64_t boot_until = clocks_boot_ns() + START_TIMEOUT_NS;
    uint64_t name_until = boot_until + lease_timing_peer_timeout_ns(&c->timing);
    struct wait wait = wait_until(boot_until, POLL_NS);

    do {
        const struct local_status status = local_status_running(c);
        bool booting = !status.exists || strcmp(status.role, "boot") == 0;

        if (!booting && !status.name_pending)
            break;
        wait.until_ns = status.name_pending ? name_until : boot_until;
    } while (wait_again(&wait));
    char role[ROWS_WORD_MAX + 1];
    struct service s = service_read(c);

    if (s.running && service_read_role(c, role)[0])
        return CLI_OK;
    if (session_require_readable_files("it is unknown whether the sidecar has started") != CLI_OK)
        return CLI_FAILED;
    return output_fail(
        CLI_FAILED, "the sidecar %s, so this host does not compete for the lease: journalctl -u %s says why",
        s.running ? "does not get through its start" : "has exited", s.name);
}

bool service_lacks_network_rights(const struct config *c)
{
    long long pid = c->floating_ip.count > 0 ? local_status_fresh(c).pid : 0;
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, (int)pid};
    struct __user_cap_data_struct rights[_LINUX_CAPABILITY_U32S_3] = {};

    return pid != 0 && syscall(SYS_capget, &header, rights) == 0 &&
           !(rights[0].effective & CAP_TO_MASK(CAP_NET_ADMIN)) && interfaces_may_change();
}

int service_write_file(const char *path, const char *text, unsigned mode)
{
    char copy[PATH_MAX];

    snprintf(copy, sizeof copy, "%s", path);
    int r = fsio_mkdir_p(dirname(copy), 0755);

    if (r == 0)
        r = fsio_replace(path, text, strlen(text), mode, true);
    if (r < 0)
        output_error("%s cannot be written: %s", path, strerror(-r));
    return r < 0 ? CLI_FAILED : CLI_OK;
}

bool service_has_left(const struct config *c)
{
    if (c->command_user[0])
        return fsio_exists(FORMAT(PATH_MAX, SERVICE_LEFT_MARK, c->name));
    const struct service service = service_read(c);

    /* Each sidecar leaves that file. One that has only followed may have saved no state. */
    return !service.enabled && !service.running && fsio_exists(FSIO_PATH(c->state_dir, "lock"));
}
