#pragma once
/*
 * Each test runs in a new directory, which is its working directory. It syncs `live`, unless it names other
 * paths. The disk's own directory is `state`. A table in memory takes the place of the database.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fcntl.h>
#include <sys/stat.h>

#include "optional/files/disk/disk.h"
#include "optional/files/manifest_internal.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/macro.h"

#define OTHER_ID 54321 /* a user and a group without a name */

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)
#define LIST(...)                                                                                            \
    (struct disk_list)                                                                                       \
    {                                                                                                        \
        (const char *const[]){__VA_ARGS__}, ARRAY_SIZE(((const char *const[]){__VA_ARGS__}))                 \
    }

extern struct world {
    struct seal_key key;
    struct disk_settings settings;
    struct disk *disk;
    struct disk_scan scan;
    struct chunks store;
    struct chunk_source source;
    struct manifest snapshots[4];
    size_t snapshot_count;
    struct problem problem;
    struct disk_backup backup;
    struct disk_kept kept;
    size_t changes, fetches, fetched;
    unsigned syncs, unsynced_renames;
    unsigned die_in;    /* the process ends before this change of the disk; 0: never */
    bool forbid_setgid; /* as systemd's RestrictSUIDSGID= does */
    void (*on_sync)(int fd);
} t;

int set_up(void **state);
int tear_down(void **state);

/* The absolute path of @name. It lasts until the test ends. */
const char *at(const char *name);

/* Makes a new disk from t.settings, as a restart does. */
void restart(void);

/* Restarts with these paths. Relative ones are below the test's directory. */
void sync_paths(struct disk_list names);

/* Forgets all that the disk knows. */
void become_another_host(void);

[[gnu::format(printf, 1, 2)]] void shell(const char *format, ...);
void put(const char *path, const char *text);
void put_random(const char *path, size_t size);
bool exists(const char *path);
struct stat status_of(const char *path);
const char *text_of(const char *path); /* lasts until the next call */
uint32_t random_below(uint32_t limit);

/* A hash of all that a snapshot keeps of @path. It shares no code with a scan. */
uint64_t fingerprint(const char *path);

/* Lets the clock pass the times of all files, so that a scan trusts them. */
void let_times_age(void);

/* Gives this process its own mounts. */
void mount_tmpfs(const char *path, const char *options);

enum sync_result scan(unsigned flags);
const struct manifest_entry *scanned(const char *name);

/* Scans, stores and remembers, as a leader does. Returns the manifest that it loads from the store. */
struct manifest *push(void);

/* Gives @snapshot the stored format that has neither ACLs nor parents. */
void drop_access(struct manifest *snapshot);

enum sync_result stage(const struct manifest *manifest);

/* Checks, stages and applies. */
void apply_once(const struct manifest *manifest);

/* The same, and a second stage must find nothing to do. t.changes and t.kept are those of the first. */
void apply(const struct manifest *manifest);

/* False: the apply had fewer than @changes changes, and has finished. */
bool die_in_apply(const struct manifest *manifest, unsigned changes);

#define assert_ok(call)        assert_string_equal((call) == SYNC_OK ? "ok" : t.problem.text, "ok")
#define assert_has(text, part) assert_string_equal(strstr(text, part) ? (part) : (text), part)
#define assert_fault(call, part)                                                                             \
    do {                                                                                                     \
        assert_int_equal(call, SYNC_FAILED);                                                                 \
        assert_has(t.problem.text, part);                                                                    \
    } while (0)

int disk_tests(void);
int edit_tests(void);
int format_tests(void);
int scan_tests(void);
int guard_tests(void);
int access_tests(void);
int aside_tests(void);
int apply_tests(void);
int keep_tests(void);
int dry_run_tests(void);
int quiet_tests(void);
int gap_tests(void);
