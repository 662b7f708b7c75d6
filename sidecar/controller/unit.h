#pragma once
/*
 * The driver for a controller that is a set of systemd units: the part that needs no answer from systemd.
 *
 * The units' processes are in their cgroups. galera-lease-unit writes these into a record before it starts
 * anything. Processes that leave the cgroups are followed (escaped.h).
 *
 * The gate is a file in run_dir, and exists for one epoch. A unit can start only while it exists. systemd
 * reads the gate in each new process, after that process joins the cgroup and before it runs the unit's
 * command. So once we remove the gate and kill the cgroups, even a pending start fails.
 * controller/systemd/shape.c reports the unit commands that systemd starts without reading the gate.
 *
 * Any process, any thread. No function waits for another process.
 */
#include <stdint.h>

#include "controller/state.h"

/* Is anything left, or can anything start? CONTROLLER_STOPPED also if the controller is not a unit. */
enum controller_state unit_probe(const char *run_dir);

/* The same, whatever the state of the gate. */
enum controller_state unit_probe_processes(const char *run_dir);

/* Is there a record of this boot? */
bool unit_has_record(const char *run_dir);

/* Shortcuts that spare a routine check the run of the check hook. False means unknown: run the hook. */
bool unit_known_running(const char *run_dir);
bool unit_known_stopped(const char *run_dir);

/* Closes the gate and kills all processes. A RECORD_EXTERNAL unit is spared: its stop command must run. */
void unit_kill(const char *run_dir);

/* Sends SIGTERM to the processes that unit_kill() would kill. */
void unit_terminate(const char *run_dir);

/* Records the processes that have left the cgroups, while they can still be found through their parents. */
void unit_track_escaped(const char *run_dir);

/* Closes the gate. Removes the records of stopped or detached units, so that no later kill reaches them. */
void unit_remove_records(const char *run_dir);

/*
 * Detached units are no longer the controller: they count as stopped, and no kill reaches them. `disable`
 * detaches them only after it has retired the lease, so no member can start another. 0 or a negative errno.
 */
int unit_detach(const char *run_dir);
bool unit_is_detached(const char *run_dir);
void unit_attach(const char *run_dir);

/* Opens the gate for all units. 0 or a negative errno. */
int unit_gate_open(const char *run_dir, uint64_t epoch);
bool unit_gate_is_open(const char *run_dir);
void unit_gate_close(const char *run_dir);

/* Refuses further starts of @unit in this epoch. 0 or a negative errno. */
int unit_gate_record_started(const char *run_dir, const char *unit);

/* The promote hook tells the sidecar that a stop job has replaced its start. That is no failure (R9). */
void unit_record_start_cancelled(const char *run_dir, uint64_t epoch);
bool unit_start_was_cancelled(const char *run_dir, uint64_t epoch);
