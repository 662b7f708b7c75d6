#pragma once
/* The parts of canon_fingerprint(). They change a copy of the world. */
#include "world.h"

#define FAR_NS (200 * TICK_NS) /* the 1 h of a check that never is due */

/* canon_value.c: canon_add_*() collects a value, and canon_rename_values() replaces all collected values. */
void canon_add_epoch(uint64_t *at);
void canon_add_counter(uint64_t *at);
void canon_add_pulse(uint64_t *at);
void canon_add_nonce(struct lease_nonce *at);
void canon_add_version(struct lease_version *v);
void canon_rename_values(void);
void canon_due_time(uint64_t *at, uint64_t now);
void canon_deadline(uint64_t *at, uint64_t now);
void canon_age(uint64_t *at, uint64_t now, uint64_t max_age);

/* canon_lease.c */
void canon_offer(struct lease_row *row); /* before its version is renamed */
void canon_add_lease(struct lease *l, const struct host *h);
