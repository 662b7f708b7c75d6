/* R18: a follower's dry run refuses what a start refuses, and nothing else. It has no effect. */
#include "fixture.h"
#include "util/clocks.h"

struct damage {
    const char *command, *expected, *repair; /* expected NULL: it does no harm */
};

/* This host has older files than the snapshot, and has never led. */
static const struct manifest *make_follower(void)
{
    shell("rm -rf live; mkdir -p live/d live/still; echo new >live/d/file; echo 1 >live/still/file");

    const struct manifest *snapshot = push();

    shell("echo older >live/d/file; touch -d @1 live/d/file");
    become_another_host();
    shell("mkdir -p state");
    return snapshot;
}

static enum sync_result dry_run(const struct manifest *snapshot)
{
    size_t fetches = t.fetches;
    uint64_t before = fingerprint(".");

    t.syncs = 0;

    enum sync_result r = disk_dry_run(t.disk, snapshot, &t.problem);

    assert_true(t.syncs == 0 && t.fetches == fetches && fingerprint(".") == before);
    return r;
}

static void assert_same_verdict(const struct damage *damage)
{
    const struct manifest *snapshot = make_follower();

    shell("%s", damage->command);

    enum sync_result foreseen = dry_run(snapshot);
    struct problem problem = t.problem;
    enum sync_result r = stage(snapshot);

    if (r == SYNC_OK)
        r = disk_apply(t.disk, &t.problem);
    shell("%s", damage->repair);
    assert_int_equal(foreseen, r);
    if (damage->expected) {
        assert_fault(r, damage->expected);
        assert_string_equal(problem.text, t.problem.text);
        assert_null(strstr(problem.remedy, "remove "));
    } else {
        assert_ok(r);
    }
    apply(snapshot);
}

static void test_dry_run_refuses_what_a_start_refuses(void **state)
{
    static const struct damage rows[] = {
        {"truncate -s 70M live/d/dump", NULL, "true"},
        {"mkdir live/m; cd live/m; seq 10001 | xargs touch", NULL, "true"},
        {"touch live/d/ibdata1", "the directory of a database", "rm live/d/ibdata1"},
        {"mkdir -p live/$(seq -s / 200)", NULL, "true"},
        {"rm live/d/file; mkfifo live/d/file", "is in the way", "rm live/d/file"},
        {"rm live/d/file; mkfifo live/d/file; truncate -s 70M live/dump", "is in the way", "rm live/d/file"},
        {"touch state/backups", NULL, "rm state/backups"},
        {"rm live/d/file; touch state/backups", NULL, "rm state/backups"},
        {"rm live/d/file; mkdir live/d/file; mkfifo live/d/other", NULL, "true"},
        {"rm -r live/d; ln -s still live/d", NULL, "true"},
        {"rm -r live", NULL, "true"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
        assert_same_verdict(&rows[i]);
}

static void test_dry_run_finds_locked_files_as_root(void **state)
{
    static const char unlock[] = "chattr -R -ia live state";
    static const struct damage rows[] = {
        {"chattr +i live", "live: it is immutable", unlock},
        {"chattr +i live/d", "live/d: it is immutable", unlock},
        {"chattr +a live/d", "live/d: it is append-only", unlock},
        {"chattr +i live/d/file", "live/d/file: it is immutable", unlock},
        {"touch live/log; chattr +a live/log", "live/log: it is append-only", unlock},
        {"truncate -s 70M live/dump; chattr +i live/dump", "live/dump: it is immutable", unlock},
        {"rm live/d/file; chattr +i state", "state: Operation not permitted", unlock},
        {"chattr +i live/still live/still/file", NULL, unlock},
        {"rm -r live/d; chattr +a live", NULL, unlock},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
        assert_same_verdict(&rows[i]);
}

static void test_dry_run_allows_for_own_lines_as_root(void **state)
{
    (void)state;
    t.settings.ignore_lines = LIST("^host=");
    shell("echo host=a >live/conf; touch -d @1 live/conf");

    const struct manifest *snapshot = push();

    become_another_host();
    shell("mkdir -p state; echo host=b >live/conf; touch -d @1 live/conf state/backups; chattr +i live/conf");

    enum sync_result same_time = dry_run(snapshot), staged = stage(snapshot);

    shell("chattr -i live/conf; touch live/conf; chattr +i live/conf");

    enum sync_result other_time = dry_run(snapshot);

    shell("chattr -i live/conf");
    assert_ok(same_time);
    assert_ok(staged);
    assert_fault(other_time, "immutable");
}

/* The backup alone would fit, and so would the snapshot. */
static void test_backup_leaves_room_for_the_snapshot_as_root(void **state)
{
    (void)state;
    shell("mkdir small");
    mount_tmpfs("small", "size=1m,mode=755");
    shell("mkdir small/live");
    t.settings.directory = at("small/state");
    sync_paths(LIST("small/live"));
    put_random("small/live/file", 400 << 10);

    const struct manifest *snapshot = push();

    put_random("small/live/file", 350 << 10);
    shell("touch -d @1 small/live/file");
    apply(snapshot);
    assert_has(t.kept.directory, "backups/moved.7");
}

static enum sync_result recheck_at(const struct manifest *snapshot, uint64_t seconds)
{
    return disk_dry_run_if_due(t.disk, snapshot, seconds * NS_PER_S, &t.problem);
}

static void test_many_files_are_rechecked_rarely(void **state)
{
    const struct manifest *snapshot = make_follower();

    (void)state;
    shell("cd live/d; seq 990 | xargs touch");
    assert_ok(recheck_at(snapshot, 0));
    assert_ok(recheck_at(snapshot, 10));
    shell("touch live/d/ibdata1");
    assert_ok(recheck_at(snapshot, 100));
    assert_fault(recheck_at(snapshot, 110), "ibdata1");
    assert_fault(recheck_at(snapshot, 110), "ibdata1");
    shell("rm live/d/ibdata1");
    assert_ok(recheck_at(snapshot, 112));
    assert_ok(recheck_at(snapshot, 120));

    shell("rmdir state; touch state");
    assert_fault(recheck_at(snapshot, 130), "Not a directory");
    shell("rm state");
    assert_ok(recheck_at(snapshot, 132));

    let_times_age();
    shell("truncate -s 1M live/dump"); /* a copy begins */
    assert_ok(recheck_at(snapshot, 140));
    shell("touch live/d/ibdata1");
    assert_fault(recheck_at(snapshot, 150), "ibdata1");
}

int dry_run_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_dry_run_refuses_what_a_start_refuses),
        TEST(test_dry_run_finds_locked_files_as_root),
        TEST(test_dry_run_allows_for_own_lines_as_root),
        TEST(test_backup_leaves_room_for_the_snapshot_as_root),
        TEST(test_many_files_are_rechecked_rarely),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
