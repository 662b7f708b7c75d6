#pragma once
/* The parts of world_fingerprint(). They change a copy of the world. */
#include "world.h"

#define FAR_NS (200 * TICK_NS) /* the 1 h of a check that never is due */

/* canon_value.c: add_*() collects a value, and rename_values() replaces all collected values. */
void add_epoch(uint64_t *at);
void add_counter(uint64_t *at);
void add_pulse(uint64_t *at);
void add_nonce(struct lease_nonce *at);
void add_version(struct lease_version *v);
void rename_values(void);
void due(uint64_t *at, uint64_t now);
void ends(uint64_t *at, uint64_t now);
void age(uint64_t *at, uint64_t now, uint64_t most);

/* canon_lease.c */
void add_lease(struct lease *l, const struct host *h);
