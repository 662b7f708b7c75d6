/* The limit on the rate at which snapshots are stored. */
#include "sync/pace.h"

#include "core/message.h"
#include "util/macro.h"

/* A full burst and ten minutes at this rate are less than ten minutes at 256 KB/s. */
#define RATE_BYTES_PER_S (128 * UINT64_C(1024))
#define BURST_NS         (580 * LEASE_NS_PER_S)
#define COMMIT_BYTES     2048 /* besides the chunks */

static uint64_t paid_until_after_commit_ns(const struct sync_pace *pace, uint64_t bytes, uint64_t now_ns)
{
    return max_u64(pace->paid_until_ns, now_ns) + (bytes + COMMIT_BYTES) * LEASE_NS_PER_S / RATE_BYTES_PER_S;
}

/* A snapshot that is larger than a whole burst waits only until the earlier ones are paid for. */
uint64_t pace_allowed_ns(const struct sync_pace *pace, uint64_t bytes, uint64_t now_ns)
{
    return min_u64(pace->paid_until_ns, sub_u64(paid_until_after_commit_ns(pace, bytes, now_ns), BURST_NS));
}

void pace_note_commit(struct sync_pace *pace, uint64_t bytes, uint64_t now_ns)
{
    pace->paid_until_ns = paid_until_after_commit_ns(pace, bytes, now_ns);
}
