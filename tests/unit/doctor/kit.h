/*
 * The doctor's facts for a healthy lease with three nodes and three members. x holds the facts, f the
 * findings. faults.h has the faults.
 */
#ifndef TEST_DOCTOR_KIT_H
#define TEST_DOCTOR_KIT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "doctor/judge.h"

extern struct doctor_facts x;
extern struct config config;
extern struct findings f;
extern struct rows_member members[3];

/* Resets all of the above to the healthy state. */
void healthy(void);
/* What @n says of its variable @name. */
void set(struct doctor_node *n, const char *name, const char *text);
/* One more line of SHOW GRANTS. */
void grant(const char *text);
/* The lease's ttl, and the times that follow from it. */
void ttl(unsigned s);
/* Prints all findings, to explain a failed test. */
void print_all(void);

/* One function per test file. Each returns the number of failed tests. */
int doctor_verdicts(void);
int doctor_provider(void);
int doctor_stall(void);
int doctor_watchdog(void);

#endif
