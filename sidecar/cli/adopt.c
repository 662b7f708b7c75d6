#include "cli/adopt.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "cli/service.h"
#include "doctor/status_file.h"
#include "db/statement.h"
#include "db/blocking.h"
#include "state/state.h"
#include "util/cleanup.h"

#define REPLICATES_NS (2 * LEASE_NS_PER_S)
#define AGAIN_NS      (10 * LEASE_NS_PER_S)

#define LOOK_MS 100

struct adoption {
    struct lease_version version; /* what the claim wrote */
    uint64_t epoch;
};

static bool not_adopted(const char *why)
{
    printf("the controller is not taken over while it runs: %s. It is stopped now, and the leader will start "
           "it\n",
           why);
    return false;
}

/* Raises @ret_epoch to the highest epoch that any member has seen (R8). */
static bool ask_members(struct blocking *db, const struct config *c, const struct lease_row *row,
                        uint64_t *ret_epoch, bool *ret_alive)
{
    _cleanup_(freep) struct rows_member *members = NULL;
    struct blocking_error error;
    size_t count = 0;

    if (blocking_members(db, true, c->name, &members, &count, &error) != BLOCKING_OK)
        return false;
    for (size_t i = 0; i < count; i++) {
        const struct rows_member *m = &members[i];

        if (m->member.epoch_seen > *ret_epoch)
            *ret_epoch = m->member.epoch_seen;
        *ret_alive = *ret_alive || !rows_member_silent(m, c->timing.ttl_ns / LEASE_NS_PER_MS, row);
    }
    return true;
}

/*
 * A node that has just started may have lost commits, so a lease that looks free may be taken (R4). Reads the
 * lease again after the node has been up for a ttl.
 */
static bool wait_for_trust(struct blocking *db, const struct config *c, struct lease_row *row)
{
    uint64_t up_ns = blocking_facts(db)->up_ns, watch_ns = lease_timing_watch_ns(c->timing.ttl_ns);
    const struct lease_version seen = row->version;

    if (row->version.counter == 0 || up_ns > watch_ns)
        return true;
    uint64_t wait_ns = watch_ns - up_ns;

    printf("the database has just been started: waiting for %" PRIu64 " s before the lease counts as free\n",
           wait_ns / LEASE_NS_PER_S + 1);
    fflush(stdout);
    nanosleep(&(struct timespec){.tv_sec = (time_t)(wait_ns / LEASE_NS_PER_S) + 1}, NULL);
    blocking_prolong(db, AGAIN_NS);
    return session_lease(db, true, c->name, row) == CLI_OK && row->version.epoch == seen.epoch &&
           row->version.counter == seen.counter;
}

static int claim(struct blocking *db, const struct config *c, const struct lease_row *row, uint64_t epoch,
                 struct state_record *ret_record)
{
    char sql[WORKER_SQL_MAX];
    struct lease_row wanted = {.version = {.epoch = epoch, .counter = row->version.counter + 1},
                               .ttl_ms = (uint32_t)(c->timing.ttl_ns / LEASE_NS_PER_MS),
                               .state = LEASE_ROW_HELD};
    struct blocking_error error;
    uint64_t changed = 0;

    if (getrandom(wanted.version.nonce.bytes, LEASE_NONCE_SIZE, 0) != LEASE_NONCE_SIZE ||
        blocking_replicates(db, REPLICATES_NS, &error) != BLOCKING_OK)
        return -1;
    strcpy(wanted.holder, c->member);
    if (statement_write(sql, sizeof sql, c->name, LEASE_WRITE_ACQUIRE, &row->version, &wanted, NULL,
                        !c->standalone) < 0)
        return -1;
    *ret_record = (struct state_record){.epoch_seen = epoch,
                                        .nonce = wanted.version.nonce,
                                        .epoch = epoch,
                                        .remaining_ns = lease_timing_valid_ns(c->timing.ttl_ns)};
    clocks_instant_now(&ret_record->at); /* before it is sent (R1) */
    return blocking_exec(db, sql, &changed, &error) == BLOCKING_OK && changed == 1 ? 0 : -1;
}

