#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "http/view.h"

#define FRESH 4u /* the reader has not taken the middle copy yet */

struct board {
    struct view views[3];
    unsigned writers, readers; /* index of the copy that each side owns */
    atomic_uint between;
};

struct board *board_new(void)
{
    struct board *b = calloc(1, sizeof *b);

    if (b) {
        b->readers = 1;
        atomic_init(&b->between, 2);
    }
    return b;
}

struct board *board_free(struct board *b)
{
    free(b);
    return NULL;
}

void board_post(struct board *b, const struct view *view)
{
    memcpy(&b->views[b->writers], view, offsetof(struct view, status) + view->status_size);
    b->writers = atomic_exchange(&b->between, b->writers | FRESH) & ~FRESH;
}

const struct view *board_look(struct board *b)
{
    if (atomic_load(&b->between) & FRESH)
        b->readers = atomic_exchange(&b->between, b->readers) & ~FRESH;
    return &b->views[b->readers];
}
