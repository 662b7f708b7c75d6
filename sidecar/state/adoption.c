#include "state/adoption.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "core/timing.h"
#include "util/clocks.h"
#include "util/fsio.h"
#include "util/macro.h"
#include "util/parse.h"

#define REQUEST_FILE "adopt"
#define TEXT_SIZE    64
#define VALID_NS     (180 * LEASE_NS_PER_S) /* the sidecar's unit may wait two minutes for the network */

int adoption_request(const char *run_dir)
{
    char path[PATH_MAX], boot[CLOCKS_BOOT_ID_SIZE], text[TEXT_SIZE];
    int r = clocks_boot_id(boot);

    if (r == 0)
        r = fsio_mkdir_p(run_dir, 0755);
    if (r < 0)
        return r;
    snprintf(path, sizeof path, "%s/" REQUEST_FILE, run_dir);
    snprintf(text, sizeof text, "%s %" PRIu64, boot, clocks_boot_ns());
    return fsio_replace(path, text, strlen(text), 0600, false);
}

bool adoption_take(const char *run_dir)
{
    char path[PATH_MAX], boot[CLOCKS_BOOT_ID_SIZE], text[TEXT_SIZE] = "";
    uint64_t written_ns;

    snprintf(path, sizeof path, "%s/" REQUEST_FILE, run_dir);
    int r = fsio_read(path, text, sizeof text, NULL);

    if (unlink(path) < 0 || r < 0) /* a request that stays would count again */
        return false;
    if (clocks_boot_id(boot) < 0 || !starts_with(text, boot))
        return false;
    uint64_t now = clocks_boot_ns();

    return parse_u64(text + sizeof boot, &written_ns) >= 0 && written_ns <= now &&
           now - written_ns < VALID_NS;
}
