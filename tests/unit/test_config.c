/* The option table, the configuration reader, and the sample that ships: which input gives which messages. */
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/c/as_root.h"
#include "config/config.h"
#include "config/options.h"
#include "optional/address/owned.h"
#include "util/fsio.h"
#include "util/macro.h"

static char directory[64], path[128];
static struct config config;
static struct config_errors errors;

/* All required options, on line 1. The text of a case begins on line 2. */
#define BASE                                                                                                 \
    "name = \"a\"; endpoints = (\"unix:/s\", \"unix:/t\"); user = \"u\"; promote = \"/p\"; demote = "        \
    "\"/d\"; "                                                                                               \
    "fence = \"/f\"; check = \"/c\"; member = \"m\"; tls = false;\n"

static void write_file(const char *text)
{
    assert_int_equal(fsio_replace(path, text, strlen(text), 0600, false), 0);
}

static int load(const char *text, config_verify_hook_fn verify)
{
    write_file(text);
    return config_load(path, verify, &config, &errors);
}

struct error_case {
    const char *text;
    const char *messages[6]; /* each after "path" */
};

#define NAME_RULE                                                                                            \
    " is not a valid name: 1 to 63 letters, digits, '.', '_' or '-', not beginning with '.' or '-'"
#define DURATION_RULE                                                                                        \
    " is not a duration: write whole numbers with ms, s, m, h or d, like \"20s\" or \"1m30s\""
#define ENDPOINT_RULE " is not an endpoint: write unix:/path, host:port or [v6-address]:port"
#define LIST_RULE                                                                                            \
    "endpoints: must be a list of 1 to 16 endpoints, like (\"unix:/run/mysqld/mysqld.sock\", "               \
    "\"10.0.0.2:3306\")"

