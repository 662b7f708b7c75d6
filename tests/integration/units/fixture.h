#pragma once
/* Units as systemd would describe them, with real cgroups and processes. tests/fleet has the real systemd. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/systemd/unit_set.h"

#define TEST(f) cmocka_unit_test_setup_teardown(f, fixture_setup, fixture_teardown)

extern struct unit_set set;
extern char run_dir[64];

int fixture_setup(void **state);
int fixture_teardown(void **state);

/* An active member. */
struct unit_info *add_unit(const char *id);

/* The directory of this test's cgroup @name; valid until the next call. */
const char *cgroup_path(const char *name);

/* Runs @script in the cgroup @name and in run_dir, with $CGROUPS. It must print a pid, whose identity is
 * returned. */
uint64_t spawn(const char *name, const char *script);
#define SLEEPER "echo $$; exec sleep 600"

void wait_exit(uint64_t process);
void write_file(const char *name, const char *text);
bool file_exists(const char *name);

int driver_tests(void);
int health_tests(void);
int shape_tests(void);
