/* Sealing, the table of chunks, and the stored form of manifests. */
#include "fixture.h"

#include "util/parse.h"

static void test_sealed_data_opens_only_as_what_it_is(void **state)
{
    const struct sync_id id = {{1}}, other_id = {{2}};
    uint8_t sealed[6 + SEAL_OVERHEAD], again[sizeof sealed], text[6];
    struct seal_key other_lease;

    (void)state;
    assert_true(seal_close(&t.key, SEAL_CHUNK, &id, (const uint8_t *)"secret", 6, sealed));
    assert_true(seal_close(&t.key, SEAL_CHUNK, &id, (const uint8_t *)"secret", 6, again));
    assert_memory_not_equal(sealed, again, sizeof sealed);
    assert_null(memmem(sealed, sizeof sealed, "secret", 6));
    assert_true(seal_open(&t.key, SEAL_CHUNK, &id, sealed, sizeof sealed, text));
    assert_memory_equal(text, "secret", 6);

    assert_false(seal_open(&t.key, SEAL_CHUNK, &other_id, sealed, sizeof sealed, text));
    assert_memory_not_equal(text, "secret", 6);
    assert_true(seal_derive_key("0123456789abcdef0123456789abcdef", "other", &other_lease));
    assert_false(seal_open(&other_lease, SEAL_CHUNK, &id, sealed, sizeof sealed, text));
    for (size_t i = 0; i < sizeof sealed; i++) {
        assert_false(seal_open(&t.key, SEAL_CHUNK, &id, sealed, i, text));
        sealed[i] ^= 1;
        assert_false(seal_open(&t.key, SEAL_CHUNK, &id, sealed, sizeof sealed, text));
        sealed[i] ^= 1;
    }
    assert_true(seal_close(&t.key, SEAL_HEAD, NULL, NULL, 0, sealed));
    assert_true(seal_open(&t.key, SEAL_HEAD, NULL, sealed, SEAL_OVERHEAD, text));
    assert_false(seal_open(&t.key, SEAL_RESTORE, NULL, sealed, SEAL_OVERHEAD, text));
}

/* Python's hmac and cryptography made these values. Every later release must accept them. */
static void test_stored_names_and_seals_stay_valid(void **state)
{
    uint8_t sealed[5 + SEAL_OVERHEAD], text[5];
    char hex[2 * SYNC_ID_SIZE + 1];
    struct sync_id id;

    (void)state;
    format_hex(t.key.fingerprint, sizeof t.key.fingerprint, hex);
    assert_string_equal(hex, "9122e040fce9ca34");
    assert_true(seal_name_chunk(&t.key, (const uint8_t *)"hello", 5, &id));
    format_hex(id.bytes, sizeof id, hex);
    assert_string_equal(hex, "fee23a57591a30a8b77fb1ab238a31a3");
    assert_int_equal(parse_hex("000102030405060708090a0bea221e18c83c8d9b6fb4fbef6db34d73d1dcfaaf81", sealed,
                               sizeof sealed),
                     0);
    assert_true(seal_open(&t.key, SEAL_CHUNK, &id, sealed, sizeof sealed, text));
    assert_memory_equal(text, "hello", 5);
}

static void test_chunks_gain_only_what_they_lack(void **state)
{
    _cleanup_(chunks_deinit) struct chunks chunks = {};
    struct sync_id id = {};
    size_t count = 0;

    (void)state;
    assert_null(chunks_find(&chunks, &id));
    for (int round = 0; round < 3; round++)
        for (uint32_t i = 0; i < 1024; i++) {
            memcpy(id.bytes + 12, &i, sizeof i);
            assert_true(chunks_add(&chunks, &id,
                                   round == 0 ? NULL : (const uint8_t *)(round == 1 ? "ab" : "cd"),
                                   round == 0 ? 0 : 2));
        }
    for (const struct chunk *chunk = NULL; (chunk = chunks_next(&chunks, chunk)); count++) {
        assert_ptr_equal(chunks_find(&chunks, &chunk->id), chunk);
        assert_memory_equal(chunk->data, "ab", 2);
    }
    assert_int_equal(count, 1024);
    assert_int_equal(chunks.bytes, 2048);
}

static void test_sorted_chunks_are_still_found(void **state)
{
    _cleanup_(chunks_deinit) struct chunks chunks = {};
    const struct chunk *chunk = NULL;

    (void)state;
    for (unsigned i = 0; i < 256; i++) {
        const struct sync_id id = {{(uint8_t)(i * 37), (uint8_t)i}};

        assert_true(chunks_add(&chunks, &id, id.bytes, 1));
    }
    chunks_sort(&chunks);
    for (unsigned i = 0; i < 256; i++) {
        chunk = chunks_next(&chunks, chunk);
        assert_int_equal(chunk->data[0], i);
        assert_ptr_equal(chunks_find(&chunks, &chunk->id), chunk);
    }
}

/* ------------------------------------------------------------------ manifests */

static enum sync_result load_page(const void *page, size_t size, uint8_t version)
{
    uint8_t root[8 + SYNC_ID_SIZE + 4] = {'G', 'L', 'M', version, 0, 0, 0, 1, 1};