static const struct error_case error_cases[] = {
    {"",
     {": name: is missing (the lease: one name per controller)",
      ": endpoints: is missing (Galera nodes in order of preference: \"unix:/path\" or \"host:port\")",
      ": user: is missing (database account of the sidecar)",
      ": promote: is missing (hook: start the controller)", ": demote: is missing (hook: stop it gracefully)",
      ": fence: is missing (hook: stop it by force)"}},
    {BASE "a = 1\nb = = 2\nc = \"x\"\n",
     {":3: syntax error in or before this line; check quotes and brackets"}},
    {BASE "ttl = \"6s\";\nttl = \"7s\";\n", {":3: duplicate setting name"}},
    {BASE "tll = \"6s\";\nhold = true;\n",
     {":2: tll: there is no such option", ":3: hold: there is no such option"}},
    {BASE "ttl = 6;\npoll = \"5\";\nrenew = \"-1s\";\nmargin = \"1.5s\";\nkill_budget = \"1 s\";\n",
     {":2: ttl: must be a string in quotes with its unit, like \"20s\"",
      ":3: poll: \"5\" is not a duration: write \"5s\" or \"5m\"", ":4: renew: \"-1s\"" DURATION_RULE,
      ":5: margin: \"1.5s\"" DURATION_RULE, ":6: kill_budget: \"1 s\" is not a duration: write \"1s\""}},
    {BASE "ttl = \"500ms\";\n",
     {":2: ttl: ttl must lie between 1s and 1h (ttl 500ms - ttl/100 - (demote_budget 25ms + kill_budget "
      "93ms + margin "
      "31ms) - renew 25ms leaves 321ms)"}},
    {BASE "\nttl = \"2h\";\n",
     {":3: ttl: ttl must lie between 1s and 1h (ttl 2h - ttl/100 - (demote_budget 30m + kill_budget 12m + "
      "margin 6m) - "
      "renew 12m leaves 3528s)"}},
    {BASE "poll = \"0s\";\ncheck_budget = \"0ms\";\n",
     {":2: poll: every duration must be above zero and below a day (ttl 20s - ttl/100 - (demote_budget 5s + "
      "kill_budget "
      "2s + margin 1s) - renew 2s leaves 9800ms)",
      ":3: check_budget: every duration must be above zero and below a day (ttl 20s - ttl/100 - "
      "(demote_budget 5s + "
      "kill_budget 2s + margin 1s) - renew 2s leaves 9800ms)"}},
    {BASE "demote_budget = \"16s\";\nmargin = \"100ms\";\n",
     {":2: demote_budget: ttl - ttl/100 - (demote_budget + kill_budget + margin) - renew must be at least "
      "one renew: "
      "otherwise a single lost renewal stops the controller (ttl 20s - ttl/100 - (demote_budget 16s + "
      "kill_budget 2s + "
      "margin 100ms) - renew 2s leaves 0s)",
      ":3: margin: margin must be at least ttl/50: it covers scheduling delay before the deadline (ttl 20s - "
      "ttl/100 - "
      "(demote_budget 5s + kill_budget 2s + margin 100ms) - renew 2s leaves 10700ms)"}},
    {BASE "watchdog = \"on\";\n",
     {":2: watchdog: \"on\" is not one of \"off\", \"automatic\", \"required\""}},
    {BASE "watchdog = \"required\";\nmargin = \"1s\";\n",
     {":3: margin: 1s is too short for a watchdog: its shortest timeout (1s) and 300ms before the deadline "
      "add up to"
      " 1300ms"}},
    {BASE "watchdog = \"required\";\nttl = \"2s\";\n",
     {":3: ttl: too short for a watchdog: ttl - ttl/100 - renew is 1880ms, and it needs twice its shortest "
      "timeout (1s) and 300ms"}},
    {BASE "quick_ttl = \"20s\";\n", {":2: quick_ttl: 20s is not shorter than the ttl of 20s"}},
    {BASE "quick_ttl = \"300ms\";\n",
     {":2: quick_ttl: 300ms is too short. The shortest time that fits is 1s"}},
    {BASE "quick_ttl = \"3s\";\nkill_budget = \"2s\";\n",
     {":2: quick_ttl: 3s does not fit the configured budgets, renew or poll. The shortest time that fits is "
      "3100ms"}},
    {BASE "quick_ttl = \"2s\";\nwatchdog = \"required\";\n",
     {":2: quick_ttl: 2s does not fit the watchdog. The shortest time that fits is 2600ms"}},
    {BASE "quick_ttl = \"3s\";\nfloating_ip = (\"10.0.0.9/24\");\n",
     {":2: quick_ttl: 3s does not fit a floating IP, whose lifetime the kernel counts in whole seconds. The "
      "shortest time that fits is 3200ms"}},
    {BASE "quick_ttl = \"3s\";\nrenew = \"4s\";\nttl = \"12s\";\n",
     {":2: quick_ttl: 3s does not fit the configured budgets, renew or poll. No time below the ttl of 12s "
      "does"}},
    /* Each fits alone, together they do not: the first is blamed, once. */
    {BASE "demote_budget = \"9s\";\nkill_budget = \"7s\";\n",
     {":2: demote_budget: ttl - ttl/100 - (demote_budget + kill_budget + margin) - renew must be at least "
      "one renew: "
      "otherwise a single lost renewal stops the controller (ttl 20s - ttl/100 - (demote_budget 9s + "
      "kill_budget 7s + "
      "margin 1s) - renew 2s leaves 800ms)"}},
    /* The margin fits the intended ttl. The invalid ttl must not cause errors for other options. */
    {BASE "ttl = \"6\";\nmargin = \"200ms\";\n",
     {":2: ttl: \"6\" is not a duration: write \"6s\" or \"6m\""}},
    {BASE "renew = \"8s\";\npoll = \"6s\";\ncheck_budget = \"5s\";\n",
     {":2: renew: renew must be at most ttl/3: otherwise one lost renewal is too many (ttl 20s - ttl/100 - "
      "(demote_budget 5s + kill_budget 2s + margin 1s) - renew 8s leaves 3800ms)",
      ":3: poll: poll must be at most ttl/4: followers would notice a free lease late (ttl 20s - ttl/100 - "
      "(demote_budget 5s + kill_budget 2s + margin 1s) - renew 2s leaves 9800ms)",
      ":4: check_budget: check_budget must be at most kill_budget or ttl/5: otherwise a check that hangs is "
      "noticed "
      "late (ttl 20s - ttl/100 - (demote_budget 5s + kill_budget 2s + margin 1s) - renew 2s leaves "
      "9800ms)"}},
    {BASE "priority = 1001;\nrestarts = -1;\ncheck_failures = 0;\ncontroller_port = 65536;\n",
     {":2: priority: 1001 is not between 0 and 1000", ":3: restarts: -1 is not between 0 and 100",
      ":4: check_failures: 0 is not between 1 and 100",
      ":5: controller_port: 65536 is not between 0 and 65535"}},
    {BASE "priority = \"1\";\nrestarts = 1.5;\n",
     {":2: priority: must be a whole number without quotes",
      ":3: restarts: must be a whole number without quotes"}},
    {BASE "stall_timeout = \"25h\";\n", {":2: stall_timeout: 25h is not between 0s and 24h"}},
    {BASE "stall_timeout = 30;\n", {":2: stall_timeout: \"30\" is not a duration: write \"30s\" or \"30m\""}},
    {BASE "restart_window = \"999ms\";\n", {":2: restart_window: 999ms is not between 1s and 168h"}},
    {BASE "state_dir = \"var\";\nrun_dir = 5;\naddress = \"a\\x1bb\";\n",
     {":2: state_dir: \"var\" must be an absolute path", ":3: run_dir: must be a string in quotes",
      ":4: address: \"\\x1b\" at position 2 of its value is not printable ASCII"}},
    {BASE "cgroup = \"on\";\nlog_level = \"loud\";\ncontroller_endpoint = \"h:2\";\n",
     {":2: cgroup: \"on\" is neither \"auto\" nor \"off\"",
      ":3: log_level: \"loud\" is not one of \"error\", \"warning\", \"info\", \"debug\"",
      ":4: controller_endpoint: \"h:2\" is not among the endpoints, and is not \"any\""}},
    {BASE "tls_cert = \"/x\";\n",
     {":2: tls_cert and tls_key: only one of them is given", ":2: tls_cert: has no effect without tls_ca"}},
    {BASE "http_listen = \"localhost:80\";\nhttp_redirect = \"ftp://{address}/\";\nhttp_tls_key = \"/x\";\n",
     {":2: http_listen: \"localhost:80\" is not a numeric address with a port, like \"127.0.0.1:8008\" or "
      "\"[::1]:8008\"",
      ":3: http_redirect: \"ftp://{address}/\" is not an http:// or https:// URL whose only placeholders are "
      "{address} and {port}",
      ":4: http_tls_cert and http_tls_key: only one of them is given"}},
    {BASE "http_tls_cert = \"/x\"; http_tls_key = \"/x\";\n",
     {":2: http_tls_cert: has no effect without http_listen"}},
    {BASE "tls_ca = \"/x\";\n", {":1: tls: is false although tls_ca is set: remove one of them"}},
    {"name = \"a\"; user = \"u\"; promote = \"/p\"; demote = \"/d\"; fence = \"/f\"; check = \"/c\"; member "
     "= \"m\";\n"
     "endpoints = (\"unix:/s\", \"127.0.0.1\", \"[::1]:1\", \"localhost:2\",\n\"10.0.0.2:3306\", "
     "\"h\");\ntls = 1;\n",
     {":4: tls: must be true or false, without quotes",
      ":2: endpoints: \"127.0.0.1\" is reached over TCP, but there is no password_file: unix_socket "
      "authentication works on a local socket only",
      ":2: endpoints: \"10.0.0.2:3306\" is on another host, but neither tls_ca nor tls_by_password verifies "
      "it; to connect without encryption, write tls = false"}},
    /* An empty tls_ca is none. */
    {"name = \"a\"; user = \"u\"; promote = \"/p\"; demote = \"/d\"; fence = \"/f\"; check = \"/c\"; member "
     "= \"m\"; endpoints = (\"h:1\");\ntls_ca = \"\"; password_file = \"/w\";\n",
     {":1: endpoints: \"h:1\" is on another host, but neither tls_ca nor tls_by_password verifies it; to "
      "connect without encryption, write tls = false"}},
    {"name = \"a\"; user = \"u\"; controller_unit = \"a.service\"; endpoints = (\"h:1\");\n"
     "password_file = \"/w\"; tls_by_password = true; tls_ca = \"/c\";\n",
     {":2: tls_by_password: is true although tls_ca is set: remove one of them"}},
    {"name = \"a\"; user = \"u\"; controller_unit = \"a.service\"; endpoints = (\"h:1\");\n"
     "password_file = \"/w\"; tls_by_password = true; tls = false;\n",
     {":2: tls_by_password: is true although tls is false: remove one of them"}},
    {"name = \"a b\";\nmember = \".x\";\nendpoints = ();\nuser = \"\";\npromote = \"p\";\n"
     "demote = \"/d\"; fence = \"/f\"; check = \"/c\";\n",
     {":1: name: \"a b\"" NAME_RULE, ":2: member: \".x\"" NAME_RULE, ":3: " LIST_RULE,
      ":4: user: must not be empty (database account of the sidecar)",
      ":5: promote: \"p\" must be an absolute path"}},
    {"name = \"a\"; user = \"u\"; promote = \"/p\"; demote = \"/d\"; fence = \"/f\"; check = \"/c\";\n"
     "endpoints = (\"unix:s\",\n\"h:0\",\n7,\n\"h:1\",\n\"h:1\");\nmember = \"m\"; tls = false; "
     "password_file = \"/w\";\n",
     {":2: endpoints: \"unix:s\"" ENDPOINT_RULE, ":3: endpoints: \"h:0\"" ENDPOINT_RULE,
      ":4: endpoints: entry 3 is not a string in quotes", ":6: endpoints: \"h:1\" is given twice"}},
    {"name = \"a\"; user = \"u\"; promote = \"/p\"; demote = \"/d\"; fence = \"/f\"; check = \"/c\";\n"
     "endpoints = \"h:1\"; member = \"m\";\n",
     {":2: " LIST_RULE}},
};

