/* This host: what the sidecar wrote, the files it needs, the check hook. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "config/running.h"
#include "doctor/collect.h"
#include "doctor/status_file.h"
#include "hook/hook.h"
#include "util/clocks.h"
#include "util/executable.h"
#include "util/fsio.h"
#include "util/strbuf.h"
#include "util/utf8.h"

static void copy_status_text(const json_t *s, const char *key, char *buf, size_t size)
{
    snprintf(buf, size, "%s", status_file_text(s, key));
    utf8_sanitise(buf);
}

/* Without the digests, only a reload shows what has changed. */
static void find_changed_options(const json_t *s, const struct config *c, struct config_changes *ret)
{
    const json_t *names = json_object_get(json_object_get(s, "reload"), "waits_for_restart");

    if (!s || config_running_compare(c, ret))
        return;
    for (size_t i = 0; i < json_array_size(names); i++)
        if (json_is_string(json_array_get(names, i)))
            strbuf_append_item(ret->need_restart, sizeof ret->need_restart,
                               json_string_value(json_array_get(names, i)));
}

static void read_status(struct doctor_facts *facts)
{
    struct doctor_host *h = &facts->host;
    json_t *s = status_file_read(facts->config, &h->status_age_s, &h->status_fresh);

    h->sidecar_running = s != NULL;
    h->status_unknown = !s && status_file_is_unreadable(facts->config);
    h->run_dir_full = status_file_disk_full(facts->config->run_dir);
    h->pid = json_integer_value(json_object_get(s, "pid"));
    h->guardian_up = json_is_true(json_object_get(s, "guardian"));
    h->regression = json_is_true(json_object_get(s, "regression"));
    h->units_changed = json_object_get(s, "units") &&
                       strcmp(status_file_text(s, "units"), facts->config->controller_unit) != 0;
    copy_status_text(s, "role", h->role, sizeof h->role);
    copy_status_text(s, "why_not_leader", h->reason, sizeof h->reason);
    copy_status_text(s, "action", h->action, sizeof h->action);
    copy_status_text(json_object_get(s, "watchdog"), "fault", h->watchdog.fault, sizeof h->watchdog.fault);
    copy_status_text(json_object_get(s, "watchdog"), "advice", h->watchdog.advice, sizeof h->watchdog.advice);
    const json_t *health = json_object_get(s, "health_url");

    if (strcmp(status_file_text(health, "state"), "unhealthy") == 0)
        copy_status_text(health, "why", h->health_error, sizeof h->health_error);
    h->controller_starting = json_is_true(json_object_get(s, "starting"));
    find_changed_options(s, facts->config, &h->changes);
    json_decref(s);
}

/* The process hook records the path of its controller's log. */
static void find_controller_log(const char *run_dir, char *buf, size_t size)
{
    char path[CONFIG_PATH_MAX + 16];
    size_t length;

    snprintf(path, sizeof path, "%s/process.log", run_dir);
    if (fsio_read(path, buf, size, &length) == 0 && buf[0] == '/')
        buf[strcspn(buf, "\n")] = '\0';
    else
        snprintf(buf, size, "%s/controller.log", run_dir);
}

/* Reads the last line of the controller's log (process hook only). */
static void read_last_output(struct doctor_facts *facts)
{
    char text[4096];

    find_controller_log(facts->config->run_dir, facts->host.log_path, sizeof facts->host.log_path);
    int fd = open(facts->host.log_path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);

    if (fd < 0)
        return;
    off_t size = lseek(fd, 0, SEEK_END), tail_size = (off_t)sizeof text - 1;
    ssize_t n = pread(fd, text, sizeof text - 1, size > tail_size ? size - tail_size : 0);

    close(fd);
    while (n > 0 && (text[n - 1] == '\n' || text[n - 1] == '\r'))
        n--;
    text[n > 0 ? n : 0] = '\0';
    const char *line = strrchr(text, '\n');

    snprintf(facts->host.last_output, sizeof facts->host.last_output, "%s", line ? line + 1 : text);
    utf8_sanitise(facts->host.last_output);
}

static void format_libexec_path(const struct doctor_facts *facts, const char *name, char *buf, size_t size)
{
    snprintf(buf, size, "%s/%s", facts->host.libexec_dir, name);
}

static void probe_executables(struct doctor_facts *facts)
{
    struct doctor_host *h = &facts->host;
    char path[CONFIG_PATH_MAX + 32];

    snprintf(h->libexec_dir, sizeof h->libexec_dir, "%s", config_libexec_dir(facts->config));
    format_libexec_path(facts, "galera-lease-guardian", path, sizeof path);
    h->guardian_executable = fsio_exists(path) && access(path, X_OK) == 0;
    format_libexec_path(facts, "galera-lease-launch", path, sizeof path);
    h->launcher_executable = fsio_exists(path) && access(path, X_OK) == 0;
}

/* The sidecar writes to state_dir before each start of the controller, and creates it if it is missing. */
static void probe_state_dir(struct doctor_facts *facts)
{
    struct statvfs v;

    facts->host.state_dir_full = status_file_disk_full(facts->config->state_dir);
    facts->host.state_dir_read_only =
        statvfs(facts->config->state_dir, &v) == 0 && (v.f_flag & ST_RDONLY) != 0;
}

void doctor_collect_host(struct doctor_facts *facts)
{
    read_status(facts);
    facts->host.old_build = facts->host.status_fresh && executable_replaced(facts->host.pid);
    read_last_output(facts);
    probe_executables(facts);
    probe_state_dir(facts);
    doctor_collect_units(facts);
    config_watchdog_probe(facts->config, &facts->host.next_watchdog);
}

/* ---- the check hook ---- */

static void keep_first_line(void *userdata, const char *line)
{
    char *text = userdata;

    if (text[0] == '\0')
        snprintf(text, DOCTOR_TEXT_MAX, "%s", line);
}

void doctor_collect_check_hook(struct doctor_facts *facts)
{
    const struct config *c = facts->config;
    struct doctor_host *h = &facts->host;
    char launcher[CONFIG_PATH_MAX + 32], line[DOCTOR_TEXT_MAX] = "";
    struct hook_facts hook_facts = config_hook_facts(c);
    struct hook_spec spec = {.kind = HOOK_CHECK,
                             .path = c->check,
                             .launcher = launcher,
                             .page_fd = -1,
                             .budget_ns = c->timing.check_budget_ns};
    uint64_t start_ns = clocks_boot_ns();

    hook_facts.role = h->role;
    hook_facts.reason = "doctor";
    format_libexec_path(facts, "galera-lease-launch", launcher, sizeof launcher);
    enum hook_outcome outcome = hook_run_blocking(&spec, &hook_facts, keep_first_line, line);

    h->check_elapsed_ns = clocks_boot_ns() - start_ns;
    h->check = outcome == HOOK_OK        ? DOCTOR_HOOK_RUNNING
               : outcome == HOOK_STOPPED ? DOCTOR_HOOK_STOPPED
                                         : DOCTOR_HOOK_UNHEALTHY;
    if (outcome == HOOK_TIMED_OUT)
        snprintf(h->check_error, sizeof h->check_error, "no answer within check_budget");
    else if (outcome == HOOK_NOT_RUN)
        snprintf(h->check_error, sizeof h->check_error, "it cannot be run");
    else if (h->check == DOCTOR_HOOK_UNHEALTHY)
        snprintf(h->check_error, sizeof h->check_error, "%s", line[0] ? line : "it failed without output");
}
