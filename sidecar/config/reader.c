/* The messages about a configuration. */
#include "config/reader.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "config/tokens.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/heap.h"

void config_errors_add(struct config_errors *e, enum config_severity severity, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    char *message = heap_vformat(format, args);

    va_end(args);
    switch (severity) {
    case CONFIG_ERROR: *HEAP_ADD(e->list, e->count) = message; break;
    case CONFIG_NONFATAL: *HEAP_ADD(e->nonfatal, e->nonfatal_count) = message; break;
    case CONFIG_WARNING: *HEAP_ADD(e->warnings, e->warning_count) = message; break;
    }
}

void config_errors_deinit(struct config_errors *e)
{
    heap_free_texts(e->list, e->count);
    heap_free_texts(e->nonfatal, e->nonfatal_count);
    heap_free_texts(e->warnings, e->warning_count);
    *e = (struct config_errors){};
}

struct config_line config_location(const struct config_reader *r, const config_setting_t *setting)
{
    return config_text_locate_line(&r->text, setting ? (int)config_setting_source_line(setting) : 0);
}

void config_report(struct config_reader *r, enum config_severity severity, struct config_line at,
                   const char *format, ...)
{
    va_list args;

    va_start(args, format);
    _cleanup_(freep) char *text = heap_vformat(format, args);
    _cleanup_(freep) char *escaped = heap_escaped(text);

    va_end(args);
    config_errors_add(r->errors, severity, "%s%s: %s%s%s", at.file ?: r->path,
                      at.line > 0 ? FORMAT(16, ":%d", at.line) : "",
                      severity == CONFIG_WARNING ? "warning: " : "", r->message_prefix ?: "", escaped);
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
