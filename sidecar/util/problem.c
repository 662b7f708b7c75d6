#include "util/problem.h"

#include <string.h>

#include "util/cleanup.h"
#include "util/utf8.h"

#define FORMAT_SIZE_MAX 2048
#define REMEDY_LABEL    "      do: "

/* How many bytes the first @length bytes of @format give. printf() ignores the values that are left over. */
static size_t formatted_length(const char *format, size_t length, va_list args)
{
    char head[FORMAT_SIZE_MAX];
    va_list copy;

    snprintf(head, sizeof head, "%.*s", (int)length, format);
    va_copy(copy, args);
    int n = vsnprintf(NULL, 0, head, copy);

    va_end(copy);
    return n < 0 ? 0 : (size_t)n;
}

size_t problem_text_length(const char *message, va_list args)
{
    return formatted_length(message, strcspn(message, "\n"), args);
}

void problem_vset(struct problem *problem, const char *message, va_list args)
{
    char all[8 * PROBLEM_TEXT_SIZE] = "";
    size_t length = problem_text_length(message, args);

    vsnprintf(all, sizeof all, message, args);
    snprintf(problem->text, sizeof problem->text, "%.*s", (int)length, all);
    snprintf(problem->remedy, sizeof problem->remedy, "%s", length < strlen(all) ? all + length + 1 : "");
    problem->code = 0;
}

bool problem_set(struct problem *problem, const char *message, ...)
{
    va_list args;

    va_start(args, message);
    problem_vset(problem, message, args);
    va_end(args);
    return true;
}

struct problem problem_printable(const struct problem *problem)
{
    struct problem copy = *problem;

    utf8_sanitise(copy.text);
    utf8_sanitise(copy.remedy);
    return copy;
}

void problems_deinit(struct problems *problems)
{
    free(problems->list);
    *problems = (struct problems){};
}

void problem_vprint(FILE *file, const char *prefix, const char *message, va_list args)
{
    _cleanup_(freep) char *all = NULL;
    va_list copy;

    va_copy(copy, args);
    int total = vasprintf(&all, message, copy);

    va_end(copy);
    if (total < 0) { /* without memory, only the layout is lost */
        all = NULL;
        vfprintf(file, message, args);
        putc('\n', file);
        return;
    }
    for (size_t line = 0, at = 0, begin = 0; begin <= (size_t)total; line++, at++) {
        const char *label = line == 0 ? prefix : line == 1 ? REMEDY_LABEL : PROBLEM_INDENT;

        at += strcspn(message + at, "\n");
        size_t end = message[at] ? formatted_length(message, at, args) : (size_t)total;

        if (end > begin)
            fprintf(file, "%s%.*s\n", label, (int)(end - begin), all + begin);
        begin = end + 1;
    }
}

void problem_print(FILE *file, const char *message, ...)
{
    va_list args;

    va_start(args, message);
    problem_vprint(file, "", message, args);
    va_end(args);
}

void problem_begin_remedy(FILE *file)
{
    fputs(REMEDY_LABEL, file);
}
