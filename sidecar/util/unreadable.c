#include "util/fsio.h"
#include "util/unreadable.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#include "util/utf8.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct unreadable_list *_Atomic notes; /* the sidecar reads it without the lock, also after a fork */

struct unreadable_list *unreadable_keep_notes(struct unreadable_list *list)
{
    pthread_mutex_lock(&lock);
    struct unreadable_list *previous = notes;

    notes = list;
    pthread_mutex_unlock(&lock);
    return previous;
}

static void add_note(const struct unreadable *file)
{
    size_t i = 0;

    while (i < notes->count && strcmp(notes->list[i].path, file->path) != 0)
        i++;
    if (i == notes->count && i < UNREADABLE_MAX)
        notes->list[notes->count++] = *file;
    else if (!file->forbidden) /* a full list must not hide a fault */
        notes->list[i < UNREADABLE_MAX ? i : i - 1] = *file;
}

void unreadable_note(const char *path, int error)
{
    if (!notes || error == 0 || error == ENOENT || error == ENOTDIR || error == ESRCH)
        return;
    struct unreadable file = {.error = error, .forbidden = error == EACCES && geteuid() != 0};

    utf8_copy(file.path, sizeof file.path, path);
    pthread_mutex_lock(&lock);
    if (notes)
        add_note(&file);
    pthread_mutex_unlock(&lock);
}

struct unreadable_list unreadable_take(void)
{
    pthread_mutex_lock(&lock);
    struct unreadable_list taken = {};

    if (notes) {
        taken = *notes;
        notes->count = 0;
    }
    pthread_mutex_unlock(&lock);
    return taken;
}

bool unreadable_any(void)
{
    bool any = false;

    pthread_mutex_lock(&lock);
    for (size_t i = 0; notes && i < notes->count; i++)
        any = any || !notes->list[i].forbidden;
    pthread_mutex_unlock(&lock);
    return any;
}

const char *unreadable_reason(const struct unreadable *file)
{
    return file->error == EBADMSG ? "its content is damaged" : fsio_strerror(file->error);
}

const char *unreadable_remedy(const struct unreadable *file)
{
    if (file->forbidden)
        return "run this as root";
    if (file->error == EISDIR || file->error == FSIO_NO_WRITER)
        return "a file is expected there: correct the path";
    if (file->error == EBADMSG)
        return "a running sidecar writes it again. If none runs, remove it";
    return "remove the cause, and repeat this. The system's log may show it: journalctl -e";
}
