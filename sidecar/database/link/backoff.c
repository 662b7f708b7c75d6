#include "database/link/backoff.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "database/link/link.h"
#include "util/cleanup.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/run_dir.h"

/* The first pause is shorter than a server's restart, because a crash can also break a handshake. */
#define FIRST_PAUSE_NS (250 * LEASE_NS_PER_MS)
/*
 * A running try blocks other tries at most this long, because its process may die before it records a result.
 */
#define TRY_MAX_NS    (30 * LEASE_NS_PER_S)
#define FAILURES_MAX  20
#define REPEATED_TEXT " (from the last try)"

static const uint64_t pause_max_ns[BACKOFF_KINDS] = {
    [BACKOFF_HANDSHAKE] = 3600 * LEASE_NS_PER_S,
    [BACKOFF_LOGIN] = 8 * LEASE_NS_PER_S,
};

#define REHEARSAL_HANDSHAKE_MAX_NS (86400 * LEASE_NS_PER_S)
#define REHEARSAL_PASSWORD_NS      (3600 * LEASE_NS_PER_S)
#define REHEARSAL_PASSWORD_MIN_NS  (30 * LEASE_NS_PER_S)

struct pause {
    uint64_t since_ns; /* CLOCK_BOOTTIME; 0: the next try may begin */
    uint64_t files_hash;
    uint32_t failures;
    uint32_t error;
    uint32_t try_running; /* not 0: since_ns is the start of a try */
    char text[WORKER_TEXT_MAX + 1];
};

struct record {
    struct pause pauses[BACKOFF_KINDS];
};

static pthread_mutex_t records_lock = PTHREAD_MUTEX_INITIALIZER;

/* ------------------------------------------------------------------ the record */

/*
 * Only the owner of run_dir creates a record, because the sidecar must be able to write it. Symbolic and hard
 * links are refused: with one, that owner could make root overwrite another file.
 */
static int open_record(int dir_fd, const char *name)
{
    int flags = O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;
    struct stat st;

    if (dir_fd < 0 || fstat(dir_fd, &st) < 0)
        return -1;
    int fd = openat(dir_fd, name, flags | O_RDWR | (st.st_uid == geteuid() ? O_CREAT : 0), 0644);

    if (fd < 0)
        fd = openat(dir_fd, name, flags | O_RDONLY);
    if (fd < 0 || (fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_nlink == 1))
        return fd;
    close(fd);
    return -1;
}

/*
 * Opens the file with this endpoint's pauses. Its name is a hash of the endpoint and its settings, so a
 * command with other certificates has its own file.
 */
