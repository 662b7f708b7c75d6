#include "http/keypair.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "util/clocks.h"
#include "util/fsio.h"
#include "util/thread.h"

struct keypair_reader {
    struct keypair_config config;
    struct thread thread;
    bool has_posted;
    int error; /* of the last try */
    struct keypair last_read, last_posted;
};

static void read_and_post(struct keypair_reader *k)
{
    int r = fsio_read(k->config.cert, k->last_read.cert, sizeof k->last_read.cert, NULL);

    if (r == 0)
        r = fsio_read(k->config.key, k->last_read.key, sizeof k->last_read.key, NULL);
    if (r == -ENOENT && k->has_posted) /* a renewal may be under way */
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

    for (bool stopping = false; !stopping;) {
        read_and_post(k);
        thread_lock(&k->thread);
        thread_sleep(&k->thread, KEYPAIR_POLL_S * NS_PER_S);
        stopping = k->thread.stopping;
        thread_unlock(&k->thread);
    }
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
