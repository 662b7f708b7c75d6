#include "util/heap.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/cleanup.h"
#include "util/format.h"
#include "util/utf8.h"

[[gnu::returns_nonnull]] static void *require(void *allocated)
{
    if (allocated)
        return allocated;
    fputs("galera-lease: out of memory\n", stderr);
    abort();
}

void *heap_new(size_t count, size_t item_size)
{
    return require(calloc(count ?: 1, item_size));
}

char *heap_vformat(const char *format, va_list args)
{
    char *text;

    return require(vasprintf(&text, format, args) < 0 ? NULL : text);
}

char *heap_format(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    char *text = heap_vformat(format, args);

    va_end(args);
    return text;
}

char *heap_printable(const char *text)
{
    char *copy = require(strdup(text ?: ""));

    utf8_sanitise(copy);
    return copy;
}

char *heap_escaped(const char *text)
{
    size_t length = strlen(text), size = strlen("\\xNN") * length + 1;
    char *copy = require(malloc(size));

    format_escaped(text, length, copy, size);
    return copy;
}

void heap_append(char **text, const char *format, ...)
{
    _cleanup_(freep) char *old = *text;
    va_list args;

    va_start(args, format);
    _cleanup_(freep) char *added = heap_vformat(format, args);

    va_end(args);
    *text = heap_format("%s%s", old ?: "", added);
}

void heap_append_item(char **text, const char *item)
{
    heap_append(text, "%s%s", *text ? ", " : "", item);
}

void *heap_grow(void *list, size_t count, size_t item_size)
{
    char *larger = require(reallocarray(list, count + 1, item_size));

    memset(larger + count * item_size, 0, item_size);
    return larger;
}

void heap_free_texts(char **texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free(texts[i]);
    free(texts);
}