static int open_endpoint_record(const struct worker_config *c, bool of_rehearsals)
{
    _cleanup_(closep) int dir_fd = open(c->backoff_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    char key[sizeof c->endpoint.text + sizeof c->tls + sizeof c->user + 8],
        name[sizeof RUN_BACKOFF_PREFIX + 16];

    snprintf(key, sizeof key, "%s\n%s\n%s\n%s%s%s%s", c->endpoint.text, c->tls.ca, c->tls.cert, c->tls.key,
             c->tls.fingerprint, c->experimental_pxc ? "\np" : "", c->standalone ? "\ns" : "");
    if (c->tls.by_password)
        strbuf_append_or_cut(key, sizeof key, "\nb");
    if (of_rehearsals)
        strbuf_append_or_cut(key, sizeof key, "\n%s", c->user);
    snprintf(name, sizeof name, RUN_BACKOFF_PREFIX "%016" PRIx64, hash_text(key));
    return open_record(dir_fd, name);
}

/* A damaged record counts as empty. */
static void lock_and_load(int fd, struct record *ret)
{
    pthread_mutex_lock(&records_lock);
    bool valid = pread(fd, ret, sizeof *ret, 0) == (ssize_t)sizeof *ret;

    for (size_t kind = 0; kind < BACKOFF_KINDS; kind++) {
        struct pause *p = &ret->pauses[kind];

        if (!valid || p->failures > FAILURES_MAX || p->error == 0 || p->text[WORKER_TEXT_MAX] != '\0')
            *p = (struct pause){};
    }
}

/*
 * Writes @record to the file, unless it is NULL. Even an empty record is written, to reserve its space in
 * case run_dir fills up later.
 */
static void store_and_unlock(int fd, const struct record *record)
{
    ssize_t written = record ? pwrite(fd, record, sizeof *record, 0) : 0;

    (void)written; /* a failed write must not prevent connecting */
    pthread_mutex_unlock(&records_lock);
}

/* ------------------------------------------------------------------ the rules */

static uint64_t hash_stat(uint64_t hash, const char *path)
{
    struct stat st;
    char text[128];

    if (stat(path, &st) < 0)
        return hash;
    snprintf(text, sizeof text, "%" PRIx64 " %ju %jd %jd.%ld", hash, (uintmax_t)st.st_ino,
             (intmax_t)st.st_size, (intmax_t)st.st_ctim.tv_sec, st.st_ctim.tv_nsec);
    return hash_text(text);
}

static size_t applicable_kind_count(const struct worker_config *config)
{
    return config->for_command ? BACKOFF_LOGIN : BACKOFF_KINDS;
}

/*
 * A new password reaches the files before the database, so an early try often works. Under a limit it could
 * block the account: the other leases use that, too, and we do not know how many there are.
 */
static uint64_t rehearsal_password_pause_ns(uint32_t tries, uint32_t failures)
{
    if (tries == WORKER_NO_PASSWORD_LIMIT)
        return min_u64(REHEARSAL_PASSWORD_MIN_NS << (failures - 1), REHEARSAL_PASSWORD_NS);
    return failures < min_u64(tries, FAILURES_MAX) ? REHEARSAL_PASSWORD_NS : UINT64_MAX / 2;
}

static uint64_t pause_length_ns(const struct worker_config *config, const struct pause *p, size_t kind)
{
    uint64_t doubled_ns = FIRST_PAUSE_NS << (p->failures - 1);

    if (config->for_rehearsal && answer_password_refused(p->error))
        return rehearsal_password_pause_ns(config->password_tries, p->failures);
    if (config->for_rehearsal && kind == BACKOFF_HANDSHAKE)
        return min_u64(doubled_ns, REHEARSAL_HANDSHAKE_MAX_NS);
    return min_u64(doubled_ns, pause_max_ns[kind]);
}

/*
 * Does the pause @p still last? If since_ns is in the future, it is from an earlier boot. The subtraction
 * then wraps, which ends the pause.
 */
static bool is_paused(const struct worker_config *config, const struct pause *p, size_t kind, uint64_t files,
                      uint64_t now_ns)
{
    if (p->failures == 0 || p->since_ns == 0 || p->files_hash != files)
        return false;
    uint64_t length_ns = pause_length_ns(config, p, kind);
    uint64_t slack_ns = LEASE_NS_PER_S; /* another thread may have read the clock after us */

    if (p->try_running && length_ns > TRY_MAX_NS)
        length_ns = TRY_MAX_NS;
    return now_ns + slack_ns - p->since_ns < length_ns + slack_ns;
}

bool backoff_try_begin(const struct worker_config *config, uint64_t now_ns,
                       struct backoff_attempt *ret_attempt, struct worker_result *result)
{
    _cleanup_(closep) int fd = open_endpoint_record(config, config->for_rehearsal);
    uint64_t tls = hash_stat(hash_stat(hash_stat(0, config->tls.ca), config->tls.cert), config->tls.key);
    struct record record;

    *ret_attempt = (struct backoff_attempt){
        .files_hash = {[BACKOFF_HANDSHAKE] = tls, [BACKOFF_LOGIN] = hash_stat(tls, config->password_file)}};
    if (fd < 0)
        return true;
    lock_and_load(fd, &record);
    for (size_t kind = 0; kind < applicable_kind_count(config); kind++) {
        struct pause *p = &record.pauses[kind];

        if (is_paused(config, p, kind, ret_attempt->files_hash[kind], now_ns)) {
            store_and_unlock(fd, NULL);
            return link_set_refused(result, p->error, "%s%s", p->text,
                                    config->for_command ? REPEATED_TEXT : "");
        }
        p->since_ns = now_ns; /* after a failure, only one connection tries at a time */
        p->try_running = true;
        p->files_hash = ret_attempt->files_hash[kind];
        ret_attempt->failures[kind] = p->failures;
    }
    store_and_unlock(fd, &record);
    return true;
}

/* Closes @record_fd. */
static void end_pauses(int record_fd)
{
    _cleanup_(closep) int fd = record_fd;
    struct record record;

    if (fd < 0)
        return;
    lock_and_load(fd, &record);
    for (size_t kind = 0; kind < BACKOFF_KINDS; kind++)
        record.pauses[kind].since_ns = 0;
    store_and_unlock(fd, &record);
}

void backoff_record_result(const struct worker_config *config, uint64_t now_ns,
                           const struct backoff_attempt *attempt, enum backoff_kind failed,
                           const struct worker_result *result)
{
    _cleanup_(closep) int fd = open_endpoint_record(config, config->for_rehearsal);
    struct record record;

    if (fd < 0)
        return;
    lock_and_load(fd, &record);
    for (size_t kind = 0; kind < applicable_kind_count(config); kind++) {
        struct pause *p = &record.pauses[kind];

        if (p->failures != attempt->failures[kind])
            continue; /* connections that fail together count once */
        p->since_ns = kind == failed ? now_ns : 0;
        p->try_running = false;
        if (kind == failed) {
            p->failures += p->failures < FAILURES_MAX;
            p->files_hash = attempt->files_hash[kind];
            p->error = result->error;
            snprintf(p->text, sizeof p->text, "%s", result->text);
        }
    }
    if (!result->error)
        record = (struct record){};
    store_and_unlock(fd, &record);
    if (!result->error && !config->for_rehearsal)
        end_pauses(open_endpoint_record(config, true));
}

void backoff_allow_one_try(const struct worker_config *config)
{
    end_pauses(open_endpoint_record(config, config->for_rehearsal));
}

void backoff_end_all_pauses(const char *run_dir)
{
    DIR *dir = opendir(run_dir);

    if (!dir)
        return;
    for (const struct dirent *entry = readdir(dir); entry; entry = readdir(dir))
        if (starts_with(entry->d_name, RUN_BACKOFF_PREFIX))
            end_pauses(open_record(dirfd(dir), entry->d_name));
    closedir(dir);
}
