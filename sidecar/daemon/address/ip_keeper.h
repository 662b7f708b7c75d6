#pragma once
/*
 * The thread that adds, renews, announces and removes the floating IPs (R19). It takes the deadline from the
 * guardian's page, so an address never gets more time than the controller has. On every member it also
 * watches their networks (R27).
 *
 * The keeper withholds (does not add) a new address until a probe shows that no other machine has it. The
 * guardian's page is the memory that the sidecar shares with the guardian process.
 */
#include "controller/guardian/page.h"
#include "optional/address/uplink.h"

enum ip_keeper_task {
    IP_KEEPER_KEEP,   /* only renew what an earlier sidecar has left: this one may go on leading */
    IP_KEEPER_START,  /* add the addresses at once, for a start; a new one only if it is free */
    IP_KEEPER_LEAD,   /* like START, but each address that this host lacks counts as new */
    IP_KEEPER_REMOVE, /* remove all floating IPs from this host */
};

struct ip_keeper_order {
    uint32_t id;
    enum ip_keeper_task task;
    struct floating_ip_list ips;
    struct neighbour_list neighbours;
    /*
     * Bit masks, with one bit for each of @ips. unused: the lease has not used this address yet
     * (daemon/address/used_ips.h). reserved: another lease has it (config/refusal.h).
     */
    uint32_t unused, reserved;
    bool refused; /* a reload has refused the new addresses, so their problems prevent no start */
    /*
     * The addresses that a successor would add, separated by spaces. The keeper looks for them on this host.
     */
    char sought[FLOATING_IPS_TEXT_SIZE];
};

struct ip_keeper_report {
    uint32_t order_id;
    bool done; /* all addresses but the withheld ones are added and announced, or all are removed */
    bool lost; /* the keeper cannot restore an address that it had */
    struct problem problem, why_withheld;
    struct problem kept; /* an address in `sought` would or may stay on this host */
    struct ip_keeper_address {
        struct address address;
        char interface[IF_NAMESIZE]; /* empty: none fits */
        bool present;
        /*
         * For a new address. undecided: the probe for a conflict has no result yet. withheld: we do not add
         * it.
         */
        bool undecided, withheld;
    } addresses[FLOATING_IPS_MAX];
    size_t count;
    struct uplink_report network;
};

struct ip_keeper;

/*
 * The keeper writes to the eventfd @report_fd when its report has changed. The pointers must stay valid. 0 or
 * -errno.
 */
int ip_keeper_new(const char *lease, const char *run_dir, const struct page *page, int report_fd,
                  struct ip_keeper **ret);

void ip_keeper_set_order(struct ip_keeper *keeper, const struct ip_keeper_order *order);
void ip_keeper_get_report(struct ip_keeper *keeper, struct ip_keeper_report *ret);

/* Wakes the keeper, so that it shortens the addresses' lifetimes. Call when the deadline became earlier. */
void ip_keeper_wake(struct ip_keeper *keeper);

/*
 * When the kernel will have removed all addresses, unless the guardian gets a later deadline. CLOCK_BOOTTIME.
 */
uint64_t ip_keeper_gone_by_ns(struct ip_keeper *keeper);
