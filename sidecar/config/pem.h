#pragma once
/* Certificates and keys as PEM, which is what the libraries read. They name neither file nor cause when it is
 * something else. */
#include <stdbool.h>
#include <stddef.h>

/* Does @path hold a certificate, or (@key) a private key that can be used without a pass phrase? 0, or 1 with
 * what it holds instead and how to change that. */
int pem_check(const char *path, bool key, char *ret_reason, size_t size);

/* Do they belong together? Also true when one of them cannot be read: pem_check() says so. */
bool pem_pair(const char *cert, const char *key);
