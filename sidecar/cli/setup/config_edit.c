#include "cli/setup/config_edit.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "cli/print_config.h"
#include "config/running.h"
#include "config/tokens.h"
#include "util/cleanup.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/heap.h"
#include "util/macro.h"

static void print_quoted(FILE *f, const char *text)
{
    fputc('"', f);
    for (const char *c = text; *c; c++)
        fprintf(f, "%s%c", *c == '"' || *c == '\\' ? "\\" : "", *c);
    fputc('"', f);
}

static void print_entries(FILE *f, const struct config_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        fputs(i > 0 ? ", " : "", f);
        print_quoted(f, list->text[i]);
    }
}

static void print_whole_lines(FILE *f, const char *text)
{
    fprintf(f, "%s%s", text, text[0] && text[strlen(text) - 1] != '\n' ? "\n" : "");
}

bool config_edit_is_default(const struct config *c, const struct option_row *o)
{
    struct config defaults = {};

    config_set_fixed_defaults(&defaults);
    return config_option_digest(c, o) == config_option_digest(&defaults, o);
}

void config_edit_print_list(FILE *f, const char *name, const struct config_list *list)
{
    fprintf(f, "%s = (", name);
    print_entries(f, list);
    fprintf(f, ");\n");
}

static struct token token_after(struct token t)
{
    return token_next(t.at + t.length);
}

static bool is_one_of(struct token t, const char *punctuation)
{
    return t.kind == TOKEN_PUNCT && strchr(punctuation, t.at[0]);
}

/* TOKEN_END: the text does not set the option. */
static struct token find_name(const char *text, const char *name)
{
    struct token t = token_next(text);

    for (int depth = 0; t.kind != TOKEN_END; t = token_after(t)) {
        depth += is_one_of(t, "([{") - is_one_of(t, ")]}");
        if (depth == 0 && t.kind == TOKEN_WORD && t.length == strlen(name) && starts_with(t.at, name) &&
            is_one_of(token_after(t), "=:"))
            break;
    }
    return t;
}

/* The first token of the option's value, or TOKEN_END. */
static struct token find_value(const char *text, const char *name)
{
    struct token t = find_name(text, name);

    return t.kind == TOKEN_END ? t : token_after(token_after(t));
}

static bool print_with_entries(FILE *f, const char *text, struct token last,
                               const struct config_list *entries)
{
    if (last.kind == TOKEN_STRING) { /* one entry in place of a list */
        bool empty = last.length == 2;

        fprintf(f, "%.*s(%.*s%s", (int)(last.at - text), text, empty ? 0 : (int)last.length, last.at,
                empty ? "" : ", ");
        print_entries(f, entries);
        fprintf(f, ")%s", last.at + last.length);
        return true;
    }
    if (!is_one_of(last, "(["))
        return false;
    for (struct token t = token_after(last); t.kind == TOKEN_STRING || is_one_of(t, ","); t = token_after(t))
        last = t;
    const char *rest = last.at + last.length;

    fprintf(f, "%.*s%s", (int)(rest - text), text, last.kind == TOKEN_STRING ? ", " : "");
    print_entries(f, entries);
    fputs(rest, f);
    return true;
}

char *config_edit_append(const char *text, const char *name, const struct config_list *entries)
{
    struct token value = find_value(text, name);
    char *edited = NULL;
    size_t size = 0;
    FILE *f = open_memstream(&edited, &size);
    bool ok = true;

    if (!f)
        return NULL;
    if (entries->count == 0) {
        fputs(text, f);
    } else if (value.kind == TOKEN_END) {
        print_whole_lines(f, text);
        config_edit_print_list(f, name, entries);
    } else {
        ok = print_with_entries(f, text, value, entries);
    }
    if (fclose(f) == 0 && ok)
        return edited;
    free(edited);
    return NULL;
}

char *config_edit_remove(const char *text, const char *name)
{
    struct token first = find_name(text, name), last = find_value(text, name);
    char *edited;

    if (first.kind == TOKEN_END || last.kind == TOKEN_END)
        return strdup(text);
    if (is_one_of(token_after(last), ";,"))
        last = token_after(last);
    const char *rest = last.at + last.length, *line_end = rest + strspn(rest, " \t\r");

    if ((first.at == text || first.at[-1] == '\n') && *line_end == '\n')
        rest = line_end + 1;
    return asprintf(&edited, "%.*s%s", (int)(first.at - text), text, rest) < 0 ? NULL : edited;
}

char *config_edit_add(const char *text, const struct config *c, const struct option_row *o)
{
    _cleanup_(freep) char *edited = NULL;
    size_t size = 0;
    FILE *f = find_value(text, o->name).kind == TOKEN_END ? open_memstream(&edited, &size) : NULL;

    if (!f)
        return NULL;
    print_whole_lines(f, text);
    print_config_option(f, c, o);
    fputc('\n', f);
    return fclose(f) == 0 ? steal_ptr(edited) : NULL;
}

/*
 * Loads the text from a file in memory. Changes to the directory of @path meanwhile, so that relative
 * includes are found.
 */
int config_edit_load(const char *text, const char *path, struct config *ret, struct config_errors *errors)
{
    _cleanup_(closep) int fd = memfd_create("configuration", MFD_CLOEXEC);
    _cleanup_(closep) int cwd_fd = open(".", O_PATH | O_CLOEXEC);
    char directory[CONFIG_PATH_MAX];

    if (fd < 0 || dprintf(fd, "%s", text) < 0)
        return -errno;
    const char *memory = FORMAT(64, "/proc/self/fd/%d", fd);

    snprintf(directory, sizeof directory, "%s", path);
    bool moved = cwd_fd >= 0 && chdir(dirname(directory)) == 0;
    int r = config_load(memory, NULL, ret, errors);

    if (moved && fchdir(cwd_fd) < 0)
        return -errno;
    snprintf(ret->file, sizeof ret->file, "%s", path);
    for (size_t i = 0; errors && i < errors->count; i++)
        if (starts_with(errors->list[i], memory)) {
            _cleanup_(freep) char *old = errors->list[i];

            errors->list[i] = heap_format("%s%s", path, old + strlen(memory));
        }
    return r;
}

/* Without its ACL, a file would give the ACL's mask to its group. An inherited ACL would open it, too. */
static int copy_access(const char *from, const char *to)
{
    static const char name[] = "system.posix_acl_access";
    char acl[XATTR_SIZE_MAX];
    ssize_t size = getxattr(from, name, acl, sizeof acl);
    struct stat st;

    if ((size < 0 && errno != ENODATA && errno != EOPNOTSUPP) || stat(from, &st) < 0 ||
        chown(to, st.st_uid, st.st_gid) < 0)
        return -errno;
    if (size > 0)
        return setxattr(to, name, acl, (size_t)size, 0) < 0 ? -errno : 0;
    if (removexattr(to, name) < 0 && errno != ENODATA && errno != EOPNOTSUPP)
        return -errno;
    return chmod(to, st.st_mode & 0777) < 0 ? -errno : 0;
}

int config_edit_save(const char *path, const char *text)
{
    char real[PATH_MAX];

    if (!realpath(path, real))
        return -errno;
    const char *next = FORMAT(PATH_MAX + 8, "%s.next", real);
    int r = fsio_replace(next, text, strlen(text), 0600, true) ?: copy_access(real, next);

    if (r == 0 && rename(next, real) < 0)
        r = -errno;
    if (r < 0)
        unlink(next);
    return r ?: fsio_sync_parent(real);
}
