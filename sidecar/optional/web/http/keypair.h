#pragma once
/*
 * Reads the HTTP server's certificate and key every KEYPAIR_POLL_S, and writes them to the double buffer when
 * they have changed. This is the sidecar's job, because only root may be able to read them. It has a thread,
 * because a disk may hang.
 */
#include "optional/web/http/double_buffer.h"

#define KEYPAIR_FILE_MAX 65536
#define KEYPAIR_POLL_S   5

struct keypair {
    char cert[KEYPAIR_FILE_MAX], key[KEYPAIR_FILE_MAX]; /* PEM */
};

/* The buffer is the caller's, and must outlive the thread. */
struct keypair_config {
    struct double_buffer *double_buffer;
    void (*on_error)(void *userdata, int error); /* runs in the thread, once for each new error */
    void *userdata;
};

struct keypair_reader;

int keypair_reader_new(const struct keypair_config *config, struct keypair_reader **ret); /* 0 or -errno */
void keypair_reader_set_paths(struct keypair_reader *reader, const char *cert,
                              const char *key);                            /* "": none */
struct keypair_reader *keypair_reader_free(struct keypair_reader *reader); /* does not wait */
