/* The back-off of connections, with real records and a given time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "database/link/backoff.h"
#include "util/fsio.h"
#include "util/macro.h"

#define HOUR_S 3600

static struct worker_config sidecar, command;
static uint64_t now_ns;
static char directory[32];

static void replace_file(const char *path)
{
    assert_int_equal(fsio_replace(path, "x", 1, 0600, false), 0);
}

static int setup(void **state)
{
    (void)state;
    strcpy(directory, "/tmp/backoff-XXXXXX");
    assert_non_null(mkdtemp(directory));
    sidecar = (struct worker_config){.endpoint.text = "db1:3306"};
    strcpy(sidecar.backoff_dir, directory);
    snprintf(sidecar.tls.ca, sizeof sidecar.tls.ca, "%s/ca", directory);
    command = sidecar;
    command.for_command = true;
    snprintf(sidecar.password_file, sizeof sidecar.password_file, "%s/password", directory);
    replace_file(sidecar.tls.ca);
    replace_file(sidecar.password_file);
    now_ns = LEASE_NS_PER_S;
    return 0;
}

static glob_t find_files(const char *prefix)
{
    char pattern[64];
    glob_t found;

    snprintf(pattern, sizeof pattern, "%s/%s*", directory, prefix);
    assert_int_equal(glob(pattern, 0, NULL, &found), 0);
    return found;
}

static int teardown(void **state)
{
    glob_t found = find_files("");
    (void)state;

    for (size_t i = 0; i < found.gl_pathc; i++)
        unlink(found.gl_pathv[i]);
    globfree(&found);
    return rmdir(directory);
}

/* True if the connection was allowed. It then ends with @error. */
static bool try_connect(const struct worker_config *config, unsigned error)
{
    struct worker_result result = {};
    struct backoff_attempt attempt;
    enum backoff_kind kind = error == CR_SSL_CONNECTION_ERROR ? BACKOFF_HANDSHAKE : BACKOFF_NONE;

    if (!backoff_try_begin(config, now_ns, &attempt, &result)) {
        assert_int_equal(result.outcome, LEASE_RESULT_REFUSED);
        assert_non_null(strstr(result.text, "the cause"));
        return false;
    }
    result = (struct worker_result){.error = error, .text = "the cause"};
    backoff_record_result(config, now_ns, &attempt, error == ER_ACCESS_DENIED_ERROR ? BACKOFF_LOGIN : kind,
                          &result);
    return true;
}

/* The sidecar wants a connection each second, and a command each minute. */
static unsigned count_tries(unsigned seconds, unsigned error)
{
    unsigned count = 0;

    for (unsigned s = 0; s < seconds; s++) {
        now_ns += LEASE_NS_PER_S;
        count += s % 60 == 0 && try_connect(&command, error);
        count += try_connect(&sidecar, error);
    }
    return count;
}

static void test_failed_handshakes_stay_below_the_server_limit(void **state)
{
    (void)state;
    assert_in_range(count_tries(24 * HOUR_S, CR_SSL_CONNECTION_ERROR), 36, 37);
    assert_int_equal(count_tries(3 * HOUR_S, CR_SSL_CONNECTION_ERROR), 3);
}

static void test_lost_connection_allows_one_try(void **state)
{
    (void)state;
    count_tries(2 * HOUR_S, CR_SSL_CONNECTION_ERROR);
    backoff_allow_one_try(&sidecar);
    assert_true(try_connect(&sidecar, CR_CONNECTION_ERROR)); /* the server is still down */
    assert_int_equal(count_tries(600, CR_SSL_CONNECTION_ERROR), 1);
}

static void test_interrupted_try_does_not_cause_full_pause(void **state)
{
    struct worker_result result = {};
    struct backoff_attempt attempt;
    (void)state;

    count_tries(2 * HOUR_S, CR_SSL_CONNECTION_ERROR);
    backoff_end_all_pauses(directory);
    assert_true(backoff_try_begin(&command, now_ns, &attempt, &result));
    assert_int_equal(count_tries(20, CR_SSL_CONNECTION_ERROR), 0);
    assert_int_equal(count_tries(600, CR_SSL_CONNECTION_ERROR), 1);
}

static void test_refused_login_pauses_only_the_sidecar(void **state)
{
    (void)state;
    count_tries(60, ER_ACCESS_DENIED_ERROR);
    assert_int_equal(count_tries(48, ER_ACCESS_DENIED_ERROR), 6 + 1);
    assert_false(try_connect(&sidecar, ER_ACCESS_DENIED_ERROR));
    replace_file(sidecar.password_file);
    assert_true(try_connect(&sidecar, ER_ACCESS_DENIED_ERROR));
    assert_true(try_connect(&command, 0));
    assert_true(try_connect(&sidecar, 0));
}

static void test_reload_or_new_file_allows_one_try(void **state)
{
    (void)state;
    count_tries(HOUR_S, CR_SSL_CONNECTION_ERROR);
    backoff_end_all_pauses(directory);
    assert_int_equal(count_tries(600, CR_SSL_CONNECTION_ERROR), 1);
    replace_file(sidecar.tls.ca);
    assert_int_equal(count_tries(600, CR_SSL_CONNECTION_ERROR), 1);
    now_ns = LEASE_NS_PER_S; /* a reboot */
    assert_true(try_connect(&sidecar, 0));
    assert_int_equal(count_tries(3, CR_SSL_CONNECTION_ERROR), 3);
}

