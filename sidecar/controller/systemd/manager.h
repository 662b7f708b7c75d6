#pragma once
/*
 * A connection to systemd. Root uses systemd's private socket, so a hanging D-Bus daemon does not matter.
 * Every call blocks until the deadline at most, and returns a negative errno on failure.
 */
#include <stdint.h>

typedef struct sd_bus sd_bus;
typedef struct sd_bus_message sd_bus_message;

#define MANAGER_STATE_SIZE 32

/*
 * Initialise it with only the deadline set. The first call connects; after that, its address must not change.
 */
struct manager {
    uint64_t deadline_ns; /* CLOCK_BOOTTIME */
    sd_bus *bus;
    char error[512]; /* why the last call failed */
    /*
     * May be NULL. Called for each job that another job has replaced, when systemd's signals are processed.
     */
    void (*on_job_cancelled)(void *userdata, const char *unit);
    void *userdata;
};

void manager_close(struct manager *manager);

/* Sets manager->error. Returns @r. */
[[gnu::format(printf, 3, 4)]] int manager_set_error(struct manager *manager, int r, const char *format, ...);

/* All properties of @unit, as a{sv}. */
int manager_get_properties(struct manager *manager, const char *unit, sd_bus_message **ret);

/* The upstream release: "252.39-1~deb12u2" is 252.39, and "252-76.el9" is 252.0. Unknown is 0.0. */
struct manager_version {
    unsigned major, minor;
};

struct manager_version manager_parse_version(const char *text);

/* The version of the running systemd; unknown if it does not answer. */
struct manager_version manager_get_version(struct manager *manager);

int manager_get_active_state(struct manager *manager, const char *unit, char ret[MANAGER_STATE_SIZE]);

/* 1: `systemctl freeze` applies to @unit. */
int manager_has_frozen(struct manager *manager, const char *unit);

/* 1: the last start or stop of @service has run out of its time. */
int manager_has_timed_out(struct manager *manager, const char *service);

/* The wall time at which @timer has last triggered; 0: never. */
int manager_get_last_trigger(struct manager *manager, const char *timer, uint64_t *ret_us);

/* Calls @fn with each service that systemd has loaded. That includes all enabled and all active ones. */
int manager_list_services(struct manager *manager, void (*fn)(const char *name, void *userdata),
                          void *userdata);

/* 1: a job of @unit is queued or runs. */
int manager_has_job(struct manager *manager, const char *unit);

/* "start", "stop", "restart" and so on; empty: @unit has no job. */
int manager_get_job_type(struct manager *manager, const char *unit, char ret[MANAGER_STATE_SIZE]);

/*
 * Does the host shut down, or is systemd about to stop the sidecar of @lease? systemd signals that sidecar
 * only after it has stopped the controller's units. False also if systemd does not answer.
 */
bool manager_ends_sidecar(struct manager *manager, const char *lease);

/* These only queue the job. @mode is one of systemctl's --job-mode. */
int manager_start_unit(struct manager *manager, const char *unit, const char *mode);
int manager_stop_unit(struct manager *manager, const char *unit, const char *mode);
int manager_reset_failed(struct manager *manager, const char *unit);

/* Waits until @unit has no job. */
int manager_await_job(struct manager *manager, const char *unit);

/* Processes the signals that have arrived, and does not wait. */
void manager_process_signals(struct manager *manager);

/* Waits until systemd reports any change, or for a moment. False: the deadline has passed. */
bool manager_await_change(struct manager *manager);
