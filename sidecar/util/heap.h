#pragma once
/*
 * Texts and lists of any size, for the verbs and the configuration's reader. These calls end the process if
 * there is no memory. So the core and the guardian must not use them.
 */
#include <stdarg.h>
#include <stddef.h>

/* @count zeroed items, which the caller frees. */
[[gnu::returns_nonnull]] void *heap_new(size_t count, size_t item_size);

/* These return a text that the caller frees. */
[[gnu::format(printf, 1, 2), gnu::returns_nonnull]] char *heap_format(const char *format, ...);
[[gnu::format(printf, 1, 0), gnu::returns_nonnull]] char *heap_vformat(const char *format, va_list args);

/* A sanitised copy (util/utf8.h). NULL counts as "". */
[[gnu::returns_nonnull]] char *heap_printable(const char *text);

/* A copy as by format_escaped(). */
[[gnu::returns_nonnull]] char *heap_escaped(const char *text);

/* These append to *@text, which may be NULL. An item is one of the list "a, b". */
[[gnu::format(printf, 2, 3)]] void heap_append(char **text, const char *format, ...);
void heap_append_item(char **text, const char *item);

/*
 * Adds a zeroed item to the array @list, which has @count items, and returns a pointer to it. The array may
 * move. An empty one is NULL.
 */
#define HEAP_ADD(list, count) ((list) = heap_grow(list, count, sizeof *(list)), &(list)[(count)++])
[[gnu::returns_nonnull]] void *heap_grow(void *list, size_t count, size_t item_size);

// NOLINTBEGIN(bugprone-macro-parentheses): it declares @item
#define HEAP_FOREACH(item, list, count)                                                                      \
    for (const typeof(*(list)) *item = (list); (item) && (item) < (list) + (count); (item)++)
// NOLINTEND(bugprone-macro-parentheses)

/* Frees @count texts, and their array. */
void heap_free_texts(char **texts, size_t count);
