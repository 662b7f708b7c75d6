#pragma once
/* Values as text, in the forms that parse.h reads. */
#include <stddef.h>
#include <stdint.h>

/* Writes the shortest exact text of @ns: "1500ms", "20s". */
void format_duration(uint64_t ns, char *buf, size_t size);

/* @buf has room for 2 * @count + 1 bytes. */
void format_hex(const uint8_t *bytes, size_t count, char *buf);
void format_hex_upper(const uint8_t *bytes, size_t count, char *buf);
