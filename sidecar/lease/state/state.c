#include "lease/state/state.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "lease/state/machine.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/parse.h"
#include "util/strbuf.h"

/* Version 2 adds the line "next" at the end. Without a next nonce, we write version 1. */
#define TITLE       "galera-lease state "
#define VERSION_LEN 2 /* with its newline */
#define STATE_FORMAT                                                                                         \
    TITLE "%c\nboot %s\nepoch_seen %" PRIu64 "\nnonce %s\nepoch %" PRIu64 "\nremaining_ns %" PRIu64          \
          "\nat %" PRIu64 " %" PRIu64 " %" PRIu64 "\n"
#define STATE_SCAN                                                                                           \
    TITLE "%*c\nboot %36[0-9a-f-]\nepoch_seen %" SCNu64 "\nnonce %32[0-9a-f]\nepoch %" SCNu64                \
          "\nremaining_ns %" SCNu64 "\nat %" SCNu64 " %" SCNu64 " %" SCNu64

static int path_in(const char *dir, const char *name, char ret_path[PATH_MAX])
{
    return snprintf(ret_path, PATH_MAX, "%s/%s", dir, name) < PATH_MAX ? 0 : -ENAMETOOLONG;
}

/* What each access to the state file needs. */
static int get_path_and_boot(const char *dir, char ret_path[PATH_MAX], char ret_boot[CLOCKS_BOOT_ID_SIZE])
{
    int r = path_in(dir, "state", ret_path);

    return r < 0 ? r : clocks_boot_id(ret_boot);
}

int state_lock(const char *dir, int *ret_fd)
{
    char path[PATH_MAX];
    int r = path_in(dir, "lock", path);

    if (r == 0)
        r = fsio_mkdir_p(dir, 0700);
    if (r < 0)
        return r;
    _cleanup_(closep) int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd < 0)
        return -errno;
    if (flock(fd, LOCK_EX | LOCK_NB) < 0)
        return errno == EWOULDBLOCK ? STATE_LOCKED : -errno;
    *ret_fd = steal_fd(&fd);
    return STATE_OK;
}

size_t state_encode(const struct state_record *r, const char boot[CLOCKS_BOOT_ID_SIZE],
                    char ret_text[STATE_TEXT_MAX])
{
    static const struct lease_nonce zero_nonce;
    char nonce[2 * LEASE_NONCE_SIZE + 1], next[2 * LEASE_NONCE_SIZE + 1];
    struct strbuf text;
    bool has_next = memcmp(&r->next, &zero_nonce, sizeof zero_nonce) != 0;

    format_hex(r->nonce.bytes, sizeof r->nonce.bytes, nonce);
    format_hex(r->next.bytes, sizeof r->next.bytes, next);
    strbuf_init(&text, ret_text, STATE_TEXT_MAX);
    strbuf_add(&text, STATE_FORMAT, has_next ? '2' : '1', boot, r->epoch_seen, nonce, r->epoch,
               r->remaining_ns, r->at.boot_ns, r->at.raw_ns, r->at.mono_ns);
    if (has_next)
        strbuf_add(&text, "next %s\n", next);
    strbuf_add(&text, "sum %016" PRIx64 "\n", hash_bytes(HASH_INIT, ret_text, text.length));
    return text.length;
}

static int classify_undecodable(const char *text, size_t length)
{
    const size_t title_length = strlen(TITLE);

    if (length < title_length + VERSION_LEN || memcmp(text, TITLE, title_length) != 0)
        return STATE_DAMAGED;
    bool known = (text[title_length] == '1' || text[title_length] == '2') && text[title_length + 1] == '\n';

    return known ? STATE_DAMAGED : STATE_OTHER_VERSION;
}

/* False: the "next" line exists, but is malformed. */
static bool decode_next(const char *text, struct lease_nonce *ret)
{
    char next[2 * LEASE_NONCE_SIZE + 1];
    const char *line = strstr(text, "\nnext ");

    return !line || (sscanf(line, "\nnext %32[0-9a-f]", next) == 1 &&
                     parse_hex(next, ret->bytes, sizeof ret->bytes) == 0);
}

