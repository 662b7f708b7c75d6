#pragma once
/*
 * What the doctor found: a list of verdicts, each with its reason and, where something is wrong, what to do.
 * Texts are bounded and sanitised as they are added. Pure.
 */
#include <stddef.h>

#define FINDINGS_MAX       160
#define FINDINGS_WHERE_MAX 256
#define FINDINGS_TEXT_MAX  768

enum finding_level {
    FINDING_OK,
    FINDING_SKIP,        /* not checked; the text says why */
    FINDING_NOTE,        /* nothing is wrong, but this set-up has a limit. It counts as OK */
    FINDING_WARN_EXIT_0, /* it works; fix it when convenient. A warning that needs no alarm */
    FINDING_WARN,        /* it works, but needs attention */
    FINDING_FAIL,        /* it does not work, or will fail when needed */
    FINDING_LEVELS
};

struct finding {
    enum finding_level level;
    const char *topic;              /* one word; static */
    const char *code;               /* of a finding of the lease's report; else NULL */
    char where[FINDINGS_WHERE_MAX]; /* endpoint, file or member; empty: general */
    char text[FINDINGS_TEXT_MAX];
    char remedy[FINDINGS_TEXT_MAX]; /* empty for OK and SKIP */
};

struct findings {
    size_t count; /* beyond FINDINGS_MAX only counted in @level_counts */
    struct finding list[FINDINGS_MAX];
    size_t level_counts[FINDING_LEVELS];
};

/* @where and @remedy may be NULL. Returns the finding, or NULL if the list is full. */
__attribute__((format(printf, 6, 7))) struct finding *
findings_add(struct findings *f, enum finding_level level, const char *topic, const char *where,
             const char *remedy, const char *format, ...);

/* The worst of all verdicts: OK, NOTICE, WARN or FAIL. */
enum finding_level findings_worst_level(const struct findings *f);

/* The first finding of the worst level; NULL when all is well. */
const struct finding *findings_first_worst(const struct findings *f);

/* "OK", "SKIP", "NOTE", "WARN" (NOTICE, too), "FAIL" */
const char *finding_level_name(enum finding_level level);
