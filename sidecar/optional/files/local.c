#include "optional/files/local.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/random.h>

#include "database/link/endpoint.h"
#include "lease/state/machine.h"
#include "optional/files/problem.h"
#include "optional/files/wire.h"
#include "util/advice.h"
#include "util/cleanup.h"
#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/parse.h"
#include "util/run_dir.h"

#define RECORD_FILE  SYNC_DIRECTORY "/record"
#define SEED_FILE    SYNC_DIRECTORY "/seed"
#define STATE_REMEDY "Check the space and the permissions of state_dir"
#define KEY_REMEDY   "Copy the key file from the leader with scp -p"

#define SEED_SIZE     64
#define LOCK_TRIES    500
#define LOCK_PAUSE_MS 10

enum sync_result local_load_key(const char *path, const char *lease, struct seal_key *ret,
                                struct problem *problem)
{
    char secret[ENDPOINT_PASSWORD_MAX + 1] = "";
    int r = endpoint_password_read(path, secret);
    bool derived =
        r == ENDPOINT_OK && strlen(secret) >= SEAL_SECRET_MIN && seal_derive_key(secret, lease, ret);

    explicit_bzero(secret, sizeof secret);
    if (r != ENDPOINT_OK)
        return sync_fail(problem, KEY_REMEDY, "The key file %s %s", path, endpoint_result_text(r));
    return derived
               ? SYNC_OK
               : sync_fail(problem, KEY_REMEDY, "The key in %s is unusable: it needs at least %d characters",
                           path, SEAL_SECRET_MIN);
}

static enum sync_result write_file(const char *state_dir, const char *name, const void *data, size_t size,
                                   struct problem *problem)
{
    const char *path = FSIO_PATH(state_dir, name);
    int r = fsio_mkdir_p(FSIO_PATH(state_dir, SYNC_DIRECTORY), 0700);

    if (r >= 0)
        r = fsio_replace(path, data, size, 0600, true);
    return r < 0 ? sync_fail(problem, STATE_REMEDY, "Cannot write %s: %s", path, strerror(-r)) : SYNC_OK;
}

/* The file ends with a checksum. */
static bool decode_record(uint8_t *data, size_t size, struct sync_record *ret)
{
    if (size < 8)
        return false;
    struct wire sum = {.size = 8};

    sum.data = data + size - 8;
    return wire_get(&sum, 8) == hash_bytes(HASH_INIT, data, size - 8) &&
           sync_record_decode(data, size - 8, ret);
}

enum sync_result local_load_record(const char *state_dir, struct sync_record *ret, struct problem *problem)
{
    struct machine_fingerprint fingerprint = machine_read_fingerprint(MACHINE_SYS, state_dir);
    uint64_t machine =
        hash_bytes(HASH_INIT, fingerprint.bytes, fingerprint.known ? sizeof fingerprint.bytes : 0);
    const char *path = FSIO_PATH(state_dir, RECORD_FILE);
    uint8_t data[SYNC_HEAD_MAX + 9];
    size_t size = 0;
    int r = fsio_read(path, (char *)data, sizeof data, &size);

    if (r < 0 && r != -ENOENT && r != -EFBIG)
        return sync_fail(problem, STATE_REMEDY, "Cannot read %s: %s", path, strerror(-r));
    if (r < 0 || !decode_record(data, size, ret))
        *ret = (struct sync_record){.machine = ~machine};
    if (ret->machine == machine)
        return SYNC_OK;
    ret->machine = machine;
    ret->push_epoch = 0;
    if (getrandom(&ret->host, sizeof ret->host, 0) != (ssize_t)sizeof ret->host)
        return sync_fail(problem, "", "The kernel gives no random numbers");
    return SYNC_OK;
}

enum sync_result local_save_record(const char *state_dir, const struct sync_record *record,
                                   struct problem *problem)
{
    uint8_t data[SYNC_HEAD_MAX + 8];
    struct wire w = {.data = data, .size = sizeof data, .at = sync_record_encode(record, data)};

    wire_put(&w, hash_bytes(HASH_INIT, data, w.at), 8);
    return write_file(state_dir, RECORD_FILE, data, w.at, problem);
}

