/* Which sets of units are accepted. */
#include <stdio.h>
#include <string.h>

#include "fixture.h"
#include "controller/systemd/inspect.h"

enum verdict { ACCEPTED, RISK, REFUSED };

static struct shape_problems problems;
static struct manager_version systemd_version;

static enum verdict verdict_with(const char *named, const char *excluded, const char *directory)
{
    struct shape shape = {.set = &set, .unit_arguments = named, .excluded = excluded};
    struct manager expired = {};

    inspect_shape(&shape, &expired, directory);
    manager_close(&expired);
    shape.systemd_version = systemd_version;
    shape_problems_deinit(&problems);
    problems = shape_check(&shape);
    for (size_t i = 0; i < problems.count; i++) {
        assert_true(problems.list[i].problem.remedy[0]);
        if (problems.list[i].problem.code == SHAPE_REFUSED || problems.list[i].problem.code == SHAPE_ADVICE)
            return REFUSED;
    }
    return problems.count > 0 ? RISK : ACCEPTED;
}

#define IN_MEMORY "/dev/shm/missing/directory"

static enum verdict verdict(void)
{
    return verdict_with(NULL, "", IN_MEMORY);
}

static void test_names_are_completed_as_by_systemctl(void **state)
{
    static const char *const invalid[] = {"", "a/b", "a b", ".service", "a@", "a@.service", "a*"};
    char name[UNIT_NAME_SIZE];

    (void)state;
    assert_true(unit_name_complete("php8.2-fpm", name));
    assert_string_equal(name, "php8.2-fpm.service");
    assert_true(unit_name_complete("a@b\\x2dc.timer", name));
    assert_string_equal(name, "a@b\\x2dc.timer");
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++)
        assert_false(unit_name_complete(invalid[i], name));
}

static void test_units_that_conflict_are_refused(void **state)
{
    struct unit_info *whole = add_unit("a.service"), *part = add_unit("b.service");

    (void)state;
    part->part_of = "a.service";
    whole->conflicts = "shutdown.target";
    assert_int_equal(verdict(), ACCEPTED);
    whole->conflicts = "shutdown.target b.service";
    assert_int_equal(verdict(), REFUSED);
    assert_non_null(strstr(problems.list[0].problem.text, "cannot run beside b.service"));
    part->type = "oneshot"; /* a job need not run beside the daemon */
    assert_int_equal(verdict(), ACCEPTED);
}

static void test_commands_that_leave_the_cgroup_are_a_risk(void **state)
{
    static const struct {
        const char *command;
        enum verdict verdict;
    } rows[] = {
        {"/usr/bin/docker run --rm app", RISK},
        {"/usr/bin/docker compose -f x up -d", RISK},
        {"/bin/true\n/bin/sh -c cd /x;exec podman start -a app", RISK},
        {"/usr/bin/systemd-run --wait app", RISK},
        {"/bin/su - app -c app", RISK},
        {"/sbin/runuser -l app -c app", RISK},
        {"/sbin/runuser -u app app", ACCEPTED},
        {"/usr/bin/podman run --cgroups=split app", ACCEPTED},
        {"/usr/bin/runner run --executor docker", ACCEPTED},
        {"/usr/bin/supervisord -n", ACCEPTED},
    };
    struct unit_info *u = add_unit("a.service");
    char script[128];

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        u->exec_start = rows[i].command;
        if (verdict() != rows[i].verdict)
            fail_msg("%s", rows[i].command);
    }
    snprintf(script, sizeof script, "%s/wrapper", run_dir);
    u->exec_start = script;
    write_file("wrapper", "#!/bin/sh\n# was: docker run app\nexec app\n");
    assert_int_equal(verdict(), ACCEPTED);
    write_file("wrapper", "#!/bin/sh\nexec \"$DOCKER\" \\\n  run app\n");
    assert_int_equal(verdict(), RISK);
    write_file("wrapper", "#!/bin/sh\nsu app -c 'worker &'\nexec app\n");
    assert_int_equal(verdict(), RISK);
    u->exec_start = "";
}

