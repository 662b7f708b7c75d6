#include "controller/systemd/unit_info.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <string.h>
#include <systemd/sd-bus.h>

#include "util/cleanup.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/wordlist.h"

#define READ_TRIES  4
#define FIELD(name) offsetof(struct unit_info, name)

struct property {
    const char *name;
    size_t offset;
};

static const struct property text_properties[] = {
    {"Id", FIELD(id)},
    {"Names", FIELD(names)},
    {"LoadState", FIELD(load_state)},
    {"ActiveState", FIELD(active_state)},
    {"SubState", FIELD(sub_state)},
    {"Result", FIELD(result)},
    {"UnitFileState", FIELD(unit_file_state)},
    {"Type", FIELD(type)},
    {"KillMode", FIELD(kill_mode)},
    {"Restart", FIELD(restart)},
    {"NotifyAccess", FIELD(notify_access)},
    {"PAMName", FIELD(pam_name)},
    {"Slice", FIELD(slice)},
    {"ControlGroup", FIELD(control_group)},
    {"Triggers", FIELD(triggers)},
    {"TriggeredBy", FIELD(triggered_by)},
    {"ConsistsOf", FIELD(consists_of)},
    {"BoundBy", FIELD(bound_by)},
    {"PartOf", FIELD(part_of)},
    {"BindsTo", FIELD(binds_to)},
    {"Conflicts", FIELD(conflicts)},
    {"Wants", FIELD(wants)},
    {"Upholds", FIELD(upholds)},
    {"Requires", FIELD(requires_)},
    {"RequiredBy", FIELD(required_by)},
    {"WantedBy", FIELD(wanted_by)},
    {"FragmentPath", FIELD(fragment_path)},
    {"After", FIELD(after)},
    {"Before", FIELD(before)},
    {"ExecStartPre", FIELD(exec_start_pre)},
    {"ExecStart", FIELD(exec_start)},
    {"ExecStartPost", FIELD(exec_start_post)},
    {"ExecStop", FIELD(exec_stop)},
    {"ExecReload", FIELD(exec_reload)},
    {"ExecConditionEx", FIELD(condition_program)},
    {"ExecStartPreEx", FIELD(pre_program)},
    {"ExecStartEx", FIELD(start_program)},
    {"ExecStartPostEx", FIELD(post_program)},
    {"RootDirectory", FIELD(root_directory)},
    {"RootImage", FIELD(root_image)},
    {"BindPaths", FIELD(bind_paths)},
    {"BindReadOnlyPaths", FIELD(bind_read_only_paths)},
    {"MountImages", FIELD(mount_images)},
    {"ExtensionImages", FIELD(extension_images)},
    {"ExtensionDirectories", FIELD(extension_directories)},
    {"ExecSearchPath", FIELD(exec_search_path)},
    {"Environment", FIELD(environment)},
    {"EnvironmentFiles", FIELD(environment_files)},
    {"WorkingDirectory", FIELD(working_directory)},
    {"RuntimeDirectory", FIELD(runtime_directory)},
    {"RuntimeDirectoryPreserve", FIELD(runtime_directory_preserve)},
    {"Conditions", FIELD(conditions)},
    {"LoadCredential", FIELD(load_credential)},
    {"DropInPaths", FIELD(drop_in_paths)},
    {"OnSuccess", FIELD(on_success)},
    {"TimersMonotonic", FIELD(timers_monotonic)},
    {"TimersCalendar", FIELD(timers_calendar)},
};

static const struct property number_properties[] = {
    {"RemainAfterExit", FIELD(remain_after_exit)},
    {"DynamicUser", FIELD(dynamic_user)},
    {"Accept", FIELD(accept)},
    {"Persistent", FIELD(persistent)},
    {"Transient", FIELD(transient)},
    {"StopWhenUnneeded", FIELD(stop_when_unneeded)},
    {"NeedDaemonReload", FIELD(need_daemon_reload)},
    {"Job", FIELD(job)},
    {"MainPID", FIELD(main_pid)},
    {"ExecMainPID", FIELD(exec_main_pid)},
    {"ExecMainCode", FIELD(exec_main_code)},
    {"ExecMainStatus", FIELD(exec_main_status)},
    {"ConditionResult", FIELD(condition_result)},
    {"ConditionTimestamp", FIELD(condition_timestamp)},
    {"ActiveExitTimestamp", FIELD(active_exit_timestamp)},
    {"ActiveExitTimestampMonotonic", FIELD(active_exit_us)},
    {"ExecMainExitTimestampMonotonic", FIELD(exec_main_exit_us)},
    {"ExecMainStartTimestampMonotonic", FIELD(exec_main_start_us)},
    {"InactiveExitTimestamp", FIELD(inactive_exit_timestamp)},
    {"InactiveEnterTimestamp", FIELD(inactive_enter_timestamp)},
    {"LastTriggerUSec", FIELD(last_trigger_timestamp)},
    {"AccuracyUSec", FIELD(accuracy_us)},
    {"RandomizedDelayUSec", FIELD(randomized_delay_us)},
    {"RandomizedOffsetUSec", FIELD(randomized_offset_us)},
    {"DeferReactivation", FIELD(defer_reactivation)},
    {"WakeSystem", FIELD(wake_system)},
    {"NextElapseUSecRealtime", FIELD(next_realtime_timestamp)},
    {"NextElapseUSecMonotonic", FIELD(next_monotonic_us)},
    {"InactiveExitTimestampMonotonic", FIELD(inactive_exit_us)},
    {"InactiveEnterTimestampMonotonic", FIELD(inactive_enter_us)},
    {"NRestarts", FIELD(n_restarts)},
    {"RuntimeMaxUSec", FIELD(runtime_max_us)},
    {"TimeoutStopUSec", FIELD(timeout_stop_us)},
    {"RemainAfterElapse", FIELD(remain_after_elapse)},
};

