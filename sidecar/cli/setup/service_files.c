#include "cli/setup/service_files.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/inspect/proxies.h"
#include "cli/output.h"
#include "cli/sandbox.h"
#include "config/sandbox.h"
#include "controller/systemd/unit_info.h"
#include "controller/systemd/unit_name.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/unreadable.h"
#include "util/wordlist.h"

#define NEEDRESTART_DIR "/etc/needrestart"
#define EXEMPTION_PATH  NEEDRESTART_DIR "/conf.d/galera-lease-%s.conf"
#define PROXIES_PATH    "/etc/systemd/system/galera-lease@%s.service.d/proxies.conf"
#define PROXIES_HEADER  PLAN_FILE_HEADER "enable: a shutdown keeps the way to the database.\n[Unit]\nAfter="
#define TEMPLATE_FILE   "/galera-lease@.service"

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

/* Keeps needrestart from restarting the sidecar. Also if it is not installed: it may be installed later. */
static void plan_needrestart_exemption(struct plan *plan, const struct config *c)
{
    char path[PATH_MAX], text[4 * CONFIG_PATH_MAX], name[2 * CONFIG_PATH_MAX];

    snprintf(path, sizeof path, EXEMPTION_PATH, c->name);
    quote_perl(c->name, name, sizeof name);
    snprintf(text, sizeof text,
             PLAN_FILE_HEADER "enable: a restart of the sidecar would move the controller to another host.\n"
                              "$nrconf{override_rc}{qr(^galera-lease\\@%s\\.service$)} = 0;\n",
             name);
    plan_write(plan, path, text);
}

static bool template_is_installed(const struct config *c)
{
    static const char *const directories[] = {UNIT_DIRECTORIES};
    char template[PATH_MAX], instance[PATH_MAX];

    for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
        snprintf(template, sizeof template, "%s" TEMPLATE_FILE, directories[i]);
        snprintf(instance, sizeof instance, "%s/galera-lease@%s.service", directories[i], c->name);
        if (fsio_exists(template) || fsio_exists(instance))
            return true;
    }
    return false;
}

/* The link does not go into /etc. There, "systemctl disable" of one lease would remove it for all leases. */
static int link_template(void *context)
{
    int r = fsio_mkdir_p(UNIT_LOCAL_DIRECTORY, 0755);

    (void)context;
    unlink(UNIT_LOCAL_DIRECTORY TEMPLATE_FILE); /* a link into a prefix that is gone */
    if (r == 0 && symlink(GALERA_LEASE_UNITDIR TEMPLATE_FILE, UNIT_LOCAL_DIRECTORY TEMPLATE_FILE) < 0)
        r = -errno;
    if (r < 0)
        output_error(UNIT_LOCAL_DIRECTORY TEMPLATE_FILE " cannot be written: %s", strerror(-r));
    return r == 0 ? CLI_OK : CLI_FAILED;
}

/* Plans a link to galera-lease@.service if that is installed under a prefix that systemd does not search. */
static bool plan_template_link(struct plan *plan, const struct config *c, bool dry_run)
{
    if (template_is_installed(c) || unreadable_any()) /* plan_run() reports the latter */
        return false;
    if (fsio_exists(GALERA_LEASE_UNITDIR TEMPLATE_FILE)) {
        plan_call(plan, link_template, NULL, "link %s to %s", UNIT_LOCAL_DIRECTORY TEMPLATE_FILE,
                  GALERA_LEASE_UNITDIR TEMPLATE_FILE);
        return true;
    }
    output_error("%s is missing: install the package, or run ninja install",
                 GALERA_LEASE_UNITDIR TEMPLATE_FILE);
    plan->refused = plan->refused || !dry_run;
    return false;
}

static bool plan_proxies(struct plan *plan, const struct config *c)
{
    const char *path = FORMAT(PATH_MAX, PROXIES_PATH, c->name);
    struct proxies proxies;
    char old[sizeof proxies], units[sizeof proxies / 2] = "";
    bool has_old = fsio_read(path, old, sizeof old, NULL) == 0 && starts_with(old, PROXIES_HEADER);

    proxies_find(c, has_old ? old + strlen(PROXIES_HEADER) : "", &proxies);
    for (const struct proxy *p = proxies.list; p < proxies.list + proxies.count; p++)
        if (!p->obstacle[0])
            wordlist_add(units, sizeof units, p->unit);
        else
            output_error("warning: a shutdown may stop %s, the way to the database, before the lease is "
                         "released\nsee why: galera-lease check --lease %s",
                         p->unit, c->name);
    return units[0] ? plan_write(plan, path, FORMAT(sizeof old, PROXIES_HEADER "%s\n", units))
                    : plan_remove(plan, path);
}

bool service_plan_files(struct plan *plan, const struct config *c, bool dry_run)
{
    char path[PATH_MAX], text[SANDBOX_TEXT_SIZE];
    bool reload = plan_template_link(plan, c, dry_run);

    plan_needrestart_exemption(plan, c);
    reload = plan_proxies(plan, c) || reload;
    snprintf(path, sizeof path, SANDBOX_MOUNTS_PATH, c->name);
    if (sandbox_format_mounts(c, text, sizeof text) ? plan_write(plan, path, text) : plan_remove(plan, path))
        reload = true;
    snprintf(path, sizeof path, SANDBOX_DROP_IN_PATH, c->name);
    return (sandbox_format_drop_in(c, text, sizeof text) ? plan_write(plan, path, text)
                                                         : plan_remove(plan, path)) ||
           reload;
}

static int remove_empty_needrestart(void *context)
{
    (void)context;
    (void)rmdir(NEEDRESTART_DIR);
    return CLI_OK;
}

bool service_plan_remove_files(struct plan *plan, const struct config *c)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, EXEMPTION_PATH, c->name);
    if (plan_remove(plan, path))
        plan_call_quietly(plan, remove_empty_needrestart, NULL);
    snprintf(path, sizeof path, SANDBOX_MOUNTS_PATH, c->name);
    bool reload = plan_remove(plan, path);

    snprintf(path, sizeof path, PROXIES_PATH, c->name);
    reload = plan_remove(plan, path) || reload;
    snprintf(path, sizeof path, SANDBOX_DROP_IN_PATH, c->name);
    return plan_remove(plan, path) || reload;
}
