#include "config/text.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "config/reader.h"
#include "config/tokens.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/macro.h"

/* Kept for the messages. */
struct config_file {
    struct config_file *next;
    char *name, *text;
};

/* What all files are copied to. A failed write shows when the streams are closed. */
struct output {
    struct config_reader *r;
    FILE *text, *lines;
    char *buffer; /* each file is read into it, and then gets a copy of its own size */
    size_t bytes_read, tokens_read;
};

/* A file that is being copied. */
struct source {
    const char *at; /* read position */
    struct config_line line;
    unsigned depth;
    char brackets[256]; /* stack of open brackets */
    size_t bracket_count;
    bool after_string; /* the last token was a string */
};

static void begin_line(struct output *o, const struct source *s)
{
    fputc('\n', o->text);
    fwrite(&s->line, sizeof s->line, 1, o->lines);
}

/* Skips to @end, and copies only the line ends. */
static void skip_to(struct output *o, struct source *s, const char *end)
{
    fputc(' ', o->text);
    while (s->at < end)
        if (*s->at++ == '\n') {
            s->line.line++;
            s->line.text = s->at;
            begin_line(o, s);
        }
}

/* ---- odd bytes ---- */

/* Reports the bytes at @odd, and returns false. */
static bool refuse_bytes(struct output *o, struct source *s, const char *odd)
{
    skip_to(o, s, odd);
    config_report(o->r, CONFIG_ERROR, s->line,
                  "unexpected \"%s\" in column %td; use UTF-8, plain blanks and quotes, and LF or CRLF%s",
                  CONFIG_ODD_BYTES(odd), odd - s->line.text + 1, CONFIG_SHOWN_LINE(s->line));
    return false;
}

/* Not even a comment may have these: a NUL would hide the rest of the file, and a lone CR the next line. */
static const char *find_nul_or_lone_cr(const char *text, size_t length)
{
    for (const char *at = text; at < text + length; at++)
        if (*at == '\0' || (*at == '\r' && at[1] != '\n'))
            return at;
    return NULL;
}

/* The checks of values find such bytes in a string. */
static const char *find_odd_byte(const struct token *token)
{
    for (const char *at = token->at; token->kind != TOKEN_STRING && at < token->at + token->length; at++)
        if ((*at < ' ' || *at > '~') && *at != '\t' && *at != '\r')
            return at;
    return NULL;
}

/* ---- one token ---- */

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

/*
 * libconfig cuts a number to 32 bits unless it ends with L, and its versions differ about leading zeros. So
 * we read the number that begins a word, and pass it on in decimal.
 */
static bool append_word(struct output *o, struct source *s, const struct token *word)
{
    const char *digits = word->at + (*word->at == '-' || *word->at == '+'), *end = word->at + word->length;
    char *rest = (char *)word->at;

    if (isdigit((unsigned char)*digits)) {
        errno = 0;
        long long number = strtoll(word->at, &rest, strncasecmp(digits, "0x", 2) == 0 ? 16 : 10);

        if (errno == ERANGE) {
            config_report(o->r, CONFIG_ERROR, s->line, "a number is too large%s", CONFIG_SHOWN_LINE(s->line));
            return false;
        }
        fprintf(o->text, "%lld%s", number, number == (int)number || *rest == 'L' ? "" : "L");
    }
    fwrite(rest, 1, (size_t)(end - rest), o->text);
    return true;
}

static bool append_token(struct output *o, struct source *s, const struct token *token,
                         const struct token *next)
{
    if (token->kind == TOKEN_WORD && !append_word(o, s, token))
        return false;
    if (token->kind == TOKEN_STRING && s->after_string && in_list(s))
        fprintf(o->text, "\"%c\"", CONFIG_JOIN_BYTE);
    if (token->kind != TOKEN_WORD && !is_trailing_comma(s, token, next))
        fwrite(token->at, 1, token->length, o->text);
    track_brackets(s, token);
    s->after_string = token->kind == TOKEN_STRING;
    s->at = token->at + token->length;
    return true;
}

/* ---- files ---- */

/* Adds the file @path to the front of the list. Returns NULL, or what is wrong. */
static const char *load_file(struct output *o, const char *path, size_t *ret_length)
{
    int r = fsio_read(path, o->buffer, CONFIG_FILE_SIZE_MAX - o->bytes_read + 1, ret_length);

    if (r < 0)
        return r == -EFBIG            ? "makes the configuration larger than 1 MB"
               : r == -FSIO_NO_WRITER ? "is a FIFO without a writer"
                                      : "cannot be read";
    struct config_file *f = malloc(sizeof *f);

    if (f) {
        *f = (struct config_file){o->r->text.files, strdup(path), malloc(*ret_length + 1)};
        o->r->text.files = f;
    }
    if (!f || !f->name || !f->text)
        return "cannot be read: out of memory";
    memcpy(f->text, o->buffer, *ret_length + 1);
    o->bytes_read += *ret_length;
    return NULL;
}

/* NOLINTBEGIN(misc-no-recursion): CONFIG_INCLUDE_DEPTH_MAX bounds it */

