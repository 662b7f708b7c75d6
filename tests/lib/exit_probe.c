/*
 * Preloaded: reports when the sidecar's exit handlers run. They shut down libraries that remaining threads
 * may still use.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

__attribute__((destructor)) static void report_exit(void)
{
    static const char text[] = "exit handlers run\n";

    if (strcmp(program_invocation_short_name, "galera-lease") == 0 &&
        write(STDERR_FILENO, text, sizeof text - 1) < 0)
        _exit(99);
}
