#include "util/strbuf.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "util/format.h"

void strbuf_init(struct strbuf *b, char *buf, size_t size)
{
    *b = (struct strbuf){.text = buf, .size = size, .overflow = size == 0};
    if (size > 0)
        buf[0] = '\0';
}

void strbuf_add(struct strbuf *b, const char *format, ...)
{
    va_list args;

    if (b->overflow)
        return;
    va_start(args, format);
    int n = vsnprintf(b->text + b->length, b->size - b->length, format, args);

    va_end(args);
    b->overflow = n < 0 || (size_t)n >= b->size - b->length;
    if (b->overflow)
        b->text[b->length] = '\0';
    else
        b->length += (size_t)n;
}

void strbuf_add_hex(struct strbuf *b, const uint8_t *bytes, size_t count)
{
    b->overflow = b->overflow || 2 * count >= b->size - b->length;
    if (b->overflow)
        return;
    format_hex(bytes, count, b->text + b->length);
    b->length += 2 * count;
}

int strbuf_length_or_error(const struct strbuf *b)
{
    return b->overflow ? -ENOSPC : (int)b->length;
}

void strbuf_append_or_cut(char *buf, size_t size, const char *format, ...)
{
    size_t length = strlen(buf);
    va_list args;

    va_start(args, format);
    vsnprintf(buf + length, size - length, format, args);
    va_end(args);
}

void strbuf_append_item(char *buf, size_t size, const char *item)
{
    static const char more[] = ", ...";
    size_t length = strlen(buf);
    const char *separator = length > 0 ? ", " : "";
    bool ended = length >= strlen(more) && strcmp(buf + length - strlen(more), more) == 0;

    if (ended || length + sizeof more > size)
        return;
    if (length + strlen(separator) + strlen(item) + sizeof more <= size)
        strbuf_append_or_cut(buf, size, "%s%s", separator, item);
    else if (length > 0)
        strbuf_append_or_cut(buf, size, "%s", more);
    else /* the beginning of a long first item says more than nothing */
        strbuf_append_or_cut(buf, size, "%.*s...", (int)(size - sizeof more), item);
}
