#include "cli/check/findings.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "util/utf8.h"

static void copy_sanitised(char *buf, size_t size, const char *text)
{
    snprintf(buf, size, "%s", text ? text : "");
    utf8_sanitise(buf);
}

/* A full list drops its first finding of a lower level, so that failures are always shown. */
static bool make_room(struct findings *f, enum finding_level level)
{
    for (size_t i = 0; f->count == FINDINGS_MAX && i < f->count; i++)
        if (f->list[i].level < level)
            memmove(&f->list[i], &f->list[i + 1], (--f->count - i) * sizeof f->list[0]);
    return f->count < FINDINGS_MAX;
}

struct finding *findings_add(struct findings *f, enum finding_level level, const char *topic,
                             const char *where, const char *remedy, const char *format, ...)
{
    va_list args;

    f->level_counts[level]++;
    if (!make_room(f, level))
        return NULL;
    struct finding *finding = &f->list[f->count++];

    finding->level = level;
    finding->topic = topic;
    finding->code = NULL;
    copy_sanitised(finding->where, sizeof finding->where, where);
    copy_sanitised(finding->remedy, sizeof finding->remedy, remedy);
    va_start(args, format);
    vsnprintf(finding->text, sizeof finding->text, format, args);
    va_end(args);
    utf8_sanitise(finding->text);
    return finding;
}

enum finding_level findings_worst_level(const struct findings *f)
{
    if (f->level_counts[FINDING_FAIL] > 0)
        return FINDING_FAIL;
    if (f->level_counts[FINDING_WARN] > 0)
        return FINDING_WARN;
    return f->level_counts[FINDING_WARN_EXIT_0] > 0 ? FINDING_WARN_EXIT_0 : FINDING_OK;
}

const struct finding *findings_first_worst(const struct findings *f)
{
    enum finding_level worst = findings_worst_level(f);

    for (size_t i = 0; worst != FINDING_OK && i < f->count; i++)
        if (f->list[i].level == worst)
            return &f->list[i];
    return NULL;
}

const char *finding_level_name(enum finding_level level)
{
    static const char *const names[FINDING_LEVELS] = {"OK", "SKIP", "NOTE", "WARN", "WARN", "FAIL"};

    return names[level];
}
