/*
 * A world with one member. The test drives the core, supplies the database's answers, and moves the clocks.
 * Every step runs twice and must give the same result. Each test in this directory names the rule that it
 * protects.
 */
#pragma once
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lease/core/lease.h"

#define S  LEASE_NS_PER_S
#define MS LEASE_NS_PER_MS

struct world {
    struct lease lease;
    struct lease_now now;
    struct lease_commands out;
    struct lease_command write, read, hook, save, guardian; /* the last of each */
    unsigned writes, promotes, fences, releases, exits;
    uint8_t seed;
    struct lease_row row;
};

/* Gives the core one event at the world's time, and stores the resulting commands in @w. */
void feed(struct world *w, struct lease_event *e);
/* Advances both clocks by @ns, and sends a tick. */
void tick(struct world *w, uint64_t ns);
/* Answers the pending read with the world's row, or the pending write. */
void answer_read(struct world *w, enum lease_result answer);
void answer_write(struct world *w, enum lease_result answer);
/* The same read, answered by a server that has just been started. */
void answer_read_of_new_server(struct world *w);
void end_hook(struct world *w, enum lease_hook_result result);
void feed_guardian_event(struct world *w, enum lease_guardian_event kind);
/* Confirms the pending save of the state file. */
void confirm_save(struct world *w);

/* A sidecar called m1 with a ttl of 20 s; @saved_state is the content of its state file, or NULL. */
void start_sidecar(struct world *w, const struct lease_saved_state *saved_state);
/* Starts a sidecar that reads @row and confirms the first stop. It then follows, or claims a free row. */
void boot_with_row(struct world *w, const struct lease_row *row);
void start_as_leader(struct world *w);
/* Answers a follower's pending read and check, if any. */
void answer_follower(struct world *w);
/* Answers the follower's reads until @ns have passed or it claims the lease. */
void run_follower(struct world *w, uint64_t ns);
/* A row that m2 holds. */
struct lease_row held_row(uint64_t epoch, uint64_t counter);

/* One function per test file. Each returns the number of failed tests. */
int core_lead(void);
int core_follow(void);
int core_claim(void);
int core_hold(void);
int core_name(void);
int core_rules(void);
