#pragma once
/* Builds a string in the caller's buffer. Never allocates. */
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
[[gnu::format(printf, 2, 3)]] void strbuf_add(struct strbuf *strbuf, const char *format, ...);
void strbuf_add_hex(struct strbuf *strbuf, const uint8_t *bytes, size_t count);

/* The length, or -ENOSPC after an overflow. */
int strbuf_length_or_error(const struct strbuf *strbuf);

/*
 * For messages. Appends to the string in @buf, and truncates like snprintf().
 */
[[gnu::format(printf, 3, 4)]] void strbuf_append_or_cut(char *buf, size_t size, const char *format, ...);

/*
 * For messages. Appends @item to the list "a, b" in @buf. If an item does not fit, the list ends with "...".
 */
void strbuf_append_item(char *buf, size_t size, const char *item);
