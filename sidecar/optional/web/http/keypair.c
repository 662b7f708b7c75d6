#include "optional/web/http/keypair.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "util/clocks.h"
#include "util/fsio.h"
#include "util/thread.h"

struct keypair_reader {
    struct keypair_config config;
    struct thread thread;
    char cert[PATH_MAX], key[PATH_MAX]; /* the thread's lock protects these and paths_changed */
    bool paths_changed;
    bool has_posted;
    int error; /* of the last try */
    struct keypair last_read, last_posted;
};

static void read_and_post(struct keypair_reader *k, const char *cert, const char *key)
{
    int r = fsio_read(cert, k->last_read.cert, sizeof k->last_read.cert, NULL);

    if (r == 0)
        r = fsio_read(key, k->last_read.key, sizeof k->last_read.key, NULL);
    if (r == -ENOENT && k->has_posted) /* keep the old pair: a certificate renewal may be under way */
        return;
    if (r < 0 && r != k->error)
        k->config.on_error(k->config.userdata, r);
    k->error = r;
    if (r < 0 || (k->has_posted && strcmp(k->last_read.cert, k->last_posted.cert) == 0 &&
                  strcmp(k->last_read.key, k->last_posted.key) == 0))
        return;
    /* strncpy() also wipes the rest of a longer key. */
    strncpy(k->last_posted.cert, k->last_read.cert, sizeof k->last_posted.cert);
    strncpy(k->last_posted.key, k->last_read.key, sizeof k->last_posted.key);
    k->has_posted = true;
    double_buffer_write(k->config.double_buffer, BUFFER_KEYPAIR, &k->last_posted, sizeof k->last_posted);
}

static void reader_thread(void *userdata)
{
    struct keypair_reader *k = userdata;
    char cert[PATH_MAX], key[PATH_MAX];

    thread_lock(&k->thread);
    while (!k->thread.stopping) {
        strcpy(cert, k->cert);
        strcpy(key, k->key);
        k->paths_changed = false;
        thread_unlock(&k->thread);
        if (cert[0])
            read_and_post(k, cert, key);
        thread_lock(&k->thread);
        if (!k->paths_changed)
            thread_wait_at_most(&k->thread, KEYPAIR_POLL_S * NS_PER_S);
    }
    thread_unlock(&k->thread);
}

void keypair_reader_set_paths(struct keypair_reader *k, const char *cert, const char *key)
{
    thread_lock(&k->thread);
    snprintf(k->cert, sizeof k->cert, "%s", cert);
    snprintf(k->key, sizeof k->key, "%s", key);
    k->paths_changed = true;
    thread_wake(&k->thread);
    thread_unlock(&k->thread);
}

int keypair_reader_new(const struct keypair_config *config, struct keypair_reader **ret)
{
    struct keypair_reader *k = calloc(1, sizeof *k);

    if (!k)
        return -ENOMEM;
    k->config = *config;
    int r = thread_start(&k->thread, reader_thread, k, THREAD_DEFAULT_STACK);

    if (r < 0)
        free(k);
    else
        *ret = k;
    return r;
}

struct keypair_reader *keypair_reader_free(struct keypair_reader *k)
{
    if (k)
        thread_abandon(&k->thread, free);
    return NULL;
}
