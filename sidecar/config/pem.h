#pragma once
/*
 * Checks that certificates and keys are PEM. The libraries read only PEM, and their errors name neither the
 * file nor the cause.
 */
#include <stdbool.h>
#include <stddef.h>

/*
 * Does @path contain a certificate or, with @key, a private key without a pass phrase? Returns 0, or 1 with a
 * reason that says what the file contains and how to fix it.
 */
int pem_check(const char *path, bool key, char *ret_reason, size_t size);

/* Does @key belong to @cert? Also true if a file cannot be read: pem_check() reports that. */
bool pem_key_matches(const char *cert, const char *key);
