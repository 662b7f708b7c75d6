#include "optional/files/problem.h"

#include <stdarg.h>
#include <stdio.h>

#include "util/strbuf.h"
#include "util/utf8.h"

#define NAMED_MAX 3

static_assert(SYNC_TEXT_SIZE <= PROBLEM_TEXT_SIZE, "a problem must hold the texts of file sync");

[[gnu::format(printf, 3, 0)]] static void describe(struct problem *problem, const char *remedy,
                                                   const char *format, va_list args)
{
    char text[2 * SYNC_TEXT_SIZE]; /* utf8_copy() cuts it between two characters */

    vsnprintf(text, sizeof text, format, args);
    utf8_copy(problem->text, SYNC_TEXT_SIZE, text);
    utf8_copy(problem->remedy, SYNC_TEXT_SIZE, remedy);
}

void sync_describe(struct problem *problem, const char *remedy, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    describe(problem, remedy, format, args);
    va_end(args);
}

enum sync_result sync_fail(struct problem *problem, const char *remedy, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    describe(problem, remedy, format, args);
    va_end(args);
    return SYNC_FAILED;
}

void sync_names_add(struct sync_names *names, const char *path)
{
    char printable[SYNC_TEXT_SIZE / 2];
    size_t length = utf8_copy(printable, sizeof printable, path);

    names->count++;
    if (names->named == NAMED_MAX ||
        strlen(names->text) + length + sizeof ",  and 20000 more" > sizeof names->text)
        return;
    strbuf_append_item(names->text, sizeof names->text, printable);
    names->named++;
}

void sync_names_finish(struct sync_names *names)
{
    if (names->count > names->named)
        strbuf_append_or_cut(names->text, sizeof names->text, " and %u more", names->count - names->named);
}
