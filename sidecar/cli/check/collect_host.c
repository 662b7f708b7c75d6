/* This host: what the sidecar wrote, the files it needs, the check hook. */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "cli/check/collect.h"
#include "cli/inspect/local_status.h"
#include "config/running.h"
#include "controller/command.h"
#include "util/executable.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/macro.h"
#include "util/parse.h"
#include "util/utf8.h"
#include "util/write_probe.h"

#define LAST_OUTPUT_MAX 255

static void read_status(struct check_facts *facts)
{
    const struct config *c = facts->config;
    struct host_facts *h = &facts->host;

    h->status = local_status_trusted(c);
    h->run_dir_full = status_file_disk_full(c->run_dir);
    if (c->origins[option_find("member") - option_rows].line == 0)
        strcpy(h->running_member, h->status.member);
    if (!h->status.fresh)
        return;
    h->units_changed = strcmp(h->status.units, c->controller_unit) != 0;
    if (!config_running_compare(c, &h->changes)) /* fall back on the result of the last reload */
        utf8_copy(h->changes.need_restart, sizeof h->changes.need_restart, h->status.waits_for_restart);
}

/*
 * R13.5: searches for rogue copies of the controller, because the sidecar reports one only after some
 * seconds. Only on a leader or a follower: in other roles, a stop or an adoption is under way.
 */
static void search_copies(struct check_facts *facts)
{
    const struct config *c = facts->config;
    bool leads = strcmp(facts->host.status.role, "leader") == 0;
    struct copy_search search = {c->run_dir, c->scripts.pid_file, c->scripts.run_as, c->state_dir,
                                 .may_be_untracked = leads && config_has_own_fence(c)};

    if (!config_driver(c)->finds_copies || !(leads || strcmp(facts->host.status.role, "follower") == 0))
        return;
    int r = copies_search(&search, 0);

    if (r < 0)
        unreadable_note("/proc", -r);
    facts->host.copies = search.found;
    copies_deinit(&search);
}

/* Reads the last line of the controller's log (process hook only). */
static void read_last_output(struct check_facts *facts)
{
    char text[4096];

    command_read_log_path(facts->config->run_dir, facts->host.log_path, sizeof facts->host.log_path);
    ssize_t n = fsio_read_end(facts->host.log_path, text, sizeof text);

    while (n > 0 && (text[n - 1] == '\n' || text[n - 1] == '\r'))
        n--;
    text[n > 0 ? n : 0] = '\0';
    const char *line = strrchr(text, '\n');

    if (text[0])
        facts->host.last_output = heap_format("%.*s", LAST_OUTPUT_MAX, line ? line + 1 : text);
}

static void format_libexec_path(const struct check_facts *facts, const char *name, char *buf, size_t size)
{
    snprintf(buf, size, "%s/%s", config_libexec_dir(facts->config), name);
}

static void probe_executables(struct check_facts *facts)
{
    struct host_facts *h = &facts->host;
    char path[CONFIG_PATH_MAX + 32];

    snprintf(h->libexec_dir, sizeof h->libexec_dir, "%s", config_libexec_dir(facts->config));
    format_libexec_path(facts, "galera-lease-guardian", path, sizeof path);
    h->guardian_executable = fsio_exists(path) && access(path, X_OK) == 0;
    format_libexec_path(facts, "galera-lease-launch", path, sizeof path);
    h->launcher_executable = fsio_exists(path) && access(path, X_OK) == 0;
}

/*
 * The sidecar writes to state_dir before each start of the controller, and creates it if it is missing. This
 * is the sidecar's own test. A user who may not write there sees only whether nothing at all is free.
 */
static void probe_state_dir(struct check_facts *facts)
{
    const char *directory = facts->config->state_dir;
    struct statvfs v;

    if (statvfs(directory, &v) < 0) {
        unreadable_note(directory, errno);
        return;
    }
    facts->host.state_dir_read_only = (v.f_flag & ST_RDONLY) != 0;
    int error = access(directory, W_OK) < 0 ? errno : 0;

    if (error != 0 && error != EACCES && error != EROFS && error != EPERM)
        unreadable_note(directory, error);
    else if (error != 0)
        facts->host.state_dir_full = (v.f_blocks > 0 && v.f_bfree == 0) || (v.f_files > 0 && v.f_ffree == 0);
    else if (!write_probe_is_needless(directory))
        facts->host.state_dir_full = write_probe_means_full(write_probe(directory, "probe-of-check"));
}

/*
 * Reads the host name for the next boot from /etc/hostname. If that has no name, or localhost, the name stays
 * unknown: the network may then set it.
 */
