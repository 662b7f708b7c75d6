/* One configuration for all hosts: what enable writes, and what it means on each of them. 127.0.0.1 is this
 * host. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/arguments.h"
#include "cli/setup/enable_options.h"
#include "cli/setup/setup.h"
#include "cli/setup/unreached.h"
#include "config/config.h"
#include "config/running.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"

#define SERVER    "unix:/tmp/mysqld.sock" /* its directory is there */
#define NO_SERVER "unix:/nowhere/mysqld.sock"

static struct config config;
static struct config_errors errors;

static void load(const char *text)
{
    char path[] = "/tmp/galera-lease-setup-XXXXXX";

    close(mkstemp(path));
    assert_int_equal(fsio_replace(path, text, strlen(text), 0600, false), 0);
    int r = config_load(path, NULL, &config, &errors);

    unlink(path);
    if (r != 0)
        print_error("%s\n", errors.list[0]);
    assert_int_equal(r, 0);
}

static const struct {
    const char *endpoints, *extra_options, *expected;
} orders[] = {
    {"\"" SERVER "\", \"192.0.2.1\", \"127.0.0.1\", \"192.0.2.3\"", "", SERVER " 192.0.2.3 192.0.2.1 "},
    {"\"" NO_SERVER "\", \"192.0.2.1\", \"127.0.0.1\", \"192.0.2.3\"", "", "127.0.0.1 192.0.2.3 192.0.2.1 "},
    {"\"" NO_SERVER "\", \"192.0.2.1\"", "", "192.0.2.1 "},
    {"\"" SERVER "\", \"192.0.2.1\"", "", SERVER " 192.0.2.1 "},
    {"\"" NO_SERVER "\"", "", NO_SERVER " "},
    /* The controller's own endpoint stays, whatever it is. */
    {"\"" SERVER "\", \"127.0.0.1\", \"192.0.2.3\"", "controller_endpoint = \"127.0.0.1\";",
     SERVER " 127.0.0.1 192.0.2.3 "},
    {"\"" NO_SERVER "\", \"192.0.2.3\"", "controller_endpoint = \"" NO_SERVER "\";", NO_SERVER " 192.0.2.3 "},
};

static void test_own_node_comes_first(void **state)
{
    char text[512], found[512];
    (void)state;

    for (size_t i = 0; i < ARRAY_SIZE(orders); i++) {
        snprintf(text, sizeof text,
                 "name = \"a\"; user = \"u\"; member = \"m\"; controller_unit = \"c\"; tls = false; "
                 "password_file = \"/p\"; "
                 "own_node_first = true; endpoints = (%s); %s",
                 orders[i].endpoints, orders[i].extra_options);
        load(text);
        found[0] = '\0';
        for (size_t e = 0; e < config.endpoint_count; e++)
            snprintf(found + strlen(found), sizeof found - strlen(found), "%s ", config.endpoints[e]);
        assert_string_equal(found, orders[i].expected);
    }
}

/* Hosts without a server do not all use the same one. */
static void test_members_without_a_server_use_different_nodes(void **state)
{
    char text[512];
    bool begins_with[2] = {false};
    (void)state;

    for (int member = 0; member < 8; member++) {
        snprintf(text, sizeof text,
                 "name = \"a\"; user = \"u\"; member = \"m%d\"; controller_unit = \"c\"; tls = false; "
                 "password_file = \"/p\"; "
                 "own_node_first = true; endpoints = (\"192.0.2.0\", \"192.0.2.1\");",
                 member);
        load(text);
        assert_int_equal(config.endpoint_count, 2);
        begins_with[config.endpoints[0][8] - '0'] = true;
    }
    assert_true(begins_with[0] && begins_with[1]);
}

static void test_network_resolves_to_local_address(void **state)
{
    static const struct {
        const char *given, *found;
    } cases[] = {{"127.0.0.0/8", "127.0.0.1"},
                 {"127.0.0.1", "127.0.0.1"},
                 {"198.51.100.0/24", ""},
                 {"127.0.0.0/33", "127.0.0.0/33"}};
    char text[512];
    (void)state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        snprintf(
            text, sizeof text,
            "name = \"a\"; user = \"u\"; member = \"m\"; controller_unit = \"c\"; endpoints = (\"unix:/s\"); "
            "address = \"%s\";",
            cases[i].given);
        load(text);
        assert_string_equal(config.address, cases[i].found);
    }
}