static void test_errors_name_file_and_line(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(error_cases); i++) {
        size_t count = 0;

        assert_int_equal(load(error_cases[i].text, NULL), 1);
        for (; count < 6 && error_cases[i].messages[count]; count++) {
            char expected[1024];

            assert_true(count < errors.count);
            snprintf(expected, sizeof expected, "%s%s", path, error_cases[i].messages[count]);
            assert_string_equal(errors.list[count], expected);
        }
        /* The empty file has one more error than the table can list. */
        assert_int_equal(errors.count, i == 0 ? 7 : count);
    }
}

static void test_long_error_list_is_whole(void **state)
{
    char text[8192] = BASE;

    (void)state;
    for (unsigned i = 0; i < 100; i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), "x%u = 1;\n", i);
    assert_int_equal(load(text, NULL), 1);
    assert_int_equal(errors.count, 100);
    assert_non_null(strstr(errors.list[99], "x99: there is no such option"));
}

static void test_missing_file_is_an_error(void **state)
{
    (void)state;
    assert_int_equal(config_load("/nonexistent/x.conf", NULL, &config, &errors), 1);
    assert_int_equal(errors.count, 1);
    assert_string_equal(errors.list[0], "/nonexistent/x.conf: cannot be read");
}

/* Too long for its field: refused, never cut. */
static void test_overlong_value_is_refused(void **state)
{
    char text[2048] = BASE, user[ENDPOINT_USER_MAX + 2], expected[256];

    (void)state;
    memset(user, 'u', sizeof user - 1);
    user[sizeof user - 1] = '\0';
    snprintf(text + strlen(text), sizeof text - strlen(text), "controller_version = \"%s%s%s%s\";\n", user,
             user, user, user);
    assert_int_equal(load(text, NULL), 1);
    assert_int_equal(errors.count, 1);
    snprintf(expected, sizeof expected, "%s:2: controller_version: longer than 255 characters", path);
    assert_string_equal(errors.list[0], expected);
}

