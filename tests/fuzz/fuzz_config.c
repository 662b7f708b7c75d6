/* Fuzzes the configuration reader. Any input must give a valid configuration or error messages. */
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "config/config.h"
#include "fuzz.h"

static int fake_verify_hook(const char *path, char *ret_reason, unsigned size)
{
    snprintf(ret_reason, size, "not today");
    return path[0] == '\0' || path[1] == 'x';
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct config config;
    static struct config_errors errors;
    char path[64];
    int fd = memfd_create("fuzz", MFD_CLOEXEC);

    if (fd < 0 || write(fd, data, size) != (ssize_t)size)
        abort();
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int r = config_load(path, fake_verify_hook, &config, &errors);

    close(fd);
    FUZZ_ASSERT((r == 0) == (errors.count == 0));
    if (r != 0)
        return 0;
    FUZZ_ASSERT(lease_timing_check(&config.timing) == LEASE_TIMING_OK);
    FUZZ_ASSERT(config.endpoint_count >= 1 && config.endpoint_count <= CONFIG_ENDPOINTS_MAX);
    FUZZ_ASSERT(config.name[0] != '\0' && strlen(config.name) <= LEASE_NAME_MAX);
    FUZZ_ASSERT(config.member[0] != '\0' && strlen(config.member) <= LEASE_NAME_MAX);
    return 0;
}
