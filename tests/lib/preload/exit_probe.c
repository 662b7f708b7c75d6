/*
 * Preloaded: reports when the program's exit handlers run, and whether they have shut down OpenSSL. Remaining
 * threads may still use a library.
 */
#include <errno.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>

[[gnu::destructor]] static void report_exit(void)
{
    if (strcmp(program_invocation_short_name, "galera-lease") == 0)
        fprintf(stderr, "exit handlers run, and OpenSSL %s\n",
                OPENSSL_init_crypto(OPENSSL_INIT_ADD_ALL_DIGESTS, NULL) ? "works" : "is shut down");
}
