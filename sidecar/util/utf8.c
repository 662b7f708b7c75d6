#include "util/utf8.h"

#include <string.h>

/* Characters that change how others are shown, or are not shown themselves. */
static bool is_invisible(uint32_t c)
{
    return (c >= 0x7f && c < 0xa0) || c == 0xad || c == 0x61c || (c >= 0x200b && c <= 0x200f) ||
           (c >= 0x2028 && c <= 0x202e) || (c >= 0x2060 && c <= 0x206f) || c == 0xfeff ||
           (c >= 0xfff9 && c <= 0xfffb) || (c & 0xfffe) == 0xfffe || (c >= 0xe0000 && c <= 0xe0fff);
}

const char *utf8_skip_bom(const char *text)
{
    return strncmp(text, "\xef\xbb\xbf", UTF8_BOM_SIZE) == 0 ? text + UTF8_BOM_SIZE : text;
}

/* Persian and many emoji need these between two characters. Before ASCII, or at the end, they only hide. */
static bool is_joiner_in_use(uint32_t c, const unsigned char *next)
{
    return (c == 0x200c || c == 0x200d) && next[0] >= 0xd8 && !(next[0] == 0xe2 && (next[1] & 0xfe) == 0x80);
}

size_t utf8_printable_length(const char *text)
{
    static const uint32_t min_code_point[] = {0, 0, 0x80, 0x800, 0x10000};
    const unsigned char *at = (const unsigned char *)text;
    size_t length = at[0] < 0x80   ? 1
                    : at[0] < 0xc0 ? 0
                    : at[0] < 0xe0 ? 2
                    : at[0] < 0xf0 ? 3
                    : at[0] < 0xf8 ? 4
                                   : 0;

    if (length <= 1)
        return length == 1 && at[0] >= ' ' && at[0] != 0x7f;
    uint32_t c = at[0] & (0x7fu >> length);

    for (size_t i = 1; i < length; i++) {
        if ((at[i] & 0xc0) != 0x80) /* also the end of the text */
            return 0;
        c = c << 6 | (at[i] & 0x3f);
    }
    if (c < min_code_point[length] || c > 0x10ffff || (c >= 0xd800 && c < 0xe000) ||
        (is_invisible(c) && !is_joiner_in_use(c, at + length)))
        return 0;
    return length;
}

size_t utf8_fit_length(const char *text, size_t max)
{
    size_t length = strnlen(text, max + 1);

    if (length <= max)
        return length;
    for (length = max; length > 0 && max - length < 3 && ((unsigned char)text[length] & 0xc0) == 0x80;)
        length--;
    return ((unsigned char)text[length] & 0xc0) == 0x80 ? max : length; /* not UTF-8: cut anywhere */
}

size_t utf8_copy(char *dst, size_t size, const char *text)
{
    size_t at = 0;

    if (size == 0)
        return 0;
    while (text && *text) {
        size_t length = utf8_printable_length(text), step = length > 0 ? length : 1;

        if (at + step >= size)
            break;
        memcpy(dst + at, length > 0 ? text : "?", step);
        at += step;
        text += step;
    }
    dst[at] = '\0';
    return at;
}

void utf8_sanitise(char *text)
{
    while (*text) {
        size_t length = utf8_printable_length(text);

        if (length == 0)
            *text = '?';
        text += length > 0 ? length : 1;
    }
}

void utf8_copy_or_mark(char *dst, size_t size, const char *text)
{
    static const char mark[] = "…";

    if (strlen(text) < size || size < sizeof mark)
        utf8_copy(dst, size, text);
    else
        strcpy(dst + utf8_copy(dst, size - strlen(mark), text), mark);
}
