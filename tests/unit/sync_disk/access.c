/* R18: access is the same on the next host. getfacl(1) is the judge. */
#include <linux/capability.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <sys/xattr.h>

#include "fixture.h"
#include "optional/files/review.h"

#define LIST_ACCESS "find %s ! -type l | sort | xargs getfacl -pn"

static void note_access(const char *path)
{
    shell(LIST_ACCESS " >noted", path);
}

static void assert_noted_access(const char *path)
{
    shell(LIST_ACCESS " | diff noted -", path);
}

static unsigned mode_of(const char *path)
{
    return status_of(path).st_mode & 07777;
}

static const char *reviewed(const struct manifest *snapshot, enum review_topic topic)
{
    static struct review review;

    review = (struct review){};
    review_access(&t.settings, snapshot, &review);
    return review.topics[topic].text;
}

/* ------------------------------------------------------------------ ACLs */

static void test_text_of_an_acl(void **state)
{
    static const char *const wrong[] = {
        "user:a:r--",
        "group::r--,",
        "group::r",
        "group::r--,user:a:r--",
        "group::r--,group::r--",
        "group::r--,mask::r--",
        "group::r--,other:a:r--",
        "default:group::r--",
        "default:user::rwx,default:user:a:r--,default:group::---,default:other::---"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(wrong); i++)
        assert_false(acl_is_valid(wrong[i], true));
    assert_true(acl_is_valid("user:a, b:r--,group::---", false));
    assert_int_equal(acl_safe_mode("user:a:r--,group::---", 0640), 0600);
    assert_int_equal(acl_safe_mode("user:a:rw-,group::r--", 0664), 0644);
    assert_int_equal(acl_safe_mode("user:a:---,group::r--", 0644), 0600);
    assert_int_equal(acl_safe_mode("group::r-x,group:a:---", 02755), 02750);
}

static struct manifest *push_key(void)
{
    shell("echo 1 >live/key; chmod 600 live/key; setfacl -m u:daemon:r live/key");
    return push();
}

static void test_acls_move_with_the_files_as_root(void **state)
{
    (void)state;
    shell("cd live; mkdir d plain; touch d/plain plain/file; setfacl -m g:bin:-,u:%d:rwx,d:u:bin:rx d;"
          "chmod g+s d; touch d/inherits",
          OTHER_ID);

    const struct manifest *snapshot = push_key();

    assert_string_equal(scanned("live/key")->acl, "user:daemon:r--,group::---");
    note_access("live");
    shell("rm -r live");
    apply(snapshot);
    assert_noted_access("live");

    shell("rm -r live/plain live/d/plain; setfacl -b live/d; setfacl -Rm u:9:r,d:u:9:rwx live");
    apply(snapshot);
    assert_noted_access("live");
}

static void test_change_of_only_the_acl_is_seen_as_root(void **state)
{
    (void)state;
    put("live/file", "1");
    let_times_age();

    const struct manifest *plain = push();

    shell("setfacl -m u:daemon:r live/file");
    assert_int_equal(manifest_compare(plain, push(), NULL, NULL), 1);
    assert_ok(disk_set_aside(t.disk, plain, t.backup, &t.kept, &t.problem));
    assert_int_equal(t.kept.count, 0);
    shell("setfacl -m u:bin:r live/file");
    apply(plain);
    assert_int_equal(t.kept.count, 1);
}

static void test_snapshot_without_acls_keeps_the_local_one_as_root(void **state)
{
    struct manifest *snapshot = push_key();

    (void)state;
    note_access("live");
    drop_access(snapshot);
    assert_true(manifest_same_files(snapshot, &t.scan.manifest));
    put("live/key", "older");
    apply(snapshot);
    assert_noted_access("live");
    shell("rm live/key");
    apply_once(snapshot);
    assert_int_equal(mode_of("live/key"), 0600);
}

static void test_impossible_acl_is_found_beforehand_as_root(void **state)
{
    struct manifest *snapshot = push_key();

    (void)state;
    become_another_host();
    mount_tmpfs("live", "");
    assert_int_equal(mount("none", "live", "ramfs", 0, NULL), 0);
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "cannot hold");
    assert_has(reviewed(snapshot, REVIEW_NO_START), "cannot hold");
    assert_ok(disk_export(snapshot, &t.source, "live/out", &t.problem));
    assert_int_equal(mode_of(FORMAT(128, "live/out%s", at("live/key"))), 0600);
    assert_int_equal(umount("live"), 0);
    snapshot->entries[1].acl[strlen("user:")] = 'x';
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "has an ACL for the user xaemon");
}

