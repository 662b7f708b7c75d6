/* The HTTP handlers are pure functions. A test sets up a view and a time, and requests a path. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "optional/web/http/handler.h"

#define S        LEASE_NS_PER_S
#define BODY_MAX (HISTOGRAM_BOUNDS * 8192)

extern struct view view;
extern struct view_now now;
extern struct handler_reply reply; /* of the last request */
extern char body[BODY_MAX];        /* of that reply */

/* A leader at 1000 s on both clocks. It has just renewed its ttl of 20 s. */
int make_leader(void **state);
/* A follower at the same time. It has just read the leader's renewal. */
int make_follower(void **state);

/* Advances the time while the loop hangs: the view gets older. */
void pass_ns(uint64_t ns);
/* Advances the time while the loop runs: the view stays current. */
void run_loop_ns(uint64_t ns);

/* Requests @path, and returns the HTTP status. */
unsigned get(const char *path);
void assert_response(const char *path, unsigned status, const char *text);

/* One function per test file. Each returns the number of failed tests. */
int health_tests(void);
int redirect_tests(void);
int status_tests(void);
int metrics_tests(void);
