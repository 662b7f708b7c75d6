/* Tests the format of the state file. A damaged or foreign file is ignored. Each result has a message. */
#include <errno.h>
#include <sys/stat.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "util/fsio.h"
#include "fixture.h"

static const struct lease_nonce example_next = {
    .bytes = {0xbe, 0xef, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 0xfe}};
static const char other_boot[] = "01234567-89ab-cdef-0123-456789abcdef";

static void write_state_file(const char *text, size_t length)
{
    assert_int_equal(fsio_replace(path, text, length, 0600, false), 0);
}

/* Loading @text must give @result, and an empty state. */
static void assert_file_is_ignored(const char *text, size_t length, int result)
{
    static const struct lease_saved_state nothing;
    struct lease_saved_state loaded;

    write_state_file(text, length);
    memset(&loaded, 0x55, sizeof loaded);
    assert_int_equal(state_load(dir, &loaded), result);
    assert_memory_equal(&loaded, &nothing, sizeof loaded);
}

static size_t encode_for_this_boot(char text[STATE_TEXT_MAX])
{
    char boot[CLOCKS_BOOT_ID_SIZE];

    assert_int_equal(clocks_boot_id(boot), 0);
    return state_encode(&example, boot, text);
}

/* A resume is under way: a file of version 2. */
static size_t encode_with_next(char text[STATE_TEXT_MAX])
{
    struct state_record record = example;

    record.next = example_next;
    return state_encode(&record, other_boot, text);
}

static void test_encoded_record_decodes_unchanged(void **state)
{
    struct state_record extremes[4] = {example, {0}, {0}, example}, decoded;
    char text[STATE_TEXT_MAX], reencoded[STATE_TEXT_MAX], boot[CLOCKS_BOOT_ID_SIZE];

    (void)state;
    memset(&extremes[2], 0xff, sizeof extremes[2]);
    extremes[3].next = example_next;
    for (unsigned i = 0; i < 4; i++) {
        size_t length = state_encode(&extremes[i], other_boot, text);

        assert_true(length < STATE_TEXT_MAX && length == strlen(text));
        memset(&decoded, 0x55, sizeof decoded);
        assert_int_equal(state_decode(text, length, &decoded, boot), STATE_OK);
        assert_string_equal(boot, other_boot);
        assert_memory_equal(&decoded, &extremes[i], sizeof decoded);
        assert_int_equal(state_encode(&decoded, boot, reencoded), length);
        assert_memory_equal(reencoded, text, length);
    }
}

static void test_truncated_file_is_damaged(void **state)
{
    char text[STATE_TEXT_MAX];
    size_t length = encode_for_this_boot(text);

    (void)state;
    for (size_t n = 0; n < length; n++)
        assert_file_is_ignored(text, n, STATE_DAMAGED);
    length = encode_with_next(text);
    for (size_t n = 0; n < length; n++)
        assert_file_is_ignored(text, n, STATE_DAMAGED);
}

static void flip_every_byte(char text[STATE_TEXT_MAX], size_t length)
{
    const size_t digit = strlen("galera-lease state ");
    struct state_record record;
    char boot[CLOCKS_BOOT_ID_SIZE];

    for (size_t i = 0; i < length; i++) {
        char original = text[i];
        bool version = i == digit || i == digit + 1;

        for (unsigned value = 0; value < 256; value++) {
            text[i] = (char)value;
            if (text[i] == original)
                continue;
            bool other = version && !(i == digit && (value == '1' || value == '2'));

            assert_int_equal(state_decode(text, length, &record, boot),
                             other ? STATE_OTHER_VERSION : STATE_DAMAGED);
        }
        text[i] = (char)(original ^ 8);
        assert_file_is_ignored(text, length, version ? STATE_OTHER_VERSION : STATE_DAMAGED);
        text[i] = original;
    }
}

/* Changes each byte to every other value. */
static void test_flipped_byte_is_detected(void **state)
{
    char text[STATE_TEXT_MAX];

    (void)state;
    flip_every_byte(text, encode_for_this_boot(text));
    flip_every_byte(text, encode_with_next(text));
}

static uint64_t fnv(const char *text, size_t length)
{
    uint64_t h = UINT64_C(0xcbf29ce484222325);

    for (size_t i = 0; i < length; i++)
        h = (h ^ (uint8_t)text[i]) * UINT64_C(0x100000001b3);
    return h;
}

