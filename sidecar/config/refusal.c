#include "config/refusal.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "util/format.h"
#include "util/fsio.h"
#include "util/wordlist.h"

#define RECORD(c)   FSIO_PATH((c)->state_dir, "refused")
#define RECORD_SIZE 4096
#define ENTRY(c, o) FORMAT(WORDLIST_WORD_SIZE, "%s=%016" PRIx64, (o)->name, config_option_digest(c, o))

int config_refusal_save(const struct config *c, const struct config_refusal *refusal)
{
    char text[RECORD_SIZE];

    strcpy(text, refusal->reserved);
    WORDLIST_FOREACH (name, refusal->options)
        wordlist_add(text, sizeof text, ENTRY(c, option_find(name.word)));
    return fsio_replace(RECORD(c), text, strlen(text), 0644, true);
}

/* Tests for the file first: on a read-only file system, unlink() gives EROFS even for a missing file. */
int config_refusal_remove(const struct config *c)
{
    return !fsio_exists(RECORD(c)) || unlink(RECORD(c)) == 0 ? 0 : -errno;
}

void config_refusal_load(const struct config *c, struct config_refusal *ret)
{
    const struct floating_ip_list ips = config_floating_ips(&c->floating_ip);
    char text[RECORD_SIZE];
    int r = fsio_read(RECORD(c), text, sizeof text, NULL);

    *ret = (struct config_refusal){};
    if (r == -ENOENT || r == -ENOTDIR)
        return;
    for (const struct option_row *o = option_rows; o < option_rows + option_row_count; o++)
        if ((o->flags & OPTION_SETUP) &&
            (r < 0 ? c->origins[o - option_rows].line != 0 : wordlist_has(text, ENTRY(c, o))))
            wordlist_add(ret->options, sizeof ret->options, o->name);
    for (size_t i = 0; r == 0 && i < ips.count; i++)
        if (wordlist_has(text, ADDRESS_TEXT(&ips.list[i].address))) {
            wordlist_add(ret->reserved, sizeof ret->reserved, ADDRESS_TEXT(&ips.list[i].address));
            wordlist_add(ret->options, sizeof ret->options, "floating_ip");
        }
}
