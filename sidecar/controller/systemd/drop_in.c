#include "controller/systemd/drop_in.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "controller/systemd/environment.h"
#include "controller/unit.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/unreadable.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define ADMIN_UNIT_DIRECTORY "/etc/systemd/system/"
#define SPARE_UNIT_DIRECTORY "/usr/lib/systemd/system/"
#define GATE_HEADER          "# Written by galera-lease enable: "
#define BLOCK_HEADER         "# Written by galera-lease disable: "
#define ACCEPT_RISK_LINE     "X-GaleraLeaseAcceptRisk=yes\n"
#define PRESERVE_LINE        "RuntimeDirectoryPreserve=yes\n"
#define REMOVE_SOCKETS_LINE                                                                                  \
    "ExecStopPost=-/bin/sh -fc 'IFS=:; exec find -H $${RUNTIME_DIRECTORY:?} -xdev -type s -delete'\n"

void drop_in_format_path(const char *unit, char ret[PATH_MAX])
{
    snprintf(ret, PATH_MAX, ADMIN_UNIT_DIRECTORY "%s.d/" DROP_IN_NAME, unit);
}

void drop_in_format_spare_path(const char *unit, char ret[PATH_MAX])
{
    snprintf(ret, PATH_MAX, SPARE_UNIT_DIRECTORY "%s.d/" DROP_IN_NAME, unit);
}

const char *drop_in_name_files(const char *unit, char ret[PATH_MAX])
{
    char spare[PATH_MAX];

    drop_in_format_path(unit, ret);
    drop_in_format_spare_path(unit, spare);
    if (!fsio_exists(ret))
        ret[0] = '\0';
    if (fsio_exists(spare))
        strbuf_append_or_cut(ret, PATH_MAX, "%s%s", ret[0] ? " and " : "", spare);
    return ret;
}

static bool read_spare(const char *unit, char ret[DROP_IN_SIZE])
{
    char path[PATH_MAX];

    drop_in_format_spare_path(unit, path);
    return fsio_read(path, ret, DROP_IN_SIZE, NULL) == 0;
}

/* Reads the drop-in that systemd uses: the one in /etc, or else the spare. */
static bool read_drop_in(const char *unit, char ret[DROP_IN_SIZE])
{
    char path[PATH_MAX];

    drop_in_format_path(unit, path);
    int r = fsio_read(path, ret, DROP_IN_SIZE, NULL);

    return r == -ENOENT ? read_spare(unit, ret) : r == 0;
}

/* Only a service is ordered after the sidecar. Sockets and timers start early, and would form a cycle. */
static void print_service_settings(FILE *f, const struct drop_in_settings *s, enum unit_role role)
{
    fprintf(f,
            "# At shutdown it ends first, while the lease is renewed.\n"
            "After=galera-lease@%s.service\n"
            "[Service]\n"
            "EnvironmentFile=-%s/" RUN_UNIT_ENV "\n"
            "# Each new process reads the gate again, so a pending start fails once the gate is closed.\n"
            "LoadCredential=galera-lease:%s/" RUN_GATE "\n",
            s->lease, s->run_dir, s->run_dir);
    if (role == UNIT_DAEMON && s->recycles)
        fputs("# After a clean exit it starts again, in the same epoch.\n"
              "Environment=" UNIT_RECYCLES_VARIABLE "\n"
              "Restart=on-success\n",
              f);
    else if (role == UNIT_DAEMON)
        fputs("# Each start has an epoch of its own.\n"
              "Restart=no\n",
              f);
}

bool drop_in_loses_runtime_directory(const struct unit_info *u)
{
    return u->runtime_directory[0] && strcmp(u->runtime_directory_preserve, "yes") != 0;
}

/*
 * Keeps a synced RuntimeDirectory=, which systemd would remove before the last push (R18.1). A program may
 * rely on that removal to bind its socket again. So the unit's user removes the sockets instead.
 *
 * Adds nothing that the unit says itself. Once our lines are loaded, only the drop-in shows that they are
 * ours.
 */
static void print_preserve(FILE *f, const struct drop_in_settings *s, const struct unit_info *u)
{
    bool service = unit_name_has_type(u->id, "service");
    char old[DROP_IN_SIZE];

    if (!s->syncs_runtime_directory)
        return;
    if (!read_drop_in(u->id, old))
        old[0] = '\0';
    if (drop_in_loses_runtime_directory(u) || strstr(old, PRESERVE_LINE))
        fprintf(f, "%s# Its synced files outlast a stop.\n" PRESERVE_LINE, service ? "" : "[Socket]\n");
    if (service && (strcmp(u->runtime_directory_preserve, "no") == 0 || strstr(old, REMOVE_SOCKETS_LINE)))
        fputs(REMOVE_SOCKETS_LINE, f);
}