static void test_lease_name_derives_from_controller(void **state)
{
    static const struct {
        const char *unit, *command, *name;
    } cases[] = {{"cmon.service", NULL, "cmon"},
                 {"cmon", NULL, "cmon"},
                 {"worker@mail.service", NULL, "worker-mail"},
                 {NULL, "/usr/sbin/cmon --config /etc/cmon.cnf", "cmon"},
                 {NULL, "scheduler", "scheduler"}};
    char name[64];
    (void)state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        static struct config given;

        given.controller_unit[0] = '\0';
        strcpy(given.controller_command, cases[i].command ?: "");
        assert_true(!cases[i].unit || unit_name_complete(cases[i].unit, given.controller_unit));
        setup_derive_lease_name(&(struct cli_options){.given = &given}, name, sizeof name);
        assert_string_equal(name, cases[i].name);
    }
}

static void test_written_config_can_be_loaded(void **state)
{
    static struct config s;
    char text[2048];
    (void)state;

    config_set_fixed_defaults(&s);
    strcpy(s.name, "jobs");
    strcpy(s.user, SETUP_USER);
    strcpy(s.password_file, SETUP_PASSWORD_FILE);
    strcpy(s.controller_command, "sh -c \"run \\\"all\\\"\"");
    strcpy(s.endpoints[s.endpoint_count++], SERVER);
    strcpy(s.endpoints[s.endpoint_count++], "192.0.2.1:3306");
    strcpy(s.tls_ca, "/etc/galera-lease/ca.pem");
    strcpy(s.address, "127.0.0.0/8");
    s.own_node_first = true;
    s.timing.ttl_ns = 10 * LEASE_NS_PER_S;
    assert_true(setup_format_config(&s, text, sizeof text));
    load(text);
    assert_string_equal(config.name, "jobs");
    assert_string_equal(config.controller_command, s.controller_command);
    assert_non_null(strstr(config.promote, "/hooks/process"));
    assert_string_equal(config.tls_ca, s.tls_ca);
    assert_string_equal(config.address, "127.0.0.1");
    assert_true(config.own_node_first);
    assert_int_equal(config.timing.ttl_ns, 10 * LEASE_NS_PER_S);
    assert_null(strstr(text, "quick_ttl")); /* older sidecars refuse the options that they do not know */
    assert_false(setup_format_config(&s, text, 100));
}

/* An argument that differs from the default, and from the file of the next test. */
static const char *sample_argument(const struct option_row *o)
{
    static char number[24];

    if (o->type == OPTION_NUMBER || o->type == OPTION_DURATION) {
        snprintf(number, sizeof number, o->type == OPTION_NUMBER ? "%u" : "%ums",
                 o->flags & OPTION_TIMING ? 4000 : o->max - 1);
        return number;
    }
    if (o->type == OPTION_ADDRESSES)
        return o->flags & OPTION_NEIGHBOURS ? "192.0.2.9" : "192.0.2.9/24";
    return o->type == OPTION_ENDPOINTS ? "unix:/new" : o->type == OPTION_UNITS ? "new" : "/new";
}

static struct cli_options parse_flag(const struct option_row *o)
{
    static const struct cli_verb verb = {"enable", "", .takes_options = true};
    static char name[] = "enable", flag[64], argument[64];
    char *argv[] = {name, flag, argument, NULL};
    struct cli_options options = {};

    snprintf(flag, sizeof flag, "--%s", o->flag.name);
    strcpy(argument, sample_argument(o));
    assert_int_equal(arguments_parse(&verb, o->flag.argument ? 3 : 2, argv, &options), CLI_OK);
    return options;
}

