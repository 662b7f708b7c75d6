#include "controller/systemd/inspect.h"

#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "controller/systemd/command_line.h"
#include "controller/systemd/drop_in.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"
#include "util/spelling.h"
#include "util/wordlist.h"

static bool is_inside(const char *path, const char *directory)
{
    size_t length = strlen(directory);

    return length > 0 && strncmp(path, directory, length) == 0 &&
           (path[length] == '\0' || path[length] == '/');
}

/* True unless @directory is on a tmpfs. If it does not exist yet, its nearest parent decides. */
static bool is_on_disk(const char *directory)
{
    char path[PATH_MAX];
    struct statfs fs;

    snprintf(path, sizeof path, "%s", directory);
    while (statfs(path, &fs) < 0) {
        char *slash = strrchr(path, '/');

        if (!slash)
            return true;
        *slash = '\0';
    }
    return fs.f_type != TMPFS_MAGIC;
}

static bool runs_database(const struct unit_info *u)
{
    struct wordlist_cursor program = {.rest = u->exec_start};

    return wordlist_next(&program) &&
           wordlist_has("mariadbd mysqld mariadbd-safe mysqld_safe garbd", basename(program.word));
}

static void find_database_cgroup(struct manager *m, char ret[CGROUP_PATH_MAX])
{
    WORDLIST_FOREACH (name, "mariadb.service mysql.service mysqld.service mysql@bootstrap.service") {
        _cleanup_(unit_info_deinit) struct unit_info database = {};

        if (unit_info_read(m, name.word, &database) == 0 && (!ret[0] || database.main_pid > 0))
            unit_info_cgroup(&database, ret);
    }
}

bool inspect_find_similar_unit(const char *name, char ret[UNIT_NAME_SIZE])
{
    static const char *const paths[] = {UNIT_DIRECTORIES, "/run/systemd/generator",
                                        "/run/systemd/generator.late"};
    size_t limit = strcspn(name, ".") < 5 ? 2 : 3; /* the distance must be below this */

    ret[0] = '\0';
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        _cleanup_(closedirp) DIR *directory = opendir(paths[i]);

        for (const struct dirent *e; directory && (e = readdir(directory));) {
            size_t distance = spelling_distance(name, e->d_name);
            const char *template = strstr(e->d_name, "@.");

            if (distance == 0 || distance >= limit ||
                !unit_name_has_type(e->d_name, "service socket timer target path slice"))
                continue;
            limit = distance;
            if (template)
                format_text(ret, UNIT_NAME_SIZE, "%.*s@INSTANCE%s", (int)(template - e->d_name), e->d_name,
                            template + 1);
            else
                format_text(ret, UNIT_NAME_SIZE, "%s", e->d_name);
        }
    }
    return ret[0] != '\0';
}

/*
 * Finds a cron file that may do the unit's real work. A package usually gives both the same name. That is a
 * guess, which shape.c uses to choose its advice.
 */
static void find_cron_file(const struct unit_info *u, char *buf, size_t size)
{
    snprintf(buf, size, "/etc/cron.d/%.*s", (int)(strrchr(u->id, '.') - u->id), u->id);
    if (!u->remain_after_exit || access(buf, F_OK) < 0)
        buf[0] = '\0';
}

void inspect_shape(struct shape *s, struct manager *m, const char *run_dir)
{
    char database_cgroup[CGROUP_PATH_MAX] = "", cgroup[CGROUP_PATH_MAX], main_cgroup[CGROUP_PATH_MAX];

    if (unit_set_has_role(s->set, UNIT_SLICE))
        find_database_cgroup(m, database_cgroup);
    s->systemd_version = manager_get_version(m);
    s->run_dir_on_disk = is_on_disk(run_dir);
    for (size_t i = 0; i < s->set->count; i++) {
        const struct unit_info *u = &s->set->units[i];
        struct shape_facts *f = &s->facts[i];

        s->no_cgroups = unit_info_cgroup(u, cgroup) < 0 || s->no_cgroups;
        f->cgroup_populated = cgroup[0] && cgroup_populated(cgroup);
        f->main_outside_cgroup = u->main_pid != 0 && cgroup_of_pid((pid_t)u->main_pid, main_cgroup) == 0 &&
                                 !is_inside(main_cgroup, cgroup);
        f->holds_database = runs_database(u) || is_inside(database_cgroup, cgroup);
        /*
         * Ignore su inside a job's script: the script waits for it, so we can track it as a child. A daemon's
         * start script may exit, and leave the processes of su behind.
         */
        f->opens_session = command_line_opens_session(u->exec_start, unit_set_role(s->set, u) != UNIT_JOB);
        f->delegator = command_line_find_delegator(u->exec_start);
        if (!f->delegator)
            f->delegator = command_line_find_delegator(u->exec_start_post);
        f->reuses_container_name = command_line_reuses_container_name(u->exec_start);
        f->overridden_setting =
            drop_in_find_override(s->set, u, f->overriding_path, sizeof f->overriding_path);
        find_cron_file(u, f->cron_file, sizeof f->cron_file);
        if (s->unit_arguments && !unit_info_loaded(u))
            inspect_find_similar_unit(u->id, f->similar_unit);
    }
}
