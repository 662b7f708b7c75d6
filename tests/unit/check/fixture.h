/* The facts of `check` for a healthy lease with three nodes and three members. faults.h has the faults. */
#ifndef TEST_CHECK_FIXTURE_H
#define TEST_CHECK_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/check/check.h"

extern struct check_facts facts;
extern struct catalog_facts *const catalog; /* of the first node; the others have none */
extern struct config config;
extern struct findings findings;
extern struct rows_member members[3];

/* Resets all of the above to the healthy state. */
void fixture_reset(void);
/* A text for the facts. It lasts until the next reset. */
[[gnu::format(printf, 1, 2)]] char *fixture_text(const char *format, ...);
/* Sets the server variable @name of node @n. */
void set_value(struct node_facts *n, const char *name, const char *text);
/* One more line of SHOW GRANTS. */
void add_grant(const char *text);
void use_previous_schema(void); /* on the first node */
/* The lease's ttl, and the times that follow from it. */
void set_ttl(unsigned s);
/* Prints all findings, to explain a failed test. */
void print_findings(void);

/* One function per test file. Each returns the number of failed tests. */
int check_findings_tests(void);
int check_provider_tests(void);
int check_stall_tests(void);
int check_sync_tests(void);
int check_watchdog_tests(void);

#endif