static void test_copies_inherit_no_acl_as_root(void **state)
{
    const struct manifest *snapshot = push_key();

    (void)state;
    note_access("live");
    shell("mkdir out; setfacl -m d:u:bin:rwx out state; echo 2 >live/key");
    assert_ok(disk_export(snapshot, &t.source, "out", &t.problem));
    shell("(cd out$PWD; " LIST_ACCESS ") | diff noted -", "live");
    apply(snapshot);
    shell("getfacl -Rsp state/backups/7$PWD/live >found && ! grep . found");
}

/* ------------------------------------------------------------------ other attributes */

static void test_replaced_file_keeps_its_label_as_root(void **state)
{
    static const char label[] = "system_u:object_r:cert_t:s0";
    static const char *const changes[] = {"echo 2 >live/file", "truncate -s 70M live/file"};

    (void)state;
    put("live/file", "1");

    const struct manifest *snapshot = push();

    assert_int_equal(setxattr("live/file", "security.selinux", label, sizeof label, 0), 0);
    assert_string_equal(reviewed(snapshot, REVIEW_ATTRIBUTES), "");
    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        char found[sizeof label] = "";

        shell("%s", changes[i]);
        apply(snapshot);
        getxattr("live/file", "security.selinux", found, sizeof found);
        assert_string_equal(found, label);
    }
}

static const uint8_t bind_service[20] = {0, 0, 0, 2, 0, 4};

static void test_what_is_not_kept_is_named_as_root(void **state)
{
    (void)state;
    shell("cd live; touch a b c; chmod u+s a");
    assert_int_equal(setxattr("live/b", "security.capability", bind_service, sizeof bind_service, 0), 0);
    assert_int_equal(setxattr("live/c", "trusted.tag", "1", 1, 0), 0);

    const struct manifest *snapshot = push();

    assert_has(reviewed(snapshot, REVIEW_SETUID), "live/a has a setuid bit");
    assert_has(reviewed(snapshot, REVIEW_CAPABILITIES), "live/b has file capabilities");
    assert_has(reviewed(snapshot, REVIEW_ATTRIBUTES), "live/c has the extended attribute trusted.tag");
}

static void set_effective(unsigned capability, bool on)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3];

    assert_int_equal(syscall(SYS_capget, &header, data), 0);
    data[0].effective = (data[0].effective & ~CAP_TO_MASK(capability)) | (on ? CAP_TO_MASK(capability) : 0);
    assert_int_equal(syscall(SYS_capset, &header, data), 0);
}

static const char *kept(const char *name)
{
    return at(FORMAT(PATH_MAX, "%s%s", t.kept.directory, at(name)));
}

/* The sidecar's sandbox lacks CAP_SETFCAP, and a sidecar without root also CAP_FSETID. It then moves them. */
static void test_attributes_go_to_a_backup_as_root(void **state)
{
    static const unsigned lacking[] = {CAP_KILL, CAP_SETFCAP, CAP_FSETID};

    (void)state;
    shell("cd live; touch -d @5 tool capable same plain");

    const struct manifest *snapshot = push();

    for (size_t i = 0; i < ARRAY_SIZE(lacking); i++) {
        shell("cd live; mkdir gone; touch gone/file; echo 1 | tee tool >plain; touch capable;"
              "chown daemon:bin tool; chmod 6755 tool");
        assert_int_equal(setxattr("live/capable", "security.capability", bind_service, 20, 0) |
                             setxattr("live/tool", "user.tag", "1", 1, 0) |
                             setxattr("live/same", "user.tag", "1", 1, 0) |
                             setxattr("live/gone", "user.tag", "1", 1, 0),
                         0);
        push();
        assert_ok(disk_set_aside(t.disk, snapshot, t.backup, &t.kept, &t.problem));
        assert_int_equal(t.kept.count, 0);
        set_effective(lacking[i], false);
        apply(snapshot);
        set_effective(lacking[i], true);
        assert_int_equal(t.kept.count, 3);
        assert_int_equal(strstr(t.kept.directory, "moved") != NULL, i > 0);
        assert_int_equal(mode_of(t.kept.directory), 0700);
        shell("test $(stat -c %%U:%%G:%%a %s) = daemon:bin:6755", kept("live/tool"));
        assert_string_equal(text_of(kept("live/tool")), "1\n");
        assert_int_equal(getxattr(kept("live/capable"), "security.capability", NULL, 0), 20);
        assert_int_equal(getxattr(kept("live/tool"), "user.tag", NULL, 0), 1);
        assert_int_equal(getxattr(kept("live/gone"), "user.tag", NULL, 0), 1);
        assert_int_equal(getxattr("live/same", "user.tag", NULL, 0), 1);
        assert_true(mode_of("live/tool") == 0644 && !exists("live/gone"));
    }
}