static void set_text(struct unit_info *u, const struct property *p, const char *text)
{
    memcpy((char *)u + p->offset, &text, sizeof text);
}

void unit_info_init(struct unit_info *u, const char *id)
{
    *u = (struct unit_info){};
    for (size_t i = 0; i < ARRAY_SIZE(text_properties); i++)
        set_text(u, &text_properties[i], "");
    u->id = u->names = id;
}

void unit_info_deinit(struct unit_info *u)
{
    free(u->text_storage);
    u->text_storage = NULL;
}

/* Reads a value of any type: its strings go to @out as words, and its last number to @ret_number. */
static int read_flattened(sd_bus_message *m, FILE *out, uint64_t *ret_number)
{
    const char *separator = "", *contents;
    int depth = 0, r;
    char type;

    do {
        union {
            const char *text;
            uint32_t u32;
            uint64_t u64;
        } value = {.u64 = 0};

        r = sd_bus_message_peek_type(m, &type, &contents);
        if (r == 0) {
            r = sd_bus_message_exit_container(m);
            separator = "\n";
            depth--;
        } else if (r > 0 && strchr("avre", type)) {
            r = sd_bus_message_enter_container(m, type, contents);
            depth++;
        } else if (r > 0 && (r = sd_bus_message_read_basic(m, type, &value)) > 0 && type == 's') {
            fprintf(out, "%s%s", separator, value.text);
            separator = " ";
        } else if (r > 0 && strchr("biut", type)) {
            *ret_number = type == 't' ? value.u64 : value.u32;
        }
    } while (r >= 0 && depth > 0);
    putc('\0', out);
    return r;
}

#define COMMAND_SIGNATURE "sasasttttuii" /* program, arguments, flags, and its last run */

struct exec_command {
    const char *program;
    bool may_fail;
    int32_t code, status; /* of its last run, as in siginfo_t */
};

/* 1, 0 at the end of the list, or a negative errno. */
static int read_command(sd_bus_message *m, struct exec_command *ret)
{
    const char *flag;
    int r = sd_bus_message_enter_container(m, 'r', COMMAND_SIGNATURE);

    *ret = (struct exec_command){.program = ""};
    if (r <= 0 || (r = sd_bus_message_read(m, "s", &ret->program)) < 0 ||
        (r = sd_bus_message_skip(m, "as")) < 0 || (r = sd_bus_message_enter_container(m, 'a', "s")) < 0)
        return r;
    while ((r = sd_bus_message_read(m, "s", &flag)) > 0)
        ret->may_fail = ret->may_fail || strcmp(flag, "ignore-failure") == 0;
    if (r >= 0 && (r = sd_bus_message_exit_container(m)) >= 0 && (r = sd_bus_message_skip(m, "ttttu")) >= 0 &&
        (r = sd_bus_message_read(m, "ii", &ret->code, &ret->status)) >= 0)
        r = sd_bus_message_exit_container(m);
    return r < 0 ? r : 1;
}

/*
 * Writes the first program of a list of commands to @out, and notes a failed command in @u. read_flattened()
 * would not do: its words do not show where a path with blanks ends.
 */
static int read_commands(sd_bus_message *m, const struct property *p, FILE *out, struct unit_info *u)
{
    bool is_pre = p->offset == FIELD(pre_program), is_post = p->offset == FIELD(post_program);
    struct exec_command c;
    int r = sd_bus_message_enter_container(m, 'v', "a(" COMMAND_SIGNATURE ")");

    if (r >= 0)
        r = sd_bus_message_enter_container(m, 'a', "(" COMMAND_SIGNATURE ")");
    for (bool first = true; r >= 0 && (r = read_command(m, &c)) > 0; first = false) {
        if (first)
            fprintf(out, "%s%s", c.may_fail ? "-" : "", c.program);
        if ((is_pre || is_post) && !c.may_fail && c.code == CLD_EXITED && c.status != 0)
            snprintf(u->failed_command, sizeof u->failed_command, "exit status %d of ExecStart%s=%s",
                     (int)c.status, is_pre ? "Pre" : "Post", c.program);
    }
    putc('\0', out);
    for (int depth = 2; r >= 0 && depth > 0; depth--)
        r = sd_bus_message_exit_container(m);
    return r;
}

