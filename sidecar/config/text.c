#include "config/text.h"

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "config/reader.h"
#include "config/tokens.h"
#include "util/fsio.h"

/* A file that is being copied into the text. */
struct source {
    const char *name;
    char *text;
    const char *at; /* read position */
    int line;       /* its line number */
    unsigned depth;
    char brackets[256]; /* stack of open brackets */
    size_t bracket_count;
    bool after_string; /* the last token was a string */
};

static struct config_line location(const struct source *s)
{
    return (struct config_line){s->name, s->line};
}

static bool add_line(struct config_text *t, struct config_line line)
{
    if (t->line_count == t->line_capacity) {
        size_t capacity = t->line_capacity ? 2 * t->line_capacity : 256;
        struct config_line *grown = realloc(t->lines, capacity * sizeof *grown);

        if (!grown)
            return false;
        t->lines = grown;
        t->line_capacity = capacity;
    }
    t->lines[t->line_count++] = line;
    return true;
}

static bool append(struct config_text *t, const char *text, size_t length)
{
    if (t->length + length >= t->capacity) {
        size_t capacity = 2 * t->capacity + length + 1024;
        char *grown = realloc(t->text, capacity);

        if (!grown)
            return false;
        t->text = grown;
        t->capacity = capacity;
    }
    memcpy(t->text + t->length, text, length);
    t->length += length;
    t->text[t->length] = '\0';
    return true;
}

static bool append_newline(struct config_text *t, const struct source *s)
{
    return append(t, "\n", 1) && add_line(t, location(s));
}

/* Skips to @end, and copies only the line ends. */
static bool skip_to(struct config_text *t, struct source *s, const char *end)
{
    bool ok = append(t, " ", 1);

    for (; ok && s->at < end; s->at++)
        if (*s->at == '\n') {
            s->line++;
            ok = append_newline(t, s);
        }
    return ok;
}

/* ---- reading one file ---- */

/* Converts in place; the text never grows. Returns NULL or an error text. */
static const char *normalise_text(char *text, size_t length)
{
    const unsigned char *b = (const unsigned char *)text;
    size_t from = length >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0, to = 0;

    if ((length >= 2 && ((b[0] == 0xff && b[1] == 0xfe) || (b[0] == 0xfe && b[1] == 0xff))) ||
        memchr(text, '\0', length))
        return "is not plain text, but UTF-16 or a binary file: save it as UTF-8";
    for (; from < length; from++)
        if (text[from] != '\r')
            text[to++] = text[from];
        else if (text[from + 1] != '\n')
            text[to++] = '\n';
    text[to] = '\0';
    return NULL;
}

/* The whole file at @path, or NULL with what is wrong. */
static char *load_file(const char *path, const char **ret_problem)
{
    char *text = malloc(CONFIG_FILE_SIZE_MAX + 1);
    size_t length = 0;
    int r = text ? fsio_read(path, text, CONFIG_FILE_SIZE_MAX + 1, &length) : -ENOMEM;

    *ret_problem = text && r == 0 ? normalise_text(text, length)
                   : r == -EFBIG  ? "is larger than 1 MB"
                                  : "cannot be read";
    if (!*ret_problem)
        return text;
    free(text);
    return NULL;
}

static const char *store_file_name(struct config_text *t, const char *name)
{
    char **grown = realloc(t->files, (t->file_count + 1) * sizeof *grown);

    if (!grown)
        return NULL;
    t->files = grown;
    grown[t->file_count] = strdup(name);
    return grown[t->file_count] ? grown[t->file_count++] : NULL;
}

/* ---- included files ---- */

/* NOLINTBEGIN(misc-no-recursion): CONFIG_INCLUDE_DEPTH_MAX bounds it */

static int append_file(struct config_reader *r, struct config_text *t, struct source *s);

/* Finds the file that @s includes as @name. */
static void find_include(struct config_reader *r, const struct source *s, const char *name, char *ret,
                         size_t size)
{
    const char *slash = strrchr(s->name, '/');

    snprintf(ret, size, "%.*s%s", name[0] != '/' && slash ? (int)(slash - s->name) + 1 : 0, s->name, name);
    if (strcmp(ret, name) == 0 || access(ret, F_OK) == 0 || access(name, F_OK) < 0)
        return;
    config_report(
        r, CONFIG_WARNING, location(s),
        "@include \"%s\": there is no %s, so the one in the working directory is read: write its full path",
        name, ret);
    snprintf(ret, size, "%s", name);
}

/* @text is the file name, with its quotes. */
static int append_included_file(struct config_reader *r, struct config_text *t, struct source *s,
                                const struct token *text)
{
    char name[PATH_MAX], path[2 * PATH_MAX];
    struct source in = {.line = 1, .depth = s->depth + 1};
    const char *problem = NULL;

    snprintf(name, sizeof name, "%.*s", (int)text->length - 2, text->at + 1);
    find_include(r, s, name, path, sizeof path);
    if (in.depth > CONFIG_INCLUDE_DEPTH_MAX)
        problem = "exceeds the limit of included files: do the files include each other?";
    else
        in.text = load_file(path, &problem);
    if (problem) {
        config_report(r, CONFIG_ERROR, location(s), "@include: %s %s", path, problem);
        return 1;
    }
    in.name = store_file_name(t, path);
    int result = in.name ? append_file(r, t, &in) : -ENOMEM;

    free(in.text);
    return result == 0 && !append_newline(t, s) ? -ENOMEM : result;
}

