/* What works on this host now, but not in its next shutdown, or after the boot. */
#include <string.h>

#include "cli/check/check.h"
#include "util/advice.h"
#include "util/format.h"
#include "util/macro.h"

#define TOPIC "boot"

static bool is_volatile(const char *path)
{
    static const char *const directories[] = {"/run/", "/var/run/", "/tmp/", "/dev/shm/"};

    for (size_t i = 0; i < ARRAY_SIZE(directories); i++)
        if (starts_with(path, directories[i]))
            return !starts_with(path, "/run/credentials/"); /* systemd fills it at each start */
    return false;
}

/* Another service may write such a file at each boot, so it does not change the exit code. */
static void check_paths(const struct config *c, struct findings *f)
{
    const char *const paths[] = {
        c->password_file, c->tls_ca,        c->tls_cert, c->tls_key,   c->http_tls_cert, c->http_tls_key,
        c->health_ca,     c->sync_key_file, c->promote,  c->demote,    c->fence,         c->check,
        c->extra_hooks,   c->precheck,      c->notify,   c->state_dir, c->libexec_dir};

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
        if (is_volatile(paths[i]) && (i == 0 || strcmp(paths[i], paths[i - 1]) != 0))
            findings_add(f, FINDING_WARN_EXIT_0, TOPIC, paths[i],
                         "move it, unless something writes it at each boot",
                         "the configuration needs it, but a boot empties that directory");
}

/* R10.4 */
static void check_name(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;
    bool renamed = strcmp(h->running_member, facts->config->member) != 0;
    const char *next = renamed ? facts->config->member : h->boot_member;

    if (h->running_member[0] && next[0] && strcmp(next, h->running_member) != 0)
        findings_add(f, FINDING_WARN, TOPIC, h->running_member,
                     FORMAT(FINDING_TEXT_SIZE,
                            "to keep its name, add this to this host's configuration: member = \"%s\";",
                            h->running_member),
                     "%s is now %s: after %s this host comes back as another member",
                     renamed ? "the host name" : "the name in /etc/hostname", next,
                     renamed ? "a restart of the sidecar" : "a boot");
}

static void check_proxy(const struct proxy *p, struct findings *f)
{
    const char *remedy =
        !p->obstacle[0]
            ? FORMAT(FINDING_TEXT_SIZE, advise("this adds After=%s to the sidecar's unit: {enable}"), p->unit)
        : strcmp(p->obstacle, p->unit) == 0
            ? "it belongs to this lease: list the database nodes themselves in endpoints"
            : FORMAT(FINDING_TEXT_SIZE,
                     advise("it starts after %s, so the sidecar cannot wait for it. Remove that order, and "
                            "run: {enable}"),
                     p->obstacle);

    if (!p->ordered || p->obstacle[0])
        findings_add(
            f, FINDING_WARN, TOPIC, p->unit, remedy,
            "the sidecar reaches the database through it, but a shutdown may stop it first. A leader then "
            "cannot release the lease, or store its last changes of synced files");
}

void check_boot(const struct check_facts *facts, struct findings *f)
{
    const struct host_facts *h = &facts->host;
    const char *service = FORMAT(UNIT_NAME_SIZE, "galera-lease@%s", facts->config->name);

    for (const struct trackable *t = h->tracked; t < h->tracked + h->tracked_count; t++)
        if (t->boot.reason[0])
            findings_add(f, FINDING_WARN, TOPIC, NULL, t->boot.remedy, "%s", t->boot.reason);
    for (const struct unit_facts *u = h->units; u < h->units + h->unit_count; u++)
        if (u->is_volatile)
            findings_add(f, FINDING_WARN, TOPIC, u->name, "put its file into /etc/systemd/system",
                         "the controller's unit exists only until the next boot");
    check_name(facts, f);
    for (size_t i = 0; i < h->proxies.count; i++)
        check_proxy(&h->proxies.list[i], f);
    if (!h->service_state[0])
        return;
    if (strcmp(h->service_state, "enabled") == 0)
        findings_add(f, FINDING_OK, TOPIC, service, NULL, "the sidecar starts at boot");
    else
        findings_add(f, FINDING_WARN, TOPIC, service,
                     FORMAT(FINDING_TEXT_SIZE, "%ssystemctl enable %s",
                            starts_with(h->service_state, "masked") ? "unmask it, and then: " : "", service),
                     "it is %s: after a boot this host cannot take over", h->service_state);
    check_paths(facts->config, f);
}
