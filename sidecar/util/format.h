#pragma once
/* Values as text, in the forms that parse.h reads. */
#include <stddef.h>
#include <stdint.h>

/* Writes the shortest exact text of @ns: "1500ms", "20s". */
const char *format_duration(uint64_t ns, char *buf, size_t size);

/* Like snprintf(), but returns @buf. */
__attribute__((format(printf, 3, 4))) const char *format_text(char *buf, size_t size, const char *format,
                                                              ...);

/* The same, in memory that lasts until the end of the enclosing block. */
#define FORMAT_DURATION(ns) format_duration(ns, (char[32]){""}, 32)
#define FORMAT(size, ...)   format_text((char[size]){""}, size, __VA_ARGS__)

/* @buf has room for 2 * @count + 1 bytes. */
void format_hex(const uint8_t *bytes, size_t count, char *buf);
void format_hex_upper(const uint8_t *bytes, size_t count, char *buf);
