#include "database/link/pins.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "util/cleanup.h"
#include "util/macro.h"

#define PINS_MAX  16
#define DIGITS    64
#define LINE_SIZE (DIGITS + 1)

/* The pins of one endpoint. It is never freed. */
struct pins {
    struct pins *next;
    char endpoint[ENDPOINT_TEXT_MAX + 1];
    char user[PROOF_ACCOUNT_USER_SIZE];
    char lines[PINS_MAX][LINE_SIZE]; /* a ring; each ends with a newline */
    size_t added;
    bool unexpired;
};

static pthread_mutex_t pins_lock = PTHREAD_MUTEX_INITIALIZER;
static struct pins *all_pins;

static struct pins *find(const struct endpoint *endpoint)
{
    struct pins *p = all_pins;

    while (p && strcmp(p->endpoint, endpoint->text) != 0)
        p = p->next;
    return p;
}

static size_t used_size(const struct pins *p)
{
    return min_u64(p->added, PINS_MAX) * LINE_SIZE;
}

static void add_line(struct pins *p, const char *user, const char *fingerprint)
{
    if (strcmp(p->user, user) != 0) {
        strcpy(p->user, user);
        p->added = 0;
    }
    if (memmem(p->lines, used_size(p), fingerprint, DIGITS))
        return;
    char *line = p->lines[p->added++ % PINS_MAX];

    memcpy(line, fingerprint, DIGITS);
    line[DIGITS] = '\n';
}

bool pins_add(const struct endpoint *endpoint, const struct proof_account *account, const char *fingerprint,
              bool unexpired)
{
    if (strlen(fingerprint) != DIGITS)
        return false;
    pthread_mutex_lock(&pins_lock);
    struct pins *p = find(endpoint);

    if (!p && (p = calloc(1, sizeof *p))) {
        strcpy(p->endpoint, endpoint->text);
        p->next = all_pins;
        all_pins = p;
    }
    if (p) {
        add_line(p, account->user, fingerprint);
        p->unexpired = unexpired;
    }
    pthread_mutex_unlock(&pins_lock);
    return p != NULL;
}

bool pins_account_was_unexpired(const struct endpoint *endpoint)
{
    pthread_mutex_lock(&pins_lock);
    const struct pins *p = find(endpoint);
    bool unexpired = p && p->unexpired;

    pthread_mutex_unlock(&pins_lock);
    return unexpired;
}

void pins_forget(const struct endpoint *endpoint)
{
    pthread_mutex_lock(&pins_lock);
    struct pins *p = find(endpoint);

    if (p)
        p->added = 0;
    pthread_mutex_unlock(&pins_lock);
}

static int write_file(const struct pins *p)
{
    _cleanup_(closep) int fd = memfd_create("pins", MFD_CLOEXEC);

    if (fd < 0)
        return -errno;
    return write(fd, p->lines, used_size(p)) == (ssize_t)used_size(p) ? steal_fd(&fd) : -ENOMEM;
}

int pins_open(const struct endpoint *endpoint, const struct proof_account *account)
{
    pthread_mutex_lock(&pins_lock);
    const struct pins *p = find(endpoint);
    int r = p && p->added > 0 && strcmp(p->user, account->user) == 0 ? write_file(p) : -ENOENT;

    pthread_mutex_unlock(&pins_lock);
    return r;
}