/* No flag parses and then does nothing: a new file has it, and an existing one gets it or refuses it. */
static void test_each_flag_follows_its_row(void **state)
{
    static const char old[] =
        "name = \"a\"; user = \"u\"; member = \"m\"; controller_command = \"c\";\n"
        "endpoints = (\"unix:/s\"); sync = (\"/old\"); floating_ip = \"192.0.2.1/24\";\n";
    static struct enable_config edit;
    static struct units units;
    char text[2048], path[] = "/tmp/test_setup.XXXXXX";
    (void)state;

    assert_int_equal(close(mkstemp(path)), 0);
    assert_int_equal(fsio_replace(path, old, strlen(old), 0600, false), 0);
    OPTION_FOREACH (o) {
        if (!o->flag.name)
            continue;
        const struct cli_options options = parse_flag(o);

        assert_true(setup_format_config(options.given, text, sizeof text));
        assert_non_null(strstr(text, FORMAT(64, "\n%s = ", o->name)));
        load(old);
        strcpy(config.file, path);
        const uint64_t before = config_option_digest(&config, o);

        assert_int_equal(enable_options_match_config(&options, &config, &units),
                         o->flag.rule == RULE_REFUSE ? CLI_USAGE : CLI_OK);
        edit = (struct enable_config){&options, &config};
        assert_int_equal(enable_config_edit(&edit), CLI_OK);
        assert_string_equal(edit.added, o->flag.rule == RULE_REFUSE ? "" : o->name);
        load(edit.text);
        assert_int_equal(config_option_digest(&config, o) == before, o->flag.rule == RULE_REFUSE);
        free(edit.text);
    }
    unlink(path);
}

static void test_only_a_plain_address_goes_into_a_command(void **state)
{
    static const char *const cases[][2] = {{"db-1.example", "db-1.example"},
                                           {"fd00::1", "[fd00::1]"},
                                           {"a; reboot #", "HOST"},
                                           {"$(id)", "HOST"},
                                           {"-oProxyCommand", "HOST"},
                                           {"/etc", "HOST"},
                                           {"", "HOST"}};
    char host[CONFIG_TEXT_MAX + 2];
    (void)state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
        assert_string_equal(setup_format_scp_host(cases[i][0], host), cases[i][1]);
}

static void test_socket_of_another_user_is_not_trusted(void **state)
{
    char path[] = "/tmp/galera-lease-setup-XXXXXX";
    (void)state;

    close(mkstemp(path));
    bool own = setup_socket_is_trusted(path), chowned = chown(path, 54321, 0) == 0;
    bool foreign = setup_socket_is_trusted(path);

    unlink(path);
    assert_int_equal(own, chowned); /* only root can change the owner */
    assert_false(foreign);
}

static void test_unreached_node_is_explained_by_the_settings(void **state)
{
    static const struct {
        struct listening server;
        const char *endpoint;
        bool is_same_host;
        unsigned error;
        const char *reason; /* NULL: no explanation */
    } cases[] = {
        {{"", 3306, 4567, false}, "10.0.0.1:4567", true, CR_AUTH_PLUGIN_CANNOT_LOAD, "Galera's replication"},
        {{"", 0, 4567, true}, "10.0.0.1:3306", true, CR_CONNECTION_ERROR, "Its server has skip_networking"},
        {{"127.0.0.1", 3306, 4567, false}, "10.0.0.2", false, CR_CONNECTION_ERROR, "may be set up like"},
        {{"10.1.0.1", 3306, 4567, false}, "10.0.0.1", true, CR_CONNECTION_ERROR, "only on 10.1.0.1"},
        {{"0.0.0.0", 3307, 4567, false}, "10.0.0.1", true, CR_CONNECTION_ERROR, "on port 3307"},
        {{"10.0.0.1", 3306, 4567, false}, "10.0.0.2", false, CR_CONNECTION_ERROR, NULL},
        {{"0.0.0.0", 3306, 4567, false}, "10.0.0.1", true, CR_CONNECTION_ERROR, NULL},
        {{"127.0.0.1", 3306, 4567, false}, "10.0.0.2", false, ER_ACCESS_DENIED_ERROR, NULL},
    };
    (void)state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct blocking_error error = {.error = cases[i].error};
        struct problem cause;

        assert_int_equal(
            unreached_explain_by(&cases[i].server, cases[i].endpoint, cases[i].is_same_host, &error, &cause),
            cases[i].reason != NULL);
        assert_true(!cases[i].reason || strstr(cause.text, cases[i].reason));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_own_node_comes_first),
        cmocka_unit_test(test_unreached_node_is_explained_by_the_settings),
        cmocka_unit_test(test_members_without_a_server_use_different_nodes),
        cmocka_unit_test(test_network_resolves_to_local_address),
        cmocka_unit_test(test_only_a_plain_address_goes_into_a_command),
        cmocka_unit_test(test_socket_of_another_user_is_not_trusted),
        cmocka_unit_test(test_lease_name_derives_from_controller),
        cmocka_unit_test(test_written_config_can_be_loaded),
        cmocka_unit_test(test_each_flag_follows_its_row),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
