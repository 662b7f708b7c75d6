/*
 * Explains a syntax error. libconfig says only "syntax error", often one line too late. So this file parses
 * the text again, up to the first error that a person would see.
 */
#include <regex.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "config/reader.h"
#include "config/tokens.h"
#include "util/macro.h"

#define DEPTH_MAX       32
#define SHOWN_BYTES_MAX 60 /* bytes shown of a word, which may be as long as the file */

struct parser {
    struct config_reader *r;
    struct token token, assignment; /* the current token, and the last "=" */
    int line;
    unsigned depth;
    bool done; /* the error is reported, or a limit is reached */
};

static void advance(struct parser *p)
{
    p->token = token_next(p->token.at + p->token.length);
}

/* Reports an error at the current token. */
__attribute__((format(printf, 2, 3))) static void report(struct parser *p, const char *format, ...)
{
    char text[300];
    va_list args;

    if (p->done)
        return;
    for (const char *at = p->r->text.text; at < p->token.at; at++)
        p->line += *at == '\n';
    struct config_line at = config_text_locate_line(&p->r->text, p->line);

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    config_report(p->r, CONFIG_ERROR, at, "%s", text);
    p->done = true;
}

static bool token_matches(const struct token *t, const char *pattern)
{
    char word[SHOWN_BYTES_MAX + 2];
    regex_t compiled;
    bool found = false;

    snprintf(word, sizeof word, "%.*s", (int)t->length, t->at);
    if (regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB | REG_ICASE) == 0) {
        found = regexec(&compiled, word, 0, NULL, 0) == 0;
        regfree(&compiled);
    }
    return found;
}

static bool is_name(const struct token *t)
{
    return t->kind == TOKEN_WORD && token_matches(t, "^[a-z*][-a-z0-9_*]*$");
}

static int shown_length(const struct token *t)
{
    return t->length < SHOWN_BYTES_MAX ? (int)t->length : SHOWN_BYTES_MAX;
}

/* The length in bytes of a wrong quote character at @text, such as a typographic quote; 0: none. */
static size_t wrong_quote_length(const char *text)
{
    static const char *const quotes[] = {"\xe2\x80\x9c",
                                         "\xe2\x80\x9d",
                                         "\xe2\x80\x9e",
                                         "\xe2\x80\x9f",
                                         "\xe2\x80\x98",
                                         "\xe2\x80\x99",
                                         "\xe2\x80\x9a",
                                         "\xe2\x80\x9b",
                                         "\xc2\xab",
                                         "\xc2\xbb",
                                         "\xe2\x80\xb9",
                                         "\xe2\x80\xba",
                                         "\xef\xbc\x82",
                                         "'",
                                         "`",
                                         "\x93",
                                         "\x94",
                                         "\x84"};

    for (size_t i = 0; i < ARRAY_SIZE(quotes); i++)
        if (starts_with(text, quotes[i]))
            return strlen(quotes[i]);
    return 0;
}

/* A word where a value should be. */
static void check_word(struct parser *p, const char *name)
{
    const struct token *t = &p->token;
    const struct option_row *o = option_find(name);
    size_t quote = wrong_quote_length(t->at);

    if (token_matches(
            t, "^(true|false|[-+]?([0-9]+(\\.[0-9]*)?|\\.[0-9]+)(e[-+]?[0-9]+)?L?L?|0x[0-9a-f]+L?L?)$"))
        return;
    struct token following = token_next(t->at + t->length);

    if (is_name(t) &&
        (token_is_punct(&following, '=') || token_is_punct(&following, ':'))) { /* the next option */
        p->token = p->assignment;
        report(p, "%s: its value is missing", name);
    } else if (quote > 0)
        report(p, "%s: %.*s is the wrong kind of quote: write \"...\"", name, (int)quote, t->at);
    else if (o && o->type == OPTION_BOOL)
        report(p, "%s: %.*s is neither true nor false", name, shown_length(t), t->at);
    else
        report(p, "%s: %.*s needs quotes around it: \"%.*s\"", name, shown_length(t), t->at, shown_length(t),
               t->at);
}

/* NOLINTBEGIN(misc-no-recursion): DEPTH_MAX bounds it */
static void check_settings(struct parser *p, char end);

static void check_value(struct parser *p, const char *name);

/* Starts after the opening bracket. */
static void check_list(struct parser *p, const char *name, char end)
{
    while (!p->done && !token_is_punct(&p->token, end)) {
        check_value(p, name);
        if (p->done || token_is_punct(&p->token, end))
            break;
        if (p->token.kind == TOKEN_END)
            report(p, "%s: the \"%c\" that ends its list is missing", name, end);
        else if (!token_is_punct(&p->token, ','))
            report(p, "%s: a \",\" or the \"%c\" that ends its list is missing before \"%.*s\"", name, end,
                   shown_length(&p->token), p->token.at);
        advance(p);
    }
    advance(p);
}

static void check_value(struct parser *p, const char *name)
{
    if (++p->depth > DEPTH_MAX)
        p->done = true;
    if (p->token.kind == TOKEN_WORD) {
        check_word(p, name);
        advance(p);
    } else if (p->token.kind == TOKEN_STRING) {
        while (p->token.kind == TOKEN_STRING)
            advance(p);
    } else if (token_is_punct(&p->token, '(') || token_is_punct(&p->token, '[')) {
        char end = token_is_punct(&p->token, '(') ? ')' : ']';

        advance(p);
        check_list(p, name, end);
    } else if (token_is_punct(&p->token, '{')) {
        advance(p);
        check_settings(p, '}');
        advance(p);
    } else {
        report(p, "%s: its value is missing", name);
    }
    p->depth--;
}

/* Up to the bracket @end; '\0': to the end of the text. */
static void check_settings(struct parser *p, char end)
{
    char name[SHOWN_BYTES_MAX + 1];

    while (!p->done && !token_is_punct(&p->token, end) && p->token.kind != TOKEN_END) {
        if (token_matches(&p->token, "^@include$")) {
            report(p, "write it alone on its line: @include \"FILE\"");
            return;
        }
        if (end != '\0' && (token_is_punct(&p->token, ')') || token_is_punct(&p->token, ']'))) {
            report(p, "a \"%c\" is missing before the \"%c\"", end, *p->token.at);
            return;
        }
        if (token_is_punct(&p->token, ';') || token_is_punct(&p->token, ',')) {
            report(p, "there is an extra \"%c\"", *p->token.at);
            return;
        }
        if (!is_name(&p->token)) {
            report(p, "\"%.*s\" is found where an option name is expected, as in: ttl = \"10s\";",
                   shown_length(&p->token), p->token.at);
            return;
        }
        snprintf(name, sizeof name, "%.*s", (int)p->token.length, p->token.at);
        advance(p);
        if (!token_is_punct(&p->token, '=') && !token_is_punct(&p->token, ':')) {
            report(p, "%s: a \"=\" is missing after it", name);
            return;
        }
        p->assignment = p->token;
        advance(p);
        check_value(p, name);
        if (token_is_punct(&p->token, ';') || token_is_punct(&p->token, ','))
            advance(p);
    }
    if (end != '\0' && p->token.kind == TOKEN_END)
        report(p, "a \"%c\" is missing", end);
}

/* NOLINTEND(misc-no-recursion) */

void config_explain_syntax_error(struct config_reader *r, int line)
{
    struct parser p = {.r = r, .line = 1, .token = token_next(r->text.text)};
    struct config_line at = config_text_locate_line(&r->text, line);

    check_settings(&p, '\0');
    if (r->errors->count == 0)
        config_report(r, CONFIG_ERROR, at, "syntax error");
}
