/* The messages about a configuration. */
#include "config/reader.h"

#include <stdarg.h>
#include <stdio.h>

#include "util/utf8.h"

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
    utf8_sanitise(text);
    if (at.line > 0)
        snprintf(number, sizeof number, ":%d", at.line);
    if (severity == CONFIG_ERROR && r->errors->count == CONFIG_ERRORS_MAX - 1)
        config_errors_add(r->errors, severity, "%.255s: and more", r->path);
    else
        config_errors_add(r->errors, severity, "%.255s%s: %s", at.file ? at.file : r->path, number, text);
}