static void test_values_and_defaults_are_stored(void **state)
{
    (void)state;
    assert_int_equal(
        load(BASE "ttl = \"6s\";\npoll = \"100ms\";\ncontroller_endpoint = \"unix:/t\";\nrestarts = 0;\n"
                  "controller_port = 9501;\n",
             NULL),
        0);
    assert_int_equal(errors.count, 0);
    assert_int_equal(config.timing.ttl_ns, 6 * LEASE_NS_PER_S);
    assert_int_equal(config.timing.poll_ns, 100 * LEASE_NS_PER_MS);
    assert_int_equal(config.timing.renew_ns, 300 * LEASE_NS_PER_MS);
    assert_int_equal(config.max_restarts, 0);
    assert_int_equal(config.max_check_failures, 3);
    assert_int_equal(config.controller_port, 9501);
    assert_int_equal(config.endpoint_count, 2);
    assert_string_equal(config.endpoints[0], "unix:/s");
    assert_string_equal(config.controller_endpoint, "unix:/t");
    assert_string_equal(config.state_dir, "/var/lib/galera-lease/a");
    assert_string_equal(config.run_dir, "/run/galera-lease/a");
    assert_string_equal(config.cgroup, "auto");
    /* The order of the lines does not matter: a time given before the ttl is kept. */
    assert_int_equal(load(BASE "poll = \"100ms\";\nttl = \"6s\";\n", NULL), 0);
    assert_int_equal(config.timing.poll_ns, 100 * LEASE_NS_PER_MS);
    assert_int_equal(config.timing.renew_ns, 300 * LEASE_NS_PER_MS);
}