static void test_incomplete_set_is_refused(void **state)
{
    (void)state;
    struct unit_info *target = add_unit("a.target");

    assert_int_equal(verdict(), REFUSED);
    struct unit_info *service = add_unit("a.service");

    service->wants = "mariadb.service";
    target->wants = "a.service network-online.target";
    assert_int_equal(verdict(), ACCEPTED);
    const char **const relations[] = {&target->requires_,    &service->consists_of, &service->bound_by,
                                      &service->required_by, &service->on_success,  &service->upholds};

    for (size_t i = 0; i < sizeof relations / sizeof relations[0]; i++) {
        *relations[i] = "b.service";
        assert_int_equal(verdict(), REFUSED);
        assert_non_null(strstr(problems.list[0].problem.text, "b.service"));
        assert_int_equal(verdict_with(NULL, "b", IN_MEMORY), ACCEPTED);
        *relations[i] = "";
    }
    add_unit("b.timer")->triggers = "b.service";
    assert_int_equal(verdict_with(NULL, "b", IN_MEMORY), REFUSED);
}

static void test_database_and_sidecar_are_refused(void **state)
{
    (void)state;
    struct unit_info *u = add_unit("a.service");

    u->names = "a.service mysql.service";
    assert_int_equal(verdict(), REFUSED);
    u->names = "mariadb-backup.service";
    assert_int_equal(verdict(), ACCEPTED);
    u->required_by = "galera-lease@a.service";
    assert_int_equal(verdict(), REFUSED);
    u->required_by = "";
    u->exec_start = "/opt/bin/mariadbd mariadbd";
    assert_int_equal(verdict(), REFUSED);
}

static void test_job_needs_its_timer(void **state)
{
    (void)state;
    add_unit("a.service")->type = "oneshot";
    assert_int_equal(verdict(), REFUSED);
    struct unit_info *timer = add_unit("b.timer");

    timer->triggers = "a.service";
    assert_int_equal(verdict_with("b.timer", "", IN_MEMORY), ACCEPTED);
    assert_int_equal(verdict_with("a.service", "", IN_MEMORY), REFUSED);
    assert_non_null(strstr(problems.list[0].problem.remedy, "--unit b.timer"));
    set.units[0].type = "simple"; /* a daemon behind OnBootSec= */
    assert_int_equal(verdict(), RISK);
    timer->timers_calendar = "OnCalendar *-*-* 00:00:00";
    assert_int_equal(verdict(), ACCEPTED);
    timer->requires_ = "a.service";
    assert_int_equal(verdict(), RISK);
}

static void test_service_without_process_is_a_risk(void **state)
{
    (void)state;
    struct unit_info *u = add_unit("a.service");

    u->remain_after_exit = true;
    assert_int_equal(verdict(), RISK);
    add_unit("w.service")->part_of = u->id;
    assert_int_equal(verdict(), RISK);
    u->exec_start = "/bin/true /bin/true";
    assert_int_equal(verdict(), ACCEPTED);
    u->exec_start = "/usr/sbin/vendor";
    spawn(u->id, SLEEPER);
    assert_int_equal(verdict(), ACCEPTED);
}

static void test_problem_quotes_its_commands(void **state)
{
    static char endless[4 * SHAPE_COMMANDS_SIZE];
    struct unit_info *u = add_unit("a.service");

    (void)state;
    u->exec_start = "/bin/a /bin/a";
    u->exec_start_post = "/bin/b /bin/b -x\n/bin/c alias \033[2J";
    assert_int_equal(verdict(), RISK);
    assert_string_equal(problems.list[0].commands, "          ExecStartPost=/bin/b -x\n"
                                                   "          ExecStartPost=/bin/c alias ?[2J\n");
    u->exec_start = "/bin/a /bin/a\n/bin/d /bin/d"; /* the flag would accept both risks at once */
    assert_int_equal(verdict(), RISK);
    assert_non_null(strstr(problems.list[0].commands, "ExecStart=/bin/d\n"));
    assert_non_null(strstr(problems.list[0].commands, "ExecStartPost=/bin/b"));
    u->exec_start_post = memset(endless, 'x', sizeof endless - 1);
    assert_int_equal(verdict(), RISK);
    assert_non_null(strstr(problems.list[0].commands, "x ... (the unit file has the rest)\n"));
}

