#pragma once
/* What systemd says about one unit: its effective settings and its state. */
#include <stdint.h>

#include "controller/proc/cgroup.h"
#include "controller/systemd/manager.h"
#include "controller/systemd/unit_name.h"

#define UNIT_RUNTIME_DIR "/run/systemd/system/"

/*
 * The fields are named after systemd's properties. Texts are never NULL, and are empty if the unit's type has
 * no such property. A list has its words (util/wordlist.h), with one line for each command or condition.
 */
struct unit_info {
    const char *id, *names, *load_state, *active_state, *sub_state, *result, *unit_file_state;
    const char *type, *kill_mode, *restart, *pam_name, *slice, *control_group, *notify_access;
    const char *triggers, *triggered_by, *consists_of, *bound_by, *part_of, *binds_to, *conflicts;
    const char *wants, *upholds, *on_success, *requires_, *required_by, *wanted_by, *fragment_path, *after,
        *before;
    const char *exec_start_pre, *exec_start, *exec_start_post, *exec_stop, *exec_reload;
    /*
     * The first program of each list of commands, such as ExecStartPre=; it has the prefix "-" if it may
     * fail.
     */
    const char *condition_program, *pre_program, *start_program, *post_program;
    const char *root_directory, *root_image, *bind_paths, *bind_read_only_paths, *mount_images;
    const char *extension_images, *extension_directories, *exec_search_path;
    const char *environment, *environment_files, *working_directory;
    const char *runtime_directory, *runtime_directory_preserve;
    const char *conditions, *load_credential, *drop_in_paths, *timers_calendar, *timers_monotonic;
    uint64_t remain_after_exit, accept, persistent, transient, stop_when_unneeded, need_daemon_reload;
    uint64_t job, main_pid, exec_main_pid, exec_main_code, exec_main_status;
    uint64_t condition_result, condition_timestamp, active_exit_timestamp;
    uint64_t active_exit_us, exec_main_start_us, exec_main_exit_us; /* CLOCK_MONOTONIC; 0: never */
    uint64_t inactive_exit_timestamp, inactive_enter_timestamp, last_trigger_timestamp; /* wall time in us */
    uint64_t inactive_exit_us, inactive_enter_us;                                       /* CLOCK_MONOTONIC */
    uint64_t accuracy_us, randomized_delay_us, randomized_offset_us, defer_reactivation, wake_system;
    uint64_t next_realtime_timestamp, next_monotonic_us; /* with the random delay; 0 or UINT64_MAX: none */
    uint64_t
        calendar_timestamp; /* the next time of OnCalendar=, without it; or the last of one that has ended */
    uint64_t on_unit_active_us, on_unit_inactive_us; /* the shortest of each; 0: none */
    uint64_t n_restarts;
    uint64_t runtime_max_us, timeout_stop_us, remain_after_elapse, dynamic_user;
    char job_type[MANAGER_STATE_SIZE]; /* empty: no job */
    char failed_command[128]; /* of the last start: "exit status 1 of ExecStartPre=/bin/a"; or empty */
    bool mount_sandbox;       /* one of the settings that give it a mount namespace, such as PrivateTmp= */

    char *text_storage; /* the memory of the texts */
};

/* A unit about which nothing is known. @id must outlive it. */
void unit_info_init(struct unit_info *unit, const char *id);

/* Replaces @unit, which must be zero or filled in. 0, or a negative errno and @unit is unchanged. */
int unit_info_read(struct manager *manager, const char *name, struct unit_info *unit);
void unit_info_deinit(struct unit_info *unit);

/* Fills the zeroed @unit from the a{sv} at which @message stands. Needs unit_info_deinit() in any case. */
int unit_info_decode(sd_bus_message *message, struct unit_info *unit);

bool unit_info_loaded(const struct unit_info *unit);
bool unit_info_active(const struct unit_info *unit);     /* also while it reloads */
bool unit_info_inactive(const struct unit_info *unit);   /* also if it has failed */
bool unit_info_has_failed(const struct unit_info *unit); /* also while it still stops, or waits to restart */
bool unit_info_has_stop_job(const struct unit_info *unit); /* also the first half of a restart */
bool unit_info_is_volatile(const struct unit_info *unit);  /* it is gone after a boot */

/* The cgroup directory in which @unit runs or will run; empty if its type has none. 0 or a negative errno. */
int unit_info_cgroup(const struct unit_info *unit, char ret[CGROUP_PATH_MAX]);
