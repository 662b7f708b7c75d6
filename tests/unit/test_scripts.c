/* The pid file's verdict, and the programs of a shell line (R32). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <utime.h>

#include <cmocka.h>

#include "controller/hook/shell_line.h"
#include "controller/pid_file.h"
#include "controller/proc/pidref.h"
#include "controller/proc/user.h"
#include "controller/systemd/command_line.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/run_dir.h"

static char dir[] = "/tmp/galera-lease-scripts-XXXXXX";

static void test_only_full_evidence_allows_a_signal(void **state)
{
    /* For each program: neither fits, only the start, only the user, both. */
    static const enum pid_owner expected[][4] = {
        [PID_PROGRAM_UNKNOWN] = {PID_FOREIGN, PID_UNKNOWN, PID_UNKNOWN, PID_PROBABLE},
        [PID_PROGRAM_OTHER] = {PID_FOREIGN, PID_FOREIGN, PID_FOREIGN, PID_FOREIGN},
        [PID_PROGRAM_SIMILAR] = {PID_FOREIGN, PID_UNKNOWN, PID_FOREIGN, PID_UNKNOWN},
        [PID_PROGRAM_VERSION] = {PID_FOREIGN, PID_PROBABLE, PID_UNKNOWN, PID_PROBABLE},
        [PID_PROGRAM_SAME] = {PID_FOREIGN, PID_PROBABLE, PID_UNKNOWN, PID_COPY},
    };

    (void)state;
    for (enum pid_program program = 0; program <= PID_PROGRAM_SAME; program++)
        for (unsigned i = 0; i < 4; i++) {
            const struct pid_evidence e = {
                program, i >= 2, i % 2, .same_name = true, .file_fits = true, .scripts_may_use = true};

            assert_int_equal(pid_file_classify(e), expected[program][i]);
        }
}

static void test_process_of_root_needs_equal_arguments_and_a_file_of_root(void **state)
{
    struct pid_evidence e = {PID_PROGRAM_SAME,       true, true, .is_root = true, .file_fits = true,
                             .scripts_may_use = true};

    (void)state;
    assert_int_equal(pid_file_classify(e), PID_PROBABLE);
    e.same_arguments = true;
    e.user_fits = false;
    assert_int_equal(pid_file_classify(e), PID_COPY);
    e.file_fits = false;
    assert_int_equal(pid_file_classify(e), PID_PROBABLE);
    e.scripts_may_use = false;
    assert_int_equal(pid_file_classify(e), PID_UNKNOWN);
}

static void test_younger_user_of_the_interpreter_is_foreign(void **state)
{
    (void)state;
    assert_int_equal(pid_file_classify((struct pid_evidence){PID_PROGRAM_SAME, .user_fits = true}),
                     PID_FOREIGN);
}

static struct pid_file probe(void)
{
    return pid_file_probe(FSIO_PATH(dir, "pid"), "", dir, "");
}

static void write_pid(const char *text)
{
    assert_int_equal(fsio_replace(FSIO_PATH(dir, "pid"), text, strlen(text), 0644, false), 0);
}

static void test_another_kind_of_file_is_unknown_and_stays(void **state)
{
    static const char *const texts[] = {"port = 1\n", "-1\n", "12abc", "99999999999\n", "\nname\n"};

    (void)state;
    assert_int_equal(probe().owner, PID_NONE);
    assert_int_equal(mkfifo(FSIO_PATH(dir, "pid"), 0600), 0);
    assert_int_equal(probe().owner, PID_UNKNOWN);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        write_pid(texts[i]);
        assert_int_equal(probe().owner, PID_UNKNOWN);
        assert_false(probe().removable);
    }
    write_pid("");
    assert_true(probe().owner == PID_NONE && probe().removable);
    write_pid("1\n/var/lib/data\n");
    assert_true(probe().owner == PID_FOREIGN && !probe().removable);
}

static void test_process_is_judged_by_its_start_and_program(void **state)
{
    const struct utimbuf before = {.modtime = time(NULL) - 60};
    pid_t pid = fork();

    (void)state;
    if (pid == 0)
        _exit((int)sleep(20));
    write_pid(FORMAT(32, "  %d\r\n", (int)pid));
    assert_int_equal(probe().owner, PID_PROBABLE);
    assert_int_equal(utime(FSIO_PATH(dir, "pid"), &before), 0);
    assert_int_equal(probe().owner, PID_UNKNOWN);
    identity_record(dir, pidref_from_pid(pid), IDENTITY_MIN_AGE_MS, IDENTITY_WRITER_ROOT);
    assert_int_equal(probe().owner, PID_UNKNOWN);
    assert_int_equal(utime(FSIO_PATH(dir, "pid"), &(struct utimbuf){.modtime = 1}), 0);
    assert_int_equal(probe().owner, PID_FOREIGN);
    assert_int_equal(utime(FSIO_PATH(dir, "pid"), NULL), 0);
    assert_int_equal(probe().owner, PID_COPY);
    if (chown(FSIO_PATH(dir, "pid"), getuid() + 1, (gid_t)-1) == 0) /* only root can */
        assert_int_equal(probe().owner, PID_UNKNOWN);
    kill(pid, SIGKILL);
    assert_int_equal(waitid(P_PID, (id_t)pid, &(siginfo_t){0}, WEXITED | WNOWAIT), 0);
    assert_int_equal(probe().owner, PID_NONE);
    waitpid(pid, NULL, 0);
}

