/* The controller's units, from systemd. Where it does not run, systemctl can still read the unit files. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>

#include "doctor/collect.h"
#include "systemd/dependencies.h"
#include "systemd/drop_in.h"
#include "systemd/inspect.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/wordlist.h"

#define UNIT_LIMIT_MS 3000

/* Reads the output; false: it did not end within the time limit. */
static bool read_with_timeout(int fd, char *buf, size_t size)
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
static bool run_systemctl(const char *unit, char *buf, size_t size)
{
    char *const argv[] = {(char *)"systemctl", (char *)"is-enabled", (char *)"--no-pager",
                          (char *)"--",        (char *)unit,         NULL};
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
        ok = read_with_timeout(fds[0], buf, size);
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
static void read_file_state(const char *unit, char *state, size_t size)
{
    char output[512];

    if (!run_systemctl(unit, output, sizeof output))
        return;
    for (size_t end = strlen(output); end > 0 && output[end - 1] == '\n'; end--)
        output[end - 1] = '\0';
    const char *line = strrchr(output, '\n'), *word = line ? line + 1 : output;

    if (strstr(word, "No such file"))
        word = "not-found";
    if (word[0] && word[strspn(word, "abcdefghijklmnopqrstuvwxyz-")] == '\0')
        snprintf(state, size, "%s", word);
}

static void copy_members(const struct config *c, struct manager *m, const struct unit_set *set,
                         struct doctor_host *h)
{
    const struct drop_in_settings settings = {c->name, c->run_dir, c->controller_accept_risk};
    char gated[UNIT_SET_NAMES_SIZE] = "";

    drop_in_list(c->name, gated);
    WORDLIST_FOREACH (name, gated)
        if (!unit_set_find(set, name.word))
            strcpy(h->former_member, name.word);
    UNIT_SET_FOREACH (u, set) {
        if (unit_set_role(set, u) == UNIT_SLICE)
            continue;
        struct doctor_unit *d = &h->units[h->unit_count++];

        *d = (struct doctor_unit){.gated = drop_in_state(u) != DROP_IN_NONE,
                                  .needs_reload = u->need_daemon_reload,
                                  .outdated = !drop_in_up_to_date(&settings, set, u)};
        snprintf(d->name, sizeof d->name, "%s", u->id);
        snprintf(d->state, sizeof d->state, "%s", u->unit_file_state[0] ? u->unit_file_state : u->load_state);
        snprintf(d->active, sizeof d->active, "%s", u->active_state);
        d->unloaded = startable_unloaded(u, &d->start_problem);
        d->startable = d->unloaded ? STARTABLE_NO : startable_programs(m, set, u, &d->start_problem);
    }
}

void doctor_collect_units(struct doctor_facts *facts)
{
    const struct config *c = facts->config;
    struct doctor_host *h = &facts->host;
    _cleanup_(manager_close) struct manager m = {.deadline_ns =
                                                     clocks_boot_ns() + UNIT_LIMIT_MS * LEASE_NS_PER_MS};
    _cleanup_(unit_set_free) struct unit_set set = {0};
    struct shape shape = {.set = &set, .excluded = c->controller_exclude};
    int r = unit_set_read(&set, &m, c->controller_unit);

    if (r < 0) {
        for (struct wordlist_cursor name = {.rest = c->controller_unit};
             h->unit_count < UNIT_SET_MAX && wordlist_next(&name);) {
            struct doctor_unit *d = &h->units[h->unit_count++];

            if (!unit_name_complete(name.word, d->name))
                strcpy(d->state, "not-found");
            else if (r == -EHOSTDOWN)
                read_file_state(d->name, d->state, sizeof d->state);
        }
        return;
    }
    copy_members(c, &m, &set, h);
    inspect_shape(&shape, &m, c->run_dir);
    shape_check(&shape, &h->shape);
    h->old_drop_in = drop_in_any_old(&set);
    dependencies_find_required(&m, &set, c->run_dir, h->stopped_requirement);
}
