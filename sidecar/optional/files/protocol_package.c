/*
 * File sync while the package manager has stopped the controller, as in an upgrade (R25).
 *
 * That stop waits for one last push, the *capture*. All later changes are *withheld*: they are stored only
 * once the controller is healthy again, or on an operator's request.
 */
#include "optional/files/protocol_internal.h"
#include "util/advice.h"

static const struct problem withheld = {
    "A package has stopped the controller. Its last changes are not stored until a start on this host is "
    "good",
    "Let the package finish. To store the files with the package's changes: {files push}"};

void protocol_set_package(struct sync_protocol *p, enum sync_package package, uint64_t now_ns)
{
    struct sync_record *r = &p->record;

    if (package != SYNC_PACKAGE_NONE && p->package == SYNC_PACKAGE_NONE && r->ran && !r->withheld)
        r->withheld = p->record_dirty = true;
    if (package < SYNC_PACKAGE_HELD_EARLY) {
        p->capture_ns = 0;
    } else if (p->package < SYNC_PACKAGE_HELD_EARLY) {
        p->capture_ns = p->flush_ns = now_ns;
        p->scan.fresh = false;
        p->scan.due_ns = 0;
    }
    p->package = package;
    if (r->withheld && package == SYNC_PACKAGE_NONE && p->order.healthy) {
        r->withheld = r->captured = false;
        p->record_dirty = true;
        p->problem = (struct problem){};
        p->scan.due_ns = 0;
    }
}

void protocol_end_capture(struct sync_protocol *p, bool ok)
{
    bool has_all = p->request_ns != 0 || (p->capture_ns != 0 && p->package == SYNC_PACKAGE_HELD);

    if (ok && has_all && p->record.withheld)
        p->record.captured = p->record_dirty = true;
    p->capture_ns = 0;
}

bool protocol_withholds(const struct sync_protocol *p)
{
    return p->record.withheld && p->capture_ns == 0 && p->request_ns == 0 &&
           current_plan(p) != SYNC_PLAN_SEED;
}

/*
 * True if the withheld changes contain none of the controller's work: since the capture, only the package
 * manager or a failed start has written to the files.
 */
bool protocol_withholds_without_loss(const struct sync_protocol *p)
{
    return protocol_withholds(p) && p->record.captured && current_plan(p) == SYNC_PLAN_KEEP &&
           !p->order.healthy && (p->package != SYNC_PACKAGE_NONE || p->record.end == SYNC_END_FAILED);
}

/*
 * Ends a push without reading the files, because that would fail if the package manager has removed a synced
 * directory.
 */
void protocol_skip_push(struct sync_protocol *p)
{
    p->scan.fresh = false;
    p->scan.root = (struct sync_id){};
    p->scan.first_ns = p->scan.change_ns = p->scan.due_ns = p->unstored_since_ns = p->blocked_since_ns = 0;
    p->problem = (struct problem){};
    protocol_end_flush(p, true);
}

/*
 * Reports the withheld changes as this member's problem. If the controller then starts on another host, that
 * host raises an alarm, because its files are outdated (R18.27).
 */
void protocol_publish_withheld(struct sync_protocol *p)
{
    if (!p->record.captured || p->flush_ns != 0 || p->order.healthy)
        protocol_set_blocked(p, ADVISED_PROBLEM(withheld));
    /* Stop the timer of the alarm for unstored changes, so that a long upgrade does not raise it. */
    if (!p->order.healthy)
        p->blocked_since_ns = 0;
    protocol_end_flush(p, false);
}
