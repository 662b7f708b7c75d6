#pragma once
/*
 * The drop-in that puts a unit behind the gate (controller/unit.h). A slice gets none: it runs nothing.
 *
 * When `disable` takes a host out of the lease, it writes a *block*: a drop-in that forbids each start. The
 * block has the same file name, so the unit is never without one of the two. It needs nothing of
 * galera-lease, and so still works after our package is purged.
 *
 * The gate's drop-in has a spare below /usr/lib. It has the same name, so systemd reads it only while the one
 * in /etc is missing. /usr/local would not do: it may be mounted after systemd has loaded the units.
 */
#include <limits.h>

#include "controller/systemd/unit_set.h"

#define DROP_IN_NAME          "zz-galera-lease.conf" /* sorts late, to override other drop-ins */
#define DROP_IN_HOLD_VERB     "hold-stop"            /* of galera-lease-unit */
#define DROP_IN_SIZE          4096
#define TIMER_STAMP_DIRECTORY "/var/lib/systemd/timers"

struct drop_in_settings {
    const char *lease, *run_dir;
    bool accept_risk;
    /*
     * For the ExecStopPost= that stores the synced files before an upgrade (R25). NULL: no files are synced.
     */
    const char *libexec_dir;
    bool recycles;                /* the option controller_recycles */
    bool syncs_runtime_directory; /* the unit's RuntimeDirectory= has synced files */
};

void drop_in_format_path(const char *unit, char ret[PATH_MAX]);
void drop_in_format_spare_path(const char *unit, char ret[PATH_MAX]);
void drop_in_format_gate(const struct drop_in_settings *settings, const struct unit_set *set,
                         const struct unit_info *unit, char ret[DROP_IN_SIZE]);

/*
 * The block forbids starts while the file @key exists. @key is the block of the set's first unit, so removing
 * that one file frees all units.
 */
void drop_in_format_block(const char *lease, const char *key, char ret[DROP_IN_SIZE]);

enum drop_in_file { DROP_IN_FILE_NONE, DROP_IN_FILE_GATE, DROP_IN_FILE_BLOCK, DROP_IN_FILE_OTHER_LEASE };

/* What galera-lease has written for @unit, as seen from @lease. */
enum drop_in_file drop_in_probe_file(const char *unit, const char *lease);

/* Does the file have the text of drop_in_format_gate()? */
bool drop_in_up_to_date(const struct drop_in_settings *settings, const struct unit_set *set,
                        const struct unit_info *unit);

/* Would the unit keep its present drop-in if the file in /etc were deleted? */
bool drop_in_has_spare(const char *unit);

/* For a message: the files that an operator must remove to free @unit. Returns @ret. */
const char *drop_in_name_files(const char *unit, char ret[PATH_MAX]);

/* Has systemd loaded both conditions of the gate? */
bool drop_in_is_loaded(const struct unit_info *unit);

/* Does systemd remove the RuntimeDirectory= of @unit at a stop? */
bool drop_in_loses_runtime_directory(const struct unit_info *unit);

/* Does each new process of this service read the gate? */
bool drop_in_has_credential(const struct unit_info *service);

/* Was this unit enabled with --accept-risk (shape.h)? */
bool drop_in_accepts_risk(const struct unit_info *unit);

/* Finds a later drop-in that undoes ours, or would. Returns the setting's name, or NULL. */
const char *drop_in_find_override(const struct unit_set *set, const struct unit_info *unit, char *ret_path,
                                  size_t size);

/* Adds to the list @names the units that have a gate or a block of @lease. */
void drop_in_list_units(const char *lease, char names[UNIT_SET_NAMES_SIZE]);

/*
 * Sets the stamp file, in which systemd keeps a persistent timer's last run (timer_gap.h), to the wall time
 * @at_ms. For a timer without OnCalendar= it removes the stamp, which would make systemd skip OnBootSec=.
 * Call this before the start. 0 or a negative errno.
 */
int drop_in_stamp_timer(const struct unit_info *timer, uint64_t at_ms);
uint64_t drop_in_read_stamp_ms(const struct unit_info *timer); /* 0: there is none */
int drop_in_check_stamp(const struct unit_info *timer);        /* could it be set? Changes nothing */

/*
 * True if the drop-in has our ExecStopPost=, which runs as root, and the unit's settings have since made that
 * unsafe (controller/systemd/environment.h).
 */
bool drop_in_has_unsafe_hold(const char *run_dir, const struct unit_info *unit);
