/* Fuzzes the state file. An accepted file must equal, byte for byte, what the writer would produce. */
#include <string.h>

#include "fuzz.h"
#include "lease/state/state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct state_record record;
    char boot[CLOCKS_BOOT_ID_SIZE], again[STATE_TEXT_MAX];
    int r = state_decode((const char *)data, size, &record, boot);

    FUZZ_ASSERT(r == STATE_OK || r == STATE_DAMAGED || r == STATE_OTHER_VERSION);
    if (r == STATE_OK) {
        FUZZ_ASSERT(state_encode(&record, boot, again) == size);
        FUZZ_ASSERT(memcmp(again, data, size) == 0);
    }
    return 0;
}
