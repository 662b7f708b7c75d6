/* web: one port serves all leases of this host (R44). The verb sets up the service, or is that service. */
#include <errno.h>
#include <string.h>

#include "cli/service.h"
#include "cli/setup/plan.h"
#include "cli/terminal.h"
#include "cli/web/supervisor.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/parse.h"

#define SERVICE   "galera-lease-web.service"
#define UNIT_PATH "/etc/systemd/system/" SERVICE
#define TEXT_SIZE ((size_t)4 * PATH_MAX)

/* The supervisor reads the files of all leases, also a password that belongs to a command's user. */
#define UNIT_TEXT                                                                                            \
    PLAN_FILE_HEADER                                                                                         \
    "web. To remove it: galera-lease web --off\n"                                                            \
    "[Unit]\n"                                                                                               \
    "Description=The pages and metrics of all leases\n"                                                      \
    "Documentation=man:galera-lease(1)\n"                                                                    \
    "StartLimitIntervalSec=0\n"                                                                              \
    "\n[Service]\n"                                                                                          \
    "Type=notify\n"                                                                                          \
    "EnvironmentFile=" SERVICE_WEB_SETTINGS "\n"                                                             \
    "ExecStart=%s web --foreground --listen=${LISTEN} --tls-cert=${TLS_CERT} --tls-key=${TLS_KEY}\n"         \
    "Restart=always\n"                                                                                       \
    "RestartSec=2s\n"                                                                                        \
    "NoNewPrivileges=yes\n"                                                                                  \
    "ProtectSystem=strict\n"                                                                                 \
    "ProtectHome=read-only\n"                                                                                \
    "CapabilityBoundingSet=CAP_SETUID CAP_SETGID CAP_KILL CAP_DAC_OVERRIDE CAP_NET_BIND_SERVICE\n"           \
    "\n[Install]\n"                                                                                          \
    "WantedBy=multi-user.target\n"

static bool is_plain(const char *text)
{
    return !text[strspn(text, FORMAT_SHELL_SAFE "[] ")];
}

static int verify_usage(struct cli_options *o)
{
    o->tls_cert = o->tls_cert && o->tls_cert[0] ? o->tls_cert : NULL;
    o->tls_key = o->tls_key && o->tls_key[0] ? o->tls_key : NULL;
    if (o->off && (o->listen || o->foreground))
        return output_verb_fail(CLI_USAGE, "web", "--off or --listen: give one of them");
    if (!o->off && !o->listen && (o->foreground || o->tls_cert || !fsio_exists(SERVICE_WEB_SETTINGS)))
        return output_verb_fail(CLI_USAGE, "web", "give --listen ADDRESS:PORT, such as 0.0.0.0:8008");
    if (!o->tls_cert != !o->tls_key)
        return output_verb_fail(CLI_USAGE, "web", "give both --tls-cert and --tls-key");
    for (size_t i = 0; o->tls_cert && i < 2; i++) {
        const char *path = i == 0 ? o->tls_cert : o->tls_key;

        if (path[0] != '/' || !is_plain(path))
            return output_verb_fail(CLI_USAGE, "web", "%s: give a full path without special characters",
                                    path);
        if (access(path, R_OK) < 0)
            return output_verb_fail(CLI_USAGE, "web", "%s cannot be read: %m", path);
    }
    return CLI_OK;
}

static bool is_active(void)
{
    return subprocess_run(ARGV("systemctl", "is-active", "--quiet", SERVICE), NULL) == 0;
}

/* A port that the running service has is in use, of course. */
static int try_port(const struct cli_options *o, bool runs)
{
    _cleanup_(closep) int fd = -1;
    char old[TEXT_SIZE];
    const char *port = strrchr(o->listen, ':');

    if (runs && port && parse_socket_address(o->listen, &(struct sockaddr_storage){}, &(socklen_t){0}) == 0 &&
        fsio_read(SERVICE_WEB_SETTINGS, old, sizeof old, NULL) == 0 &&
        strstr(old, FORMAT(64, "%s\"\n", port)))
        return CLI_OK;
    return supervisor_open_port(o, &fd);
}

static int restart(void *)
{
    if (plan_systemctl_now(ARGV("restart", SERVICE)) == CLI_OK)
        return CLI_OK;
    return output_fail(CLI_FAILED,
                       "the service has not started, and keeps trying\nsee why: journalctl -u " SERVICE);
}

static int plan_start(struct plan *plan, const struct cli_options *o)
{
    char program[PATH_MAX];
    bool runs = is_active(), changes = false;
    int r = o->listen ? try_port(o, runs) : CLI_OK;

    if (r != CLI_OK)
        return r;
    if (!realpath("/proc/self/exe", program))
        return output_fail(CLI_FAILED, "the path of this program is unknown: %m");
    if (o->listen)
        changes = plan_write(plan, SERVICE_WEB_SETTINGS,
                             FORMAT(TEXT_SIZE,
                                    PLAN_FILE_HEADER "web, for " SERVICE
                                                     ".\nLISTEN=\"%s\"\nTLS_CERT=\"%s\"\nTLS_KEY=\"%s\"\n",
                                    o->listen, o->tls_cert ?: "", o->tls_key ?: ""));
    if (plan_write(plan, UNIT_PATH, FORMAT(TEXT_SIZE, UNIT_TEXT, SHELL_PATH(program)))) {
        plan_systemctl(plan, ARGV("daemon-reload"));
        changes = true;
    }
    if (!fsio_exists("/etc/systemd/system/multi-user.target.wants/" SERVICE))
        plan_systemctl(plan, ARGV("enable", SERVICE));
    if (changes || !runs)
        plan_call(plan, restart, NULL, "systemctl restart " SERVICE);
    return CLI_OK;
}

static void plan_end(struct plan *plan)
{
    if (fsio_exists(UNIT_PATH))
        plan_systemctl(plan, ARGV("disable", "--now", SERVICE));
    if (plan_remove(plan, UNIT_PATH))
        plan_systemctl(plan, ARGV("daemon-reload"));
    plan_remove(plan, SERVICE_WEB_SETTINGS);
}

static int set_up(struct session *s, json_t *lines)
{
    _cleanup_(plan_deinit) struct plan plan = {.lines = lines};
    const struct cli_options *o = s->options;
    int r = service_require_root(o);

    if (r == CLI_OK && o->off)
        plan_end(&plan);
    else if (r == CLI_OK)
        r = plan_start(&plan, o);
    r = r ?: plan_run(&plan, o->dry_run);
    if (r != CLI_OK || o->dry_run)
        return r;
    plan_begin_result();
    if (o->off)
        printf("This host no longer serves its leases on one port.\n");
    else
        printf("This host serves all its leases at %s: a page at /, the metrics at /metrics, and each lease "
               "below /NAME/. There is no login, so let only your own network reach that port.\n",
               o->listen ?: "the address in " SERVICE_WEB_SETTINGS);
    return CLI_OK;
}

int verb_web(struct session *s)
{
    const struct cli_options *given = s->options;
    struct cli_options o = *given;
    int r = verify_usage(&o);

    s->options = &o;
    if (r == CLI_OK && o.foreground)
        terminal_end();
    r = r ?: o.foreground ? supervisor_run(s) : plan_json_run_verb(s, set_up);
    s->options = given;
    return r;
}
