#pragma once
/* The verdicts of `check`: those of the lease's report, and those that only `check` makes. */
#include "report/findings.h"
#include "util/heap.h"

/* A struct finding with texts of any length, which its list owns. They are sanitised, and never NULL. */
struct check_finding {
    enum finding_level level;
    enum report_kind kind;
    const char *code; /* of that kind; NULL: it has none */
    char *topic;      /* one word */
    char *where;      /* a member, an endpoint or a file. May be empty */
    char *text, *remedy;
    bool needs_init; /* the remedy is `init`, on the node that has the fault */
};

struct findings {
    struct check_finding *list;
    size_t count, level_counts[FINDING_LEVELS];
};

#define FINDINGS_FOREACH(one, f) HEAP_FOREACH (one, (f)->list, (f)->count)

/* @where and @remedy may be NULL. The result is valid until the next one is added. */
[[gnu::format(printf, 6, 7)]] struct check_finding *findings_add(struct findings *f, enum finding_level level,
                                                                 const char *topic, const char *where,
                                                                 const char *remedy, const char *format, ...);

/* Leaves an empty list. */
void findings_deinit(struct findings *f);

/* The worst of all levels: OK, WARN_EXIT_0, WARN or FAIL. */
enum finding_level findings_worst_level(const struct findings *f);

/* The first finding of the worst level; NULL when all is well. */
const struct check_finding *findings_first_worst(const struct findings *f);