/* Does the token at @at begin its line? */
static bool begins_line(const struct source *s, const char *at)
{
    while (at > s->text && (at[-1] == ' ' || at[-1] == '\t'))
        at--;
    return at == s->text || at[-1] == '\n';
}

static void track_brackets(struct source *s, const struct token *token)
{
    if (token->kind != TOKEN_PUNCT)
        return;
    if (strchr("([{", *token->at) && s->bracket_count < sizeof s->brackets)
        s->brackets[s->bracket_count++] = *token->at;
    else if (strchr(")]}", *token->at) && s->bracket_count > 0)
        s->bracket_count--;
}

static bool in_list(const struct source *s)
{
    return s->bracket_count > 0 && s->brackets[s->bracket_count - 1] != '{';
}

/*
 * Only libconfig 1.7 and later accepts trailing commas: ("a", "b",). They are removed, so that all hosts read
 * a file in the same way.
 */
static bool is_trailing_comma(const struct source *s, const struct token *token, const struct token *next)
{
    return token_is_punct(token, ',') && in_list(s) &&
           (token_is_punct(next, ',') || token_is_punct(next, ')') || token_is_punct(next, ']'));
}

static bool is_number(const struct token *token)
{
    size_t sign = *token->at == '-' || *token->at == '+';

    return token->kind == TOKEN_WORD && token->length > sign &&
           sign + strspn(token->at + sign, "0123456789") == token->length;
}

/* libconfig 1.5 cuts a number to 32 bits unless it ends with L. Leading zeros are dropped, so that no version
 * can read it as octal. */
static bool append_number(struct config_text *t, const char *text, size_t length)
{
    for (; length > 1 && *text == '0'; length--)
        text++;
    return append(t, text, length) && (length < strlen("2147483648") || append(t, "L", 1));
}

static bool append_token(struct config_text *t, struct source *s, const struct token *token,
                         const struct token *next)
{
    static const char join[] = {'"', CONFIG_JOIN_BYTE};
    bool joined = token->kind == TOKEN_STRING && s->after_string && in_list(s),
         trailing = is_trailing_comma(s, token, next);

    track_brackets(s, token);
    s->after_string = token->kind == TOKEN_STRING;
    s->at = token->at + token->length;
    if (trailing)
        return true;
    if (is_number(token))
        return append_number(t, token->at, token->length);
    return append(t, joined ? join : token->at, joined ? 2 : 1) &&
           append(t, token->at + 1, token->length - 1);
}

static int append_file(struct config_reader *r, struct config_text *t, struct source *s)
{
    int result = append_newline(t, s) ? 0 : -ENOMEM;

    s->at = s->text;
    while (result == 0) {
        struct token token = token_next(s->at), next;

        if (token.unclosed_comment && skip_to(t, s, token.unclosed_comment))
            config_report(r, CONFIG_WARNING, location(s),
                          "a comment is not closed: nothing after its \"/*\" is read");
        if (!skip_to(t, s, token.at))
            return -ENOMEM;
        if (token.kind == TOKEN_END)
            return 0;
        if (token.kind == TOKEN_UNCLOSED_STRING) {
            config_report(r, CONFIG_ERROR, location(s), "a quote is opened and not closed on this line");
            return 1;
        }
        next = token_next(token.at + token.length);
        if (token.length == strlen("@include") && strncmp(token.at, "@include", token.length) == 0 &&
            next.kind == TOKEN_STRING && begins_line(s, token.at)) {
            s->at = next.at + next.length;
            result = append_included_file(r, t, s, &next);
        } else if (!append_token(t, s, &token, &next)) {
            result = -ENOMEM;
        }
    }
    return result;
}

/* NOLINTEND(misc-no-recursion) */

int config_text_read(struct config_reader *r, const char *path, struct config_text *ret)
{
    struct source s = {.line = 1};
    const char *problem;
    int result;

    *ret = (struct config_text){0};
    s.text = load_file(path, &problem);
    if (problem) {
        config_report(r, CONFIG_ERROR, (struct config_line){path}, "%s", problem);
        return 1;
    }
    s.name = store_file_name(ret, path);
    result = s.name ? append_file(r, ret, &s) : -ENOMEM;
    free(s.text);
    if (result < 0)
        config_report(r, CONFIG_ERROR, (struct config_line){path}, "cannot be read: %s", strerror(-result));
    return result != 0;
}

void config_text_deinit(struct config_text *t)
{
    for (size_t i = 0; i < t->file_count; i++)
        free(t->files[i]);
    free(t->files);
    free(t->lines);
    free(t->text);
    *t = (struct config_text){0};
}

struct config_line config_text_locate_line(const struct config_text *t, int line)
{
    /* The text starts with an extra line end. */
    return line >= 2 && (size_t)line - 2 < t->line_count ? t->lines[line - 2] : (struct config_line){NULL, 0};
}
