/* Tests the fingerprint of a host, with a fake /sys, and its effect on a state file of another boot. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fixture.h"
#include "lease/state/machine.h"
#include "util/fsio.h"

static char sys[80];

/* Writes @file below the test's /sys. NULL means that the file does not exist. */
static void write_sys_file(const char *file, const char *text)
{
    char full[160], *slash;

    snprintf(full, sizeof full, "%s/class/%s", sys, file);
    if (!text) {
        unlink(full);
        return;
    }
    slash = strrchr(full, '/');
    *slash = '\0';
    assert_int_equal(fsio_mkdir_p(full, 0700), 0);
    *slash = '/';
    assert_int_equal(fsio_replace(full, text, strlen(text), 0600, false), 0);
}

static int set_up_fake_sys(void **state)
{
    (void)state;
    snprintf(sys, sizeof sys, "%s/sys", dir);
    write_sys_file("net/lo/address", "00:00:00:00:00:00\n");
    write_sys_file("net/lo/addr_assign_type", "0\n");
    return 0;
}

/* Does the fingerprint change when @file contains @text? Restores @before afterwards. */
static bool changes_fingerprint(const char *file, const char *before, const char *text)
{
    struct machine_fingerprint a = machine_read_fingerprint(sys, dir);

    write_sys_file(file, text);
    struct machine_fingerprint b = machine_read_fingerprint(sys, dir);

    write_sys_file(file, before);
    assert_true(a.known);
    return a.known != b.known || memcmp(a.bytes, b.bytes, sizeof a.bytes) != 0;
}

static void test_fingerprint_depends_on_hardware_and_directory(void **state)
{
    (void)state;
    assert_false(machine_read_fingerprint(sys, dir).known); /* the loopback is the same everywhere */
    write_sys_file("net/veth1/address", "5a:0d:36:74:b8:6e\n");
    write_sys_file("net/veth1/addr_assign_type", "1\n");
    assert_true(changes_fingerprint("net/veth1/address", "5a:0d:36:74:b8:6e\n", "5a:0d:36:74:b8:6f\n"));
    write_sys_file("net/eth0/address", "52:54:00:00:00:01\n");
    write_sys_file("net/eth0/addr_assign_type", "0\n");
    assert_true(changes_fingerprint("net/eth0/address", "52:54:00:00:00:01\n", "52:54:00:00:00:02\n"));
    /* This address changes with each boot, so it must not count if the host has a real network card. */
    assert_false(changes_fingerprint("net/veth1/address", "5a:0d:36:74:b8:6e\n", "5a:0d:36:74:b8:6f\n"));
    write_sys_file("dmi/id/product_uuid", "6b0e6c1a-0000-4000-8000-000000000001\n");
    write_sys_file("dmi/id/board_serial", "7\n");
    assert_true(
        changes_fingerprint("dmi/id/product_uuid", "6b0e6c1a-0000-4000-8000-000000000001\n", "other\n"));
    assert_true(changes_fingerprint("dmi/id/board_serial", "7\n", "8\n"));
    assert_false(changes_fingerprint("net/eth0/address", "52:54:00:00:00:01\n", "52:54:00:00:00:02\n"));
    struct machine_fingerprint here = machine_read_fingerprint(sys, dir),
                               elsewhere = machine_read_fingerprint(sys, sys);

    assert_memory_not_equal(here.bytes, elsewhere.bytes, sizeof here.bytes); /* a copy of the files */
    assert_false(machine_read_fingerprint(sys, "/nowhere").known);
}

static void test_signed_nonce_is_recognised(void **state)
{
    struct machine_fingerprint fingerprint = {.known = true, .bytes = {1, 2, 3, 4, 5, 6, 7, 8}}, nothing = {};
    struct lease_nonce nonce = {{0xaa, 0xbb}}, same = nonce;

    (void)state;
    machine_sign_nonce(&nothing, nonce.bytes);
    assert_memory_equal(&nonce, &same, sizeof nonce);
    assert_false(machine_nonce_is_signed(&nothing, &nonce));
    assert_false(machine_nonce_is_signed(&fingerprint, &nonce));
    machine_sign_nonce(&fingerprint, nonce.bytes);
    assert_true(machine_nonce_is_signed(&fingerprint, &nonce));
    assert_int_equal(nonce.bytes[0], 0xaa);
    fingerprint.bytes[7] = 9;
    assert_false(machine_nonce_is_signed(&fingerprint, &nonce));
}

/* The nonce in a file from another boot is used only on the host that drew it. */
static void test_nonce_of_other_boot_counts_only_on_this_machine(void **state)
{
    struct machine_fingerprint fingerprint = machine_read_fingerprint(MACHINE_SYS, dir);
    struct state_record record = example;
    char text[STATE_TEXT_MAX];
    struct lease_saved_state loaded;

    (void)state;
    machine_sign_nonce(&fingerprint, record.nonce.bytes);
    size_t length = state_encode(&record, "01234567-89ab-cdef-0123-456789abcdef", text);

    assert_int_equal(fsio_replace(path, text, length, 0600, false), 0);
    assert_int_equal(state_load(dir, &loaded), STATE_OTHER_BOOT);
    assert_int_equal(loaded.rebooted, fingerprint.known);
    assert_int_equal(memcmp(&loaded.nonce, &record.nonce, sizeof record.nonce) == 0, fingerprint.known);
    assert_true(loaded.epoch == 0 && loaded.remaining_ns == 0);
    length = state_encode(&example, "01234567-89ab-cdef-0123-456789abcdef", text);
    assert_int_equal(fsio_replace(path, text, length, 0600, false), 0);
    assert_int_equal(state_load(dir, &loaded), STATE_OTHER_BOOT);
    assert_false(loaded.rebooted);
}

int machine_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fingerprint_depends_on_hardware_and_directory),
        cmocka_unit_test(test_signed_nonce_is_recognised),
        cmocka_unit_test(test_nonce_of_other_boot_counts_only_on_this_machine),
    };

    return cmocka_run_group_tests_name("machine", tests, set_up_fake_sys, NULL);
}
