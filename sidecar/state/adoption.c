#include "state/adoption.h"

#include <inttypes.h>
#include <unistd.h>

#include "util/clocks.h"
#include "util/fsio.h"
#include "util/parse.h"

#define REQUEST_FILE "adopt"
#define VALID_NS     (180 * NS_PER_S) /* the sidecar's unit may wait two minutes for the network */

int adoption_write_request(const char *run_dir)
{
    char boot[CLOCKS_BOOT_ID_SIZE];
    int r = clocks_boot_id(boot);

    if (r == 0)
        r = fsio_mkdir_p(run_dir, 0755);
    if (r < 0)
        return r;
    return fsio_replace_printf(FSIO_PATH(run_dir, REQUEST_FILE), 0600, "%s %" PRIu64, boot, clocks_boot_ns());
}

bool adoption_take_request(const char *run_dir)
{
    const char *path = FSIO_PATH(run_dir, REQUEST_FILE);
    char text[64] = "";
    uint64_t written_ns;
    int r = fsio_read(path, text, sizeof text, NULL);

    if (unlink(path) < 0 || r < 0) /* a request that stays would count again */
        return false;
    const char *rest = clocks_skip_boot_id(text);
    uint64_t now = clocks_boot_ns();

    return rest && parse_u64(rest + 1, &written_ns) >= 0 && written_ns <= now && now - written_ns < VALID_NS;
}
