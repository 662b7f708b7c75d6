#pragma once
/*
 * Ties the floating IPs to the start and the stop of the controller (R19). A thread, the keeper
 * (ip_keeper.h), adds and removes them.
 */
#include "config/refusal.h"
#include "daemon/address/ip_keeper.h"
#include "daemon/address/used_ips.h"
#include "daemon/context.h"
#include "optional/address/uplink_move.h"
#include "report/view.h"

struct floating_ips {
    struct context *ctx;
    struct {
        const struct guardian_link *guardian;
    } uses;

    struct ip_keeper *keeper;   /* NULL: none was needed so far */
    struct loop_post on_report; /* the caller's function for a new report */
    struct ip_keeper_order order;
    struct ip_keeper_report report;
    uint64_t lease_end_ns;  /* the lease's end according to the last write sent; CLOCK_BOOTTIME */
    uint64_t lost_since_ns; /* time of the first lease renewal since an address went missing; 0: none */
    bool lost_for_good;
    struct uplink_move move;
    struct used_ips used;
    struct config_refusal refusal; /* the options that a reload has refused (R28) */
};

/* The loop calls @on_report after each new report. 0 or -errno. */
int floating_ips_init(struct floating_ips *floating_ips, loop_fn on_report, void *userdata);
void floating_ips_reload(struct floating_ips *floating_ips);
/* Tells the keeper when this member has begun to lead. Call after each step of the core. */
void floating_ips_update(struct floating_ips *floating_ips);

/* Call before floating_ips_init() and floating_ips_reload(). */
static inline void floating_ips_set_refusal(struct floating_ips *floating_ips,
                                            const struct config_refusal *refusal)
{
    floating_ips->refusal = *refusal;
}

/* Records which addresses the lease uses now. Call after each read of the member table. */
void floating_ips_observe_use(struct floating_ips *floating_ips);

/* Is it known yet whether this member would add @address? Until then, it does not publish that address. */
bool floating_ips_is_decided(const struct floating_ips *floating_ips, const struct address *address);

/*
 * After a handover, would this host still have an address that member @target adds as a floating IP? An empty
 * @target means any possible successor. floating_ips_seek_kept() returns false if surely not. Otherwise it
 * asks the keeper. floating_ips_kept() returns NULL until the answer is there; an empty reason then means no.
 */
bool floating_ips_seek_kept(struct floating_ips *floating_ips, const char *target);
const struct problem *floating_ips_kept(const struct floating_ips *floating_ips);

/*
 * R27: hands the lease over if the neighbours in a floating IP's network answer another member, but not us.
 * Call after each read of the member table.
 */
void floating_ips_compare_networks(struct floating_ips *floating_ips);
bool floating_ips_needs_members(
    const struct floating_ips *floating_ips); /* read the member table after this report? */

/*
 * floating_ips_add() and floating_ips_remove() ask the keeper only once, and do not wait. Call them again
 * after each of its reports, for the result.
 */
enum floating_ips_result { FLOATING_IPS_DONE, FLOATING_IPS_PENDING, FLOATING_IPS_FAILED };
enum floating_ips_result floating_ips_add(struct floating_ips *floating_ips);
bool floating_ips_remove(
    struct floating_ips *floating_ips); /* true: all addresses are gone, and the keeper will add none */

/* Is it still unknown whether this host could add its floating IPs? */
bool floating_ips_unchecked(const struct floating_ips *floating_ips);

/*
 * May the write of @wanted be sent? Not if the lease could then end before the kernel removes a
 * floating IP from this host.
 */
bool floating_ips_admit_write(struct floating_ips *floating_ips, const struct lease_row *wanted);

void floating_ips_follow_earlier_deadline(struct floating_ips *floating_ips);
void floating_ips_count_renewal(struct floating_ips *floating_ips);
void floating_ips_status(const struct floating_ips *floating_ips, struct view_floating_ips *ret);

/* ---------------------------------------------------------------- accessors for other files */

static inline const struct ip_keeper_report *floating_ips_report(const struct floating_ips *floating_ips)
{
    return &floating_ips->report;
}

static inline bool floating_ips_lost_for_good(const struct floating_ips *floating_ips)
{
    return floating_ips->lost_for_good;
}
