/*
 * Tests exit codes, and the messages about an unusable database. No database runs here, so verbs that need
 * one report an error.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/database_error.h"
#include "cli/cli.h"
#include "fixture.h"
#include "util/macro.h"

static const struct {
    const char *words[8];
    int code;
    const char *message; /* on stdout for 0, else on stderr */
} runs[] = {
    {{NULL}, CLI_USAGE, "usage: galera-lease VERB"},
    {{"history", "--help"},
     CLI_OK,
     "exit: 0 done, 1 failed, 2 usage or configuration, 3 no leader or nothing found,\n"
     "      4 no database or no quorum, 5 time limit passed, 6 the name is in use\n"},
    {{"help"}, CLI_OK, "  step-down  ask the leader"},
    {{"run", "--help"}, CLI_OK, "--check-config "},
    {{"init", "--help"}, CLI_OK, "--print-sql "},
    {{"list", "--help"}, CLI_OK, "--long "},
    {{"status", "--help"}, CLI_OK, "--json "},
    {{"step-down", "--help"}, CLI_OK, "--reason TEXT "},
    {{"hold", "--for", "1500ms"}, CLI_USAGE, "--for \"1500ms\" is not a valid time for a hold"},
    {{"hold", "--for", "25h"}, CLI_USAGE, "--for \"25h\" is not a valid time for a hold"},
    {{"hold", "--reason", "x"}, CLI_USAGE, "give --for TIME"},
    {{"hold", "--for", "10m"}, CLI_USAGE, "give --reason TEXT"},
    {{"switchover", "--to", "-x"}, CLI_USAGE, "--to \"-x\" is not a valid member name"},
    {{"--dump-fsm"}, CLI_OK, "\n    demoting -> fenced;\n"},
    {{"--dump-fsm", "now"}, CLI_USAGE, "the verb comes first"},
    {{"version", "--help"}, CLI_OK, "--json "},
    {{"elect"}, CLI_USAGE, "\"elect\" is not a verb"},
    {{"history", "--since", "1d12h"}, CLI_USAGE, "give --config FILE"},
    {{""}, CLI_USAGE, "\"\" is not a verb"},
    {{"list"}, CLI_USAGE, "give --config FILE"},
    {{"list", "--config"}, CLI_USAGE, "requires an argument"},
    {{"list", "--config", ""}, CLI_USAGE, "is not a usable path"},
    {{"list", "--lease", "../etc"}, CLI_USAGE, "--lease \"../etc\" is not a valid lease name"},
    {{"list", "--lease", "a", "--config", "b"}, CLI_USAGE, "\"b\" is a second configuration"},
    {{"list", "--lease", "no-such-lease"}, CLI_USAGE, "/etc/galera-lease/no-such-lease.conf: cannot be read"},
    {{"list", "--config", "CONFIG", "rest"}, CLI_USAGE, "\"rest\" is one argument too many"},
    {{"list", "--config", "CONFIG", "--timeout", "10"}, CLI_USAGE, "--timeout \"10\" is not a valid time"},
    {{"list", "--config", "CONFIG", "--timeout", "0s"}, CLI_USAGE, "--timeout \"0s\" is not a valid time"},
    {{"list", "--config", "CONFIG", "--timeout", "2h"}, CLI_USAGE, "--timeout \"2h\" is not a valid time"},
    /* An option of another verb is an error, not ignored. */
    {{"list", "--config", "CONFIG", "--print-sql"}, CLI_USAGE, "unrecognized option"},
    {{"run", "--config", "CONFIG", "--timeout", "1s"}, CLI_USAGE, "need a COMMAND after --"},
    {{"version", "--lease", "a"}, CLI_USAGE, "unrecognized option"},
    {{"run", "--config", "CONFIG", "--check-config"}, CLI_USAGE, "promote: hook refused: "},
    {{"run", "--config", "CONFIG", "--print-config"}, CLI_OK, "# ttl = \"20s\";"},
    {{"run", "--config", "CONFIG", "--json"}, CLI_USAGE, "--json is for --print-config and --check-config"},
    {{"init", "--config", "CONFIG", "--json", "--print-sql"}, CLI_USAGE, "give one of them"},
    {{"list", "--config", "CONFIG", "--interval", "1s"}, CLI_USAGE, "--interval is for --watch"},
    {{"list", "--config", "CONFIG", "--watch", "--interval", "99ms"},
     CLI_USAGE,
     "--interval \"99ms\" is not a valid time"},
    {{"list", "--config", "CONFIG", "--watch", "--interval", "2h"},
     CLI_USAGE,
     "--interval \"2h\" is not a valid time"},
    {{"check", "--help"}, CLI_OK, "exit: 0 no problems, 1 warnings, 2 failures, 3 the check could not run\n"},
    {{"check"}, CHECK_UNKNOWN, "give --config FILE"},
    {{"check", "--config", "/nonexistent"}, CHECK_UNKNOWN, "/nonexistent: No such file"},
    {{"check", "--nonsense"}, CHECK_UNKNOWN, "unrecognized option"},
    {{"run", "--config", "CONFIG", "--print-config", "--check-config"}, CLI_USAGE, "give one of them"},
    {{"init", "--config", "CONFIG", "--print-sql"}, CLI_OK, "CREATE"},
    {{"init", "--config", "CONFIG", "--socket", "run.sock"},
     CLI_USAGE,
     "--socket: \"unix:run.sock\" is not an endpoint"},
    {{"init", "--config", "CONFIG", "--password-file", "/nonexistent"},
     CLI_USAGE,
     "--password-file: /nonexistent cannot be read"},
    {{"init", "--config", "CONFIG"}, CLI_UNREACHABLE, "cannot reach the database: unix:"},
    {{"list", "--config", "CONFIG"}, CLI_UNREACHABLE, "cannot reach the database: unix:"},
    {{"step-down", "--config", "CONFIG"}, CLI_UNREACHABLE, "cannot reach the database: unix:"},
    {{"status", "--config", "CONFIG"}, CLI_UNREACHABLE, "no sidecar of lease cmon runs on this host"},
};

