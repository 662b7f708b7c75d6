#pragma once
/* Profiles: what kind of world a seed makes, and which faults it aims at. */
#include "world.h"

struct profile {
    const char *name;
    const char *purpose; /* in a few words */
    uint8_t weight[FAULTS];
    uint32_t not_promised; /* rules that cannot hold here */
    uint32_t must_break;   /* for a control: these must break in some seed */
    bool stable_leader;    /* L2 is promised */
    uint32_t drift_ppm_low, drift_ppm_high;
    unsigned members_min, members_max;
    unsigned aim_percent; /* see struct options; 0: the seed chooses */
    bool can_pulse;       /* nothing keeps the leader from pulsing (R15) */
    bool restarts_soon;   /* a killed sidecar returns long before its lease ends */
    bool duplicate_name;
    bool long_stops;  /* every planned stop takes the controller's own time */
    bool escaped;     /* every controller leaves its session and cgroup */
    bool one_machine; /* hosts differ only in their boot ids */
    bool watchdog;    /* hosts have one; a guardian need not be there */
    bool quick;       /* the members have a quick ttl; --quick gives one to any profile */
    bool edge;        /* every bound that is promised is used up, all at the same time */
};

/* Order: the profiles that a seed picks at random, then the profiles selected by name, then the controls. */
extern const struct profile profiles[];
extern const unsigned profile_count, profile_random_count, profile_first_control;

const struct profile *profile_find(const char *name);
const struct profile *profile_of_seed(uint64_t seed);
/* @ttl_s 0: the seed chooses the ttl. */
void options_of_seed(uint64_t seed, const struct profile *profile, uint64_t ttl_s, struct options *ret);
void options_add_quick_ttl(struct options *o);
struct lease_timing options_timing(const struct options *o, unsigned host);
void options_print(const struct options *o);
