#include "lease/state/adoption.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "util/clocks.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/parse.h"
#include "util/run_dir.h"

/* How long a request is valid. The sidecar's unit may wait two minutes for the network before it starts. */
#define VALID_NS (180 * NS_PER_S)

int adoption_write_request(const char *run_dir, unsigned flags)
{
    char boot[CLOCKS_BOOT_ID_SIZE];
    int r = clocks_boot_id(boot);

    if (r == 0)
        r = fsio_mkdir_public(run_dir);
    if (r < 0)
        return r;
    return fsio_replace_printf(FSIO_PATH(run_dir, RUN_ADOPT), 0600, "%s %" PRIu64 "%s", boot,
                               clocks_boot_ns(), flags != 0 ? FORMAT(16, " %u", flags) : "");
}

bool adoption_take_request(const char *run_dir, unsigned *ret_flags)
{
    const char *path = FSIO_PATH(run_dir, RUN_ADOPT);
    char text[80] = "";
    uint64_t written_ns, flags = 0;
    int r = fsio_read(path, text, sizeof text, NULL);

    *ret_flags = 0;
    /* Ignore a request that we cannot remove, because the next sidecar would obey it again. */
    if (unlink(path) < 0 || r < 0)
        return false;
    const char *rest = clocks_skip_boot_id(text);
    uint64_t now = clocks_boot_ns();
    char *space = rest ? strchr(rest + 1, ' ') : NULL;

    if (space)
        *space = '\0';
    if (!rest || parse_u64(rest + 1, &written_ns) < 0 || (space && parse_u64(space + 1, &flags) < 0))
        return false;
    *ret_flags = (unsigned)flags;
    return written_ns <= now && now - written_ns < VALID_NS;
}
