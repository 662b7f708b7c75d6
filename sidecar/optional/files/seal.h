#pragma once
/*
 * Encrypts and authenticates what file sync stores, with AES-256-GCM and a random nonce. A chunk is named by
 * its HMAC-SHA256. The keys for both derive from the key file and the name of the lease. So the database
 * learns no name and no content, and a row of another lease or kind fails to decrypt.
 */

#include "optional/files/types.h"

#define SEAL_OVERHEAD         28 /* nonce and tag */
#define SEAL_FINGERPRINT_SIZE 8
#define SEAL_SECRET_MIN       32 /* characters of the key file's line */

struct seal_key {
    uint8_t cipher[32], naming[32];
    uint8_t fingerprint[SEAL_FINGERPRINT_SIZE]; /* stored in clear: tells a wrong key from damage */
};

enum seal_kind { SEAL_CHUNK, SEAL_HEAD, SEAL_RESTORE, SEAL_BUSIEST };

/* The functions return false if libcrypto fails. */
bool seal_derive_key(const char *secret, const char *lease, struct seal_key *ret);
bool seal_name_chunk(const struct seal_key *key, const uint8_t *data, size_t size, struct sync_id *ret);

/* Encrypts @data into @size + SEAL_OVERHEAD bytes. @id: the chunk's id; NULL for other kinds. */
bool seal_close(const struct seal_key *key, enum seal_kind kind, const struct sync_id *id,
                const uint8_t *data, size_t size, uint8_t *ret);

/* Decrypts into @size - SEAL_OVERHEAD bytes. Also returns false if @sealed is too short or not authentic. */
bool seal_open(const struct seal_key *key, enum seal_kind kind, const struct sync_id *id,
               const uint8_t *sealed, size_t size, uint8_t *ret);