    wire_put(&(struct wire){.data = root + sizeof root - 4, .size = 4}, size, 4);
    chunks_deinit(&t.store);
    manifest_deinit(&t.snapshots[0]);
    assert_true(chunks_add(&t.store, &(struct sync_id){{1}}, page, size));
    assert_true(chunks_add(&t.store, &(struct sync_id){{2}}, root, sizeof root));
    return manifest_load(&(struct sync_id){{2}}, &t.source, NULL, &t.snapshots[0], &t.problem);
}

/* Each record is a tag and a path. 'F' is a file whose chunk is longer than that of an 'f'. */
static enum sync_result load_records(const char *records)
{
    char copy[256];
    uint8_t page[1024];
    struct wire w = {.data = page, .size = sizeof page};
    char *rest = copy, name[] = "x";

    format_text(copy, sizeof copy, "%s", records);
    for (char *record; (record = strsep(&rest, " "));) {
        struct manifest_entry entry = {.path = record + 1, .user = name, .group = name, .target = name};

        entry.kind = *record == 'd' ? MANIFEST_DIRECTORY : *record == 'l' ? MANIFEST_LINK : MANIFEST_FILE;
        entry.size = *record == 'F' ? 2 : 1;
        entry.chunks = &(struct sync_id){{9}};
        entry.chunk_count = 1;
        if (*record == 'P' || *record == 'X') {
            wire_put(&w, (uint8_t)*record, 1);
            manifest_put_text(&w, record + 1);
        } else {
            manifest_put_entry(&w, &entry);
        }
    }
    return load_page(page, w.at, 1);
}

static void test_entry_outside_the_paths_is_refused(void **state)
{
    static const char *const refused[] = {
        "P/a f/b",
        "P/a d/a f/ab",
        "P/a/b d/a d/a/b",
        "P/a d/a d/a/..",
        "P/a d/a f/a/../b",
        "P/a d/a f/a/.",
        "P/a d/a f/a//b",
        "P/a d/a d/a/",
        "P/a f/a/b",
        "P/a f/a f/a/b",
        "P/a l/a",
        "P/a d/a l/a/l f/a/l/x",
        "P/a d/a f/a/b/c",
        "P/a f/a f/a",
        "P/a d/a f/a/c f/a/b",
        "P/a P/a/b",
        "P/b P/a",
        "P/a P/a",
        "P/",
        "Pa",
        "P/a/../b",
        "P/a f/a P/b",
        "P/a Xb Xa",
        "P/a d/a f/a/b F/a/c",
    };

    (void)state;
    assert_ok(load_records("P/a P/a.b P/c X*.log d/a d/a/b f/a/b/c f/a/b.c l/a/l f/a.b"));
    for (size_t i = 0; i < ARRAY_SIZE(refused); i++)
        assert_string_equal(load_records(refused[i]) == SYNC_DAMAGED ? "refused" : refused[i], "refused");
}

static void test_first_format_stays_readable(void **state)
{
    static const char page[] = "P\0\2/aX\0\1*"
                               "d\0\2/a\5\355\0\1u\0\1g"
                               "f\0\4/a/f\1\240\0\1u\0\1g\0\0\0\0\0\0\0\11\0\0\0\10\0\0\0\0\0\0\0\7"
                               "0123456789abcdef"
                               "l\0\4/a/l\1\377\0\1u\0\1g\0\1t";
    const struct manifest *m = &t.snapshots[0];

    (void)state;
    assert_ok(load_page(page, sizeof page - 1, 1));
    assert_true(m->entry_count == 3 && m->files == 2 && m->bytes == 7 && m->entries[0].mode == 02755);
    assert_true(m->entries[1].mode == 0640 && m->entries[1].mtime_s == 9 && m->entries[1].mtime_ns == 8);
    assert_string_equal(manifest_path_of_chunk(m, (const struct sync_id *)"0123456789abcdef"), "/a/f");
    assert_string_equal(m->entries[2].target, "t");
    assert_int_equal(load_page(page, sizeof page - 2, 1), SYNC_DAMAGED);
    assert_fault(load_page(page, sizeof page - 1, 2), "a later version");
}

static void test_small_change_gives_one_new_page(void **state)
{
    _cleanup_(manifest_deinit) struct manifest loaded = {};

    (void)state;
    for (int i = 0; i < 500; i++)
        put(FORMAT(32, "live/%d", i), "");

    const struct manifest *before = push();

    put("live/250", "changed");
    t.fetches = 0;

    const struct manifest *after = push();

    assert_int_equal(t.fetches, 2); /* the root, then all pages */
    assert_true(after->pages.count > 4);
    t.fetched = 0;
    assert_ok(manifest_load(&after->root, &t.source, before, &loaded, &t.problem));
    assert_int_equal(t.fetched, 2);
    assert_int_equal(manifest_compare(before, &loaded, NULL, NULL), 1);

    manifest_deinit(&loaded);
    chunks_deinit(&t.store);
    assert_int_equal(manifest_load(&after->root, &t.source, before, &loaded, &t.problem), SYNC_DAMAGED);
}

int format_tests(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_sealed_data_opens_only_as_what_it_is), TEST(test_stored_names_and_seals_stay_valid),
        TEST(test_chunks_gain_only_what_they_lack),      TEST(test_sorted_chunks_are_still_found),
        TEST(test_entry_outside_the_paths_is_refused),   TEST(test_first_format_stays_readable),
        TEST(test_small_change_gives_one_new_page),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
