#include "controller/hook/shell_line.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "util/executable.h"
#include "util/macro.h"
#include "util/wordlist.h"

#define KEYWORDS "! { } if then elif else fi while until do done esac exec command eval"
#define BUILTINS                                                                                             \
    ": [ break case continue echo exit export false for kill printf read return set test trap "              \
    "true ulimit umask unset wait"
#define WRAPPERS                                                                                             \
    "chpst chrt daemon daemonize doas env flock gosu ionice nice nohup numactl prlimit runuser "             \
    "setpriv setsid setuidgid start-stop-daemon stdbuf su sudo taskset timeout unshare"
#define INTERPRETERS "ash bash dash java ksh lua node nodejs perl php python ruby sh zsh"
#define TOOLS      "awk cat curl find grep logger mariadb mysql rsync sed sleep ssh systemctl tail tee xargs"
#define USER_FLAGS "-u -g --user --group --reuid --regid --chuid --name"
#define DEPTH_MAX  3 /* of sh -c within sh -c */

enum expected { EXPECT_COMMAND, EXPECT_DIRECTORY, EXPECT_WRAPPED, EXPECT_SCRIPT, EXPECT_ARGUMENT };

struct parser {
    struct shell_line *line;
    char directory[SHELL_LINE_WORD_SIZE];
    char wrapper[WORDLIST_WORD_SIZE]; /* the name of the last program that was found */
    size_t words;
};

/* Ignores a version at the end of the name: python3.11 counts as python. */
static bool is_interpreter(const char *path)
{
    char name[WORDLIST_WORD_SIZE];

    snprintf(name, sizeof name, "%s", basename(path));
    for (size_t n = strlen(name); n > 0 && strchr("0123456789.", name[n - 1]); n--)
        name[n - 1] = '\0';
    return wordlist_has(INTERPRETERS, name);
}

bool shell_line_is_wrapper(const char *path)
{
    return wordlist_has(WRAPPERS, basename(path)) || is_interpreter(path);
}

bool shell_line_is_tool(const char *path)
{
    return wordlist_has(TOOLS, basename(path));
}

const char *shell_line_next_named_program(struct shell_token *t)
{
    while (shell_token_next(t)) {
        const char *equals = strrchr(t->word, '='), *word = equals ? equals + 1 : t->word;

        if (word[0] == '/' && !executable_find_problem(word) && !shell_line_is_wrapper(word) &&
            !shell_line_is_tool(word))
            return word;
    }
    return NULL;
}

static void make_absolute(const struct parser *p, const char *word, char ret[SHELL_LINE_WORD_SIZE])
{
    if (word[0] == '/')
        strcpy(ret, word);
    else
        snprintf(ret, SHELL_LINE_WORD_SIZE, "%s/%s", p->directory, word + (strncmp(word, "./", 2) ? 0 : 2));
}

static void find_program(const struct parser *p, const char *word, char ret[SHELL_LINE_WORD_SIZE])
{
    char dirs[] = EXECUTABLE_PATH, *rest = dirs;

    if (strchr(word, '/')) {
        make_absolute(p, word, ret);
        return;
    }
    for (const char *dir; (dir = strsep(&rest, ":"));) {
        snprintf(ret, SHELL_LINE_WORD_SIZE, "%s/%s", dir, word);
        if (!executable_find_problem(ret))
            return;
    }
    strcpy(ret, word);
}

static enum expected add_program(struct parser *p, const char *path)
{
    if (p->line->count < SHELL_LINE_PROGRAMS_MAX) {
        struct shell_program *program = &p->line->programs[p->line->count++];

        strcpy(program->path, path);
        program->is_wrapper = shell_line_is_wrapper(path);
        program->always_runs = p->words == 1;
    }
    snprintf(p->wrapper, sizeof p->wrapper, "%s", basename(path));
    return is_interpreter(path)          ? EXPECT_SCRIPT
           : shell_line_is_wrapper(path) ? EXPECT_WRAPPED
                                         : EXPECT_ARGUMENT;
}

