#pragma once
/* Builds a string in the caller's buffer. Never allocates. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* For text that is useless unless it is complete. A piece that does not fit is left out, with all later ones.
 */
struct strbuf {
    char *text; /* not owned; always ends with a NUL */
    size_t size, length;
    bool overflow;
};

void strbuf_init(struct strbuf *strbuf, char *buf, size_t size);
__attribute__((format(printf, 2, 3))) void strbuf_add(struct strbuf *strbuf, const char *format, ...);
void strbuf_add_hex(struct strbuf *strbuf, const uint8_t *bytes, size_t count);

/* The length, or -ENOSPC after an overflow. */
int strbuf_end(const struct strbuf *strbuf);

/*
 * For messages. Appends to the string in @buf, and truncates like snprintf(). Hidden, because libconfig 1.5
 * exports a function of this name, and would call ours instead.
 */
__attribute__((format(printf, 3, 4), visibility("hidden"))) void strbuf_append(char *buf, size_t size,
                                                                               const char *format, ...);
