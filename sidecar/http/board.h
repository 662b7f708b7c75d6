#pragma once
/*
 * The memory through which the sidecar tells its HTTP process everything. That process can only read it.
 *
 * Each part has two copies. The writer fills the older one, and then makes it the newer one. The reader
 * copies the newer one, and tries again if the writer has posted meanwhile. So the writer never waits, and a
 * writer that hangs leaves a whole copy.
 *
 * Threads: one writer for each part.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BOARD_PART_MAX 262144

enum board_part {
    BOARD_SITE,    /* struct http_site */
    BOARD_VIEW,    /* struct view */
    BOARD_KEYPAIR, /* struct keypair */
    BOARD_MEMBERS, /* this and the rest: daemon/dashboard.h */
    BOARD_HISTORY,
    BOARD_NEWS,
    BOARD_PARTS
};

struct board;

/* Both return 0 or a negative errno. @ret_fd is read-only, and is for board_map(). */
int board_create(struct board **ret, int *ret_fd);
int board_map(int fd, const struct board **ret);

/* @size: at most BOARD_PART_MAX. */
void board_post(struct board *board, enum board_part part, const void *data, size_t size);

/*
 * Copies the part into @buf if it is newer than @version, and then updates @version, which begins as 0.
 * False: there is nothing new.
 */
bool board_take(const struct board *board, enum board_part part, uint64_t *version, void *buf, size_t room);