static enum expected take_command(struct parser *p, const char *word)
{
    char path[SHELL_LINE_WORD_SIZE];

    if (wordlist_has(KEYWORDS, word) || word[strcspn(word, "=/")] == '=')
        return EXPECT_COMMAND;
    if (strcmp(word, "cd") == 0)
        return EXPECT_DIRECTORY;
    if (wordlist_has(". source", word))
        return EXPECT_SCRIPT;
    if (wordlist_has(BUILTINS, word) || strpbrk(word, "$*?~<>#"))
        return EXPECT_ARGUMENT;
    find_program(p, word, path);
    return add_program(p, path);
}

/*
 * Handles an argument of a wrapper such as su or env, and adds it if it is a program. Skips user names,
 * because a daemon's user often has the same name as its program.
 */
static enum expected take_wrapped(struct parser *p, const char *word, const char *previous)
{
    char path[SHELL_LINE_WORD_SIZE];
    bool is_user =
        !strchr(word, '/') &&
        (wordlist_has(USER_FLAGS, previous) || wordlist_has("gosu setuidgid", basename(previous)) ||
         (wordlist_has("su runuser", p->wrapper) && strcmp(previous, "--") != 0));

    if (starts_with(word, "--exec=") || starts_with(word, "--startas="))
        word = strchr(word, '=') + 1;
    if (word[0] == '/' && wordlist_has("-C -d --chdir", previous) && executable_find_problem(word))
        strcpy(p->directory, word);
    if (word[0] == '-' || is_user || wordlist_has("-s --shell", previous))
        return EXPECT_WRAPPED;
    find_program(p, word, path);
    return executable_find_problem(path) ? EXPECT_WRAPPED : add_program(p, path);
}

static enum expected take_word(struct parser *p, enum expected expected, const char *word,
                               const char *previous)
{
    char path[SHELL_LINE_WORD_SIZE];
    struct stat st;

    if (expected == EXPECT_COMMAND)
        return take_command(p, word);
    if (expected == EXPECT_ARGUMENT || strpbrk(word, "<>"))
        return EXPECT_ARGUMENT;
    if (expected == EXPECT_WRAPPED)
        return take_wrapped(p, word, previous);
    make_absolute(p, word, path);
    if (expected == EXPECT_SCRIPT)
        return stat(path, &st) == 0 && S_ISREG(st.st_mode) ? add_program(p, path) : EXPECT_SCRIPT;
    strcpy(p->directory, path);
    return EXPECT_ARGUMENT;
}

static bool is_shell_line(const struct parser *p, enum expected expected, const char *previous)
{
    return (expected == EXPECT_WRAPPED || expected == EXPECT_SCRIPT) &&
           (strcmp(previous, "--command") == 0 ||
            (previous[0] == '-' && previous[1] != '-' && strchr(previous, 'c'))) &&
           wordlist_has("ash bash dash flock ksh runuser sh su zsh", p->wrapper);
}

// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it
static void parse(struct parser *p, const char *text, unsigned depth)
{
    char previous[SHELL_LINE_WORD_SIZE] = "";
    enum expected expected = EXPECT_COMMAND;

    for (struct shell_token t = {.rest = text}; shell_token_next(&t);) {
        if (t.sign) {
            expected = t.sign == ')' ? EXPECT_ARGUMENT : EXPECT_COMMAND;
            continue;
        }
        p->words++;
        if (*t.rest == '(') { /* a function, or $( */
            expected = EXPECT_ARGUMENT;
        } else if (depth < DEPTH_MAX && is_shell_line(p, expected, previous)) {
            parse(p, t.word, depth + 1);
            expected = EXPECT_ARGUMENT;
        } else {
            expected = take_word(p, expected, t.word, previous);
        }
        strcpy(previous, t.word);
    }
}

void shell_line_parse(const char *text, struct shell_line *ret)
{
    ret->count = 0;
    parse(&(struct parser){.line = ret}, text, 0);
}
