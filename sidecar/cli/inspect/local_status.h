#pragma once
/*
 * status.json, decoded for the verbs. report/view_json.c writes it. The sidecar may have any released
 * version: a field that it lacks is zero. Texts are sanitised. The rest of the file is only for display, and
 * `status` prints it as it is.
 */
#include <jansson.h>

#include "config/config.h"
#include "report/view.h"

struct local_status {
    bool exists;     /* false: there is no such status, and the fields after the next one are zero */
    bool unreadable; /* the file may exist, so it is unknown whether a sidecar runs here */
    bool fresh;      /* the file is recent: the sidecar writes it at every renewal */
    long long pid, age_s, epoch;
    char role[ROWS_WORD_MAX + 1], holder[LEASE_NAME_MAX + 1], member[LEASE_NAME_MAX + 1];
    struct problem why_not;
    bool guardian_up, regression, starting, name_pending, holder_unknown, unhealthy;
    char health[ROWS_WORD_MAX + 1], health_text[VIEW_LONG_TEXT_MAX]; /* empty: there is no health_url */

    char units[VIEW_UNITS_MAX];

    long long reload_at_s;
    char reload_error[VIEW_LONG_TEXT_MAX], waits_for_restart[VIEW_LONG_TEXT_MAX]; /* "a, b" */
    struct {
        bool configured, armed;
        struct problem fault;
    } watchdog;
    struct view_floating_ips floating_ips;

    struct {
        bool asked, done, restarted, stopped;
        char refusal[VIEW_TEXT_MAX];
        long long watch_left_ms;
    } adoption;
    char forced_stop[VIEW_TEXT_MAX]; /* why the last planned stop needed force; empty: it did not */

    struct local_sync {
        bool runs, owner, withheld, missed_flush, push_ok, torn;
        char state[ROWS_WORD_MAX + 1];
        bool stored, unstored; /* the state has this value */
        bool changes_wait;     /* unstored_ms is valid */
        uint64_t unstored_ms, snapshot, stored_at_s, files, bytes, done_bytes, total_bytes, push_ns;
        struct problem problem;
    } sync;
};

struct local_status local_status_fresh(const struct config *config);   /* of a sidecar that answers */
struct local_status local_status_running(const struct config *config); /* ... or at least runs */
struct local_status local_status_last(const struct config *config);    /* ... or has ended */

/* As local_status_running(). But of a stale status it keeps only who wrote it, and when. */
struct local_status local_status_trusted(const struct config *config);

/* As local_status_running(), and also returns the JSON, or NULL. The caller must json_decref() it. */
json_t *local_status_read(const struct config *config, struct local_status *ret);
struct local_status local_status_decode(const json_t *json);

/* This host's name in the lease. A running sidecar keeps it when the host gets a new one (R10.4). */
const char *local_status_member(const struct config *config, char ret[LEASE_NAME_MAX + 1]);

/* Is @run_dir too full for status.json? Then the status of a healthy sidecar is stale. */
bool status_file_disk_full(const char *run_dir);