static void keep_least(uint64_t *least, uint64_t value)
{
    if (value != 0 && (*least == 0 || value < *least))
        *least = value;
}

/* Writes a line for each setting of a timer to @out: its name, and the expression of a calendar. */
static int read_schedule(sd_bus_message *m, bool is_calendar, FILE *out, struct unit_info *u)
{
    const char *name, *spec, *separator = "";
    uint64_t length_us, next_us;
    int r = sd_bus_message_enter_container(m, 'v', is_calendar ? "a(sst)" : "a(stt)");

    if (r >= 0)
        r = sd_bus_message_enter_container(m, 'a', is_calendar ? "(sst)" : "(stt)");
    while (r >= 0 && is_calendar && (r = sd_bus_message_read(m, "(sst)", &name, &spec, &next_us)) > 0) {
        fprintf(out, "%s%s %s", separator, name, spec);
        separator = "\n";
        keep_least(&u->calendar_timestamp, next_us);
    }
    while (r >= 0 && !is_calendar && (r = sd_bus_message_read(m, "(stt)", &name, &length_us, &next_us)) > 0) {
        fprintf(out, "%s%s", separator, name);
        separator = "\n";
        if (starts_with(name, "OnUnit"))
            keep_least(starts_with(name, "OnUnitActive") ? &u->on_unit_active_us : &u->on_unit_inactive_us,
                       length_us);
    }
    putc('\0', out);
    for (int depth = 2; r >= 0 && depth > 0; depth--)
        r = sd_bus_message_exit_container(m);
    return r;
}

static bool is_program_property(const struct property *p)
{
    return p->offset == FIELD(condition_program) || p->offset == FIELD(pre_program) ||
           p->offset == FIELD(start_program) || p->offset == FIELD(post_program);
}

#define MOUNT_SANDBOX_PROPERTIES                                                                             \
    "PrivateTmp PrivateDevices PrivateMounts ProtectSystem ProtectHome ProtectKernelTunables "               \
    "ProtectKernelModules ProtectKernelLogs ProtectControlGroups ProtectProc ProcSubset ReadWritePaths "     \
    "ReadOnlyPaths InaccessiblePaths TemporaryFileSystem MountFlags LogNamespace"

static int read_mount_sandbox(sd_bus_message *m, FILE *out, struct unit_info *u)
{
    long begin = ftell(out);
    uint64_t number = 0;
    int r = read_flattened(m, out, &number);

    if (fflush(out) != 0) /* updates u->text_storage */
        return -ENOMEM;
    const char *text = u->text_storage + begin;

    u->mount_sandbox = u->mount_sandbox || number != 0 || (text[0] && !wordlist_has("no default all", text));
    return r;
}

/* @offsets: where each of text_properties[] begins in @out. */
static int read_property(sd_bus_message *m, FILE *out, long offsets[], struct unit_info *u)
{
    const char *name;
    uint64_t number = 0;
    int r = sd_bus_message_read(m, "s", &name);

    if (r < 0)
        return r;
    for (size_t i = 0; i < ARRAY_SIZE(text_properties); i++)
        if (strcmp(name, text_properties[i].name) == 0) {
            offsets[i] = ftell(out);
            if (starts_with(name, "Timers"))
                return read_schedule(m, text_properties[i].offset == FIELD(timers_calendar), out, u);
            return is_program_property(&text_properties[i]) ? read_commands(m, &text_properties[i], out, u)
                                                            : read_flattened(m, out, &number);
        }
    for (size_t i = 0; i < ARRAY_SIZE(number_properties); i++)
        if (strcmp(name, number_properties[i].name) == 0) {
            r = read_flattened(m, out, &number);
            memcpy((char *)u + number_properties[i].offset, &number, sizeof number);
            return r;
        }
    return wordlist_has(MOUNT_SANDBOX_PROPERTIES, name) ? read_mount_sandbox(m, out, u)
                                                        : sd_bus_message_skip(m, "v");
}

