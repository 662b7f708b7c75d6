#include "config/running.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "config/refusal.h"
#include "util/build_version.h"
#include "util/format.h"
#include "util/fsio.h"
#include "util/hash.h"
#include "util/macro.h"
#include "util/strbuf.h"
#include "util/wordlist.h"
#include "util/run_dir.h"

#define FILE_SIZE 16384
#define LINE_SIZE 128

uint64_t config_option_digest(const struct config *c, const struct option_row *o)
{
    const char *value = (const char *)c + o->offset;
    uint64_t digest = HASH_INIT;

    /* Hash the configured network: if the host gets a new address in it, the option has not changed. */
    if (value == c->address && c->address_network[0])
        return hash_text(c->address_network);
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
    case OPTION_MEMBERS:
    case OPTION_ADDRESSES:
    case OPTION_PATHS:
    case OPTION_PATTERNS:
    case OPTION_WEBHOOKS: break; /* hash the raw bytes: the unused ones are zero */
    }
    return hash_bytes(digest, value, o->size);
}

static uint64_t whole_digest(const struct config *c)
{
    uint64_t digest = HASH_INIT;

    for (const struct option_row *o = option_rows; o < option_rows + option_row_count; o++)
        digest = hash_bytes(digest, &(uint64_t){config_option_digest(c, o)}, sizeof digest);
    return digest;
}

const char *config_real_path(const struct config *c, char ret[PATH_MAX])
{
    return realpath(c->file, ret) ? ret : strcpy(ret, c->file);
}

/* After the header, a line has the name, the digest, and "set" or "default". */
void config_running_save(const struct config *c, const struct config *loaded, const char *real_path)
{
    const char *path = FSIO_PATH(c->run_dir, RUN_OPTIONS);
    char buffer[FILE_SIZE];
    struct strbuf text;

    strbuf_init(&text, buffer, sizeof buffer);
    strbuf_add(&text, "%s %s\n%016" PRIx64 "\n", build_version, real_path, loaded ? whole_digest(loaded) : 0);
    for (const struct option_row *o = option_rows; o < option_rows + option_row_count; o++)
        strbuf_add(&text, "%s %016" PRIx64 " %s\n", o->name, config_option_digest(c, o),
                   c->origins[o - option_rows].line ? "set" : "default");
    if (text.overflow ||
        fsio_replace(path, buffer, text.length, 0600, false) < 0) /* mode 0600: a URL may hold a secret */
        unlink(path);
}

/*
 * Does the option differ from its digest in @saved? Ignores an option that neither the old nor the new file
 * sets: it can differ only because its default derives from another option.
 */
static bool option_differs(const struct config *c, const struct option_row *o, const char *saved)
{
    const char *line = strstr(saved, FORMAT(LINE_SIZE, "\n%s ", o->name));
    const char *same = FORMAT(LINE_SIZE, "\n%s %016" PRIx64 " ", o->name, config_option_digest(c, o));

    if (!line || starts_with(line, same) || strnlen(line, LINE_SIZE) < strlen(same))
        return false;
    return c->origins[o - option_rows].line != 0 || starts_with(line + strlen(same), "set");
}

bool config_running_compare(const struct config *c, struct config_changes *ret)
{
    struct config_refusal refusal;
    char saved[FILE_SIZE], path[PATH_MAX];
    const char *header = FORMAT(FILE_SIZE, "%s %s\n", build_version, config_real_path(c, path));

    *ret = (struct config_changes){};
    if (fsio_read(FSIO_PATH(c->run_dir, RUN_OPTIONS), saved, sizeof saved, NULL) < 0 ||
        !starts_with(saved, header))
        return false;
    ret->reloaded = strtoull(saved + strlen(header), NULL, 16) == whole_digest(c);
    config_refusal_load(c, &refusal);
    strcpy(ret->need_setup, refusal.options);

    for (const struct option_row *o = option_rows; o < option_rows + option_row_count; o++) {
        char *names = (o->flags & OPTION_RELOADABLE) && !ret->reloaded ? ret->need_reload : ret->need_restart;

        if (!option_differs(c, o, saved))
            continue;
        strbuf_append_item(names, CONFIG_NAMES_SIZE, o->name);
        ret->address_needs_reload |= names == ret->need_reload && strcmp(o->name, "address") == 0;
        if (o->flags & OPTION_SETUP)
            wordlist_add(ret->need_setup, sizeof ret->need_setup, o->name);
    }
    return true;
}