static void test_recorded_user_needs_no_name_service(void **state)
{
    const struct user recorded = {.name = "only-in-the-record", .uid = 4711};
    struct user user;

    (void)state;
    assert_int_equal(
        fsio_replace(FSIO_PATH(dir, RUN_USER), (const char *)&recorded, sizeof recorded, 0644, false), 0);
    assert_int_equal(user_load(dir, recorded.name, &user), 0);
    assert_int_equal(user.uid, recorded.uid);
    assert_int_equal(user_load(dir, "root", &user), 0);
    assert_int_equal(user.uid, 0);
    assert_true(user_load(dir, recorded.name, &user) < 0);
}

static void test_programs_are_found_behind_wrappers(void **state)
{
    static const char *const rows[][2] = {
        {"/opt/app/ctl start /bin/cat", "/opt/app/ctl"},
        {"'/opt/my app/ctl' start >/dev/null 2>&1", "/opt/my app/ctl"},
        {"cd /opt/app && A=/bin/cat ./ctl start; exit 0", "/opt/app/ctl"},
        {"setpriv --reuid id --regid id --init-groups env HOME=/ nice -n 5 /bin/cat -v", "/bin/cat"},
        {"su -s /bin/sh id -c 'exec /opt/app/ctl start'", "/opt/app/ctl"},
        {"runuser -u id -- /bin/cat", "/bin/cat"},
        {"sh -e /etc/passwd start", "/etc/passwd"},
        {". /etc/passwd; kill $(/bin/cat /run/pid) x", "/etc/passwd, /bin/cat"},
        {"start-stop-daemon -S --exec=/bin/cat", "/bin/cat"},
        {"bash -xc 'env -C /bin ./cat'", "/bin/cat"},
        {"python3 -m app", ""},
        {"/bin/a # it's; /bin/b\n/bin/c $(/bin/d)#; \\\n/bin/e", "/bin/a, /bin/c, /bin/d, /bin/e"},
        {"$APP/ctl start", ""},
        {"no-such-program 'open", "no-such-program"},
    };
    struct shell_line line;

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        char found[256] = "";

        shell_line_parse(rows[i][0], &line);
        SHELL_LINE_FOREACH (p, &line)
            if (!p->is_wrapper)
                strbuf_append_item(found, sizeof found, p->path);
        assert_string_equal(found, rows[i][1]);
    }
}

static void test_calls_of_systemd_name_their_unit(void **state)
{
    static const char *const rows[][2] = {
        {"/usr/sbin/service App start", "App"},
        {"promote) systemctl --no-block start app.service ;;", "app.service"},
        {"invoke-rc.d \"$NAME\" restart", "NAME"},
        {"service app stop", ""},
        {"[ $# = 0 ] && sh -c \"X='#' service \\\"app\\\" start\"", "app"},
        {"# service app start\necho use systemctl start app", ""},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        char unit[WORDLIST_WORD_SIZE];

        assert_string_equal(command_line_find_unit(rows[i][0], true, unit) ? unit : "", rows[i][1]);
    }
}

static void test_comment_lifts_no_refusal(void **state)
{
    (void)state;
    assert_null(command_line_find_delegator("podman run --cgroups=split app"));
    assert_non_null(command_line_find_delegator("podman run app # without --cgroups=split"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_full_evidence_allows_a_signal),
        cmocka_unit_test(test_process_of_root_needs_equal_arguments_and_a_file_of_root),
        cmocka_unit_test(test_younger_user_of_the_interpreter_is_foreign),
        cmocka_unit_test(test_another_kind_of_file_is_unknown_and_stays),
        cmocka_unit_test(test_process_is_judged_by_its_start_and_program),
        cmocka_unit_test(test_recorded_user_needs_no_name_service),
        cmocka_unit_test(test_programs_are_found_behind_wrappers),
        cmocka_unit_test(test_calls_of_systemd_name_their_unit),
        cmocka_unit_test(test_comment_lifts_no_refusal),
    };

    if (!mkdtemp(dir))
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    fsio_empty_dir(dir);
    rmdir(dir);
    return failed;
}