static int refuse_fence(const char *hook, char *ret_reason, unsigned size)
{
    if (strcmp(hook, "/f") != 0)
        return 0;
    snprintf(ret_reason, size, "it is /f");
    return 1;
}

static void test_hooks_and_password_are_verified(void **state)
{
    char text[1024], secret[128], expected[512];

    (void)state;
    snprintf(secret, sizeof secret, "%s/secret", directory);
    snprintf(text, sizeof text, BASE "password_file = \"%s\";\n", secret);
    assert_int_equal(load(text, NULL), 0); /* a caller that only reads */
    assert_int_equal(load(text, refuse_fence), 1);
    assert_int_equal(errors.count, 2);
    snprintf(expected, sizeof expected,
             "%s:2: password_file: %s cannot be read: does it exist, and may this user read it?", path,
             secret);
    assert_string_equal(errors.list[0], expected);
    snprintf(expected, sizeof expected, "%s:1: fence: hook refused: it is /f", path);
    assert_string_equal(errors.list[1], expected);

    /* Group and others may neither read nor write. */
    static const mode_t refused[] = {0640, 0604, 0620, 0602, 0660, 0644};

    assert_int_equal(fsio_replace(secret, "geheim\n", 7, 0600, false), 0);
    assert_int_equal(load(text, refuse_fence), 1);
    assert_int_equal(errors.count, 1);
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++) {
        assert_int_equal(chmod(secret, refused[i]), 0);
        assert_int_equal(load(text, refuse_fence), 1);
        assert_int_equal(errors.count, 2);
        assert_non_null(strstr(errors.list[0], " is not private: "));
    }
    unlink(secret);
}

static void read_sample(char *text, size_t size)
{
    assert_int_equal(fsio_read(SAMPLE, text, size, NULL), 0);
}

/* "# key = value;" with nothing else on the line shows a default. */
static bool shows_default(const char *line)
{
    size_t word = strspn(line + 2, "abcdefghijklmnopqrstuvwxyz_");

    return strncmp(line, "# ", 2) == 0 && word > 0 && strncmp(line + 2 + word, " = ", 3) == 0;
}

/* The shipped hook serves as all four hooks, or as none. */
static void test_unit_needs_no_hooks(void **state)
{
    static const char unit[] = "name = \"a\"; endpoints = (\"unix:/s\"); user = \"u\"; member = \"m\"; "
                               "controller_unit = \"cmon.service\"; libexec_dir = \"/x\";\n";
    char text[512];
    (void)state;

    assert_int_equal(load(unit, NULL), 0);
    assert_string_equal(config.promote, "/x/hooks/systemd");
    assert_string_equal(config.demote, config.promote);
    assert_string_equal(config.fence, config.promote);
    assert_string_equal(config.check, config.promote);
    snprintf(text, sizeof text, "%scheck = \"/c\";\n", unit);
    assert_int_equal(load(text, NULL), 1);
    assert_int_equal(errors.count, 3);
    assert_non_null(strstr(errors.list[0], "promote: is missing"));
}

static void test_unit_list_is_validated(void **state)
{
    static const struct {
        const char *value, *error;
    } rows[] = {{"(\"a.timer\", \"app2.1\")"},
                {"(\"a\", \"a.service\")", "is given twice"},
                {"(\"a b\")", "is not a valid unit name"},
                {"(1)", "is not a string"},
                {"1", "or a list"}};
    char text[512];
    (void)state;

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        snprintf(
            text, sizeof text,
            "name = \"a\"; endpoints = (\"unix:/s\"); user = \"u\"; member = \"m\"; controller_unit = %s;\n",
            rows[i].value);
        assert_int_equal(load(text, NULL), rows[i].error != NULL);
        if (rows[i].error)
            assert_non_null(strstr(errors.list[0], rows[i].error));
        else
            assert_string_equal(config.controller_unit, "a.timer app2.1.service");
    }
}

