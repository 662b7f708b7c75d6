#include "cli/wrap.h"

#include <string.h>
#include <wchar.h>

#include "util/macro.h"

#define TEXT_WIDTH_MIN 24 /* an indent must leave this many columns for the text */
#define LABEL_MAX      10 /* like "do:" or "asked by:" */
#define CONTINUATION   " \\"

/* The programs that our messages advise. */
static const char *const programs[] = {"galera-lease ", "systemctl ", "journalctl ",    "scp ",
                                       "ssh ",          "install -",  "chmod ",         "chown ",
                                       "chattr ",       "openssl ",   "mariadb-admin ", "ip ",
                                       "mv ",           "printf ",    "mkdir ",         "systemd-analyze "};

/* Escape sequences take no room. */
static size_t text_width(const char *text, size_t length)
{
    size_t width = 0;

    for (size_t at = 0, size; at < length; at += size) {
        wchar_t character;

        size = mbrtowc(&character, text + at, length - at, &(mbstate_t){0});
        if (text[at] == '\033') {
            size = 2 + strspn(text + at + 1, "[0123456789;");
        } else if (size == 0 || size > length) {
            size = 1;
            width++;
        } else if (wcwidth(character) > 0) {
            width += (size_t)wcwidth(character);
        }
    }
    return width;
}

/*
 * The length of the first word of @text. A quoted argument is one word. An apostrophe in a word is no quote.
 */
static size_t argument_length(const char *text)
{
    size_t at = 0;

    if (text[0] != '\'' && text[0] != '"')
        return strcspn(text, " ");
    for (; text[at] && text[at] != ' '; at++) {
        const char *closing = strchr("'\"", text[at]) ? strchr(text + at + 1, text[at]) : NULL;

        if (closing)
            at = (size_t)(closing - text);
        else if (text[at] == '\\' && text[at + 1])
            at++;
    }
    return at;
}

static bool begins_command(const char *text)
{
    for (size_t i = 0; i < ARRAY_SIZE(programs); i++)
        if (starts_with(text, programs[i]))
            return true;
    return false;
}

/* Prose may follow without any punctuation. So a command ends at its third plain word in a row. */
size_t wrap_command_length(const char *text)
{
    size_t end = 0, plain_words = 0;

    if (!begins_command(text))
        return 0;
    for (size_t at = 0; text[at]; at = end + strspn(text + end, " ")) {
        size_t length = argument_length(text + at);
        bool ends_clause = strchr(".,:;)`", text[at + length - 1]) != NULL;
        bool plain = strspn(text + at, "abcdefghijklmnopqrstuvwxyz") >= length - ends_clause;

        plain_words = plain && !begins_command(text + at) ? plain_words + 1 : 0;
        if (plain_words == 3 || text[at] == '(')
            break;
        end = at + length;
        if (ends_clause)
            break;
    }
    return end;
}

static size_t hanging_indent(const char *line, size_t width)
{
    const char *first = line + strspn(line, " "), *column = first, *colon = strstr(first, ": ");

    for (const char *gap = first; (gap = strstr(gap, "  ")); column = gap)
        gap += strspn(gap, " ");
    if (column == first && colon && colon - first < LABEL_MAX)
        column = colon + 2;
    size_t indent = text_width(line, (size_t)(column - line));

    if (indent + TEXT_WIDTH_MIN > width)
        return 4;
    return indent > 0 ? indent : 2;
}

struct cursor {
    FILE *file;
    size_t width, indent, column;
};

/* Writes @gap spaces, or begins a new line if @needed more columns would not fit. */
static void make_room(struct cursor *c, size_t gap, size_t needed, const char *line_end)
{
    if (c->column + gap + needed > c->width && c->column + gap > c->indent && c->column > 0) {
        fprintf(c->file, "%s\n", line_end);
        c->column = 0;
        gap = c->indent + strlen(line_end); /* a continued command is indented further */
    }
    fprintf(c->file, "%*s", (int)gap, "");
    c->column += gap;
}

static void put_text(struct cursor *c, const char *text, size_t length)
{
    fwrite(text, 1, length, c->file);
    c->column += text_width(text, length);
}

/* Writes a command, and breaks it between arguments, but never between a flag and its value. */
static void put_command(struct cursor *c, const char *text, size_t length)
{
    for (size_t at = 0, size; at < length; at += size) {
        size_t gap = strspn(text + at, " ");

        at += gap;
        size = argument_length(text + at);
        if (starts_with(text + at, "--") && at + size < length && text[at + size + 1] != '-')
            size += 1 + argument_length(text + at + size + 1);
        make_room(c, gap, text_width(text + at, size) + (at + size < length ? strlen(CONTINUATION) : 0),
                  CONTINUATION);
        put_text(c, text + at, size);
    }
}

void wrap_line(FILE *file, const char *line, size_t width)
{
    struct cursor c = {.file = file, .width = width, .indent = hanging_indent(line, width)};

    if (text_width(line, strlen(line)) <= width) {
        fputs(line, file);
        return;
    }
    for (size_t gap, length; line[gap = strspn(line, " ")]; line += gap + length) {
        const char *word = line + gap;
        size_t opening = strspn(word, "(`'"), command = wrap_command_length(word + opening);

        length = command > 0 ? opening + command : strcspn(word, " ");
        make_room(&c, gap, text_width(word, length), "");
        if (command > 0) {
            put_text(&c, word, opening);
            put_command(&c, word + opening, command);
        } else {
            put_text(&c, word, length);
        }
    }
}
