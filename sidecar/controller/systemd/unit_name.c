#include "controller/systemd/unit_name.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "util/wordlist.h"

bool unit_name_has_type(const char *name, const char *types)
{
    const char *dot = strrchr(name, '.');

    return dot && wordlist_has(types, dot + 1);
}

bool unit_name_complete(const char *given, char ret[UNIT_NAME_SIZE])
{
    bool typed =
        unit_name_has_type(given, "service socket target device mount automount swap timer path slice scope");

    if (snprintf(ret, UNIT_NAME_SIZE, "%s%s", given, typed ? "" : ".service") >= UNIT_NAME_SIZE)
        return false;
    for (const char *c = ret; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr(":-_.\\@", *c))
            return false;
    return strrchr(ret, '.') != ret && ret[0] != '@' && !strstr(ret, "@.");
}

bool unit_name_is_listed(const char *names, const char *unit)
{
    char name[UNIT_NAME_SIZE];

    WORDLIST_FOREACH (given, names)
        if (unit_name_complete(given.word, name) && strcmp(name, unit) == 0)
            return true;
    return false;
}

void unit_name_add_mounts(const char *path, char names[UNIT_MOUNTS_SIZE])
{
    char name[UNIT_NAME_SIZE];
    size_t used = 0;

    for (const char *c = path + 1; path[0] == '/' && *c && used + sizeof "\\x00.mount" <= sizeof name; c++) {
        bool plain = isalnum((unsigned char)*c) || strchr(":_", *c) || (*c == '.' && used > 0);

        if (plain || *c == '/')
            used += (size_t)sprintf(name + used, "%c", plain ? *c : '-');
        else
            used += (size_t)sprintf(name + used, "\\x%02x", (unsigned char)*c);
        strcpy(name + used, ".mount");
        if (c[1] == '/' || c[1] == '\0')
            wordlist_add(names, UNIT_MOUNTS_SIZE, name);
    }
}
