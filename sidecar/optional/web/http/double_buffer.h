#pragma once
/*
 * The shared memory that has all data for the HTTP process. That process can only read it.
 *
 * Each part has two copies. The writer fills the older one, and then makes it the newer one. The reader
 * copies the newer one, and tries again if the writer has posted meanwhile. So the writer never waits, and a
 * writer that hangs leaves a whole copy.
 *
 * Threads: one writer for each part.
 */
#include <stddef.h>
#include <stdint.h>

#define BUFFER_PART_MAX 262144

enum double_buffer_part {
    BUFFER_VIEW,    /* struct view */
    BUFFER_KEYPAIR, /* struct keypair */
    BUFFER_MEMBERS, /* this and the rest: optional/web/http/dashboard.h */
    BUFFER_SIGHTINGS,
    BUFFER_HISTORY,
    BUFFER_HANDOVERS,
    BUFFER_EVENTS,
    BUFFER_PARTS
};

struct double_buffer;

/* Both return 0 or a negative errno. @ret_fd is read-only, and is for double_buffer_map(). */
int double_buffer_create(struct double_buffer **ret, int *ret_fd);
int double_buffer_map(int fd, const struct double_buffer **ret);

/* @size: at most BUFFER_PART_MAX. */
void double_buffer_write(struct double_buffer *double_buffer, enum double_buffer_part part, const void *data,
                         size_t size);

/*
 * Copies the part into @buf if it is newer than @version, and then updates @version, which begins as 0.
 * False: there is nothing new.
 */
bool double_buffer_read(const struct double_buffer *double_buffer, enum double_buffer_part part,
                        uint64_t *version, void *buf, size_t room);