/*
 * Adds the ExecStopPost= of controller/libexec/unit_hold.c. With the prefix "-", its failure does not fail
 * the unit. With "+" it runs as root and outside the unit's sandbox, so that it can reach run_dir.
 */
static void print_hold(FILE *f, const struct drop_in_settings *s, const struct unit_info *u,
                       enum unit_role role)
{
    if (s->libexec_dir && (role == UNIT_DAEMON || role == UNIT_WORKER) &&
        environment_is_safe_for_root(u, FSIO_PATH(s->run_dir, RUN_UNIT_ENV)))
        fprintf(f,
                "# A package's stop waits until the synced files are stored, for 5 s at most.\n"
                "ExecStopPost=\"-+%s/galera-lease-unit\" " DROP_IN_HOLD_VERB " \"%s\" %%n\n",
                s->libexec_dir, s->run_dir);
}

void drop_in_format_gate(const struct drop_in_settings *s, const struct unit_set *set,
                         const struct unit_info *u, char ret[DROP_IN_SIZE])
{
    ret[0] = '\0';
    _cleanup_(fclosep) FILE *f = fmemopen(ret, DROP_IN_SIZE, "w");

    if (!f)
        return;
    fprintf(f,
            GATE_HEADER "this unit runs only where the lease %s is held.\n"
                        "# Move it with galera-lease step-down. galera-lease disable undoes this.\n"
                        "[Unit]\n"
                        "Documentation=man:galera-lease(1)\n"
                        "ConditionPathExists=!%s/" RUN_STARTED_DIR "/%%n\n"
                        "ConditionPathExists=%s/" RUN_GATE "\n"
                        "%s",
            s->lease, s->run_dir, s->run_dir, s->accept_risk ? ACCEPT_RISK_LINE : "");
    if (unit_name_has_type(u->id, "service")) {
        print_service_settings(f, s, unit_set_own_role(set, u));
        print_preserve(f, s, u);
        print_hold(f, s, u, unit_set_role(set, u));
    } else if (unit_name_has_type(u->id, "socket")) {
        print_preserve(f, s, u);
    }
    if (u->timers_calendar[0])
        fputs("[Timer]\n"
              "# galera-lease sets the timer's stamp before each start, so past times do not run again.\n"
              "Persistent=yes\n",
              f);
}

bool drop_in_has_spare(const char *unit)
{
    char text[DROP_IN_SIZE], spare[DROP_IN_SIZE];

    return read_drop_in(unit, text) && read_spare(unit, spare) && strcmp(text, spare) == 0;
}

void drop_in_format_block(const char *lease, const char *key, char ret[DROP_IN_SIZE])
{
    snprintf(ret, DROP_IN_SIZE,
             BLOCK_HEADER "another host may run this unit, where the lease %s is held.\n"
                          "# galera-lease enable replaces this file. To run the unit without the lease, make "
                          "sure that no other\n"
                          "# host does, and remove the file that the condition names.\n"
                          "[Unit]\n"
                          "ConditionPathExists=!%s\n",
             lease, key);
}

/* The first line names the lease. */
enum drop_in_file drop_in_probe_file(const char *unit, const char *lease)
{
    char text[DROP_IN_SIZE], phrase[128];

    if (!read_drop_in(unit, text))
        return DROP_IN_FILE_NONE;
    bool block = starts_with(text, BLOCK_HEADER);

    if (!block && !starts_with(text, GATE_HEADER))
        return DROP_IN_FILE_NONE;
    text[strcspn(text, "\n")] = '\0';
    snprintf(phrase, sizeof phrase, " the lease %s is held", lease);
    if (!strstr(text, phrase))
        return DROP_IN_FILE_OTHER_LEASE;
    return block ? DROP_IN_FILE_BLOCK : DROP_IN_FILE_GATE;
}

bool drop_in_up_to_date(const struct drop_in_settings *s, const struct unit_set *set,
                        const struct unit_info *u)
{
    char wanted[DROP_IN_SIZE], found[DROP_IN_SIZE];

    drop_in_format_gate(s, set, u, wanted);
    return read_drop_in(u->id, found) && strcmp(found, wanted) == 0;
}