static void test_command_lines_give_code_and_message(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(runs); i++) {
        int count = 0;

        while (count < 8 && runs[i].words[count])
            count++;
        int code = run_program(runs[i].words, count);

        if (code != runs[i].code || !strstr(code == CLI_OK ? out : err, runs[i].message))
            fail_msg("line %zu (%s %s): exit %d\nstdout: %s\nstderr: %s", i,
                     count > 0 ? runs[i].words[0] : "", count > 1 ? runs[i].words[1] : "", code, out, err);
        /* Results on stdout, errors on stderr, never mixed. */
        assert_string_equal(code == CLI_OK ? err : out, "");
    }
}

static void test_unwritable_output_fails(void **state)
{
    FILE *full = fopen("/dev/full", "w");

    (void)state;
    assert_non_null(full);
    assert_int_equal(run_program_to(fileno(full), (const char *[]){"version"}, 1), CLI_FAILED);
    assert_non_null(strstr(err, "the output cannot be written"));
    fclose(full);
}

static void test_database_errors_map_to_exit_codes(void **state)
{
    static const struct {
        int result;
        bool non_primary;
        int code;
    } cases[] = {
        {-ENOMEM, false, CLI_FAILED},
        {BLOCKING_UNREACHABLE, false, CLI_UNREACHABLE},
        {BLOCKING_UNREACHABLE, true, CLI_UNREACHABLE},
        {BLOCKING_FAILED, false, CLI_FAILED},
        {BLOCKING_FAILED, true, CLI_UNREACHABLE},
        {BLOCKING_TIMEOUT, false, CLI_TIMEOUT},
        {BLOCKING_MALFORMED, false, CLI_FAILED},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct blocking_error error = {.result = cases[i].result, .non_primary = cases[i].non_primary};

        assert_int_equal(database_error_print("test, ignoring", &error), cases[i].code);
    }
}

