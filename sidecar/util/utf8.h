#pragma once
/*
 * Text is UTF-8 everywhere: configuration, database, log, JSON, terminal. What cannot be shown
 * safely is replaced by '?': control characters, invalid bytes, bidirectional marks and invisible characters.
 */
#include <stddef.h>
#include <stdint.h>

#define UTF8_BOM_SIZE 3

/* Returns @text without the byte-order mark that some editors put first. */
const char *utf8_skip_bom(const char *text);

/* Bytes of the printable character that begins at @text; 0: there is none. */
size_t utf8_printable_length(const char *text);

/* How much of @text fits into @max bytes without a cut through a character. */
size_t utf8_fit_length(const char *text, size_t max);

/* As utf8_copy(), but a text that does not fit ends with "…". */
void utf8_copy_or_mark(char *dst, size_t size, const char *text);

/* Replaces each byte that is not printable by '?'. */
void utf8_sanitise(char *text);

/* Copies what fits into @size bytes with the NUL, and sanitises it. NULL counts as "". Returns the length. */
size_t utf8_copy(char *dst, size_t size, const char *text);
