#include "cli/check/findings.h"

#include <stdlib.h>

#include "util/utf8.h"

struct check_finding *findings_add(struct findings *f, enum finding_level level, const char *topic,
                                   const char *where, const char *remedy, const char *format, ...)
{
    struct check_finding *added = HEAP_ADD(f->list, f->count);
    va_list args;

    va_start(args, format);
    *added = (struct check_finding){.level = level,
                                    .kind = REPORT_NO_KIND,
                                    .topic = heap_printable(topic),
                                    .where = heap_printable(where),
                                    .text = heap_vformat(format, args),
                                    .remedy = heap_printable(remedy)};
    va_end(args);
    utf8_sanitise(added->text);
    f->level_counts[level]++;
    return added;
}

void findings_deinit(struct findings *f)
{
    FINDINGS_FOREACH (one, f) {
        free(one->topic);
        free(one->where);
        free(one->text);
        free(one->remedy);
    }
    free(f->list);
    *f = (struct findings){};
}

enum finding_level findings_worst_level(const struct findings *f)
{
    if (f->level_counts[FINDING_FAIL] > 0)
        return FINDING_FAIL;
    if (f->level_counts[FINDING_WARN] > 0)
        return FINDING_WARN;
    return f->level_counts[FINDING_WARN_EXIT_0] > 0 ? FINDING_WARN_EXIT_0 : FINDING_OK;
}

const struct check_finding *findings_first_worst(const struct findings *f)
{
    enum finding_level worst = findings_worst_level(f);

    FINDINGS_FOREACH (one, f)
        if (worst != FINDING_OK && one->level == worst)
            return one;
    return NULL;
}
