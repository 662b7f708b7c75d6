#include "controller/command.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "controller/proc/pidref.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/run_dir.h"

struct command command_from_environment(void)
{
    return (struct command){
        .run_dir = getenv_or_empty("GALERA_LEASE_RUNDIR"),
        .state_dir = getenv_or_empty("GALERA_LEASE_STATEDIR"),
        .cgroup = getenv_or_empty("GALERA_LEASE_CGROUP"),
        .lease = getenv_or_empty("GALERA_LEASE_NAME"),
        .member = getenv_or_empty("GALERA_LEASE_MEMBER"),
        .scan_rogue = command_rogue_possible(getenv("GALERA_LEASE_ROLE"), getenv("GALERA_LEASE_REASON"))};
}

struct command_start command_read_start(const char *run_dir)
{
    char text[256];
    struct command_start start = {.state = TREE_NONE};
    unsigned pid = 0, part = 0;
    uint64_t ticks = 0;
    const char *rest;

    if (fsio_read(FSIO_PATH(run_dir, RUN_PROCESS_STARTED), text, sizeof text, NULL) < 0 ||
        !(rest = clocks_skip_boot_id(text)))
        return start;
    if (strcmp(rest, " - - none\n") == 0)
        return (struct command_start){.supervised = true, .state = TREE_STOPPED};
    start.supervised = sscanf(rest, " %u %" SCNu64 " %u", &pid, &ticks, &part) == 3;
    start.first_pidref = pidref_make((pid_t)pid, ticks);
    if (start.supervised)
        start.state = tree_probe(run_dir, part, &start.tree);
    return start;
}

/*
 * Writes in place, which also works on a full file system. A reader may then see an empty file, and falls
 * back to a search of all processes.
 */
static int write_line(const char *run_dir, const char *name, const char *line)
{
    _cleanup_(closep) int fd =
        open(FSIO_PATH(run_dir, name), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0644);

    return fd < 0 || dprintf(fd, "%s\n", line) < 0 ? -errno : 0;
}

static int write_started(const char *run_dir, const char *fields)
{
    char boot[CLOCKS_BOOT_ID_SIZE], line[128];
    int r = clocks_boot_id(boot);

    if (r < 0)
        return r;
    snprintf(line, sizeof line, "%s %s", boot, fields);
    return write_line(run_dir, RUN_PROCESS_STARTED, line);
}

int command_record_start(const char *run_dir, uint64_t first, int part, const char *log)
{
    char fields[64], number[16] = "";

    if (part >= 0)
        snprintf(number, sizeof number, " %d", part);
    snprintf(fields, sizeof fields, "%d %" PRIu64 "%s", (int)pidref_pid(first), pidref_start_ticks(first),
             number);
    int r = write_started(run_dir, fields);

    write_line(run_dir, RUN_LOG_PATH, log);
    if (log[0])
        write_line(run_dir, RUN_UNREPORTED_LOG, log);
    return r;
}

void command_record_stop(const char *run_dir)
{
    write_started(run_dir, "- - none");
}

void command_read_log_path(const char *run_dir, char *ret, size_t size)
{
    if (fsio_read(FSIO_PATH(run_dir, RUN_LOG_PATH), ret, size, NULL) == 0 && ret[0] == '/')
        ret[strcspn(ret, "\n")] = '\0';
    else
        snprintf(ret, size, "%s/" RUN_CONTROLLER_LOG, run_dir);
}

bool command_take_log_path(const char *run_dir, char ret_log[PATH_MAX])
{
    const char *path = FSIO_PATH(run_dir, RUN_UNREPORTED_LOG);

    if (fsio_read(path, ret_log, PATH_MAX, NULL) < 0 || unlink(path) < 0)
        return false;
    ret_log[strcspn(ret_log, "\n")] = '\0';
    return ret_log[0] != '\0';
}

/*
 * The session's id is the pid of its first process. The kernel does not reuse that pid while the session has
 * a member. So if a different process has the pid now, the session is empty.
 */
pid_t command_session(const struct command_start *start)
{
    uint64_t current = pidref_from_pid(pidref_pid(start->first_pidref));

    return current == start->first_pidref || !pidref_alive(current) ? pidref_pid(start->first_pidref) : 0;
}

static bool equals(const char *text, const char *wanted)
{
    return text && strcmp(text, wanted) == 0;
}

bool command_rogue_possible(const char *role, const char *reason)
{
    return equals(role, "boot") || equals(role, "follower") || equals(reason, "rogue");
}

/*
 * state_dir is a tag, too: a process with another one belongs to a lease of the same name in another
 * database.
 */
struct scan command_make_scan(const struct command *c, struct command_env_tags *m)
{
    *m = (struct command_env_tags){.all = {"GALERA_LEASE_CONTROLLER=1", m->lease, m->member}};
    snprintf(m->lease, sizeof m->lease, "GALERA_LEASE_NAME=%s", c->lease);
    snprintf(m->member, sizeof m->member, "GALERA_LEASE_MEMBER=%s", c->member);
    snprintf(m->optional_env_tag, sizeof m->optional_env_tag, "GALERA_LEASE_STATEDIR=%s", c->state_dir);
    return (struct scan){.env_tags = m->all, .optional_env_tag = m->optional_env_tag};
}

bool command_known_running(const struct command *c)
{
    struct command_start start = command_read_start(c->run_dir);

    return start.state == TREE_RUNNING && start.tree.exit != TREE_EXIT_MAIN;
}

static bool exit_is_reported(const char *run_dir)
{
    struct stat st;

    return stat(FSIO_PATH(run_dir, RUN_UNREPORTED_LOG), &st) < 0 ? errno == ENOENT : st.st_size == 0;
}

bool command_known_stopped(const struct command *c)
{
    struct command_start start = command_read_start(c->run_dir);
    struct command_env_tags tags;
    struct scan rogue = command_make_scan(c, &tags);

    if (start.state != TREE_STOPPED || pidref_alive(start.first_pidref) || !exit_is_reported(c->run_dir))
        return false;
    return !c->scan_rogue || scan_each(&rogue, NULL, NULL) == 0;
}
