#pragma once
/*
 * Watches the networks of the floating IPs (R27). If our switch loses its uplink, our own link still looks
 * up. So in each round a member sends ARP or neighbour discovery requests to its neighbours on that link, and
 * the holder of an address asks who else has it.
 *
 * A round does not wait: the next one reads the answers.
 */
#include "optional/address/floating_ip.h"

#define NEIGHBOURS_MAX   8
#define UPLINK_TEXT_SIZE 256

struct neighbour_list {
    size_t count;
    struct address list[NEIGHBOURS_MAX];
};

struct uplink_report {
    /*
     * One bit for each floating IP, in the order of the addresses. answered: a neighbour on its link has
     * answered in each of the last three rounds. silent: none has answered in any of them.
     */
    uint32_t answered, silent;
    uint32_t silent_rounds; /* rounds in a row in which `silent` was not 0 */
    /*
     * The silent neighbours, or all if none is silent: "10.0.0.1 on eth0". Empty: there is no neighbour to
     * ask.
     */
    char neighbours[UPLINK_TEXT_SIZE];
    char conflict[UPLINK_TEXT_SIZE]; /* "MAC has ADDRESS"; empty: none */
};

/* The state of one interface. All floating IPs on that interface share it. */
struct uplink {
    int interface; /* its index; 0: unused */
    struct neighbour_list gateways, asked;
    uint64_t read_gateways_at_ns;
    unsigned answers, misses; /* rounds in a row */
    bool heard;
};

struct uplinks {
    int fds[2]; /* IPv4 and IPv6; negative: not needed so far */
    uint64_t next_round_ns, round_end_ns, conflict_until_ns;
    unsigned held_rounds[FLOATING_IPS_MAX];
    struct uplink list[FLOATING_IPS_MAX]; /* at the index of its first floating IP */
    struct uplink_report report;
};

#define UPLINKS_INIT ((struct uplinks){.fds = {-1, -1}})

struct uplink_facts {
    const struct interfaces *host;
    const struct floating_ip_list *ips;
    const struct neighbour_list *neighbours; /* from the configuration */
    uint32_t held;                           /* one bit for each of @ips that is on this host */
};

/* Updates uplinks->report. Call it again at uplinks->next_round_ns. */
void uplinks_run_round_if_due(struct uplinks *uplinks, const struct uplink_facts *facts);

/* The first neighbour that this host could not ask on the link of any floating IP; NULL: none. Pure. */
const struct address *uplinks_find_stray_neighbour(const struct uplink_facts *facts);
