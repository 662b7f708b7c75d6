#include <malloc.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/web/front.h"
#include "daemon/files/sync_messages.h"
#include "daemon/web/http_protocol.h"
#include "database/link/worker.h"

int main(int argc, char *argv[])
{
    if (argc == 1 && strcmp(argv[0], HTTP_PROGRAM) == 0)
        http_main();
    if (argc == 1 && strcmp(argv[0], HTTP_RELAY_PROGRAM) == 0)
        http_relay_main();
    if (argc == 1 && strcmp(argv[0], FRONT_PROGRAM) == 0)
        front_main();
    if (argc == 1 && strcmp(argv[0], SYNC_PROGRAM) == 0)
        sync_main();
    /* This variable overrides our TLS settings: the connector would accept any database server. */
    unsetenv("MARIADB_TLS_DISABLE_PEER_VERIFICATION");
    /*
     * Turn off OpenSSL's cleanup at exit. It could race with an abandoned worker thread, which frees its own
     * OpenSSL state as it ends.
     */
    OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
    /*
     * Fix the threshold, so that large structs always come from mmap() and their unused pages cost nothing.
     * Otherwise glibc raises it, and calloc() writes zeros to all those pages.
     */
    mallopt(M_MMAP_THRESHOLD, 128 * 1024);
    int code = cli_main(argc, argv);

    if (worker_wait_abandoned(CLI_CLOSE_TIMEOUT_NS))
        return code;
    fflush(NULL);
    _exit(code);
}