/* XFS shows root each ACL under a second name. */
static void test_acl_on_xfs_is_no_lost_attribute_as_root(void **state)
{
    (void)state;
    mount_tmpfs("live", "");
    assert_int_equal(setxattr("live", "trusted.SGI_ACL_FILE", "1", 1, 0), 0);
    assert_int_equal(setxattr("live", "trusted.SGI_ACL_DEFAULT", "1", 1, 0), 0);
    assert_string_equal(reviewed(push(), REVIEW_ATTRIBUTES), "");
}

/* ------------------------------------------------------------------ the directories above */

static const struct manifest *push_below_closed_parents(void)
{
    shell("mkdir -p a/b/c/data; chown daemon:bin a; chmod 2750 a; chmod 700 a/b/c; setfacl -m u:bin:x a/b/c");
    sync_paths(LIST("a/b/c/data"));
    note_access("a");
    return push();
}

static void test_parents_get_the_leaders_access_as_root(void **state)
{
    static const char *const hosts[] = {"true", "mkdir -p a/b/c/data", "mkdir -m 700 a a/b",
                                        "mkdir a; setfacl -m d:u:9:rwx a"};
    const struct manifest *snapshot = push_below_closed_parents();
    bool died = true;

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(hosts); i++) {
        shell("rm -r a; %s", hosts[i]);
        assert_string_equal(reviewed(snapshot, REVIEW_PARENTS), "");
        apply(snapshot);
        assert_noted_access("a");
    }
    for (unsigned changes = 1; died; changes++) {
        shell("rm -r a");
        died = die_in_apply(snapshot, changes);
        apply(snapshot);
        assert_noted_access("a");
    }
}

static void test_shared_parent_is_only_reported_as_root(void **state)
{
    const struct manifest *snapshot = push_below_closed_parents();

    (void)state;
    shell("rm -r a; mkdir -p a/b/other");
    apply(snapshot); /* the test's directory is closed to all users */
    assert_int_equal(mode_of("a"), 0755);
    assert_int_equal(mode_of("a/b/c"), 0710);
    assert_has(reviewed(snapshot, REVIEW_PARENTS), "/a is root:root 0755 here, and daemon:bin 2750 in");
}

static void test_parents_behind_a_link_as_root(void **state)
{
    (void)state;
    shell("mkdir -m 750 disk disk/real disk/real/data; ln -s disk/real app");
    sync_paths(LIST("app/data"));

    const struct manifest *snapshot = push();

    shell("rm -r disk");
    apply(snapshot);
    assert_true(mode_of("disk") == 0750 && mode_of("disk/real") == 0750);
    assert_string_equal(reviewed(snapshot, REVIEW_PARENTS), "");
    shell("rm -r disk app");
    apply(snapshot);
    assert_int_equal(mode_of("app"), 0750);
}

/* A mutant's advice may name /tmp, so each command must name a path in the test's directory. */
static void run_remedy(void)
{
    const char *base = at("");

    assert_has(t.problem.remedy, base);
    for (const char *word = t.problem.remedy; (word = strstr(word, " /")); word++)
        assert_true(starts_with(word + 1, base));
    shell("%s", t.problem.remedy);
}

/* Could the user, with only that group, read or replace a/b/data or its file? The kernel is the judge. */
static const char *const probe =
    "for who in daemon:daemon bin:bin nobody:nogroup nobody:root nobody:daemon nobody:bin; do "
    "for try in 'ls a/b/data' 'cat a/b/data/file' "
    "'test -O a/b/data || (mv -T a/b/data a/b/x && mv -T a/b/x a/b/data)'; do "
    "setpriv --reuid ${who%:*} --regid ${who#*:} --clear-groups sh -c \"$try\" >/dev/null 2>&1 && "
    "echo $who $try; done; done | sort";

