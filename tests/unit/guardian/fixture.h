/*
 * The guardian with real processes. The test plays the sidecar: it makes the page and the lock, starts the
 * guardian that was built ($GUARDIAN, with $LAUNCHER for its hooks), and writes down what the guardian is to
 * do. The controller is the file "runs" in the test's directory: the fence hook removes it, the check tests
 * for it. What the hooks do is in the file "log".
 */
#ifndef TEST_GUARDIAN_FIXTURE_H
#define TEST_GUARDIAN_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/guardian/page.h"
#include "controller/guardian/process.h"

#define MS         UINT64_C(1000000)
#define S          UINT64_C(1000000000)
#define TIMEOUT_NS (10 * S)

#define DEFAULT_FENCE_BODY "rm -f $D/runs"
#define DEFAULT_CHECK_BODY "[ -e $D/runs ] && exit 0; exit 3"

#define FIXTURE_TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

extern struct page_config config; /* what the next page is made of: set_up() fills it, a test may change it */
extern struct page *page;
extern int page_fd, lock_fd;
extern char dir[128]; /* the test's own */
extern struct guardian_process guardian_process;
extern struct clocks sidecar_clock;

/* Once for all tests, and around each: a directory of its own, the two hooks, a controller that runs. */
int group_set_up(void **state);
int group_tear_down(void **state);
int set_up(void **state);
int tear_down(void **state);

/* The path of @name in the test's directory; valid during the next three calls. */
char *in_dir(const char *name);
/* Writes a hook. $D is the directory. Each call is logged in "log", except for checks. */
void write_hook(const char *name, const char *body);
void touch(const char *name);
const char *file_text(const char *name);
bool exists(const char *name);

/* Does all setup that comes before the first guardian starts. */
void prepare_guardian(void);
void start_guardian(void);
/* Arms the page, so that the fence is due in @ns. */
void arm(uint64_t epoch, uint64_t ns);
bool guardian_runs(void);

/* Fails, and shows the log, where @done does not come true within TIMEOUT_NS. */
void wait_until(const char *what, bool (*done)(void));
bool is_stopped(void);
bool is_fencing(void);
bool fence_tried(void); /* the fence hook has started, with any result */
bool guardian_has_exited(void);

/* One function per test file. Each returns the number of failed tests. */
int deadline_tests(void);
int sidecar_tests(void);
int kill_tests(void);
int orphan_tests(void);
int resources_tests(void);

#endif