/* Commented-out lines show the defaults: enabling all of them gives the same configuration. */
static void test_sample_shows_the_defaults(void **state)
{
    static char text[16384];
    static struct config shipped, all;

    (void)state;
    read_sample(text, sizeof text);
    assert_int_equal(config_load(SAMPLE, NULL, &shipped, &errors), 0);
    for (char *line = text; line && *line; line = strchr(line, '\n') ? strchr(line, '\n') + 1 : NULL)
        if (shows_default(line))
            line[0] = line[1] = ' ';
    if (load(text, NULL) != 0)
        fail_msg("%s", errors.list[0]);
    all = config;
    /* The only default that depends on the host. */
    assert_string_equal(all.member, "node1");
    memset(all.member, 0, sizeof all.member);
    memset(shipped.member, 0, sizeof shipped.member);
    for (size_t i = 0; i < option_row_count; i++) {
        const struct option_row *o = &option_rows[i];

        if (memcmp((char *)&all + o->offset, (char *)&shipped + o->offset, o->size) != 0)
            fail_msg("the sample shows another default for %s", o->name);
    }
}

/* Each row of the table can be used: its field has the size of its type, its name is unique, its text is
 * there. */
static void test_option_table_is_consistent(void **state)
{
    (void)state;
    for (size_t i = 0; i < option_row_count; i++) {
        const struct option_row *o = &option_rows[i];

        assert_ptr_equal(option_find(o->name), o);
        assert_true(o->help && o->help[0]);
        assert_true(o->offset + o->size <= sizeof(struct config));
        assert_false((o->flags & OPTION_REQUIRED) && o->default_text);
        if (o->type == OPTION_DURATION || o->type == OPTION_NUMBER)
            assert_int_equal(o->size, sizeof(uint64_t));
        else if (o->type == OPTION_NAME)
            assert_int_equal(o->size, LEASE_NAME_MAX + 1);
        if (o->type == OPTION_NUMBER)
            assert_true(o->min < o->max);
        if (o->flag.name)
            assert_true((o->type == OPTION_BOOL) == !o->flag.argument && o->flag.help &&
                        o->type != OPTION_WEBHOOKS);
        if (option_is_list(o)) /* enable can append only to these lists, and replace none */
            assert_true(o->flag.rule == RULE_REFUSE ||
                        (o->flag.rule == RULE_APPEND && o->type != OPTION_UNITS));
        if (o->flags & OPTION_TIMING)
            assert_true(o->offset >= offsetof(struct config, timing) &&
                        o->offset < offsetof(struct config, timing) + sizeof(struct lease_timing));
    }
    assert_null(option_find("nonsense"));
}

/* A floating IP may have left the file, and still be on the host. Only its record in run_dir shows that. */
static void test_old_floating_ip_is_not_the_hosts_address_as_root(void **state)
{
    const char *text = BASE "address = \"127.0.0.0/30\";\n";
    struct address ip;

    (void)state;
    assert_true(unshare(CLONE_NEWNS) == 0 && mount("", "/", "", MS_REC | MS_PRIVATE, NULL) == 0);
    assert_int_equal(mount("tmpfs", "/run", "tmpfs", 0, NULL), 0);
    load(text, NULL);
    assert_true(address_parse(config.address, &ip));
    assert_true(fsio_mkdir_p(config.run_dir, 0755) == 0 && owned_add(config.run_dir, &ip) == 0);
    load(text, NULL);
    assert_string_equal(config.address, "");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_option_table_is_consistent),
        cmocka_unit_test(test_values_and_defaults_are_stored),
        cmocka_unit_test(test_errors_name_file_and_line),
        cmocka_unit_test(test_long_error_list_is_whole),
        cmocka_unit_test(test_missing_file_is_an_error),
        cmocka_unit_test(test_overlong_value_is_refused),
        cmocka_unit_test(test_hooks_and_password_are_verified),
        cmocka_unit_test(test_unit_needs_no_hooks),
        cmocka_unit_test(test_unit_list_is_validated),
        cmocka_unit_test(test_sample_shows_the_defaults),
        cmocka_unit_test(test_old_floating_ip_is_not_the_hosts_address_as_root),
    };

    as_root_select_tests(argc, argv);
    strcpy(directory, "/tmp/test_config.XXXXXX");
    if (!mkdtemp(directory))
        return 1;
    snprintf(path, sizeof path, "%s/x.conf", directory);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    unlink(path);
    rmdir(directory);
    return failed;
}
