#pragma once
/*
 * status.json, decoded for the verbs that act on it. report/view_json.c writes it. The sidecar may have any
 * released version: a field that it lacks is zero. Texts are sanitised.
 */
#include <jansson.h>
#include <stdbool.h>

#include "config/config.h"
#include "report/view.h"

struct local_status {
    bool exists; /* false: there is no such status, and all fields are zero */
    bool fresh;
    long long pid, age_s, epoch;
    char role[ROWS_WORD_MAX + 1], holder[LEASE_NAME_MAX + 1], member[LEASE_NAME_MAX + 1];
    char why_not[VIEW_TEXT_MAX], remedy[VIEW_LONG_TEXT_MAX];
    bool guardian_up, regression, starting, name_pending;
    char health_error[VIEW_TEXT_MAX]; /* empty: healthy, or not asked */

    bool names_units; /* the status has the field "units"; that of 0.1.0 does not */
    char units[VIEW_UNITS_MAX];

    char reload_error[VIEW_LONG_TEXT_MAX], waits_for_restart[VIEW_LONG_TEXT_MAX]; /* "a, b" */
    char watchdog_fault[VIEW_TEXT_MAX], watchdog_remedy[VIEW_LONG_TEXT_MAX];
    struct view_floating_ips floating_ips;

    struct {
        bool asked, done, restarted, stopped;
        char refusal[VIEW_TEXT_MAX];
        long long watch_left_ms;
    } adoption;
    char forced_stop[VIEW_TEXT_MAX]; /* why the last planned stop needed force; empty: it did not */

    struct local_sync {
        bool runs, owner, withheld, missed_flush, push_ok;
        bool stored, unstored; /* the field "state" has this value */
        bool changes_wait;     /* unstored_ms is valid */
        uint64_t unstored_ms, snapshot, done_bytes, total_bytes, push_ns;
        struct problem problem;
    } sync;
};

struct local_status local_status_fresh(const struct config *config);   /* of a sidecar that answers */
struct local_status local_status_running(const struct config *config); /* ... or at least runs */
struct local_status local_status_last(const struct config *config);    /* ... or has ended */

/* ---------------------------------------------------------------- the file itself */

/* Reads the status that the local sidecar wrote to run_dir at its last change or renewal. */

/*
 * Returns the status if its pid is alive, else NULL. The caller must json_decref() it. @ret_age_s: by the
 * wall clock. @ret_fresh: the file is recent (the sidecar writes it at every renewal).
 */
json_t *status_file_read(const struct config *config, long long *ret_age_s, bool *ret_fresh);

/* A string of the status; "" if it is missing. Not sanitised. */
const char *status_file_text(const json_t *status, const char *key);

/* Is @directory full? Then even a healthy sidecar cannot write there. */
bool status_file_disk_full(const char *directory);

/* Also the last status of a sidecar that has ended. NULL: there is none, or it cannot be read. */
json_t *status_file_read_any(const struct config *config);

/* True if status.json cannot be read, but may exist. Then it is unknown whether a sidecar runs here. */
bool status_file_is_unreadable(const struct config *config);