/* Parsing is lenient. We then encode the record again and compare every byte, including the checksum. */
int state_decode(const char *text, size_t length, struct state_record *ret_record,
                 char ret_boot[CLOCKS_BOOT_ID_SIZE])
{
    char copy[STATE_TEXT_MAX], encoded[STATE_TEXT_MAX], nonce[2 * LEASE_NONCE_SIZE + 1];
    struct state_record r = {};

    if (length >= sizeof copy)
        return classify_undecodable(text, length);
    memcpy(copy, text, length);
    copy[length] = '\0';
    if (sscanf(copy, STATE_SCAN, ret_boot, &r.epoch_seen, nonce, &r.epoch, &r.remaining_ns, &r.at.boot_ns,
               &r.at.raw_ns, &r.at.mono_ns) != 8 ||
        parse_hex(nonce, r.nonce.bytes, sizeof r.nonce.bytes) < 0 || !decode_next(copy, &r.next) ||
        state_encode(&r, ret_boot, encoded) != length || memcmp(encoded, text, length) != 0)
        return classify_undecodable(text, length);
    *ret_record = r;
    return STATE_OK;
}

int state_load(const char *dir, struct lease_saved_state *ret)
{
    char path[PATH_MAX], text[2 * STATE_TEXT_MAX], boot[CLOCKS_BOOT_ID_SIZE],
        current_boot[CLOCKS_BOOT_ID_SIZE];
    struct state_record record;
    struct clocks_instant now;
    size_t length = 0;

    memset(ret, 0, sizeof *ret);
    int r = get_path_and_boot(dir, path, current_boot);

    if (r == 0)
        r = fsio_read(path, text, sizeof text, &length);
    if (r == -ENOENT)
        return STATE_ABSENT;
    if (r == -EFBIG)
        return STATE_DAMAGED;
    if (r < 0)
        return r;
    r = state_decode(text, length, &record, boot);
    if (r != STATE_OK)
        return r;
    ret->epoch_seen = record.epoch_seen;
    if (strcmp(boot, current_boot) != 0) {
        struct machine_fingerprint fingerprint = machine_read_fingerprint(MACHINE_SYS, dir);

        ret->rebooted = machine_nonce_is_signed(&fingerprint, &record.nonce);
        if (ret->rebooted)
            ret->nonce = record.nonce;
        return STATE_OTHER_BOOT;
    }
    clocks_instant_now(&now);
    ret->nonce = record.nonce;
    ret->next = record.next;
    ret->epoch = record.epoch;
    ret->remaining_ns = clocks_left_ns(record.remaining_ns, &record.at, &now);
    return STATE_OK;
}

const char *state_result_text(int result)
{
    if (result < 0)
        return strerror(-result);
    switch ((enum state_result)result) {
    case STATE_OK: return "found";
    case STATE_ABSENT: return "there is none";
    case STATE_DAMAGED: return "damaged: cut short or changed";
    case STATE_OTHER_VERSION: return "written by another version of this program";
    case STATE_OTHER_BOOT: return "of another boot: nothing to resume";
    case STATE_LOCKED: return "locked";
    }
    return "?";
}

int state_save(const char *dir, const struct state_record *record)
{
    char path[PATH_MAX], text[STATE_TEXT_MAX] = "", boot[CLOCKS_BOOT_ID_SIZE];
    int r = get_path_and_boot(dir, path, boot);

    if (r < 0)
        return r;
    return fsio_replace(path, text, state_encode(record, boot, text), 0600, true);
}

int state_save_deadline(const char *dir, const struct state_record *saved, const struct state_record *r)
{
    char path[PATH_MAX], text[STATE_TEXT_MAX] = "", boot[CLOCKS_BOOT_ID_SIZE];
    bool changed = r->epoch_seen != saved->epoch_seen || r->epoch != saved->epoch ||
                   memcmp(&r->nonce, &saved->nonce, sizeof r->nonce) != 0 ||
                   memcmp(&r->next, &saved->next, sizeof r->next) != 0;
    int error = changed ? -EINVAL : get_path_and_boot(dir, path, boot);

    return error < 0 ? error : fsio_overwrite_in_place(path, text, state_encode(r, boot, text));
}

int state_save_started(const char *dir, const char *member, uint64_t epoch)
{
    char path[PATH_MAX], text[STATE_TEXT_MAX];
    int length = snprintf(text, sizeof text, "%" PRIu64 " %s\n", epoch, member);
    int r = path_in(dir, "started", path);

    return r < 0 ? r : fsio_replace(path, text, (size_t)length, 0600, true);
}

uint64_t state_load_started(const char *dir, const char *member)
{
    char path[PATH_MAX], text[STATE_TEXT_MAX], expected[STATE_TEXT_MAX];
    size_t length = 0;

    if (path_in(dir, "started", path) < 0 || fsio_read(path, text, sizeof text, &length) < 0)
        return 0;
    uint64_t epoch = strtoull(text, NULL, 10);

    snprintf(expected, sizeof expected, "%" PRIu64 " %s\n", epoch, member);
    return strcmp(text, expected) == 0 ? epoch : 0;
}
