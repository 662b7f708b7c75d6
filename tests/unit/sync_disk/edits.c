/* R24: what counts as an edit, and which files may have made a start fail. */
#include "fixture.h"
#include "optional/files/suspects.h"

static struct sync_found_edits find(const struct manifest *head, uint64_t epoch)
{
    struct sync_found_edits found;

    assert_ok(
        disk_find_edits(t.disk, head, &t.source, (struct disk_start){.epoch = epoch}, &found, &t.problem));
    return found;
}

static const struct manifest *make_follower(void)
{
    shell("rm -rf live; mkdir -p live/d; echo new >live/d/file; ln -s a live/link");
    const struct manifest *head = push();

    shell("echo old >live/d/file");
    become_another_host();
    assert_int_equal(find(head, 0).digest, 0);
    return head;
}

static void test_each_kind_of_edit_is_named(void **state)
{
    static const char *const edits[][2] = {{"echo other >live/d/file", "live/d/file"},
                                           {"rm live/d/file", "live/d/file"},
                                           {"touch live/z", "live/z"},
                                           {"chmod 700 live/d", "live/d"},
                                           {"setfacl -m u:54321:r live/z", "live/z"},
                                           {"ln -sfn b live/link", "live/link"}};
    const struct manifest *head = make_follower();

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
        assert_int_equal(find(head, i).names.count, 0);
        disk_take_changes(t.disk);
        shell("%s", edits[i][0]);
        assert_true(disk_take_changes(t.disk));
        restart();
        struct sync_found_edits found = find(head, i);

        assert_string_equal(found.names.text, at(edits[i][1]));
    }
}

static void test_new_time_and_editor_files_are_no_edit(void **state)
{
    const struct manifest *head = make_follower();

    (void)state;
    shell("cd live/d; touch -d @5 file; touch .file.swp file~ '#file#'");
    assert_int_equal(find(head, 0).digest, 0);
}

static void test_edit_that_the_leader_has_is_settled_for_good(void **state)
{
    const struct manifest *head = make_follower();

    (void)state;
    shell("echo newer >live/d/file");
    const struct manifest *later = push();

    shell("echo new >live/d/file");
    assert_int_equal(find(later, 0).names.count, 1);
    assert_int_equal(find(head, 0).names.count, 0);
    assert_int_equal(find(later, 0).names.count, 0);
}

static void test_damaged_baseline_is_made_again(void **state)
{
    const struct manifest *head = make_follower();

    (void)state;
    shell("truncate -s -20 state/baseline");
    assert_int_equal(find(head, 0).names.count, 0);
    shell("touch live/1 live/2 live/3 live/4");
    struct sync_found_edits found = find(head, 0);

    assert_has(found.names.text, " and 1 more");
}

static void test_suspects_begin_with_the_settings(void **state)
{
    struct sync_suspects found;

    (void)state;
    shell("mkdir -p live; cd live; touch a.db same.conf z.conf");
    const struct manifest *good = push();

    shell("cd live; touch -d @5 same.conf z.conf~");
    suspects_find(good, push(), &found);
    assert_int_equal(found.names.count, 0);
    shell("cd live; echo 1 | tee a.db >z.conf");
    suspects_find(good, push(), &found);
    assert_string_equal(found.names.text, FORMAT(256, "%s, %s", at("live/z.conf"), at("live/a.db")));
    assert_string_equal(found.settings, at("live/z.conf"));
    shell("touch 'live/two words.conf'");
    suspects_find(good, push(), &found);
    assert_string_equal(found.settings, "PATH");
}

int edit_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_each_kind_of_edit_is_named),
        TEST(test_new_time_and_editor_files_are_no_edit),
        TEST(test_edit_that_the_leader_has_is_settled_for_good),
        TEST(test_damaged_baseline_is_made_again),
        TEST(test_suspects_begin_with_the_settings),
    };

    return cmocka_run_group_tests_name("edits", tests, NULL, NULL);
}