static void test_no_user_gains_access_as_root(void **state)
{
    static const struct {
        const char *leader, *standby;
        bool gains;
    } cases[] = {
        {"chmod 750 a/b", "", true},
        {"chmod 700 a a/b", "", true},
        {"chmod 750 a/b; chmod 700 a/b/data", "", false},
        {"chmod 700 a a/b", "chmod 700 a", false},
        {"chmod 711 a/b", "", false},
        {"", "chmod 700 a/b", false},
        {"", "chgrp bin a/b", false},
        {"", "chmod 1777 a/b", false},
        {"chmod 700 a/b/data", "chmod 777 a/b", true},
        {"", "chown daemon a/b", true},
        {"chown daemon a/b/data", "chown daemon a/b", false},
        {"chown :daemon a/b; chown daemon: a/b/data; chmod 750 a/b a/b/data", "", false},
        {"chown :daemon a/b; chmod 750 a/b", "chown :bin a/b; chmod 750 a/b", true},
        {"chown :bin a/b; chmod 705 a/b", "", true},
        {"setfacl -m u:bin:- a/b", "", true},
        {"chmod 700 a/b; setfacl -m u:bin:x,d:u:bin:rx a/b", "", true},
        {"chmod 750 a/b", "chmod 750 a/b; setfacl -m g:bin:x a/b", true},
        {"chmod 750 a/b; setfacl -m u:bin:x a/b", "chmod 700 a/b; setfacl -m u:bin:rx a/b", false},
        {"chmod 750 a/b; mv a/b a/c; ln -s c a/b", "", true},
        {"chmod 750 a", "mkdir c; mv a/b/data c; ln -s ../../c/data a/b", true},
        {"mkdir -m 750 c; mv a/b/data c; ln -s ../../c/data a/b", "", true},
    };
    static const char prepare[] =
        "rm -rf a c state; mkdir -p a/b/data; touch a/other a/b/other a/b/data/file";

    (void)state;
    shell("chmod 755 .");
    sync_paths(LIST("a/b/data"));
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        shell("%s; %s", prepare, cases[i].leader);
        shell("%s >allowed", probe);

        const struct manifest *snapshot = push();

        shell("%s; %s", prepare, cases[i].standby);
        assert_string_equal(disk_dry_run(t.disk, snapshot, &t.problem) == SYNC_FAILED ? "gains"
                                                                                      : cases[i].leader,
                            cases[i].gains ? "gains" : cases[i].leader);
        if (cases[i].gains) {
            assert_fault(stage(snapshot), "would be more open");
            run_remedy();
        }
        apply(snapshot);
        shell("%s | comm -13 allowed - >gained; ! grep . gained", probe);
    }
}

static void test_link_around_a_shared_parent_as_root(void **state)
{
    (void)state;
    shell("chmod 755 .; mkdir -p a/one a/two disk; chmod 750 a");
    sync_paths(LIST("a/one", "a/two"));

    const struct manifest *direct = push();

    assert_ok(disk_dry_run(t.disk, direct, &t.problem));
    shell("mv a/two disk; ln -s ../disk/two a");
    assert_ok(disk_dry_run(t.disk, push(), &t.problem)); /* both hosts have that link */
    assert_fault(disk_dry_run(t.disk, direct, &t.problem), "because of a link");
    run_remedy();
    apply(direct);
    assert_int_equal(mode_of("disk"), 0750);
}

static void test_owners_that_this_host_lacks_as_root(void **state)
{
    (void)state;
    shell("chmod 755 .; mkdir -p a/data; touch a/data/file; chown %d:%d a; chmod 750 a", OTHER_ID, OTHER_ID);
    sync_paths(LIST("a/data"));

    struct manifest *snapshot = push();
    struct manifest_entry *parent = &snapshot->parents[snapshot->parent_count - 1];

    parent->user[0] = parent->group[0] = 'x';
    shell("chown 0:0 a; chmod 755 a");
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "would be more open");
    run_remedy();
    assert_int_equal(mode_of("a"), 0700);
    apply(snapshot);

    strcpy(snapshot->entries[1].user, "1"); /* the id of daemon, which has no name on the leader */
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "the user daemon would gain access");
    shell("chown daemon a/data");
    assert_ok(disk_dry_run(t.disk, snapshot, &t.problem));
}

static void test_parent_that_fills_after_the_stage_stays_closed_as_root(void **state)
{
    (void)state;
    shell("chmod 755 .; mkdir -p a/data; touch a/data/file; chmod 700 a");
    sync_paths(LIST("a/data"));

    const struct manifest *snapshot = push();

    shell("chmod 755 a; rm a/data/file");
    assert_ok(stage(snapshot));
    put("a/other", "");
    assert_fault(disk_apply(t.disk, &t.problem), "would be more open");
    assert_false(exists("a/data/file"));
    shell("rm a/other; mkdir -m 700 a/lost+found");
    apply(snapshot);
    assert_int_equal(mode_of("a"), 0700);
}

static void test_usual_parents_are_not_stored_as_root(void **state)
{
    (void)state;
    mount_tmpfs("/var", "mode=755");
    shell("mkdir -p /var/lib/app");
    sync_paths(LIST("/var/lib/app"));

    const struct manifest *snapshot = push();

    assert_true(snapshot->has_access && snapshot->exclude_count == 0 && snapshot->parent_count == 0);
}