int unit_info_decode(sd_bus_message *m, struct unit_info *u)
{
    long offsets[ARRAY_SIZE(text_properties)] = {};
    size_t size;
    FILE *out = open_memstream(&u->text_storage, &size);

    if (!out)
        return -ENOMEM;
    putc('\0', out); /* offset 0 is the empty text, for the properties that the unit lacks */
    int r = sd_bus_message_enter_container(m, 'a', "{sv}");

    while (r >= 0 && (r = sd_bus_message_enter_container(m, 'e', "sv")) > 0) {
        r = read_property(m, out, offsets, u);
        if (r >= 0)
            r = sd_bus_message_exit_container(m);
    }
    if (fclose(out) != 0)
        return -ENOMEM;
    for (size_t i = 0; i < ARRAY_SIZE(text_properties); i++)
        set_text(u, &text_properties[i], u->text_storage + offsets[i]);
    u->mount_sandbox = u->mount_sandbox || u->root_image[0] || u->bind_paths[0] ||
                       u->bind_read_only_paths[0] || u->mount_images[0];
    return r;
}

static int read_once(struct manager *m, const char *name, struct unit_info *ret)
{
    _cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
    struct unit_info fresh = {};
    int r = manager_get_properties(m, name, &reply);

    if (r < 0)
        return r;
    r = unit_info_decode(reply, &fresh);
    if (r < 0) {
        unit_info_deinit(&fresh);
        return manager_set_error(m, r, "its answer cannot be read: %s", strerror(-r));
    }
    if (fresh.job != 0)
        manager_get_job_type(m, fresh.id, fresh.job_type);
    *ret = fresh;
    return 0;
}

/*
 * The type of the unit's job takes a second call. If the job has ended by then, the state from the first call
 * is out of date, so this reads both again.
 */
int unit_info_read(struct manager *m, const char *name, struct unit_info *u)
{
    for (unsigned tries = 1;; tries++) {
        struct unit_info fresh = {};
        int r = read_once(m, name, &fresh);

        if (r < 0)
            return r;
        if (fresh.job == 0 || fresh.job_type[0] || tries == READ_TRIES) {
            unit_info_deinit(u);
            *u = fresh;
            return 0;
        }
        unit_info_deinit(&fresh);
    }
}

bool unit_info_is_volatile(const struct unit_info *u)
{
    return u->transient || starts_with(u->fragment_path, UNIT_RUNTIME_DIR);
}

bool unit_info_loaded(const struct unit_info *u)
{
    return strcmp(u->load_state, "loaded") == 0;
}

bool unit_info_active(const struct unit_info *u)
{
    return wordlist_has("active reloading refreshing", u->active_state);
}

bool unit_info_inactive(const struct unit_info *u)
{
    return wordlist_has("inactive failed", u->active_state);
}

bool unit_info_has_failed(const struct unit_info *u)
{
    return strcmp(u->active_state, "failed") == 0 || (u->result[0] && strcmp(u->result, "success") != 0);
}

bool unit_info_has_stop_job(const struct unit_info *u)
{
    return wordlist_has("stop restart", u->job_type);
}

/* systemd puts "_" before a name that the kernel might use for a file. @length: of the name's stem. */
static void append_cgroup(char path[CGROUP_PATH_MAX], const char *name, size_t length, const char *suffix)
{
    static const char controllers[] =
        "cgroup cpu cpuacct cpuset io blkio memory devices pids bpf-firewall "
        "bpf-devices bpf-foreign bpf-socket-bind bpf-restrict-network-interfaces";
    char stem[UNIT_NAME_SIZE];

    snprintf(stem, sizeof stem, "%.*s", (int)length, name);
    bool reserved = strchr("_.", stem[0]) || starts_with(stem, "cgroup.") || wordlist_has(controllers, stem);

    strbuf_append_or_cut(path, CGROUP_PATH_MAX, "/%s%s%s", reserved ? "_" : "", stem, suffix);
}

int unit_info_cgroup(const struct unit_info *u, char ret[CGROUP_PATH_MAX])
{
    char mount[CGROUP_PATH_MAX];

    ret[0] = '\0';
    if (!unit_name_has_type(u->id, "service socket slice scope"))
        return 0;
    int r = u->control_group[0] ? cgroup_find_mount_point(mount) : cgroup_of_pid(1, ret);

    if (r < 0)
        return r;
    if (u->control_group[0]) {
        snprintf(ret, CGROUP_PATH_MAX, "%s%s", mount, u->control_group);
        return 0;
    }
    const char *slice = u->slice[0] ? u->slice : "system.slice", *type = strrchr(u->id, '.');
    char *init = strrchr(ret, '/');

    if (!init || strcmp(init, "/init.scope") != 0)
        return -ENOMEDIUM; /* systemd does not use this hierarchy */
    *init = '\0';
    /* a-b.slice is in a.slice, and -.slice is the root. */
    for (const char *c = slice; *c && slice[0] != '-'; c++)
        if (*c == '-' || strcmp(c, ".slice") == 0)
            append_cgroup(ret, slice, (size_t)(c - slice), ".slice");
    append_cgroup(ret, u->id, (size_t)(type - u->id), type);
    return 0;
}