static void test_weakened_gate_is_a_risk(void **state)
{
    static char paths[256];

    (void)state;
    snprintf(paths, sizeof paths, "%s/override.conf %s/zzz.conf", run_dir, run_dir);
    add_unit("a.service")->drop_in_paths = paths;
    write_file("override.conf", "[Service]\nLoadCredential=\n");
    write_file("zzz.conf", "[Service]\n#LoadCredential=\nLoadCredential=a:/b\n");
    assert_int_equal(verdict(), ACCEPTED);
    assert_int_equal(verdict_with(NULL, "", "/proc/not-tmpfs"), RISK);
    write_file("zzz.conf", "[Service]\r\n LoadCredential = \r\n");
    assert_int_equal(verdict(), RISK);
    write_file("zzz.conf", "[Unit]\nConditionHost=\n");
    assert_int_equal(verdict(), REFUSED);
}

static void test_members_start_in_their_order(void **state)
{
    char names[UNIT_SET_NAMES_SIZE];

    (void)state;
    add_unit("c.service")->after = "basic.target b.service";
    add_unit("b.service");
    add_unit("a.socket")->before = "b.service";
    unit_set_sort_by_start_order(&set);
    assert_true(unit_set_list_names(&set, names));
    assert_string_equal(names, "a.socket b.service c.service");
}

static void test_each_start_command_must_read_the_gate(void **state)
{
    static const struct {
        const char *version, *condition, *pre, *start;
        bool sandbox;
        enum verdict verdict;
        const char *post;
    } rows[] = {
        {"247", "", "", "/bin/a a", true, ACCEPTED},
        {"247", "", "/bin/pre", "/bin/a a", false, RISK},
        {"247", "", "/bin/pre", "/bin/a a", true, REFUSED},
        {"247", "/bin/if", "", "/bin/a a", true, REFUSED},
        {"248", "/bin/if", "", "/bin/a a", true, ACCEPTED},
        {"251", "", "/bin/pre", "/bin/a a", true, RISK},
        {"251", "", "", "/bin/a a\n/bin/b b", false, RISK},
        {"252.39", "", "/bin/pre", "/bin/a a\n/bin/b b", true, ACCEPTED},
        {"255", "", "", "/bin/a a\n/bin/b b", false, ACCEPTED},
        {"256", "", "", "/bin/a a\n/bin/b b", false, RISK},
        {"", "", "", "/bin/a a\n/bin/b b", false, RISK},
        {"256", "/bin/if", "/bin/pre", "/bin/a a", true, ACCEPTED},
        {"247", "", "", "/bin/a a", false, RISK, "/bin/post post"},
        {"252.39", "", "", "/bin/a a", false, RISK, "/bin/post post"},
        {"257", "", "", "/bin/a a", false, RISK, "/bin/post post"},
    };
    struct unit_info *u = add_unit("a.service");

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        systemd_version = manager_parse_version(rows[i].version);
        u->condition_program = rows[i].condition;
        u->pre_program = rows[i].pre;
        u->exec_start = rows[i].start;
        u->exec_start_post = rows[i].post ? rows[i].post : "";
        u->mount_sandbox = rows[i].sandbox;
        enum verdict found = verdict();

        systemd_version = (struct manager_version){};
        if (found != rows[i].verdict)
            fail_msg("row %zu", i);
    }
}

