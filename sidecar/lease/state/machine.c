#include "lease/state/machine.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "util/cleanup.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"

#define TEXT_MAX       4200  /* a file of sysfs is never longer than a page */
#define TYPE_PERMANENT "0\n" /* addr_assign_type: the card's own address */
#define NO_ADDRESS     "00:00:00:00:00:00\n"

static bool read_sys(const char *sys, const char *name, const char *file, char ret[TEXT_MAX],
                     size_t *ret_length)
{
    char path[PATH_MAX];

    return snprintf(path, sizeof path, "%s/class/%s/%s", sys, name, file) < (int)sizeof path &&
           fsio_read(path, ret, TEXT_MAX, ret_length) == 0 && *ret_length > 0;
}

/*
 * Adds the firmware's ids, which only root can read. Some vendors reuse one UUID, so the serial numbers are
 * added too.
 */
static bool hash_firmware_ids(const char *sys, uint64_t *h)
{
    static const char *const files[] = {"product_uuid", "product_serial", "board_serial"};
    char text[TEXT_MAX];
    size_t length;

    if (!read_sys(sys, "dmi/id", files[0], text, &length))
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(files); i++)
        if (read_sys(sys, "dmi/id", files[i], text, &length))
            *h = hash_bytes(*h, text, length);
    return true;
}

/*
 * Adds the addresses of the network cards, in any order. Addresses that the kernel generated change with each
 * boot, so they count only if no card has a permanent address.
 */
static bool hash_network_cards(const char *sys, uint64_t *h)
{
    char path[PATH_MAX], address[TEXT_MAX], type[TEXT_MAX];
    uint64_t permanent = 0, generated = 0;
    size_t length, type_length;

    if (snprintf(path, sizeof path, "%s/class/net", sys) >= (int)sizeof path)
        return false;
    _cleanup_(closedirp) DIR *dir = opendir(path);

    for (struct dirent *e; dir && (e = readdir(dir));) {
        char name[sizeof e->d_name + 4];

        snprintf(name, sizeof name, "net/%s", e->d_name);
        if (e->d_name[0] == '.' || !read_sys(sys, name, "address", address, &length) ||
            strcmp(address, NO_ADDRESS) == 0 || !read_sys(sys, name, "addr_assign_type", type, &type_length))
            continue;
        *(strcmp(type, TYPE_PERMANENT) == 0 ? &permanent : &generated) +=
            hash_bytes(HASH_INIT, address, length);
    }

    uint64_t cards = permanent != 0 ? permanent : generated;

    *h = hash_bytes(*h, &cards, sizeof cards);
    return cards != 0;
}

struct machine_fingerprint machine_read_fingerprint(const char *sys, const char *dir)
{
    struct machine_fingerprint fingerprint = {};
    uint64_t h = HASH_INIT;
    struct stat st;

    if (stat(dir, &st) < 0 || (!hash_firmware_ids(sys, &h) && !hash_network_cards(sys, &h)))
        return fingerprint;
    h = hash_bytes(h, &st.st_ino, sizeof st.st_ino);
    fingerprint.known = true;
    memcpy(fingerprint.bytes, &h, sizeof fingerprint.bytes);
    return fingerprint;
}

void machine_sign_nonce(const struct machine_fingerprint *fingerprint, uint8_t bytes[LEASE_NONCE_SIZE])
{
    if (fingerprint->known)
        memcpy(bytes + LEASE_NONCE_SIZE - MACHINE_FINGERPRINT_SIZE, fingerprint->bytes,
               MACHINE_FINGERPRINT_SIZE);
}

bool machine_nonce_is_signed(const struct machine_fingerprint *fingerprint, const struct lease_nonce *nonce)
{
    return fingerprint->known && memcmp(nonce->bytes + LEASE_NONCE_SIZE - MACHINE_FINGERPRINT_SIZE,
                                        fingerprint->bytes, MACHINE_FINGERPRINT_SIZE) == 0;
}
