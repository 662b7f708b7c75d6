#include "config/running.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "util/build_version.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/strbuf.h"

#define FILE_NAME "options"
#define FILE_SIZE 16384
#define LINE_SIZE 128

uint64_t config_option_digest(const struct config *c, const struct option_row *o)
{
    const char *value = (const char *)c + o->offset;
    uint64_t digest = HASH_INIT;

    switch (o->type) {
    case OPTION_NAME:
    case OPTION_TEXT:
    case OPTION_URL:
    case OPTION_UNITS:
    case OPTION_PATH: return hash_text(value);
    case OPTION_ENDPOINTS:
        for (size_t i = 0; i < c->endpoint_count; i++)
            digest = hash_bytes(digest, c->endpoints[i], strlen(c->endpoints[i]) + 1);
        return digest;
    case OPTION_DURATION:
    case OPTION_BOOL:
    case OPTION_NUMBER:
    case OPTION_EVENTS:
    case OPTION_PATHS:
    case OPTION_PATTERNS:
    case OPTION_WEBHOOKS: break; /* the struct was zeroed first */
    }
    return hash_bytes(digest, value, o->size);
}

static void add_header(struct strbuf *text, const struct config *c)
{
    char path[PATH_MAX];

    strbuf_add(text, "%s %s\n", build_version, realpath(c->file, path) ? path : c->file);
}

/* A line has the name, the digest, and "set" or "default". */
void config_running_save(const struct config *c)
{
    const char *path = FSIO_PATH(c->run_dir, FILE_NAME);
    char buffer[FILE_SIZE];
    struct strbuf text;

    strbuf_init(&text, buffer, sizeof buffer);
    add_header(&text, c);
    for (const struct option_row *o = option_rows; o < option_rows + option_row_count; o++)
        if (!(o->flags & OPTION_RELOADABLE))
            strbuf_add(&text, "%s %016" PRIx64 " %s\n", o->name, config_option_digest(c, o),
                       c->origins[o - option_rows].line ? "set" : "default");
    if (text.overflow ||
        fsio_replace(path, buffer, text.length, 0600, false) < 0) /* a URL may have a secret */
        unlink(path);
}

/* An option that neither file sets has changed only because it derives from another one. */
static bool option_waits(const struct config *c, const struct option_row *o, const char *saved)
{
    const char *line = strstr(saved, FORMAT(LINE_SIZE, "\n%s ", o->name));
    const char *same = FORMAT(LINE_SIZE, "\n%s %016" PRIx64 " ", o->name, config_option_digest(c, o));

    if (!line || starts_with(line, same) || strnlen(line, LINE_SIZE) < strlen(same))
        return false;
    return c->origins[o - option_rows].line != 0 || starts_with(line + strlen(same), "set");
}

bool config_running_compare(const struct config *c, char *ret_names, size_t size)
{
    char saved[FILE_SIZE], buffer[2 * PATH_MAX];
    struct strbuf header;
    size_t length;

    strbuf_init(&header, buffer, sizeof buffer);
    add_header(&header, c);
    ret_names[0] = '\0';
    if (fsio_read(FSIO_PATH(c->run_dir, FILE_NAME), saved, sizeof saved, &length) < 0 ||
        !starts_with(saved, buffer))
        return false;
    for (const struct option_row *o = option_rows; o < option_rows + option_row_count; o++)
        if (option_waits(c, o, saved))
            strbuf_append_or_cut(ret_names, size, "%s%s", ret_names[0] ? ", " : "", o->name);
    return true;
}
