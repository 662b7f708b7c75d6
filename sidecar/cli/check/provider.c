#include "cli/check/provider.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "util/clocks.h"
#include "util/macro.h"

#define VALUE_MAX 64

bool provider_get_value(const char *options, const char *key, char *buf, size_t size)
{
    size_t length = strlen(key);

    while (*options) {
        const char *entry = options + strspn(options, " ;");
        size_t end = strcspn(entry, ";");

        options = entry + end;
        if (strncmp(entry, key, length) != 0 || entry[length + strspn(entry + length, " ")] != '=')
            continue;
        const char *value = strchr(entry, '=') + 1;
        size_t value_length = end - (size_t)(value - entry), blanks = strspn(value, " ");

        value += blanks;
        value_length = blanks < value_length ? value_length - blanks : 0;
        while (value_length > 0 && value[value_length - 1] == ' ')
            value_length--;
        if (value_length >= size)
            return false;
        memcpy(buf, value, value_length);
        buf[value_length] = '\0';
        return true;
    }
    return false;
}

/* Returns 0 or 1; -1: not a boolean. */
static int parse_boolean(const char *value)
{
    static const char *const words[] = {"false", "true", "no", "yes", "off", "on", "0", "1"};

    for (int i = 0; i < (int)(ARRAY_SIZE(words)); i++)
        if (strcasecmp(value, words[i]) == 0)
            return i % 2;
    return -1;
}

bool provider_value_equals(const char *value, const char *wanted)
{
    return strcasecmp(value, wanted) == 0 ||
           (parse_boolean(wanted) >= 0 && parse_boolean(value) == parse_boolean(wanted));
}

static uint64_t time_unit_ns(char letter, bool in_time_part)
{
    switch (letter) {
    case 'D': return in_time_part ? 0 : 86400 * NS_PER_S;
    case 'H': return in_time_part ? 3600 * NS_PER_S : 0;
    case 'M': return in_time_part ? 60 * NS_PER_S : 0; /* months are not supported */
    case 'S': return in_time_part ? NS_PER_S : 0;
    default: return 0;
    }
}

/* Parses one part, such as "12.5S", and advances @text. */
static bool parse_component(const char **text, bool in_time_part, uint64_t *sum_ns)
{
    uint64_t whole = 0, fraction = 0, scale = 1, unit;
    const char *c = *text;

    if (*c < '0' || *c > '9')
        return false;
    for (; *c >= '0' && *c <= '9' && whole < 1000000000; c++)
        whole = whole * 10 + (uint64_t)(*c - '0');
    if (*c == '.')
        for (c++; *c >= '0' && *c <= '9'; c++)
            if (scale < NS_PER_S) {
                fraction = fraction * 10 + (uint64_t)(*c - '0');
                scale *= 10;
            }
    unit = time_unit_ns(*c, in_time_part);
    if (unit == 0 || whole > UINT64_C(4000000000000000000) / unit)
        return false;
    *sum_ns += whole * unit + (uint64_t)((double)unit * ((double)fraction / (double)scale));
    *text = c + 1;
    return *sum_ns < UINT64_C(8000000000000000000);
}

bool provider_parse_duration(const char *text, uint64_t *ret_ns)
{
    char seconds[VALUE_MAX];
    uint64_t sum = 0;
    bool in_time_part = false, has_component = false;

    if (*text && text[strspn(text, "0123456789.")] == '\0') {
        snprintf(seconds, sizeof seconds, "PT%sS", text);
        text = seconds;
    }
    if (*text++ != 'P')
        return false;
    while (*text) {
        if (*text == 'T' && !in_time_part) {
            in_time_part = true;
            text++;
            continue;
        }
        if (!parse_component(&text, in_time_part, &sum))
            return false;
        has_component = true;
    }
    if (has_component)
        *ret_ns = sum;
    return has_component;
}

bool provider_get_duration_ns(const char *options, const char *key, uint64_t *ret_ns)
{
    char value[VALUE_MAX];

    return provider_get_value(options, key, value, sizeof value) && provider_parse_duration(value, ret_ns);
}

void provider_format_duration(uint64_t ns, char *buf, size_t size)
{
    char number[32];
    size_t length;

    snprintf(number, sizeof number, "%.3f", (double)ns / 1e9);
    for (length = strlen(number); number[length - 1] == '0'; length--)
        number[length - 1] = '\0';
    if (number[length - 1] == '.')
        number[length - 1] = '\0';
    snprintf(buf, size, "PT%sS", number);
}