/* Three error numbers have the same cause: `init` was not run. */
static void test_missing_schema_suggests_init(void **state)
{
    static const unsigned numbers[] = {1049, 1142, 1146};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
        struct blocking_error error = {
            .result = BLOCKING_FAILED, .error = numbers[i], .endpoint = "h:1", .text = "no such thing"};
        int fd = open_temporary(), saved_stderr = dup(STDERR_FILENO);

        dup2(fd, STDERR_FILENO);
        database_error_print("cannot read the lease", &error);
        dup2(saved_stderr, STDERR_FILENO);
        close(saved_stderr);
        read_and_close(fd, err, sizeof err);
        static const char expected[] =
            "galera-lease: cannot read the lease: h:1: there is no schema galera_lease here "
            "(galera-lease init creates it), one of its tables is missing, or this account may not "
            "see it (it needs SELECT on galera_lease.*): no such thing\n      do: galera-lease init";
        assert_memory_equal(err, expected, strlen(expected));
    }
}

static void test_unreachable_and_refusing_servers_get_different_messages(void **state)
{
    static const struct {
        unsigned error;
        const char *message, *remedy; /* NULL: none */
    } rows[] = {{0, "cannot reach the database: ", NULL},
                {2002, "cannot reach the database: ", NULL},
                {1045, "cannot use the database: ", "check user and password_file"},
                {1047, "cannot use the database: ", "bring the other nodes back"},
                {3159, "cannot use the database: ", "set tls_ca"},
                {65001, "cannot use the database: ", NULL},
                {65004, "cannot use the database: ", "tls_ca"}};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct blocking_error error = {
            .result = BLOCKING_UNREACHABLE, .error = rows[i].error, .endpoint = "h:1", .text = "text"};
        int fd = open_temporary(), saved_stderr = dup(STDERR_FILENO);

        dup2(fd, STDERR_FILENO);
        assert_int_equal(database_error_print_login(&error), CLI_UNREACHABLE);
        dup2(saved_stderr, STDERR_FILENO);
        close(saved_stderr);
        read_and_close(fd, err, sizeof err);
        assert_non_null(strstr(err, rows[i].message));
        assert_non_null(strstr(err, "h:1: text\n"));
        if (!rows[i].remedy)
            assert_null(strstr(err, "do: "));
        else
            assert_non_null(strstr(strstr(err, "\n      do: "), rows[i].remedy));
    }
}

static void test_every_endpoint_is_named(void **state)
{
    char expected_prefix[512];

    (void)state;
    assert_int_equal(RUN_PROGRAM("list", "--config", "CONFIG"), CLI_UNREACHABLE);
    const char *second = strchr(err, '\n') + 1;

    snprintf(expected_prefix, sizeof expected_prefix,
             "galera-lease: cannot reach the database: unix:%s/none: ", directory);
    assert_memory_equal(err, expected_prefix, strlen(expected_prefix));
    snprintf(expected_prefix, sizeof expected_prefix,
             "galera-lease: cannot reach the database: unix:%s/other: ", directory);
    assert_memory_equal(second, expected_prefix, strlen(expected_prefix));
    assert_string_equal(strchr(second, '\n'), "\n");
}

int cli_command_line(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_command_lines_give_code_and_message),
        cmocka_unit_test(test_unwritable_output_fails),
        cmocka_unit_test(test_database_errors_map_to_exit_codes),
        cmocka_unit_test(test_missing_schema_suggests_init),
        cmocka_unit_test(test_unreachable_and_refusing_servers_get_different_messages),
        cmocka_unit_test(test_every_endpoint_is_named),
    };

    return cmocka_run_group_tests_name("command line", tests, NULL, NULL);
}
