#include "fixture.h"

#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/wait.h>

#include "controller/proc/pidref.h"
#include "lib/c/as_root.h"
#include "util/cleanup.h"
#include "util/fsio.h"

struct unit_set set;
char run_dir[64];
static char base[CGROUP_PATH_MAX];

int fixture_setup(void **state)
{
    (void)state;
    strcpy(run_dir, "/run/galera-lease-units-XXXXXX"); /* where pid files are found */
    return mkdtemp(run_dir) ? cgroup_create_base(basename(run_dir), base) : -1;
}

int fixture_teardown(void **state)
{
    (void)state;
    unit_set_deinit(&set);
    wait_exit(spawn("cleanup", "rm -r \"$PWD\"; echo $$"));
    while (cgroup_populated(base)) {
        cgroup_kill(base);
        poll(NULL, 0, 1);
    }
    while (wait(NULL) > 0)
        ;
    cgroup_remove(base);
    return 0;
}

const char *cgroup_path(const char *name)
{
    static char path[CGROUP_PATH_MAX];

    assert_int_equal(cgroup_create_slot(base, name, path), 0);
    return path;
}

struct unit_info *add_unit(const char *id)
{
    struct unit_info *u = &set.units[set.count++];
    char mount[CGROUP_PATH_MAX];

    assert_int_equal(cgroup_find_mount_point(mount), 0);
    unit_info_init(u, id);
    u->control_group = u->text_storage = strdup(cgroup_path(id) + strlen(mount));
    u->load_state = "loaded";
    u->active_state = "active";
    u->result = "success";
    u->exec_start = unit_name_has_type(id, "service") ? "/usr/sbin/vendor" : "";
    return u;
}

uint64_t spawn(const char *name, const char *script)
{
    char text[2 * CGROUP_PATH_MAX];
    int out[2], pid = 0;

    snprintf(text, sizeof text, "echo 0 >%s/cgroup.procs && cd %s || exit; %s", cgroup_path(name), run_dir,
             script);
    assert_int_equal(pipe(out), 0);
    if (fork() == 0) {
        dup2(out[1], STDOUT_FILENO);
        setenv("CGROUPS", base, 1);
        execl("/bin/sh", "sh", "-c", text, NULL);
        _exit(127);
    }
    close(out[1]);
    _cleanup_(fclosep) FILE *f = fdopen(out[0], "r");

    assert_int_equal(fscanf(f, "%d", &pid), 1);
    return pidref_from_pid(pid);
}

void wait_exit(uint64_t process)
{
    for (int ms = 0; ms < 5000 && pidref_alive(process); ms++)
        poll(NULL, 0, 1);
    assert_false(pidref_alive(process));
}

void write_file(const char *name, const char *text)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", run_dir, name);
    assert_int_equal(fsio_replace(path, text, strlen(text), 0644, false), 0);
}

bool file_exists(const char *name)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", run_dir, name);
    return access(path, F_OK) == 0;
}

int main(void)
{
    as_root_require();
    return (driver_tests() + health_tests() + shape_tests()) != 0;
}
