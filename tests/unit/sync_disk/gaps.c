/* R18: data that would stay behind is named beforehand. */
#include "optional/files/gaps.h"

#include "fixture.h"

static struct sync_gap gap;

static const char *on_disk(void)
{
    gaps_find_on_disk(&t.settings, &gap);
    return gap.text[SYNC_GAP_LINK];
}

static const char *in_head(const struct manifest *head, struct disk_list excludes)
{
    t.settings.excludes = excludes;
    gaps_find_in_head(&t.settings, head, &gap);
    return gap.text[SYNC_GAP_EXCLUDE];
}

static void test_link_out_of_the_synced_paths_is_named(void **state)
{
    (void)state;
    shell(
        "mkdir -p live/d disk/real; ln -s disk/real more; cd live; ln -s ../file d/in; ln -s ../more/x other;"
        "ln -s ../disk/real/x real; ln -s /dev/null masked; ln -s /usr/share/x package; ln -s /srv a.log");
    t.settings.excludes = LIST("*.log", "/srv/own");
    sync_paths(LIST("live", "more"));
    shell("ln -s /srv/own/cert live/own");
    assert_string_equal(on_disk(), "");
    shell("ln -s ../live more/up");
    assert_has(on_disk(), FORMAT(256, "%s leads to %s,", at("more/up"), at("disk/live")));
    shell("ln -s /srv/data live/d/out");
    assert_has(on_disk(), "live/d/out leads to /srv/data,");
    assert_string_equal(gap.text[SYNC_GAP_DATABASE], "");

    put("live/z.sqlite", "");
    t.settings.excludes = LIST("*-wal");
    assert_has(on_disk(), " leads to ");
    assert_has(gap.text[SYNC_GAP_DATABASE], "z.sqlite is a SQLite database");
}

static void test_other_excludes_are_named(void **state)
{
    (void)state;
    put("live/state.dat", "orders");
    t.settings.excludes = LIST("*.log", "*.tmp");
    restart();

    const struct manifest *head = push();

    assert_string_equal(in_head(head, LIST("*.tmp", "*.log")), "");
    assert_has(in_head(head, LIST("*.a", "*.dat", "*.b")),
               "live/state.dat, because its sync_exclude has \"*.dat\"");
    assert_has(in_head(head, LIST("*.log", "*.tmp", "live")), "has \"live\", unlike");
    assert_has(in_head(head, LIST("*.log")), "lacks the leader's \"*.tmp\"");
    sync_paths(LIST("live", "new"));
    assert_has(in_head(head, LIST("*.log")), "lacks");
    assert_string_equal(gap.text[SYNC_GAP_PATH], at("new"));
}

int gap_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_link_out_of_the_synced_paths_is_named),
        TEST(test_other_excludes_are_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
