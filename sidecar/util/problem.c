#include "util/problem.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

bool problem_set(struct problem *problem, const char *format, ...)
{
    char text[4 * PROBLEM_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    size_t length = strcspn(text, "\n");

    snprintf(problem->reason, sizeof problem->reason, "%.*s", (int)length, text);
    snprintf(problem->remedy, sizeof problem->remedy, "%s", text[length] ? text + length + 1 : "");
    return true;
}
