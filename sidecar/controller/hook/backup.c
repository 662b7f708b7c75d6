#include "controller/hook/backup.h"

#include <limits.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "util/cleanup.h"
#include "util/macro.h"

/* COPY is the word that file managers add. They put it before the extension (EXT), such as ".sh". */
#define COPY "(copy|copie|copia|c\xc3\xb3pia|c\xc3\xb2pia|kopie|kopia|kopi|kopio|kopya)"
#define EXT  "(\\.[^. ]+)?"

/* The original name is the first group, followed by the EXT group. */
static const struct pattern {
    const char *regex;
    unsigned ext_group; /* the number of the EXT group; 0: none */
    char required_char; /* skip the regex for names without this character */
} backup_patterns[] = {
    {"^(.+)\\.[0-9]+\\.[0-9-]+@[0-9:]+~$", 0, '~'}, /* Ansible */
    {"^(.+)\\.~[0-9]+~$", 0, '~'},                  /* Emacs and cp, numbered */
    {"^(.+)~$", 0, '~'},                            /* Emacs, vim, nano, cp */
    {"^#(.+)#$", 0, '#'},                           /* Emacs, of a file that is being edited */
    /* Also with a number or a date: hook.bak2, hook.save.1, hook.old-2026-01-31 */
    {"^(.+)\\.(bak|backup|old|new|orig|tmp|disabled" /* people, sed -i.bak, patch */
     "|rej|save|sw[a-p]|part|filepart"               /* patch, nano, vim, uploads under way */
     "|dpkg-(old|new|dist|tmp|bak|backup|remove)|distrib|ucf-(old|new|dist)"
     "|(rpm|pac)(save|new|orig))[0-9]*([._:-][0-9]+)*$",
     0, '.'},
    {"^(.+) \\(([^()]* )?" COPY "( [^()]*)?\\)" EXT "$", 5, ' '}, /* hook (copy), hook (3rd copy).sh */
    {"^(.+) \\([0-9]+\\)" EXT "$", 2, ' '},                       /* hook (2) */
    {"^(.+) - " COPY EXT "$", 3, ' '},                            /* hook - Copy */
    {"^(.+) " COPY "( [0-9]+)?" EXT "$", 4, ' '},                 /* hook copy 2 */
};

/* Turns the name of a copy into that of the original. */
static bool strip_suffix(char *name, const struct pattern *pattern)
{
    regmatch_t at[8];
    regex_t compiled;

    if (!strchr(name, pattern->required_char))
        return false;
    if (regcomp(&compiled, pattern->regex, REG_EXTENDED | REG_ICASE) != 0)
        return false; /* out of memory */
    bool found = regexec(&compiled, name, ARRAY_SIZE(at), at, 0) == 0;

    regfree(&compiled);
    if (!found)
        return false;
    char *end = name + (at[1].rm_eo - at[1].rm_so);
    const char *ext = pattern->ext_group > 0 && at[pattern->ext_group].rm_so >= 0
                          ? name + at[pattern->ext_group].rm_so
                          : "";

    memmove(name, name + at[1].rm_so, (size_t)(end - name));
    memmove(end, ext, strlen(ext) + 1);
    return true;
}

bool backup_parse_name(const char *name, char *ret_original)
{
    bool copy = false;
    size_t i = 0;

    strcpy(ret_original, name);
    while (i < ARRAY_SIZE(backup_patterns)) {
        bool found = strip_suffix(ret_original, &backup_patterns[i]);

        copy = copy || found;
        i = found ? 0 : i + 1; /* it may be a copy of a copy */
    }
    return copy;
}

static bool is_listed(char *const paths[], unsigned count, const char *name)
{
    for (unsigned i = 0; i < count; i++)
        if (paths[i] && strcmp(basename(paths[i]), name) == 0)
            return true;
    return false;
}

/* Like backup_parse_name(), for a path. */
static bool parse_path(const char *path, char ret_original[NAME_MAX + 1])
{
    return strlen(basename(path)) <= NAME_MAX && backup_parse_name(basename(path), ret_original);
}

unsigned backup_filter(char *paths[], unsigned count)
{
    char original[NAME_MAX + 1];
    unsigned left = 0;

    for (unsigned i = 0; i < count; i++)
        if (parse_path(paths[i], original) && is_listed(paths, count, original))
            free(steal_ptr(paths[i]));
    for (unsigned i = 0; i < count; i++) {
        char *path = steal_ptr(paths[i]);

        if (path)
            paths[left++] = path;
    }
    return left;
}

const char *backup_find_first(char *const paths[], unsigned count)
{
    char original[NAME_MAX + 1];

    for (unsigned i = 0; i < count; i++)
        if (parse_path(paths[i], original))
            return basename(paths[i]);
    return NULL;
}
