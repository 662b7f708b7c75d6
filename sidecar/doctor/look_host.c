/* This host: what the sidecar wrote, the files it needs, the controller's unit, the check hook. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "doctor/look.h"
#include "doctor/status_file.h"
#include "hook/hook.h"
#include "util/fsio.h"
#include "util/parse.h"
#include "util/program.h"

#define UNIT_LIMIT_MS 3000

static void copy_text(const json_t *s, const char *key, char *buf, size_t size)
{
    snprintf(buf, size, "%s", status_file_text(s, key));
    parse_sanitise(buf);
}

static void look_status(struct doctor_facts *facts)
{
    struct doctor_host *h = &facts->host;
    json_t *s = status_file_read(facts->config, &h->age_s, &h->answers);

    h->sidecar = s != NULL;
    h->no_room = status_file_no_room(facts->config->run_dir);
    h->pid = json_integer_value(json_object_get(s, "pid"));
    h->guardian_up = json_is_true(json_object_get(s, "guardian"));
    h->regression = json_is_true(json_object_get(s, "regression"));
    copy_text(s, "role", h->role, sizeof h->role);
    copy_text(s, "why_not_leader", h->why, sizeof h->why);
    copy_text(s, "action", h->action, sizeof h->action);
    copy_text(json_object_get(s, "watchdog"), "fault", h->watchdog, sizeof h->watchdog);
    const json_t *health = json_object_get(s, "health_url");

    if (strcmp(status_file_text(health, "state"), "unhealthy") == 0)
        copy_text(health, "why", h->unhealthy, sizeof h->unhealthy);
    h->starting = json_is_true(json_object_get(s, "starting"));
    json_decref(s);
}

/* The process hook writes down where its controller prints. */
static void find_log(const char *run_dir, char *buf, size_t size)
{
    char path[CONFIG_PATH_MAX + 16];
    size_t length;

    snprintf(path, sizeof path, "%s/process.log", run_dir);
    if (fsio_read(path, buf, size, &length) == 0 && buf[0] == '/')
        buf[strcspn(buf, "\n")] = '\0';
    else
        snprintf(buf, size, "%s/controller.log", run_dir);
}

/* What the controller of the process hook printed last. */
static void look_log(struct doctor_facts *facts)
{
    char text[4096];

    find_log(facts->config->run_dir, facts->host.log, sizeof facts->host.log);
    int fd = open(facts->host.log, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);

    if (fd < 0)
        return;
    off_t size = lseek(fd, 0, SEEK_END), last = (off_t)sizeof text - 1;
    ssize_t n = pread(fd, text, sizeof text - 1, size > last ? size - last : 0);

    close(fd);
    while (n > 0 && (text[n - 1] == '\n' || text[n - 1] == '\r'))
        n--;
    text[n > 0 ? n : 0] = '\0';
    const char *line = strrchr(text, '\n');

    snprintf(facts->host.printed, sizeof facts->host.printed, "%s", line ? line + 1 : text);
    parse_sanitise(facts->host.printed);
}

static void executable_path(const struct doctor_facts *facts, const char *name, char *buf, size_t size)
{
    snprintf(buf, size, "%s/%s", facts->host.libexec_dir, name);
}

static void look_files(struct doctor_facts *facts)
{
    struct doctor_host *h = &facts->host;
    char path[CONFIG_PATH_MAX + 32];

    snprintf(h->libexec_dir, sizeof h->libexec_dir, "%s", config_libexec_dir(facts->config));
    executable_path(facts, "galera-lease-guardian", path, sizeof path);
    h->guardian_file = access(path, X_OK) == 0;
    executable_path(facts, "galera-lease-launch", path, sizeof path);
    h->launcher_file = access(path, X_OK) == 0;
}

/* The sidecar writes to state_dir before each start of the controller. It creates a missing folder itself. */
static void look_state_dir(struct doctor_facts *facts)
{
    struct statvfs v;

    facts->host.state_full = status_file_no_room(facts->config->state_dir);
    facts->host.state_read_only = statvfs(facts->config->state_dir, &v) == 0 && (v.f_flag & ST_RDONLY) != 0;
}

/* ---- systemctl ---- */

/* Reads the output; false: it did not end within the time limit. */
static bool read_within(int fd, char *buf, size_t size)
{
    struct pollfd p = {.fd = fd, .events = POLLIN};
    size_t length = 0;
    ssize_t n = 1;

    while (length + 1 < size && n > 0) {
        if (poll(&p, 1, UNIT_LIMIT_MS) <= 0)
            return false;
        n = read(fd, buf + length, size - 1 - length);
        length += n > 0 ? (size_t)n : 0;
        buf[length] = '\0';
    }
    return true;
}

