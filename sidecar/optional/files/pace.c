#include "optional/files/pace.h"

#include "lease/core/message.h"
#include "util/macro.h"

/*
 * The rate limit. After an idle time, a burst may send at once as many bytes as the rate allows in BURST_NS.
 * Even with a full burst, the average over ten minutes stays below 256 KB/s.
 */
#define RATE_BYTES_PER_S (128 * UINT64_C(1024))
#define BURST_NS         (580 * LEASE_NS_PER_S)
#define COMMIT_BYTES     2048 /* the cost of a commit without its chunks */

/*
 * The interval between snapshots grows with their size. Each snapshot of a growing log file sends the end of
 * that file and a part of the file list again. Other database nodes log both once more when we delete them.
 * The interval keeps that volume below 2 GB a day. INTERVAL_MAX_NS ensures that a failover loses less than 3
 * s of changes.
 */
#define INTERVAL_BYTES_PER_S (8 * UINT64_C(1024))
#define INTERVAL_MIN_NS      (1100 * LEASE_NS_PER_MS)
#define INTERVAL_MAX_NS      (2200 * LEASE_NS_PER_MS)
/*
 * A scan of the files may begin this long before its interval has ended. So after an idle time, two snapshots
 * in a row need not wait, or three small ones.
 */
#define INTERVAL_CREDIT_NS INTERVAL_MAX_NS

static uint64_t paid_until_after_commit_ns(const struct sync_pace *pace, uint64_t bytes, uint64_t now_ns)
{
    return max_u64(pace->paid_until_ns, now_ns) + (bytes + COMMIT_BYTES) * LEASE_NS_PER_S / RATE_BYTES_PER_S;
}

/*
 * A snapshot that is larger than a whole burst would never fit the limit. So no snapshot waits beyond
 * pace->paid_until_ns, when the earlier bytes no longer count against the rate.
 */
uint64_t pace_allowed_ns(const struct sync_pace *pace, uint64_t bytes, uint64_t now_ns)
{
    return min_u64(pace->paid_until_ns, sub_u64(paid_until_after_commit_ns(pace, bytes, now_ns), BURST_NS));
}

void pace_note_commit(struct sync_pace *pace, uint64_t bytes, uint64_t now_ns)
{
    pace->paid_until_ns = paid_until_after_commit_ns(pace, bytes, now_ns);
}

uint64_t pace_next_scan_ns(struct sync_pace *pace, uint64_t bytes, uint64_t scan_ns)
{
    uint64_t interval_ns = (bytes + COMMIT_BYTES) * LEASE_NS_PER_S / INTERVAL_BYTES_PER_S;
    /* Cap the backlog of delays: an early scan, as after a database error, must not delay later scans. */
    uint64_t from_ns = min_u64(max_u64(pace->busy_until_ns, scan_ns), scan_ns + INTERVAL_CREDIT_NS);

    pace->busy_until_ns = from_ns + min_u64(max_u64(interval_ns, INTERVAL_MIN_NS), INTERVAL_MAX_NS);
    return sub_u64(pace->busy_until_ns, INTERVAL_CREDIT_NS);
}