static void test_concurrent_failures_count_once(void **state)
{
    struct worker_result result = {.error = CR_SSL_CONNECTION_ERROR, .text = "the cause"};
    struct backoff_attempt attempts[6];
    (void)state;

    for (size_t i = 0; i < 6; i++)
        assert_true(backoff_try_begin(&sidecar, now_ns, &attempts[i], &result));
    for (size_t i = 0; i < 6; i++)
        backoff_record_result(&sidecar, now_ns, &attempts[i], BACKOFF_HANDSHAKE, &result);
    now_ns += 250 * LEASE_NS_PER_MS;
    assert_true(backoff_try_begin(&sidecar, now_ns, &attempts[0], &result));
    now_ns--;
    assert_false(try_connect(&sidecar, CR_SSL_CONNECTION_ERROR));
}

static void test_stopped_server_causes_no_pause(void **state)
{
    (void)state;
    assert_true(try_connect(&sidecar, CR_SSL_CONNECTION_ERROR));
    assert_int_equal(count_tries(120, CR_CONNECTION_ERROR), 120 + 2);
    assert_true(try_connect(&sidecar, 0));
}

static void test_damaged_or_linked_record_is_ignored(void **state)
{
    char text[8];
    size_t length;
    (void)state;

    assert_true(try_connect(&sidecar, CR_SSL_CONNECTION_ERROR));
    glob_t found = find_files("backoff.");
    const char *record = found.gl_pathv[0];

    replace_file(record);
    assert_true(try_connect(&sidecar, CR_SSL_CONNECTION_ERROR));
    for (int hard = 0; hard < 2; hard++) {
        assert_int_equal(unlink(record), 0);
        assert_int_equal((hard ? link : symlink)(sidecar.password_file, record), 0);
        assert_true(try_connect(&sidecar, CR_SSL_CONNECTION_ERROR));
        assert_int_equal(fsio_read(sidecar.password_file, text, sizeof text, &length), 0);
        assert_string_equal(text, "x");
    }
    globfree(&found);
}

static void test_rehearsal_spares_the_account_and_real_connections(void **state)
{
    struct worker_config rehearsal = sidecar;
    (void)state;

    rehearsal.for_rehearsal = true;
    rehearsal.password_tries = 2;
    assert_true(try_connect(&rehearsal, ER_ACCESS_DENIED_ERROR));
    assert_true(try_connect(&sidecar, CR_CONNECTION_ERROR));
    now_ns += (HOUR_S - 1) * LEASE_NS_PER_S;
    assert_false(try_connect(&rehearsal, 0));
    now_ns += LEASE_NS_PER_S;
    assert_true(try_connect(&rehearsal, ER_ACCESS_DENIED_ERROR));
    now_ns += LEASE_NS_PER_S * 100 * HOUR_S;
    assert_false(try_connect(&rehearsal, 0));

    replace_file(rehearsal.password_file);
    assert_true(try_connect(&rehearsal, ER_ACCESS_DENIED_ERROR));
    backoff_end_all_pauses(directory);
    assert_true(try_connect(&rehearsal, ER_ACCESS_DENIED_ERROR));
    assert_true(try_connect(&sidecar, 0));
    assert_true(try_connect(&rehearsal, 0));
}

/* The files get a new password first, and the database a moment later. */
static void test_rehearsal_soon_tries_again_if_no_limit_forbids_it(void **state)
{
    struct worker_config rehearsal = sidecar;
    (void)state;

    rehearsal.for_rehearsal = true;
    rehearsal.password_tries = WORKER_NO_PASSWORD_LIMIT;
    for (uint64_t tries = 0, pause_s = 30; tries < 50; tries++, pause_s = min_u64(2 * pause_s, HOUR_S)) {
        assert_true(try_connect(&rehearsal, ER_ACCESS_DENIED_ERROR));
        now_ns += (pause_s - 1) * LEASE_NS_PER_S;
        assert_false(try_connect(&rehearsal, 0));
        now_ns += LEASE_NS_PER_S;
    }
}

/* A command has read the password itself, so its connection names no file. */
static void test_login_of_a_command_ends_the_pause_of_rehearsals(void **state)
{
    struct worker_config rehearsal = sidecar, check = sidecar;
    (void)state;

    rehearsal.for_rehearsal = check.for_command = true;
    check.password_file[0] = '\0';
    assert_true(try_connect(&rehearsal, ER_ACCESS_DENIED_ERROR));
    strcpy(check.user, "operator");
    assert_true(try_connect(&check, 0));
    assert_false(try_connect(&rehearsal, 0));
    strcpy(check.user, sidecar.user);
    assert_true(try_connect(&check, 0));
    assert_true(try_connect(&rehearsal, 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_failed_handshakes_stay_below_the_server_limit, setup, teardown),
        cmocka_unit_test_setup_teardown(test_refused_login_pauses_only_the_sidecar, setup, teardown),
        cmocka_unit_test_setup_teardown(test_lost_connection_allows_one_try, setup, teardown),
        cmocka_unit_test_setup_teardown(test_interrupted_try_does_not_cause_full_pause, setup, teardown),
        cmocka_unit_test_setup_teardown(test_reload_or_new_file_allows_one_try, setup, teardown),
        cmocka_unit_test_setup_teardown(test_concurrent_failures_count_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_stopped_server_causes_no_pause, setup, teardown),
        cmocka_unit_test_setup_teardown(test_damaged_or_linked_record_is_ignored, setup, teardown),
        cmocka_unit_test_setup_teardown(test_rehearsal_spares_the_account_and_real_connections, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_rehearsal_soon_tries_again_if_no_limit_forbids_it, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_login_of_a_command_ends_the_pause_of_rehearsals, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
