#include "controller/systemd/command_line.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "util/fsio.h"
#include "util/shell_token.h"
#include "util/strbuf.h"
#include "util/wordlist.h"

#define SCRIPT_SIZE 65536
#define LINE_SIZE   4096
#define START_VERBS "run start restart up exec attach launch play shell"

struct pattern {
    const char *program;
    const char *required_arguments; /* one of these arguments must follow; NULL: any */
    const char *forbidden_argument; /* this one must not */
};

static const struct pattern delegators[] = {
    {"docker", START_VERBS},
    {"docker-compose", START_VERBS},
    {"podman", START_VERBS, "--cgroups=split"},
    {"podman-compose", START_VERBS},
    {"nerdctl", START_VERBS},
    {"ctr", START_VERBS},
    {"lxc", START_VERBS},
    {"incus", START_VERBS},
    {"machinectl", START_VERBS},
    {"kubectl", START_VERBS},
    {"systemd-run"},
    {0},
};

static const struct pattern container_names[] = {{"podman", "--name", "--replace"}, {0}};

static const struct pattern login_programs[] = {
    {"su"}, {"runuser", "- -l --login"}, {"sudo", "-i --login"}, {0}};

/*
 * Copies the words of one line to @ret, without the shell's punctuation. With @lower, "$DOCKER" thus becomes
 * docker. Returns the next line.
 */
static const char *normalise_line(const char *text, char ret[LINE_SIZE], bool lower)
{
    struct shell_token t = {.rest = text, .splits_quoted = true};

    ret[0] = '\0';
    while (shell_token_next(&t) && t.sign != '\n')
        strbuf_append_or_cut(ret, LINE_SIZE, "%s ", t.word);
    for (char *c = ret; *c; c++)
        /* These are left from a variable, or were escaped for an inner shell. */
        if (strchr("${}\"'`;&|()", *c))
            *c = ' ';
        else if (lower && *c >= 'A' && *c <= 'Z')
            *c = (char)(*c - 'A' + 'a');
    return t.rest;
}

static bool pattern_matches(const struct pattern *p, const char *program, const char *arguments)
{
    if (strcmp(basename(program), p->program) != 0 ||
        (p->forbidden_argument && wordlist_has(arguments, p->forbidden_argument)))
        return false;
    WORDLIST_FOREACH (argument, arguments) {
        if (argument.word[0] == '-')
            *strchrnul(argument.word, '=') = '\0';
        if (!p->required_arguments || wordlist_has(p->required_arguments, argument.word))
            return true;
    }
    return false;
}

static const char *search_text(const char *text, const struct pattern *patterns)
{
    char line[LINE_SIZE];

    while (*text) {
        text = normalise_line(text, line, true);
        for (struct wordlist_cursor c = {.rest = line}; wordlist_next(&c);)
            for (const struct pattern *p = patterns; p->program; p++)
                if (pattern_matches(p, c.word, c.rest))
                    return p->program;
    }
    return NULL;
}

static const char *search_script(const char *path, const struct pattern *patterns)
{
    char text[SCRIPT_SIZE] = "";
    const char *suffix = strrchr(path, '.');
    struct stat st;

    if (path[0] != '/' || stat(path, &st) < 0 || !S_ISREG(st.st_mode) || st.st_size == 0)
        return NULL;
    fsio_read(path, text, SCRIPT_SIZE, NULL); /* the beginning of a longer file will do */
    text[SCRIPT_SIZE - 1] = '\0';
    bool shell = strncmp(text, "#!", 2) == 0 && memmem(text, strcspn(text, "\n"), "sh", 2);

    return shell || (suffix && strcmp(suffix, ".sh") == 0) ? search_text(text, patterns) : NULL;
}

static const char *search_text_and_scripts(const char *commands, const struct pattern *patterns)
{
    const char *found = search_text(commands, patterns);
    char line[LINE_SIZE];

    while (*commands && !found) {
        commands = normalise_line(commands, line, false);
        for (struct wordlist_cursor c = {.rest = line}; !found && wordlist_next(&c);)
            found = search_script(c.word, patterns);
    }
    return found;
}

const char *command_line_find_delegator(const char *commands)
{
    return search_text_and_scripts(commands, delegators);
}

bool command_line_reuses_container_name(const char *commands)
{
    return search_text_and_scripts(commands, container_names) != NULL;
}

bool command_line_opens_session(const char *commands, bool in_scripts)
{
    return (in_scripts ? search_text_and_scripts(commands, login_programs)
                       : search_text(commands, login_programs)) != NULL;
}

/*
 * Does this init script pass its work on to systemd? It does if it loads the distribution's init functions.
 * Masking the unit does not help: Debian's functions then exit at once.
 */
static bool init_script_redirects(const char *path)
{
    char text[SCRIPT_SIZE];

    return strstr(path, "/init.d/") && access(path, X_OK) == 0 &&
           fsio_read_beginning(path, text, sizeof text) &&
           (strstr(text, "/init-functions") || strstr(text, "init-d-script") ||
            strstr(text, "init.d/functions"));
}

static bool next_operand(struct wordlist_cursor *c)
{
    while (wordlist_next(c))
        if (c->word[0] != '-')
            return true;
    return false;
}

/* @c is at the program. */
static const char *match_unit_call(struct wordlist_cursor c, const char *verbs,
                                   char ret_unit[WORDLIST_WORD_SIZE])
{
    struct wordlist_cursor first = c;

    if (!next_operand(&first))
        return NULL;
    struct wordlist_cursor second = first;
    bool has_second = next_operand(&second);

    if (wordlist_has(verbs, first.word) && init_script_redirects(c.word)) {
        strcpy(ret_unit, basename(c.word));
        return "an init script";
    }
    if (has_second && wordlist_has(verbs, first.word) && strcmp(basename(c.word), "systemctl") == 0) {
        strcpy(ret_unit, second.word);
        return "systemctl";
    }
    if (has_second && wordlist_has(verbs, second.word) &&
        wordlist_has("service invoke-rc.d", basename(c.word))) {
        strcpy(ret_unit, first.word);
        return "service";
    }
    return NULL;
}

const char *command_line_find_unit(const char *text, bool starts, char ret_unit[WORDLIST_WORD_SIZE])
{
    bool skips_redirect = false;
    char line[LINE_SIZE];

    while (*text) {
        text = normalise_line(text, line, false);
        skips_redirect = skips_redirect || strstr(line, "SYSTEMCTL_SKIP_REDIRECT=");
        for (struct wordlist_cursor c = {.rest = line};
             wordlist_next(&c) && !wordlist_has("echo printf", c.word);) {
            const char *tool = match_unit_call(c, starts ? "start restart" : "stop", ret_unit);

            if (!tool || (skips_redirect && strstr(c.word, "/init.d/")))
                continue;
            if (!strpbrk(ret_unit, "abcdefghijklmnopqrstuvwxyz"))
                strcpy(ret_unit, "NAME");
            return tool;
        }
    }
    return NULL;
}
