/* The seed file, which a verb and the worker both write (R18). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "optional/files/local.h"
#include "util/fsio.h"

static char directory[] = "/tmp/test_sync_seed.XXXXXX";
static struct problem problem;

#define SEED_PATH FSIO_PATH(directory, SYNC_DIRECTORY "/seed")

static struct sync_seed load(enum sync_result expected)
{
    struct sync_seed seed;

    assert_int_equal(local_load_seed(directory, &seed, &problem), expected);
    return seed;
}

static uint64_t save(void)
{
    assert_int_equal(local_save_seed(directory, &(struct sync_seed){.present = true, .epoch = 7}, &problem),
                     SYNC_OK);
    return load(SYNC_OK).id;
}

static void test_worker_drops_only_the_seed_that_it_has_read(void **state)
{
    uint64_t first = save(), second = save();

    (void)state;
    assert_int_equal(local_drop_seed(directory, first, &problem), SYNC_OK);
    assert_true(load(SYNC_OK).present);
    assert_int_equal(load(SYNC_OK).epoch, 7);
    assert_int_equal(local_drop_seed(directory, second, &problem), SYNC_OK);
    assert_false(load(SYNC_OK).present);
}

static void test_only_a_missing_or_empty_file_is_no_seed(void **state)
{
    static const char texts[][80] = {"", "all", "new x\n", "old 1\n"};

    (void)state;
    save();
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_int_equal(fsio_replace(SEED_PATH, texts[i], 20 * (i + 1), 0600, false), 0);
        assert_false(load(SYNC_FAILED).present);
        assert_non_null(strstr(problem.text, "is damaged"));
    }
    assert_int_equal(unlink(SEED_PATH), 0);
    assert_false(load(SYNC_OK).present);
    assert_int_equal(mkdir(SEED_PATH, 0700), 0);
    load(SYNC_FAILED);
    assert_int_equal(rmdir(SEED_PATH), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_worker_drops_only_the_seed_that_it_has_read),
        cmocka_unit_test(test_only_a_missing_or_empty_file_is_no_seed),
    };
    int failed = mkdtemp(directory) ? cmocka_run_group_tests(tests, NULL, NULL) : 1;

    unlink(SEED_PATH);
    rmdir(FSIO_PATH(directory, SYNC_DIRECTORY));
    rmdir(directory);
    return failed;
}
