#include "util/advice.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/macro.h"
#include "util/parse.h"
#include "util/strbuf.h"

#define PATH_LENGTH_MAX 128 /* a longer path might not fit into a message */
#define PLAIN_CHARS     "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+,-./:@_"

struct kept {
    struct kept *next;
    char text[];
};

static _Atomic(struct kept *) kept_texts;
static char flag[PATH_LENGTH_MAX + 16];
static char account_user[128] = "USER";

void advice_set_user(const char *user)
{
    snprintf(account_user, sizeof account_user, "%s", user[strspn(user, PLAIN_CHARS)] ? "USER" : user);
}

void advice_set_lease(const char *name)
{
    snprintf(flag, sizeof flag, " --lease %s", parse_name_valid(name) ? name : "NAME");
}

bool advice_lease_of_config(const char *path, char *buf, size_t size)
{
    const char *suffix = strrchr(path, '.');

    if (!starts_with(path, ADVICE_CONFIG_DIR) || !suffix || strcmp(suffix, ".conf") != 0)
        return false;
    path += strlen(ADVICE_CONFIG_DIR);
    snprintf(buf, size, "%.*s", (int)(suffix - path), path);
    return parse_name_valid(buf);
}

/*
 * The flag becomes part of printf formats and shell commands. So a path that is too long or has special
 * characters is shown as the placeholder FILE.
 */
void advice_set_config(const char *path)
{
    char lease[PATH_LENGTH_MAX];
    size_t length = strlen(path);
    const char *quote = strchr(path, ' ') ? "'" : "";

    if (advice_lease_of_config(path, lease, sizeof lease))
        advice_set_lease(lease);
    else if (length <= PATH_LENGTH_MAX && strspn(path, PLAIN_CHARS " ") == length)
        snprintf(flag, sizeof flag, " --config %s%s%s", quote, path, quote);
    else
        strcpy(flag, " --config FILE");
}

/*
 * Returns a copy of @text that is never freed; equal texts share one. NULL: no memory. Two threads may both
 * add the same text, which does no harm.
 */
static const char *keep(const char *text)
{
    for (const struct kept *k = atomic_load(&kept_texts); k; k = k->next)
        if (strcmp(k->text, text) == 0)
            return k->text;
    struct kept *added = malloc(sizeof *added + strlen(text) + 1);

    if (!added)
        return NULL;
    strcpy(added->text, text);
    do
        added->next = atomic_load(&kept_texts);
    while (!atomic_compare_exchange_weak(&kept_texts, &added->next, added));
    return added->text;
}

const char *advise(const char *text)
{
    int saved_errno = errno;
    const char *rest = text;
    struct strbuf out;
    char buf[2048];

    strbuf_init(&out, buf, sizeof buf);
    for (const char *open, *close; (open = strchr(rest, '{')) && (close = strchr(open, '}'));
         rest = close + 1) {
        strbuf_add(&out, "%.*s", (int)(open - rest), rest);
        if (starts_with(open, "{accounts}"))
            strbuf_add(&out, "'%s'@'%%', '%s'@'localhost'", account_user, account_user);
        else
            strbuf_add(&out, "galera-lease %.*s%s", (int)(close - open - 1), open + 1, flag);
    }
    strbuf_add(&out, "%s", rest);
    const char *kept = rest == text || out.overflow ? NULL : keep(buf);

    errno = saved_errno;
    return kept ? kept : text;
}

const struct problem *advice_fill_problem(struct problem *kept, const struct problem *constant)
{
    if (!kept->text[0])
        problem_set(kept, "%s\n%s", constant->text, advise(constant->remedy));
    return kept;
}
