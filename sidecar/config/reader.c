/* The messages about a configuration. */
#include "config/reader.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "config/tokens.h"
#include "util/format.h"

void config_errors_add(struct config_errors *e, enum config_severity severity, const char *format, ...)
{
    char *message = NULL;
    va_list args;

    if (severity == CONFIG_ERROR && e->count < CONFIG_ERRORS_MAX)
        message = e->list[e->count++];
    else if (severity == CONFIG_NONFATAL && e->nonfatal_count < CONFIG_WARNINGS_MAX)
        message = e->nonfatal[e->nonfatal_count++];
    else if (severity == CONFIG_WARNING && e->warning_count < CONFIG_WARNINGS_MAX)
        message = e->warnings[e->warning_count++];
    else
        return;
    va_start(args, format);
    vsnprintf(message, CONFIG_MESSAGE_SIZE, format, args);
    va_end(args);
}

struct config_line config_location(const struct config_reader *r, const config_setting_t *setting)
{
    return config_text_locate_line(&r->text, setting ? (int)config_setting_source_line(setting) : 0);
}

void config_report(struct config_reader *r, enum config_severity severity, struct config_line at,
                   const char *format, ...)
{
    char text[400], number[16] = "";
    int prefix_length = snprintf(text, sizeof text, "%s%s", severity == CONFIG_WARNING ? "warning: " : "",
                                 r->message_prefix ? r->message_prefix : "");
    va_list args;

    va_start(args, format);
    vsnprintf(text + prefix_length, sizeof text - (size_t)prefix_length, format, args);
    va_end(args);
    if (at.line > 0)
        snprintf(number, sizeof number, ":%d", at.line);
    if (severity == CONFIG_ERROR && r->errors->count == CONFIG_ERRORS_MAX - 1)
        config_errors_add(r->errors, severity, "%.255s: and more", r->path);
    else
        config_errors_add(r->errors, severity, "%.255s%s: %s", at.file ? at.file : r->path, number,
                          ESCAPED(sizeof text, text, strlen(text)));
}

const char *config_show_odd_bytes(const char *odd, char *buf, size_t size)
{
    size_t length = 1;

    while (length < 4 && (odd[0] & 0xc0) == 0xc0 && (odd[length] & 0xc0) == 0x80)
        length++;
    return format_escaped(odd, length, buf, size);
}

/*
 * A command or a URL may have a password, and the file may be a key that was named by mistake. So a line is
 * shown only if it begins with an option, and its value only if that is a time, a number or a truth value.
 */
const char *config_show_line(struct config_line line, char *buf, size_t size)
{
    struct token name = token_next(line.text ?: "");
    const struct option_row *o = option_find(FORMAT(64, "%.*s", (int)name.length, name.at));

    if (!o || !line.text || name.at > strchrnul(line.text, '\n'))
        return "";
    const char *end = name.at + name.length;

    end += strspn(end, " \t=:");
    if (o->type == OPTION_DURATION || o->type == OPTION_NUMBER || o->type == OPTION_BOOL)
        end += strcspn(end, ";#/=\r\n");
    end += *end == ';';
    return format_text(buf, size, ": %.*s%s", (int)(end - name.at), name.at,
                       strchr("\r\n", *end) ? "" : "...");
}