static void read_boot_name(struct host_facts *h)
{
    char text[4096], *rest = text;

    if (!h->running_member[0] || !h->service_state[0] ||
        fsio_read("/etc/hostname", text, sizeof text, NULL) < 0)
        return;
    for (char *line; !h->boot_member[0] && (line = strsep(&rest, "\n"));) {
        line += strspn(line, " \t");
        line[strcspn(line, " \t\r")] = '\0';
        if (parse_name_valid(line) && !starts_with(line, "localhost"))
            utf8_copy(h->boot_member, sizeof h->boot_member, line);
    }
}

void collect_host(struct check_facts *facts)
{
    read_status(facts);
    search_copies(facts);
    facts->host.old_build = facts->host.status.fresh && executable_replaced(facts->host.status.pid);
    read_last_output(facts);
    probe_executables(facts);
    probe_state_dir(facts);
    collect_units(facts);
    collect_other_units(facts);
    read_boot_name(&facts->host);
    config_watchdog_probe(facts->config, &facts->host.next_watchdog);
}

void collect_check_hook(struct check_facts *facts)
{
    facts->host.check_hook = hook_probe_run(facts->config, facts->host.status.role);
    facts->host.check_hook_ran = true;
}

/* ---------------------------------------------------------------- certificates */

/* When the certificates in the configured files expire. */

static int64_t expiry_s(const X509 *certificate)
{
    struct tm tm;

    return ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &tm) == 1 ? timegm(&tm) : INT64_MAX;
}

static const X509 *certificate_at(const STACK_OF(X509_INFO) * all, int i)
{
    return sk_X509_INFO_value(all, i)->x509; /* NULL: a key or a revocation list */
}

/*
 * A bundle may keep a CA that is no longer needed: it has expired and others have not, or it was renewed. If
 * a server still needs it, the connection fails and says so.
 */
static bool is_superseded(const STACK_OF(X509_INFO) * all, const X509 *ca, int64_t now)
{
    for (int i = 0; i < sk_X509_INFO_num(all); i++) {
        const X509 *other = certificate_at(all, i);

        if (other && expiry_s(other) > expiry_s(ca) &&
            (expiry_s(ca) <= now || X509_subject_name_cmp(other, ca) == 0))
            return true;
    }
    return false;
}

/* Finds the certificate that expires first. config_load() reports a file that cannot be read. */
static void add_earliest_expiry(struct check_facts *facts, enum certificate_use use, const char *path)
{
    BIO *file = path[0] ? BIO_new_file(path, "rb") : NULL;

    if (path[0] && !file)
        unreadable_note(path, errno);
    STACK_OF(X509_INFO) *all = file ? PEM_X509_INFO_read_bio(file, NULL, NULL, (void *)"") : NULL;
    struct certificate_facts earliest = {.use = use, .path = path, .expires_s = INT64_MAX};
    bool bundle = use == CERTIFICATE_DATABASE_CA || use == CERTIFICATE_WEB_CA;

    for (int i = 0; i < sk_X509_INFO_num(all); i++) {
        const X509 *cert = certificate_at(all, i);

        if (!cert || expiry_s(cert) >= earliest.expires_s ||
            (bundle && is_superseded(all, cert, facts->now_s)))
            continue;
        earliest.expires_s = expiry_s(cert);
        X509_NAME_oneline(X509_get_subject_name(cert), earliest.subject, sizeof earliest.subject);
    }
    if (earliest.expires_s != INT64_MAX)
        *HEAP_ADD(facts->certificates, facts->certificate_count) = earliest;
    sk_X509_INFO_pop_free(all, X509_INFO_free);
    BIO_free(file);
    ERR_clear_error();
}

void collect_certificates(struct check_facts *facts)
{
    const struct config *c = facts->config;
    struct endpoint_tls tls;

    facts->now_s = time(NULL);
    config_get_tls(c, &tls);
    if (tls.ca[0]) {
        add_earliest_expiry(facts, CERTIFICATE_DATABASE_CA, c->tls_ca);
        add_earliest_expiry(facts, CERTIFICATE_CLIENT, c->tls_cert);
    }
    add_earliest_expiry(facts, CERTIFICATE_HTTP, c->http_tls_cert);
    add_earliest_expiry(facts, CERTIFICATE_WEB_CA, c->health_ca);
    for (size_t i = 0; i < c->webhooks.count; i++)
        add_earliest_expiry(facts, CERTIFICATE_WEB_CA, c->webhooks.list[i].ca_file);
}
