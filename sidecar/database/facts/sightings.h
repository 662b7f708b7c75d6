#pragma once
/*
 * Records when this host saw each heartbeat and the lease row change, on its own monotonic clock.
 *
 * A row is stamped by the node that wrote it, and is read on another node. The age of that stamp is wrong if
 * their wall clocks differ. But we know that the row changed between two of our reads. That gives its least
 * and greatest possible age, and we clamp the stamp's age to that range.
 *
 * A sidecar stores its sightings in run_dir, so a verb on its host has them at once. Elsewhere, a verb
 * watches the rows itself. The ages are used for display and to refuse commands, never for the lease's
 * expiry.
 *
 * Times are ms of CLOCK_BOOTTIME. Only loading and saving do I/O. Thread: one at a time.
 */
#include "database/sql/rows.h"

/* When this host saw one value of a heartbeat or lease counter. */
struct sighting {
    char name[LEASE_NAME_MAX + 1];
    uint64_t series, count;     /* series identifies one run of a sidecar; count restarts with each */
    uint64_t first_ms, last_ms; /* the first and the last read that showed this value; 0: none */
    uint64_t before_ms;         /* the last read that showed the value before; 0: no change was seen */
};

struct sightings {
    uint64_t heartbeat_ms, renew_ms, patience_ms; /* 0: not set yet; no read is recorded */
    struct sighting lease;
    size_t count;
    struct sighting members[LEASE_MEMBERS_MAX];
};

void sightings_set_timing(struct sightings *sightings, uint64_t heartbeat_ns, uint64_t renew_ns);

/* These note which counters a read at @now_ms has shown, and so when each one has changed. */
void sightings_record_lease(struct sightings *sightings, const struct lease_row *row, uint64_t now_ms);
void sightings_record_members(struct sightings *sightings, const struct rows_member *members, size_t count,
                              uint64_t now_ms);

/*
 * Clamps the age of the member's heartbeat (seen_ms) to what we saw, as of the last read. Sets `pace`, which
 * says whether we saw the heartbeat change or stop. A member without a sighting stays as it is.
 */
void sightings_correct_member(const struct sightings *sightings, struct rows_member *member);

/* The time since the lease row changed, as of the last read. @stamp_age_ms: by the wall clocks. */
uint64_t sightings_lease_age_ms(const struct sightings *sightings, uint64_t stamp_age_ms);

/*
 * These write and read the file in @run_dir. Errors are ignored: without the file, a verb only has to watch
 * the rows itself.
 */
void sightings_save(const struct sightings *sightings, const char *run_dir);
void sightings_load(struct sightings *sightings, const char *run_dir);
