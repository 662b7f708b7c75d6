#pragma once
/*
 * The hash that MySQL's caching_sha2_password stores: SHA-256 crypt with a salt of 20 bytes. crypt(3) cannot
 * make it, because it cuts a salt to 16 bytes. Thread: any.
 */
#include <stddef.h>

#define SHA2_PASSWORD_SIZE 71 /* "$A$005$", the salt, 43 characters and a NUL */

/* Hashes @password with a new salt. The result needs no escaping in SQL. */
bool sha2_password_hash(const char *password, char ret[static SHA2_PASSWORD_SIZE]);

bool sha2_password_matches(const char *password, const char stored[static SHA2_PASSWORD_SIZE]);
