#pragma once
/* What the table selftest says about this cluster (R21). */
#include "database/sql/rows.h"

enum selftest_verdict { SELFTEST_NOT_RUN, SELFTEST_PASSED, SELFTEST_FAILED, SELFTEST_INCONCLUSIVE };

static inline const char *selftest_verdict_name(enum selftest_verdict verdict)
{
    static const char *const names[] = {"not run", "passed", "failed", "inconclusive"};

    return names[verdict];
}

struct selftest_row {
    enum selftest_verdict verdict;
    char version[64], tested_at[32], detail[ROWS_TEXT_MAX + 1];
    uint64_t revision; /* the schema's revision */
};

/* Only the results for this cluster and for this release series of the server, such as 10.11. */
struct selftest_record {
    struct selftest_row decided;      /* the last run that passed or failed */
    struct selftest_row inconclusive; /* a later run without a clear result */
};