/* ------------------------------------------------------------------ DynamicUser= */

static void make_state_directory(unsigned id)
{
    shell("cd /var/lib; rm -rf app private; mkdir -m 700 private; mkdir private/app; ln -s private/app app;"
          "echo %u >app/db; chown -R %u:%u private/app",
          id, id, id);
}

static void test_dynamic_user_is_that_of_this_host_as_root(void **state)
{
    static const char *const paths[] = {"/var/lib/app", "/var/lib/app/db", "/var/lib/private/app"};

    (void)state;
    mount_tmpfs("/var", "mode=755");
    shell("mkdir /var/lib");
    for (size_t i = 0; i < 2 * ARRAY_SIZE(paths); i++) {
        unsigned leader = i % 2 ? 65534 : 62000, follower = i % 2 ? 63000 : 65534;

        sync_paths(LIST(paths[i / 2]));
        make_state_directory(leader);

        const struct manifest *snapshot = push();

        make_state_directory(follower);
        apply(snapshot);
        assert_true(status_of("/var/lib/app/db").st_uid == follower &&
                    status_of("/var/lib/app/").st_gid == follower);
        assert_true(sync_id_equal(&push()->root, &snapshot->root));

        shell("rm -r /var/lib/app /var/lib/private; %s", i % 2 ? "mkdir /var/lib/app" : "");
        assert_string_equal(reviewed(snapshot, REVIEW_PARENTS), "");
        apply(snapshot);
        assert_int_equal(mode_of("/var/lib/private"), 0700);
        assert_string_equal(text_of("/var/lib/private/app/db"), FORMAT(16, "%u\n", leader));
    }
    sync_paths(LIST("/var/lib/app"));
    make_state_directory(62000);

    const struct manifest *snapshot = push();

    shell("rm /var/lib/app; mkdir /var/lib/app");
    assert_fault(stage(snapshot), "where other users cannot read it");
}

static void test_runtime_directory_of_a_dynamic_user_is_hidden_as_root(void **state)
{
    (void)state;
    mount_tmpfs("/run", "mode=755");
    shell("cd /run; mkdir -p app systemd/dynamic-uid; echo 1 >app/db; chown -R 62000:62000 app");
    sync_paths(LIST("/run/app"));
    assert_string_equal(manifest_find(push(), "/run/app/db")->user, "62000"); /* an ordinary account */
    put("/run/systemd/dynamic-uid/62000", "app");

    const struct manifest *snapshot = push();

    shell("rm -r /run/app /run/systemd");
    apply(snapshot);
    assert_int_equal(mode_of("/run/private"), 0700);
    assert_string_equal(text_of("/run/private/app/db"), "1\n");
}

static void test_advised_chown_can_be_pasted_as_root(void **state)
{
    (void)state;
    shell("chmod 755 .");
    assert_int_equal(mkdir("it's; $a", 0750) | mkdir("it's; $a/d", 0755), 0);
    put("it's; $a/other", "");
    sync_paths(LIST("it's; $a/d"));

    const struct manifest *snapshot = push();

    shell("chmod 755 it*");
    assert_fault(disk_dry_run(t.disk, snapshot, &t.problem), "would be more open");
    run_remedy();
    assert_int_equal(mode_of("it's; $a"), 0750);
}

int access_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_text_of_an_acl),
        TEST(test_acls_move_with_the_files_as_root),
        TEST(test_change_of_only_the_acl_is_seen_as_root),
        TEST(test_snapshot_without_acls_keeps_the_local_one_as_root),
        TEST(test_impossible_acl_is_found_beforehand_as_root),
        TEST(test_copies_inherit_no_acl_as_root),
        TEST(test_replaced_file_keeps_its_label_as_root),
        TEST(test_what_is_not_kept_is_named_as_root),
        TEST(test_attributes_go_to_a_backup_as_root),
        TEST(test_acl_on_xfs_is_no_lost_attribute_as_root),
        TEST(test_parents_get_the_leaders_access_as_root),
        TEST(test_shared_parent_is_only_reported_as_root),
        TEST(test_parents_behind_a_link_as_root),
        TEST(test_no_user_gains_access_as_root),
        TEST(test_link_around_a_shared_parent_as_root),
        TEST(test_owners_that_this_host_lacks_as_root),
        TEST(test_parent_that_fills_after_the_stage_stays_closed_as_root),
        TEST(test_usual_parents_are_not_stored_as_root),
        TEST(test_dynamic_user_is_that_of_this_host_as_root),
        TEST(test_runtime_directory_of_a_dynamic_user_is_hidden_as_root),
        TEST(test_advised_chown_can_be_pasted_as_root),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
