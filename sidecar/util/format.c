#include "util/format.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "util/clocks.h"
#include "util/strbuf.h"
#include "util/utf8.h"

const char *format_duration(uint64_t ns, char *buf, size_t size)
{
    uint64_t s = ns / NS_PER_S;

    if (ns % NS_PER_MS != 0)
        snprintf(buf, size, "%" PRIu64 ".%06" PRIu64 "ms", ns / NS_PER_MS, ns % NS_PER_MS);
    else if (ns % NS_PER_S != 0)
        snprintf(buf, size, "%" PRIu64 "ms", ns / NS_PER_MS);
    else if (s == 0 || s % 60 != 0)
        snprintf(buf, size, "%" PRIu64 "s", s);
    else if (s % 3600 != 0)
        snprintf(buf, size, "%" PRIu64 "m", s / 60);
    else
        snprintf(buf, size, "%" PRIu64 "h", s / 3600);
    return buf;
}

const char *format_text(char *buf, size_t size, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(buf, size, format, args);
    va_end(args);
    return buf;
}

const char *format_utc(time_t seconds, const char *format, char ret[FORMAT_TIME_SIZE])
{
    struct tm tm;

    if (!gmtime_r(&seconds, &tm) || strftime(ret, FORMAT_TIME_SIZE, format, &tm) == 0)
        ret[0] = '\0';
    return ret;
}

const char *format_utc_ms(uint64_t ms, char separator, char ret[FORMAT_TIME_SIZE])
{
    size_t length = strlen(format_utc((time_t)(ms / 1000), separator == 'T' ? "%FT%T" : "%F %T", ret));

    snprintf(ret + length, FORMAT_TIME_SIZE - length, ".%03u", (unsigned)(ms % 1000));
    return ret;
}

static void encode_hex(const char *digits, const uint8_t *bytes, size_t count, char *buf)
{
    for (size_t i = 0; i < count; i++) {
        *buf++ = digits[bytes[i] >> 4];
        *buf++ = digits[bytes[i] & 15];
    }
    *buf = '\0';
}

void format_hex(const uint8_t *bytes, size_t count, char *buf)
{
    encode_hex("0123456789abcdef", bytes, count, buf);
}

void format_hex_upper(const uint8_t *bytes, size_t count, char *buf)
{
    encode_hex("0123456789ABCDEF", bytes, count, buf);
}

const char *format_age(uint64_t ms, char ret[FORMAT_AGE_SIZE])
{
    if (ms < 600000)
        snprintf(ret, FORMAT_AGE_SIZE, "%" PRIu64 ".%" PRIu64 "s", ms / 1000, ms % 1000 / 100);
    else if (ms < 120 * UINT64_C(60000))
        snprintf(ret, FORMAT_AGE_SIZE, "%" PRIu64 "m", ms / 60000);
    else if (ms < 48 * UINT64_C(3600000))
        snprintf(ret, FORMAT_AGE_SIZE, "%" PRIu64 "h", ms / 3600000);
    else
        snprintf(ret, FORMAT_AGE_SIZE, "%" PRIu64 "d", ms / 86400000);
    return ret;
}

const char *format_bytes(uint64_t bytes, char ret[FORMAT_BYTES_SIZE])
{
    if (bytes < 1024)
        return format_text(ret, FORMAT_BYTES_SIZE, "%" PRIu64 " B", bytes);
    if (bytes < 1 << 20)
        return format_text(ret, FORMAT_BYTES_SIZE, "%.1f KB", (double)bytes / 1024);
    if (bytes >= 1 << 30)
        return format_text(ret, FORMAT_BYTES_SIZE, "%.1f GB", (double)bytes / (1 << 30));
    return format_text(ret, FORMAT_BYTES_SIZE, "%.1f MB", (double)bytes / (1 << 20));
}

const char *format_shell_word(const char *text, const char *placeholder, char *buf, size_t size)
{
    const char *quote = text[0] && !text[strspn(text, FORMAT_SHELL_SAFE)] ? "" : "'";
    struct strbuf word;

    utf8_copy(buf, size, text);
    if (strcmp(buf, text) != 0)
        return placeholder;
    strbuf_init(&word, buf, size);
    strbuf_add(&word, "%s", quote);
    for (const char *c = text; *c; c++)
        strbuf_add(&word, "%s%c", *c == '\'' ? "'\\'" : "", *c);
    strbuf_add(&word, "%s", quote);
    return word.overflow ? placeholder : buf;
}

const char *format_escaped(const char *text, size_t length, char *buf, size_t size)
{
    struct strbuf escaped;

    strbuf_init(&escaped, buf, size);
    for (size_t i = 0; i < length && !escaped.overflow; i++)
        strbuf_add(&escaped, text[i] >= ' ' && text[i] <= '~' ? "%c" : "\\x%02x", (unsigned char)text[i]);
    return buf;
}
