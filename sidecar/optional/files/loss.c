#include "optional/files/loss.h"

#include <inttypes.h>

#include "optional/files/problem.h"
#include "optional/files/protocol_internal.h"
#include "util/format.h"
#include "util/macro.h"

#define BOOT_NS 1 /* stands for the time of the boot, because 0 means "no time" */

/*
 * Is the newest snapshot outdated, because the host that stored it has reported later, unstored changes? A
 * short delay without a reported problem is normal, and gives false. The warnings that operators see for the
 * lease use the same rule.
 */
static bool is_old(const struct store_loss *loss)
{
    return loss->owner.unstored && (loss->owner.problem[0] || loss->span_ms >= SYNC_SUMMARY_LATE_MS);
}

void loss_note_read(struct sync_loss *l, struct sync_protocol *p, const struct store *store)
{
    const struct store_loss *found = &store->members.loss;
    uint64_t age_ns = found->owner.unstored_ms * SYNC_MS;

    if (!l->has_read && strcmp(found->owner.name, store->member) == 0) {
        l->before_boot_ns = sub_u64(age_ns, p->now_ns);
        protocol_note_unstored(p, max_u64(BOOT_NS, sub_u64(p->now_ns, age_ns)));
    }
    l->has_read = true;
    /*
     * If we are about to start the controller on another host's snapshot, copy that host's report for
     * loss_take_alarm(). That host withdraws the report as soon as our start is recorded in the database.
     */
    if (!preparing(p) || current_plan(p) != SYNC_PLAN_APPLY || p->stored.epoch != p->order.epoch)
        return;
    l->epoch = is_old(found) && !protocol_keeps_own(p) ? p->order.epoch : 0;
    l->snapshot = head_position(p).number;
    l->owner = found->owner;
}

void loss_amend_status(const struct sync_loss *l, struct sync_status *status)
{
    status->unstored_before_ns = status->unstored_since_ns == BOOT_NS ? l->before_boot_ns : 0;
}

uint64_t loss_take_alarm(struct sync_loss *l, const struct sync_protocol *p, struct problem *text)
{
    const struct sync_member *m = &l->owner;
    char age[FORMAT_AGE_SIZE];

    if (l->epoch == 0 || head_position(p).epoch != l->epoch)
        return 0;
    l->epoch = 0;
    sync_describe(text,
                  FORMAT(SYNC_TEXT_SIZE,
                         "The newer files are on %s, whose sidecar keeps them in a backup: see its alarm "
                         "files-kept. " SYNC_COPY_REMEDY,
                         m->name),
                  "The files are %s old: snapshot %" PRIu64 " lacks what %s has changed since%s%s",
                  format_age(m->unstored_ms, age), l->snapshot, m->name, m->problem[0] ? ". Cause: " : "",
                  m->problem);
    return max_u64(1, m->unstored_ms);
}