/*
 * Reads the seed file: an operator's request to store this host's files. Line 1 is "all EPOCH" or "new
 * EPOCH". Line 2 is a time, which gives each request its own hash. The file is emptied once the request is
 * done.
 */
enum sync_result local_load_seed(const char *state_dir, struct sync_seed *ret, struct problem *problem)
{
    const char *path = FSIO_PATH(state_dir, SEED_FILE);
    char text[SEED_SIZE] = "";
    size_t size = 0;
    int r = fsio_read(path, text, sizeof text, &size);

    *ret = (struct sync_seed){};
    if (r == -ENOENT || r == -ENOTDIR || (r == 0 && size == 0))
        return SYNC_OK;
    if (r < 0 && r != -EFBIG)
        return sync_fail(problem, STATE_REMEDY, "Cannot read %s: %s", path, strerror(-r));
    struct sync_seed seed = {
        .present = true, .replace = strncmp(text, "all ", 4) == 0, .id = hash_text(text)};

    text[strcspn(text, "\n")] = '\0';
    if (r < 0 || (!seed.replace && strncmp(text, "new ", 4) != 0) || parse_u64(text + 4, &seed.epoch) < 0)
        return sync_fail(problem,
                         advise("To store this host's files: {files seed}. Otherwise remove that file"),
                         "%s is damaged, so it is unknown whether this host is to seed the files", path);
    *ret = seed;
    return SYNC_OK;
}

/*
 * Locks the seed file, because both the command line tool and the sidecar's sync process write it. The lock
 * lasts until the caller closes *@ret_fd.
 */
static enum sync_result lock_seed(const char *state_dir, int *ret_fd, struct problem *problem)
{
    const char *directory = FSIO_PATH(state_dir, SYNC_DIRECTORY);
    int r = fsio_mkdir_p(directory, 0700);

    if (r >= 0 && (*ret_fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        r = -errno;
    for (unsigned tries = 1; r >= 0 && flock(*ret_fd, LOCK_EX | LOCK_NB) < 0; tries++) {
        r = errno == EWOULDBLOCK && tries < LOCK_TRIES ? 0 : -errno;
        poll(NULL, 0, LOCK_PAUSE_MS);
    }
    if (r == -EWOULDBLOCK)
        return sync_fail(problem, "Look for a galera-lease process that is stopped or hangs",
                         "Another process has locked %s", directory);
    return r < 0 ? sync_fail(problem, STATE_REMEDY, "Cannot write %s: %s", directory, strerror(-r)) : SYNC_OK;
}

enum sync_result local_save_seed(const char *state_dir, const struct sync_seed *seed, struct problem *problem)
{
    _cleanup_(closep) int lock_fd = -1;
    const char *text = FORMAT(SEED_SIZE, "%s %" PRIu64 "\n%" PRIx64 "\n", seed->replace ? "all" : "new",
                              seed->epoch, clocks_boot_ns());
    enum sync_result r = lock_seed(state_dir, &lock_fd, problem);

    return r == SYNC_OK ? write_file(state_dir, SEED_FILE, text, strlen(text), problem) : r;
}

enum sync_result local_drop_seed(const char *state_dir, uint64_t id, struct problem *problem)
{
    _cleanup_(closep) int lock_fd = -1;
    struct sync_seed seed = {};
    enum sync_result r = lock_seed(state_dir, &lock_fd, problem);

    if (r == SYNC_OK)
        r = local_load_seed(state_dir, &seed, problem);
    if (r != SYNC_OK || (seed.present && seed.id != id))
        return r;
    /* Empty the file with a durable write: a finished request must not come back after a power cut. */
    return write_file(state_dir, SEED_FILE, "", 0, problem);
}

bool local_notify_worker(const char *run_dir, char command)
{
    _cleanup_(closep) int fd = open(FSIO_PATH(run_dir, RUN_SYNC_FIFO), O_WRONLY | O_NONBLOCK | O_CLOEXEC);

    return fd >= 0 && write(fd, &command, 1) == 1;
}
