#include "util/wordlist.h"

#include <stdio.h>
#include <string.h>

bool wordlist_next(struct wordlist_cursor *c)
{
    const char *begin = c->rest + strspn(c->rest, " \n");
    size_t length = strcspn(begin, " \n");

    snprintf(c->word, sizeof c->word, "%.*s", (int)length, begin);
    c->rest = begin + length;
    return length > 0;
}

bool wordlist_has(const char *list, const char *word)
{
    WORDLIST_FOREACH (c, list)
        if (strcmp(c.word, word) == 0)
            return true;
    return false;
}

size_t wordlist_count(const char *list)
{
    size_t count = 0;

    WORDLIST_FOREACH (c, list)
        count++;
    return count;
}

bool wordlist_add(char *list, size_t size, const char *word)
{
    size_t used = strlen(list);

    if (wordlist_has(list, word))
        return true;
    if (used + (used > 0) + strlen(word) >= size)
        return false;
    snprintf(list + used, size - used, "%s%s", used > 0 ? " " : "", word);
    return true;
}
