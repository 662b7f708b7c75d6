#include "optional/files/seal.h"

#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "util/cleanup.h"
#include "util/clocks.h"

/*
 * Stored data: nonce, ciphertext, tag. Changing the labels in seal_derive_key(), or the associated data in
 * begin(), makes it unreadable.
 */
#define NONCE_SIZE 12
#define TAG_SIZE   16
#define HASH_SIZE  32

static_assert(NONCE_SIZE + TAG_SIZE == SEAL_OVERHEAD, "the overhead is the nonce and the tag");

static bool keyed_hash(const void *key, size_t key_size, const void *data, size_t size, uint8_t *ret,
                       size_t ret_size)
{
    uint8_t hash[HASH_SIZE];
    bool ok = key_size <= INT_MAX &&
              HMAC(EVP_sha256(), key, (int)key_size, size > 0 ? data : "", size, hash, NULL) != NULL;

    if (ok)
        memcpy(ret, hash, ret_size);
    OPENSSL_cleanse(hash, sizeof hash);
    return ok;
}

static bool expand(const uint8_t master[HASH_SIZE], const char *label, uint8_t *ret, size_t size)
{
    return keyed_hash(master, HASH_SIZE, label, strlen(label), ret, size);
}

bool seal_derive_key(const char *secret, const char *lease, struct seal_key *ret)
{
    uint8_t master[HASH_SIZE];
    bool ok = keyed_hash(secret, strlen(secret), lease, strlen(lease), master, sizeof master) &&
              expand(master, "galera-lease sync 1 cipher", ret->cipher, sizeof ret->cipher) &&
              expand(master, "galera-lease sync 1 naming", ret->naming, sizeof ret->naming) &&
              expand(master, "galera-lease sync 1 fingerprint", ret->fingerprint, sizeof ret->fingerprint);

    OPENSSL_cleanse(master, sizeof master);
    return ok;
}

bool seal_name_chunk(const struct seal_key *key, const uint8_t *data, size_t size, struct sync_id *ret)
{
    return keyed_hash(key->naming, sizeof key->naming, data, size, ret->bytes, sizeof ret->bytes);
}

static void cipher_freep(EVP_CIPHER_CTX **cipher)
{
    EVP_CIPHER_CTX_free(*cipher);
}

/* The kind and the id are authenticated, so a row cannot be decrypted in the place of another. */
static bool begin(EVP_CIPHER_CTX *cipher, const struct seal_key *key, enum seal_kind kind,
                  const struct sync_id *id, const uint8_t *nonce, bool encrypt)
{
    uint8_t bound[1 + SYNC_ID_SIZE] = {};
    int length;

    bound[0] = (uint8_t)kind;
    if (id)
        memcpy(bound + 1, id->bytes, SYNC_ID_SIZE);
    return cipher && EVP_CipherInit_ex(cipher, EVP_aes_256_gcm(), NULL, key->cipher, nonce, encrypt) == 1 &&
           EVP_CipherUpdate(cipher, NULL, &length, bound, sizeof bound) == 1;
}

static bool transform(EVP_CIPHER_CTX *cipher, const uint8_t *from, size_t size, uint8_t *to)
{
    uint8_t rest[EVP_MAX_BLOCK_LENGTH]; /* GCM writes no final block */
    int length;

    return size <= INT_MAX && (size == 0 || EVP_CipherUpdate(cipher, to, &length, from, (int)size) == 1) &&
           EVP_CipherFinal_ex(cipher, rest, &length) == 1;
}

bool seal_close(const struct seal_key *key, enum seal_kind kind, const struct sync_id *id,
                const uint8_t *data, size_t size, uint8_t *ret)
{
    _cleanup_(cipher_freep) EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();

    if (RAND_bytes(ret, NONCE_SIZE) != 1)
        return false;
    clocks_mix_into_random(clocks_boot_ns(), ret);
    return begin(cipher, key, kind, id, ret, true) && transform(cipher, data, size, ret + NONCE_SIZE) &&
           EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, TAG_SIZE, ret + NONCE_SIZE + size) == 1;
}

bool seal_open(const struct seal_key *key, enum seal_kind kind, const struct sync_id *id,
               const uint8_t *sealed, size_t size, uint8_t *ret)
{
    _cleanup_(cipher_freep) EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    uint8_t tag[TAG_SIZE];

    if (size < SEAL_OVERHEAD)
        return false;
    memcpy(tag, sealed + size - TAG_SIZE, TAG_SIZE);
    if (begin(cipher, key, kind, id, sealed, false) &&
        EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_SET_TAG, TAG_SIZE, tag) == 1 &&
        transform(cipher, sealed + NONCE_SIZE, size - SEAL_OVERHEAD, ret))
        return true;
    if (size > SEAL_OVERHEAD)
        OPENSSL_cleanse(ret, size - SEAL_OVERHEAD);
    return false;
}