static bool adopt(const struct cli_options *o, const struct config *c, struct adoption *ret)
{
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    _cleanup_(closep) int lock = -1;
    struct state_record record;
    struct lease_memory memory;
    struct lease_row row;
    bool alive = false;

    if (state_lock(c->state_dir, &lock) != STATE_OK)
        return false; /* a sidecar already runs: no message */
    state_load(c->state_dir, &memory);
    if (session_open(o, c, true, &db) != CLI_OK || session_lease(db, true, c->name, &row) != CLI_OK)
        return not_adopted("the lease cannot be read");
    uint64_t epoch = memory.epoch_seen > row.version.epoch ? memory.epoch_seen : row.version.epoch;

    if (row.epoch_table > epoch)
        epoch = row.epoch_table;
    if (!ask_members(db, c, &row, &epoch, &alive))
        return not_adopted("the members cannot be read");
    if (row.state != LEASE_ROW_FREE || alive)
        return not_adopted("another member has the lease, or may take it");
    if (!wait_for_trust(db, c, &row))
        return not_adopted("another member has taken the lease meanwhile");
    if (claim(db, c, &row, epoch + 1, &record) < 0 || state_save(c->state_dir, &record) < 0)
        return not_adopted("the lease could not be claimed");
    ret->epoch = epoch + 1;
    ret->version =
        (struct lease_version){.epoch = epoch + 1, .counter = row.version.counter + 1, .nonce = record.nonce};
    return true;
}

static void adopt_give_back(const struct cli_options *o, const struct config *c, const struct adoption *a)
{
    _cleanup_(blocking_closep) struct blocking *db = NULL;
    char sql[WORKER_SQL_MAX];
    struct lease_row wanted = {.version = {.epoch = a->epoch, .counter = a->version.counter + 1},
                               .ttl_ms = (uint32_t)(c->timing.ttl_ns / LEASE_NS_PER_MS),
                               .state = LEASE_ROW_FREE};
    struct blocking_error error;

    strcpy(wanted.holder, c->member);
    if (session_open(o, c, true, &db) == CLI_OK &&
        statement_write(sql, sizeof sql, c->name, LEASE_WRITE_RELEASE, &a->version, &wanted, NULL,
                        !c->standalone) > 0)
        blocking_exec(db, sql, NULL, &error);
}

static bool leads(const struct config *c)
{
    long long age;
    bool answers;
    json_auto_t *status = status_file_read(c, &age, &answers);
    const char *role = json_string_value(json_object_get(status, "role"));

    return answers && role && strcmp(role, "leader") == 0;
}

/* Starts the sidecar, which resumes the claimed lease. That takes a second. */
static int start_with(const struct cli_options *o, const struct config *c, const char *service,
                      const char *unit, const struct adoption *a)
{
    int r = service_manage(o, "enable", "--now", service);

    if (r != CLI_OK) {
        adopt_give_back(o, c, a);
        return r;
    }
    for (uint64_t ms = 0; ms < c->timing.ttl_ns / LEASE_NS_PER_MS && !leads(c); ms += LOOK_MS)
        poll(NULL, 0, LOOK_MS);
    if (leads(c))
        printf("%s keeps running, and the lease controls it now, with epoch %" PRIu64 "\n", unit, a->epoch);
    else
        printf("%s is not controlled by the lease yet: galera-lease status says why\n", unit);
    return CLI_OK;
}

int adopt_and_start(const struct cli_options *o, const struct config *c, const char *service,
                    const char *controller_name)
{
    struct adoption adoption;

    if (adopt(o, c, &adoption))
        return start_with(o, c, service, controller_name, &adoption);
    return service_manage(o, "enable", "--now", service);
}