static void test_early_releases_gate_only_the_first_line(void **state)
{
    static const struct {
        const char *version;
        enum verdict one_pre, second_pre, second_start;
    } rows[] = {
        {"", RISK, RISK, RISK},
        {"251.20", RISK, RISK, RISK},
        {"252", ACCEPTED, RISK, RISK},
        {"252-76.el9", ACCEPTED, RISK, RISK},
        {"252-46.el9_5.3.alma.1", ACCEPTED, RISK, RISK},
        {"252-51.10.1.el9", ACCEPTED, RISK, RISK},
        {"252.9-1", ACCEPTED, RISK, RISK},
        {"v252.10", ACCEPTED, ACCEPTED, ACCEPTED},
        {"252.39-1~deb12u2", ACCEPTED, ACCEPTED, ACCEPTED},
        {"253.3", ACCEPTED, RISK, RISK},
        {"253.4", ACCEPTED, ACCEPTED, ACCEPTED},
        {"254", ACCEPTED, ACCEPTED, ACCEPTED},
        {"255.4-1ubuntu8", ACCEPTED, ACCEPTED, ACCEPTED},
        {"257-9.el10", ACCEPTED, ACCEPTED, RISK},
    };
    static const char one[] = "/bin/a a", two[] = "/bin/a a\n/bin/b b";
    struct unit_info *u = add_unit("a.service");

    (void)state;
    u->pre_program = "/bin/a";
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        systemd_version = manager_parse_version(rows[i].version);
        u->exec_start_pre = u->exec_start = one;
        bool ok = verdict() == rows[i].one_pre;

        u->exec_start_pre = two;
        ok = ok && verdict() == rows[i].second_pre;
        u->exec_start_pre = one;
        u->exec_start = two;
        ok = ok && verdict() == rows[i].second_start;
        systemd_version = (struct manager_version){};
        if (!ok)
            fail_msg("version \"%s\"", rows[i].version);
    }
}

static void test_first_enable_refuses_an_offset_of_the_host(void **)
{
    struct unit_info *timer = add_unit("a.timer"), *job = add_unit("a.service");

    job->type = "oneshot";
    timer->triggers = "a.service";
    timer->timers_calendar = "OnCalendar *-*-* 03:00:00";
    assert_int_equal(verdict_with("a.timer", "", IN_MEMORY), ACCEPTED);
    timer->randomized_offset_us = 1;
    verdict_with("a.timer", "", IN_MEMORY);
    assert_true(problems.count == 1 && shape_problem_refuses(&problems.list[0], true));
    verdict(); /* a lease that exists keeps working */
    assert_true(problems.count == 1 && !shape_problem_refuses(&problems.list[0], false));
}

static void test_first_enable_of_cron_names_the_other_jobs(void **)
{
    add_unit("cron.service");
    assert_int_equal(verdict(), ACCEPTED);
    verdict_with("cron", "", IN_MEMORY);
    assert_true(problems.count == 1 && !shape_problem_refuses(&problems.list[0], false));
    assert_non_null(strstr(problems.list[0].problem.text, "their own cron jobs"));
}

int shape_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_names_are_completed_as_by_systemctl),
        TEST(test_commands_that_leave_the_cgroup_are_a_risk),
        TEST(test_units_that_conflict_are_refused),
        TEST(test_incomplete_set_is_refused),
        TEST(test_database_and_sidecar_are_refused),
        TEST(test_job_needs_its_timer),
        TEST(test_first_enable_refuses_an_offset_of_the_host),
        TEST(test_first_enable_of_cron_names_the_other_jobs),
        TEST(test_service_without_process_is_a_risk),
        TEST(test_problem_quotes_its_commands),
        TEST(test_weakened_gate_is_a_risk),
        TEST(test_each_start_command_must_read_the_gate),
        TEST(test_early_releases_gate_only_the_first_line),
        TEST(test_members_start_in_their_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