/* Runs systemctl in the C locale, because its error messages are parsed. */
static bool run_systemctl(const char *verb, const char *option, const char *unit, char *buf, size_t size)
{
    char *const argv[] = {(char *)"systemctl", (char *)verb, (char *)option,
                          (char *)"--",        (char *)unit, NULL};
    char *const environment[] = {(char *)"PATH=/usr/sbin:/usr/bin:/sbin:/bin", (char *)"LC_ALL=C", NULL};
    posix_spawn_file_actions_t actions;
    int fds[2];
    pid_t pid;

    buf[0] = '\0';
    if (pipe2(fds, O_CLOEXEC) < 0)
        return false;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, fds[1], STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, fds[1], STDERR_FILENO);
    bool ok = posix_spawnp(&pid, "systemctl", &actions, NULL, argv, environment) == 0;

    posix_spawn_file_actions_destroy(&actions);
    close(fds[1]);
    if (ok) {
        ok = read_within(fds[0], buf, size);
        if (!ok)
            kill(pid, SIGKILL);
        while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
            ;
    }
    close(fds[0]);
    return ok;
}

/*
 * A single word is a state. The only other useful answer is "there is no such unit". The state is on the last
 * line: for a unit made from an init script, systemctl first prints that it asks another program.
 */
static void ask_unit(const char *verb, const char *unit, char *state, size_t size)
{
    char said[512];

    if (!run_systemctl(verb, "--no-pager", unit, said, sizeof said))
        return;
    for (size_t end = strlen(said); end > 0 && said[end - 1] == '\n'; end--)
        said[end - 1] = '\0';
    const char *line = strrchr(said, '\n'), *word = line ? line + 1 : said;

    if (strstr(word, "No such file"))
        word = "not-found";
    if (word[0] && word[strspn(word, "abcdefghijklmnopqrstuvwxyz-")] == '\0')
        snprintf(state, size, "%s", word);
}

static void look_drop_in(const char *unit, struct doctor_host *h)
{
    char said[4096];

    if (!run_systemctl("show", "--property=DropInPaths,NeedDaemonReload", unit, said, sizeof said))
        return;
    h->unit_gated = strstr(said, "/zz-galera-lease.conf") != NULL;
    h->unit_reload = strstr(said, "NeedDaemonReload=yes") != NULL;
}

static void look_unit(struct doctor_facts *facts)
{
    const char *unit = facts->config->controller_unit;
    struct doctor_host *h = &facts->host;

    if (unit[0] == '\0')
        return;
    ask_unit("is-enabled", unit, h->unit_state, sizeof h->unit_state);
    ask_unit("is-active", unit, h->unit_active, sizeof h->unit_active);
    look_drop_in(unit, h);
}

void look_host(struct doctor_facts *facts)
{
    look_status(facts);
    facts->host.old_build = facts->host.answers && program_replaced(facts->host.pid);
    look_log(facts);
    look_files(facts);
    look_state_dir(facts);
    look_unit(facts);
}

/* ---- the check hook ---- */

static void keep_first_line(void *userdata, const char *line)
{
    char *text = userdata;

    if (text[0] == '\0')
        snprintf(text, DOCTOR_TEXT_MAX, "%s", line);
}

void look_check_hook(struct doctor_facts *facts)
{
    static const uint8_t nobody[LEASE_NONCE_SIZE];
    const struct config *c = facts->config;
    struct doctor_host *h = &facts->host;
    char launcher[CONFIG_PATH_MAX + 32], line[DOCTOR_TEXT_MAX] = "";
    struct hook_facts said = {.lease = c->name,
                              .member = c->member,
                              .role = h->role,
                              .reason = "doctor",
                              .previous = "",
                              .run_dir = c->run_dir,
                              .state_dir = c->state_dir,
                              .libexec_dir = config_libexec_dir(c),
                              .promote_cgroup = "",
                              .unit = c->controller_unit,
                              .nonce = nobody};
    struct hook_spec spec = {.kind = HOOK_CHECK,
                             .path = c->check,
                             .launcher = launcher,
                             .page_fd = -1,
                             .budget_ns = c->timing.check_budget_ns};
    uint64_t begun = hook_now_ns();

    executable_path(facts, "galera-lease-launch", launcher, sizeof launcher);
    enum hook_outcome outcome = hook_run_blocking(&spec, &said, keep_first_line, line);

    h->check_took_ns = hook_now_ns() - begun;
    h->check = outcome == HOOK_OK        ? DOCTOR_CHECK_RUNS
               : outcome == HOOK_STOPPED ? DOCTOR_CHECK_STOPPED
                                         : DOCTOR_CHECK_UNHEALTHY;
    if (outcome == HOOK_TIMED_OUT)
        snprintf(h->check_text, sizeof h->check_text, "no answer within check_budget");
    else if (outcome == HOOK_NOT_RUN)
        snprintf(h->check_text, sizeof h->check_text, "it cannot be run");
    else if (h->check == DOCTOR_CHECK_UNHEALTHY)
        snprintf(h->check_text, sizeof h->check_text, "%s", line[0] ? line : "it failed without output");
}
