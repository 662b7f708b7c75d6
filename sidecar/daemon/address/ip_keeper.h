#pragma once
/*
 * The keeper is the thread that adds, renews, announces and removes the floating IPs (R19). It reads the
 * controller's deadline from the guardian's page, so an address never gets more time than the controller has.
 * On every member it also watches the addresses' networks (R27).
 *
 * The keeper withholds (does not add) a new address until a probe shows that no other machine has it.
 */
#include "controller/guardian/page.h"
#include "optional/address/uplink.h"
#include "util/loop.h"

enum ip_keeper_task {
    IP_KEEPER_KEEP,   /* add nothing; renew what an earlier sidecar left, as we may go on leading */
    IP_KEEPER_START,  /* add them before the controller starts; probe only the new ones first */
    IP_KEEPER_LEAD,   /* this member leads: like START, but probe each address that is not ours yet */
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
    bool refused; /* a reload rejected the new addresses, so their faults block no controller start */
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
        char interface[IF_NAMESIZE]; /* empty: no interface fits the address */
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

struct ip_keeper_config {
    const char *lease, *run_dir;
    const struct page *page;
    /* Called in the loop with a struct ip_keeper_report, when that has changed. */
    void (*on_report)(void *userdata, const void *report);
    void *userdata;
};

/* The pointers in @config must stay valid. 0 or -errno. */
int ip_keeper_new(struct loop *loop, const struct ip_keeper_config *config, struct ip_keeper **ret);

void ip_keeper_set_order(struct ip_keeper *keeper, const struct ip_keeper_order *order);

/* Wakes the keeper, so that it shortens the addresses' lifetimes. Call when the deadline moves earlier. */
void ip_keeper_wake(struct ip_keeper *keeper);

/*
 * When the kernel will have removed all addresses, unless the controller's deadline is extended.
 * CLOCK_BOOTTIME.
 */
uint64_t ip_keeper_gone_by_ns(struct ip_keeper *keeper);