/* A file with a correct checksum but different wording is not ours. */
static void test_noncanonical_text_is_damaged(void **state)
{
    static const char *const changes[][2] = {
        {"epoch_seen 43", "epoch_seen 043"},
        {"epoch_seen 43", "epoch_seen +43"},
        {"epoch_seen 43", "epoch_seen  43"},
        {"epoch_seen 43", "epoch_seen -1"},
        {"epoch_seen 43", "epoch_seen 18446744073709551616"},
        {"nonce dead", "nonce DEAD"},
        {"nonce dead", "nonce ead"},
        {"\nepoch 42", "\n\nepoch 42"},
        {"\nat ", "\nextra 1\nat "},
    };
    char text[STATE_TEXT_MAX], changed[2 * STATE_TEXT_MAX];

    (void)state;
    encode_for_this_boot(text);
    for (unsigned i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        char *at = strstr(text, changes[i][0]), *sum = strstr(text, "sum ");

        assert_non_null(at);
        int n = snprintf(changed, sizeof changed, "%.*s%s%.*s", (int)(at - text), text, changes[i][1],
                         (int)(sum - at - (ptrdiff_t)strlen(changes[i][0])), at + strlen(changes[i][0]));

        n += sprintf(changed + n, "sum %016llx\n", (unsigned long long)fnv(changed, (size_t)n));
        assert_file_is_ignored(changed, (size_t)n, STATE_DAMAGED);
    }
    /* The control: the same way of making a file, nothing changed. */
    size_t body = (size_t)(strstr(text, "sum ") - text);
    struct lease_saved_state loaded;

    sprintf(text + body, "sum %016llx\n", (unsigned long long)fnv(text, body));
    write_state_file(text, strlen(text));
    assert_int_equal(state_load(dir, &loaded), STATE_OK);
}

static void test_foreign_contents_are_ignored(void **state)
{
    static char big[5000];
    char text[STATE_TEXT_MAX], twice[2 * STATE_TEXT_MAX];
    struct lease_saved_state loaded;
    size_t length = encode_for_this_boot(text);

    (void)state;
    memset(big, 'x', sizeof big);
    assert_file_is_ignored(big, sizeof big, STATE_DAMAGED);
    assert_file_is_ignored(big, 600, STATE_DAMAGED);
    memcpy(twice, text, length);
    memcpy(twice + length, text, length);
    assert_file_is_ignored(twice, 2 * length, STATE_DAMAGED);
    assert_file_is_ignored(twice, length + 1, STATE_DAMAGED);
    twice[length] = '\0';
    assert_file_is_ignored(twice, length + 1, STATE_DAMAGED);
    assert_file_is_ignored("galera-lease state 3\nother\n", 27, STATE_OTHER_VERSION);
    memcpy(big, "galera-lease state 12\n", 22);
    assert_file_is_ignored(big, 900, STATE_OTHER_VERSION);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(state_load(dir, &loaded), STATE_ABSENT);
    assert_int_equal(mkdir(path, 0700), 0);
    assert_int_equal(state_load(dir, &loaded), -EISDIR);
    assert_int_equal(rmdir(path), 0);
}

static void test_other_boot_keeps_only_epoch_seen(void **state)
{
    char text[STATE_TEXT_MAX];
    struct lease_saved_state loaded;

    (void)state;
    write_state_file(text, state_encode(&example, other_boot, text));
    assert_int_equal(state_load(dir, &loaded), STATE_OTHER_BOOT);
    assert_true(loaded.epoch_seen == 43);
    assert_true(loaded.epoch == 0 && loaded.remaining_ns == 0 && !loaded.rebooted);
    for (unsigned i = 0; i < LEASE_NONCE_SIZE; i++)
        assert_int_equal(loaded.nonce.bytes[i], 0);
}

static void test_each_result_has_its_own_text(void **state)
{
    (void)state;
    for (int r = STATE_OK; r <= STATE_LOCKED; r++)
        for (int other = STATE_OK; other < r; other++)
            assert_string_not_equal(state_result_text(r), state_result_text(other));
    assert_string_equal(state_result_text(-EIO), strerror(EIO));
}

int text_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_encoded_record_decodes_unchanged),
        cmocka_unit_test(test_truncated_file_is_damaged),
        cmocka_unit_test(test_flipped_byte_is_detected),
        cmocka_unit_test(test_noncanonical_text_is_damaged),
        cmocka_unit_test(test_foreign_contents_are_ignored),
        cmocka_unit_test(test_other_boot_keeps_only_epoch_seen),
        cmocka_unit_test(test_each_result_has_its_own_text),
    };

    return cmocka_run_group_tests_name("text", tests, NULL, NULL);
}