bool drop_in_has_unsafe_hold(const char *run_dir, const struct unit_info *u)
{
    char found[DROP_IN_SIZE];

    return unit_info_loaded(u) && read_drop_in(u->id, found) && strstr(found, "\" " DROP_IN_HOLD_VERB " ") &&
           !environment_is_safe_for_root(u, FSIO_PATH(run_dir, RUN_UNIT_ENV));
}

bool drop_in_is_loaded(const struct unit_info *u)
{
    return strstr(u->conditions, "/" RUN_GATE) && strstr(u->conditions, "/" RUN_STARTED_DIR "/");
}

bool drop_in_has_credential(const struct unit_info *service)
{
    return strstr(service->load_credential, "/" RUN_GATE) != NULL;
}

bool drop_in_accepts_risk(const struct unit_info *u)
{
    char text[DROP_IN_SIZE];

    return read_drop_in(u->id, text) && strstr(text, ACCEPT_RISK_LINE);
}

/*
 * Returns the setting of ours that the drop-in @path undoes, or NULL. An assignment without a value does so,
 * because systemd then clears the whole list.
 */
static const char *find_overriding_setting(const char *path, bool daemon)
{
    _cleanup_(fclosep) FILE *f = fopen(path, "re");
    char line[1024], key[64], value[16];

    while (f && fgets(line, sizeof line, f)) {
        int fields = sscanf(line, " %63[A-Za-z] = %15s", key, value);

        if (fields == 1 && starts_with(key, "Condition"))
            return "ConditionPathExists";
        if (fields == 1 && wordlist_has("LoadCredential LoadCredentialEncrypted", key))
            return "LoadCredential";
        if (fields == 2 && daemon && strcmp(key, "Restart") == 0 && strcmp(value, "no") != 0)
            return "Restart";
    }
    if (!f || ferror(f))
        unreadable_note(path, errno);
    return NULL;
}

const char *drop_in_find_override(const struct unit_set *set, const struct unit_info *u, char *ret_path,
                                  size_t size)
{
    WORDLIST_FOREACH (path, u->drop_in_paths) {
        if (strcmp(basename(path.word), DROP_IN_NAME) <= 0)
            continue;
        const char *setting = find_overriding_setting(path.word, unit_set_own_role(set, u) == UNIT_DAEMON);

        snprintf(ret_path, size, "%s", path.word);
        if (setting)
            return setting;
    }
    return NULL;
}

static void list_units_in(const char *directory, const char *lease, char names[UNIT_SET_NAMES_SIZE])
{
    char unit[UNIT_NAME_SIZE];
    _cleanup_(globfree) glob_t found = {};

    fsio_glob(directory, "*.d/" DROP_IN_NAME, 0, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *name = found.gl_pathv[i] + strlen(directory);

        snprintf(unit, sizeof unit, "%.*s", (int)(strlen(name) - strlen(".d/" DROP_IN_NAME)), name);
        enum drop_in_file file = drop_in_probe_file(unit, lease);

        if (file == DROP_IN_FILE_GATE || file == DROP_IN_FILE_BLOCK)
            wordlist_add(names, UNIT_SET_NAMES_SIZE, unit);
    }
}

void drop_in_list_units(const char *lease, char names[UNIT_SET_NAMES_SIZE])
{
    list_units_in(ADMIN_UNIT_DIRECTORY, lease, names);
    list_units_in(SPARE_UNIT_DIRECTORY, lease, names);
}

#define STAMP_PATH(timer) FORMAT(PATH_MAX, TIMER_STAMP_DIRECTORY "/stamp-%s", (timer)->id)

int drop_in_stamp_timer(const struct unit_info *timer, uint64_t at_ms)
{
    const struct timespec at = clocks_timespec(at_ms * NS_PER_MS);

    if (!timer->timers_calendar[0])
        return unlink(STAMP_PATH(timer)) < 0 && errno != ENOENT ? -errno : 0;
    mkdir(TIMER_STAMP_DIRECTORY, 0755);
    _cleanup_(closep) int fd = open(STAMP_PATH(timer), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);

    return fd < 0 || futimens(fd, (struct timespec[]){at, at}) < 0 ? -errno : 0;
}

uint64_t drop_in_read_stamp_ms(const struct unit_info *timer)
{
    struct stat st;

    if (stat(STAMP_PATH(timer), &st) < 0)
        return 0;
    return (uint64_t)st.st_mtim.tv_sec * 1000 + (uint64_t)st.st_mtim.tv_nsec / NS_PER_MS;
}

int drop_in_check_stamp(const struct unit_info *timer)
{
    const char *path = STAMP_PATH(timer);

    return timer->timers_calendar[0] || fsio_exists(path) ? fsio_check_writable(path) : 0;
}
