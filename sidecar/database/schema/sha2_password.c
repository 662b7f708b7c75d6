#include "database/schema/sha2_password.h"

#include <openssl/evp.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "util/format.h"
#include "util/macro.h"

#define PREFIX      "$A$005$" /* the thousands of rounds, in hexadecimal */
#define SALT_AT     (sizeof PREFIX - 1)
#define SALT_SIZE   20
#define DIGEST_SIZE 32

struct hasher {
    EVP_MD_CTX *context;
    bool ok;
};

static void add(struct hasher *h, const void *bytes, size_t size)
{
    h->ok = h->ok && EVP_DigestUpdate(h->context, bytes, size) == 1;
}

/* Adds @size bytes, and repeats @digest as often as that takes. */
static void add_repeated(struct hasher *h, const uint8_t digest[DIGEST_SIZE], size_t size)
{
    for (size_t done = 0; done < size; done += DIGEST_SIZE)
        add(h, digest, min_u64(size - done, DIGEST_SIZE));
}

/* Ends the current digest, and begins the next one. */
static void finish(struct hasher *h, uint8_t ret[DIGEST_SIZE])
{
    h->ok = h->ok && EVP_DigestFinal_ex(h->context, ret, NULL) == 1 &&
            EVP_DigestInit_ex(h->context, NULL, NULL) == 1;
}

static void first_digest(struct hasher *h, const char *password, const char *salt, uint8_t ret[DIGEST_SIZE])
{
    size_t length = strlen(password);

    add(h, password, length);
    add(h, salt, SALT_SIZE);
    add(h, password, length);
    finish(h, ret);
    add(h, password, length);
    add(h, salt, SALT_SIZE);
    add_repeated(h, ret, length);
    for (size_t bits = length; bits > 0; bits >>= 1)
        if (bits & 1)
            add(h, ret, DIGEST_SIZE);
        else
            add(h, password, length);
    finish(h, ret);
}

static void stretch(struct hasher *h, const char *password, const char *salt, unsigned long rounds,
                    uint8_t digest[DIGEST_SIZE])
{
    uint8_t of_password[DIGEST_SIZE] = {}, of_salt[DIGEST_SIZE] = {};
    size_t length = strlen(password);

    for (size_t i = 0; i < length; i++)
        add(h, password, length);
    finish(h, of_password);
    for (unsigned i = 0; i < 16U + digest[0]; i++)
        add(h, salt, SALT_SIZE);
    finish(h, of_salt);
    for (unsigned long i = 0; i < rounds; i++) {
        bool odd = i % 2;

        add_repeated(h, odd ? of_password : digest, odd ? length : DIGEST_SIZE);
        add_repeated(h, of_salt, i % 3 ? SALT_SIZE : 0);
        add_repeated(h, of_password, i % 7 ? length : 0);
        add_repeated(h, odd ? digest : of_password, odd ? DIGEST_SIZE : length);
        finish(h, digest);
    }
    explicit_bzero(of_password, sizeof of_password);
}

/*
 * The base 64 of SHA-256 crypt. It encodes ten groups of three bytes, whose indexes are ten apart, and then
 * the last two bytes. In each group the lowest six bits come first.
 */
static void encode(const uint8_t d[DIGEST_SIZE], char *ret)
{
    static const char digits[] = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

    for (unsigned group = 0; group <= 10; group++) {
        unsigned at = group * 21;
        uint32_t bits =
            group < 10 ? d[at % 30] << 16 | d[(at + 10) % 30] << 8 | d[(at + 20) % 30] : d[31] << 8 | d[30];

        for (unsigned i = 0; i < (group < 10 ? 4U : 3U); i++)
            *ret++ = digits[bits >> 6 * i & 63];
    }
    *ret = '\0';
}

/* Completes @hash, which has its prefix and its salt. */
static bool complete(const char *password, char hash[static SHA2_PASSWORD_SIZE])
{
    struct hasher h = {EVP_MD_CTX_new()};
    uint8_t digest[DIGEST_SIZE] = {};

    h.ok = h.context && EVP_DigestInit_ex(h.context, EVP_sha256(), NULL) == 1;
    first_digest(&h, password, hash + SALT_AT, digest);
    stretch(&h, password, hash + SALT_AT, (strtoul(hash + strlen("$A$"), NULL, 16) & 0xfff) * 1000, digest);
    EVP_MD_CTX_free(h.context);
    encode(digest, hash + SALT_AT + SALT_SIZE);
    return h.ok;
}

bool sha2_password_hash(const char *password, char ret[static SHA2_PASSWORD_SIZE])
{
    uint8_t random[SALT_SIZE / 2];

    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random)
        return false;
    strcpy(ret, PREFIX);
    format_hex(random, sizeof random, ret + SALT_AT);
    return complete(password, ret);
}

bool sha2_password_matches(const char *password, const char stored[static SHA2_PASSWORD_SIZE])
{
    char hash[SHA2_PASSWORD_SIZE] = "";

    memcpy(hash, stored, SALT_AT + SALT_SIZE);
    return complete(password, hash) && memcmp(hash, stored, sizeof hash) == 0;
}
