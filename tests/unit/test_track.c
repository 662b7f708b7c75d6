/* R26: a restart may advance between any two looks at systemd and at the process. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/socket.h>
#include <systemd/sd-bus.h>
#include <unistd.h>

#include "controller/systemd/job_watch.h"
#include "controller/systemd/track.h"
#include "util/macro.h"

#define FIRST_LOOK 4 /* the unit is up by then */
#define LAST_LOOK  14

static const struct phase {
    const char *state, *job;
    int process; /* the old one, or the new one */
} phases[] = {
    {"active", "", 1}, {"deactivating", "restart", 1}, {"activating", "start", 2}, {"active", "", 2}};

static unsigned looks, begins[ARRAY_SIZE(phases)];
static int named_process, fds[2];
static bool crashes; /* in place of the restart, and systemd never notices */
static sd_bus *bus;

static const struct phase *look(void)
{
    size_t i = crashes ? 0 : ARRAY_SIZE(phases) - 1;

    for (looks++; begins[i] > looks;)
        i--;
    return &phases[i];
}

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names
int __wrap_manager_get_properties(struct manager *m, const char *unit, sd_bus_message **ret);
int __wrap_manager_get_job_type(struct manager *m, const char *unit, char ret[MANAGER_STATE_SIZE]);
bool __wrap_pidref_alive(uint64_t pidref);
void __wrap_job_watch_open(struct job_watch *watch, const struct unit_set *set);
struct pollfd __wrap_job_watch_pollfd(const struct job_watch *watch);
void __wrap_job_watch_process(struct job_watch *watch);

int __wrap_manager_get_properties(struct manager *m, const char *unit, sd_bus_message **ret)
{
    const struct phase *p = look();

    (void)m;
    named_process = p->process;
    assert_true(sd_bus_message_new_signal(bus, ret, "/", "a.b", "c") >= 0);
    assert_true(sd_bus_message_append(*ret, "a{sv}", 4, "Id", "s", unit, "ActiveState", "s", p->state, "Job",
                                      "(uo)", p->job[0] != '\0', "/", "MainPID", "u", getpid()) >= 0);
    assert_true(sd_bus_message_seal(*ret, 1, 0) >= 0 && sd_bus_message_rewind(*ret, true) >= 0);
    return 0;
}

int __wrap_manager_get_job_type(struct manager *m, const char *unit, char ret[MANAGER_STATE_SIZE])
{
    (void)m, (void)unit;
    snprintf(ret, MANAGER_STATE_SIZE, "%s", look()->job);
    return 0;
}

bool __wrap_pidref_alive(uint64_t pidref)
{
    (void)pidref;
    return look()->process == named_process && !(crashes && looks >= FIRST_LOOK);
}

void __wrap_job_watch_open(struct job_watch *watch, const struct unit_set *set)
{
    (void)watch, (void)set;
}

/* Always ready. */
struct pollfd __wrap_job_watch_pollfd(const struct job_watch *watch)
{
    (void)watch;
    return (struct pollfd){.fd = fds[0], .events = POLLOUT};
}

void __wrap_job_watch_process(struct job_watch *watch)
{
    (void)watch;
    if (looks > LAST_LOOK)
        shutdown(fds[1], SHUT_RD);
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp)

static void note_if_down(void *down, const struct track_report *report)
{
    *(bool *)down |= report->state == TRACK_DOWN;
}

static bool is_reported_down(void)
{
    bool down = false;

    looks = 0;
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, fds), 0);
    track_units("proxy.service", fds[1], note_if_down, &down);
    close(fds[0]);
    close(fds[1]);
    return down;
}

static void test_restart_never_counts_as_down(void **state)
{
    (void)state;
    for (begins[1] = FIRST_LOOK; begins[1] <= LAST_LOOK; begins[1]++)
        for (begins[2] = begins[1]; begins[2] <= LAST_LOOK; begins[2]++)
            for (begins[3] = begins[2]; begins[3] <= LAST_LOOK; begins[3]++)
                if (is_reported_down())
                    fail_msg("phases at the looks %u, %u and %u", begins[1], begins[2], begins[3]);
}

static void test_lost_process_counts_as_down(void **state)
{
    (void)state;
    crashes = true;
    assert_true(is_reported_down());
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_restart_never_counts_as_down),
                                       cmocka_unit_test(test_lost_process_counts_as_down)};
    int pair[2];

    /* A message needs a bus. Nothing is sent on it. */
    if (socketpair(AF_UNIX, SOCK_STREAM, 0, pair) < 0 || sd_bus_new(&bus) < 0 ||
        sd_bus_set_fd(bus, pair[0], pair[0]) < 0 || sd_bus_start(bus) < 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