static bool append_file(struct output *o, const char *path, const struct source *parent);

/* Finds the file that @s includes as @name. */
static void find_include(struct config_reader *r, const struct source *s, const char *name, char *ret,
                         size_t size)
{
    const char *slash = strrchr(s->line.file, '/');

    snprintf(ret, size, "%.*s%s", name[0] != '/' && slash ? (int)(slash - s->line.file) + 1 : 0, s->line.file,
             name);
    if (strcmp(ret, name) == 0 || access(ret, F_OK) == 0 || access(name, F_OK) < 0)
        return;
    config_report(
        r, CONFIG_WARNING, s->line,
        "@include \"%s\": there is no %s, so the one in the working directory is read: write its full path",
        name, ret);
    snprintf(ret, size, "%s", name);
}

/* @quoted is the file's name. */
static bool append_included_file(struct output *o, struct source *s, const struct token *quoted)
{
    char path[2 * PATH_MAX];

    find_include(o->r, s, FORMAT(PATH_MAX, "%.*s", (int)quoted->length - 2, quoted->at + 1), path,
                 sizeof path);
    if (!append_file(o, path, s))
        return false;
    begin_line(o, s);
    skip_to(o, s, quoted->at + quoted->length);
    return true;
}

static bool append_tokens(struct output *o, struct source *s)
{
    for (struct token token = token_next(s->at);; token = token_next(s->at)) {
        skip_to(o, s, token.unclosed_comment ?: token.at);
        if (token.unclosed_comment)
            config_report(o->r, CONFIG_WARNING, s->line,
                          "a comment is not closed: nothing after its \"/*\" is read");
        if (token.kind == TOKEN_END)
            return true;
        const char *odd = find_odd_byte(&token);

        if (odd)
            return refuse_bytes(o, s, odd);
        if (token.kind == TOKEN_UNCLOSED_STRING || ++o->tokens_read > CONFIG_TOKENS_MAX) {
            config_report(o->r, CONFIG_ERROR, s->line, "%s",
                          token.kind == TOKEN_UNCLOSED_STRING
                              ? "a quote is opened and not closed on this line"
                              : "there are far too many options or entries: is this the right file?");
            return false;
        }
        struct token next = token_next(token.at + token.length);
        bool includes = token.length == strlen("@include") && starts_with(token.at, "@include") &&
                        next.kind == TOKEN_STRING;

        if (includes ? !append_included_file(o, s, &next) : !append_token(o, s, &token, &next))
            return false;
    }
}

/* @parent includes it; NULL: it is the configuration itself. False: an error is reported. */
static bool append_file(struct output *o, const char *path, const struct source *parent)
{
    struct source s = {.depth = parent ? parent->depth + 1 : 0};
    size_t length = 0;
    const char *problem = s.depth > CONFIG_INCLUDE_DEPTH_MAX
                              ? "exceeds the limit of included files: do the files include each other?"
                              : load_file(o, path, &length);

    if (problem && parent)
        config_report(o->r, CONFIG_ERROR, parent->line, "@include: %s %s", path, problem);
    else if (problem)
        config_report(o->r, CONFIG_ERROR, (struct config_line){path}, "%s", problem);
    if (problem)
        return false;
    const struct config_file *f = o->r->text.files;
    const char *odd = find_nul_or_lone_cr(f->text, length);

    s.at = f->text;
    s.line = (struct config_line){f->name, 1, f->text};
    begin_line(o, &s);
    return odd ? refuse_bytes(o, &s, odd) : append_tokens(o, &s);
}

/* NOLINTEND(misc-no-recursion) */

static bool close_stream(FILE *f)
{
    bool is_complete = f && !ferror(f);

    return f && fclose(f) == 0 && is_complete;
}

int config_text_read(struct config_reader *r)
{
    char *lines = NULL;
    size_t text_size = 0, lines_size = 0;
    struct output o = {r, open_memstream(&r->text.text, &text_size), open_memstream(&lines, &lines_size),
                       malloc(CONFIG_FILE_SIZE_MAX + 1)};
    bool is_valid = o.text && o.lines && o.buffer && append_file(&o, r->path, NULL);
    bool is_complete = close_stream(o.text) && o.buffer;

    free(o.buffer);
    is_complete = close_stream(o.lines) && is_complete;
    r->text.lines = (struct config_line *)lines;
    r->text.line_count = lines_size / sizeof(struct config_line);
    if (!is_complete)
        config_report(r, CONFIG_ERROR, (struct config_line){r->path}, "cannot be read: out of memory");
    return !is_valid || !is_complete;
}

void config_text_deinit(struct config_text *t)
{
    for (struct config_file *f; (f = t->files); free(f)) {
        t->files = f->next;
        free(f->name);
        free(f->text);
    }
    free(t->lines);
    free(t->text);
    *t = (struct config_text){};
}

struct config_line config_text_locate_line(const struct config_text *t, int line)
{
    /* The text starts with an extra line end. */
    return line >= 2 && (size_t)line - 2 < t->line_count ? t->lines[line - 2] : (struct config_line){NULL, 0};
}
