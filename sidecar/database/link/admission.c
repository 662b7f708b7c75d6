/* Below, "the list" is SHOW PROCESSLIST. */
#include "database/link/admission.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "database/link/link.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/hash.h"
#include "util/macro.h"

#define POLL_MIN_NS (2 * LEASE_NS_PER_MS) /* without a stall, the other statement ends this soon */
#define POLL_MAX_NS (100 * LEASE_NS_PER_MS)
#define HIDDEN_MAX  64

enum { COLUMN_ID, COLUMN_USER, COLUMN_COMMAND = 4, COLUMN_TIME, COLUMN_STATE, COLUMN_INFO };

struct lane {
    bool occupied;
    uint64_t age_s;              /* the age of the statement that occupies the lane */
    bool listed;                 /* the last list showed no statement with our tag ... */
    uint64_t hidden[HIDDEN_MAX]; /* ... and these threads hid their statement in each list so far */
    size_t hidden_count;
};

void admission_format_tag(char ret_tag[WORKER_TAG_SIZE], const char *lease, const char *member,
                          enum admission_lane lane)
{
    char name[2 * LEASE_NAME_MAX + 16];

    snprintf(name, sizeof name, "%d %s %s", (int)lane, lease, member);
    snprintf(ret_tag, WORKER_TAG_SIZE, "/* %016" PRIx64 " */ ", hash_text(name));
}

static bool is_own_account(const struct table *threads, size_t row, const struct worker_config *config)
{
    return table_equals(threads, row, COLUMN_USER, config->user);
}

/*
 * Returns true if a thread of our account may hide a statement with our tag. SHOW PROCESSLIST sometimes shows
 * a thread as "Busy", without its statement. With many members, each list may have such a thread, and we
 * would wait forever. So we keep only the threads that were Busy in every list of this wait.
 */
static bool narrow_hidden(struct lane *lane, const struct table *threads, const struct worker_config *config)
{
    uint64_t id, hidden[HIDDEN_MAX] = {};
    size_t count = 0;

    for (size_t i = 0; i < threads->rows && count < HIDDEN_MAX; i++) {
        bool as_before = !lane->listed;

        if (!is_own_account(threads, i, config) || !table_equals(threads, i, COLUMN_COMMAND, "Busy") ||
            !table_u64(threads, i, COLUMN_ID, &id))
            continue;
        for (size_t k = 0; k < lane->hidden_count; k++)
            as_before = as_before || lane->hidden[k] == id;
        if (as_before)
            hidden[count++] = id;
    }
    memcpy(lane->hidden, hidden, count * sizeof *hidden);
    lane->hidden_count = count;
    lane->listed = true;
    return count > 0;
}

/*
 * The lane is occupied if a thread of our account runs a statement with our tag. A thread that is sending its
 * answer is ignored: it may hang on a dead client, but it does not wait for the cluster.
 */
static void update_lane(struct lane *lane, const struct table *threads, const struct link *link)
{
    const struct worker_config *config = link->config;

    lane->occupied = narrow_hidden(lane, threads, config);
    lane->age_s = 0;
    for (size_t i = 0; i < threads->rows; i++) {
        if (!is_own_account(threads, i, config) ||
            table_equals(threads, i, COLUMN_STATE, link_dialect(link)->sending_state) ||
            !strstr(table_text(threads, i, COLUMN_INFO), config->tag))
            continue;
        lane->occupied = true;
        lane->listed = false; /* the next list may hide this statement */
        table_u64(threads, i, COLUMN_TIME, &lane->age_s);
    }
}

/* Uses SHOW PROCESSLIST: information_schema.processlist needs a temporary table, and the disk may be full. */
static bool read_lane(struct link *link, struct worker_result *result, struct lane *lane)
{
    _cleanup_(table_freep) struct table *threads = NULL;

    if (link_run_auxiliary(link, "SHOW PROCESSLIST", result, &threads)) {
        update_lane(lane, threads, link);
        return true;
    }
    /* After a conflict the lane counts as occupied, so that we ask again. After other errors it is free. */
    *lane = (struct lane){.occupied = result->error == ER_LOCK_DEADLOCK};
    if (result->error == WORKER_ERROR_MALFORMED) /* the list is too long, and the connection still works */
        return link_ignore_error(result);
    return !answer_disconnected(result->error) && link_ignore_error(result);
}

/*
 * Gives up after admission_wait_ns. If the statement in the lane is already older than that, gives up at
 * once, so that the caller can try another node. If the last wait has given up, this one waits the full time.
 */
static bool wait_expired(const struct link *link, const struct lane *lane, uint64_t waited_ns)
{
    uint64_t limit_ns = link->config->admission_wait_ns;

    return limit_ns != 0 &&
           (waited_ns >= limit_ns || (!link->admission_refused && lane->age_s > limit_ns / LEASE_NS_PER_S));
}

bool admission_wait(struct link *link, bool writes, struct worker_result *result)
{
    uint64_t pause_max_ns = max_u64(POLL_MAX_NS, link->config->admission_poll_ns);
    uint64_t started_ns = clocks_boot_ns(), pause_ns = link->admission_refused ? pause_max_ns : POLL_MIN_NS;
    struct lane lane = {};

    if (!link->config->tag[0] || (writes && started_ns < link->admitted_until_ns))
        return true;
    while (read_lane(link, result, &lane)) {
        if (!lane.occupied) {
            link->admission_refused = false;
            return true;
        }
        if (wait_expired(link, &lane, clocks_boot_ns() - started_ns)) {
            link->admission_refused = true;
            return link_set_refused(
                result, WORKER_ERROR_STALLED,
                "writes are stalled on this node: an earlier statement still waits for the cluster");
        }
        clocks_sleep(pause_ns);
        pause_ns = min_u64(4 * pause_ns, pause_max_ns);
    }
    return false;
}

void admission_record_write(struct link *link, bool succeeded)
{
    link->admitted_until_ns = succeeded ? clocks_boot_ns() + link->config->admission_valid_ns : 0;
}
