#pragma once
/* Frees resources at the end of their scope, so that error paths need no goto. steal_*() takes one out. */
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define _cleanup_(f) __attribute__((cleanup(f)))

static inline void freep(void *p)
{
    free(*(void **)p);
}

/* Also for direct calls: *@fd is -1 afterwards. */
static inline void closep(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

static inline void fclosep(FILE **f)
{
    if (*f)
        fclose(*f);
}

static inline void closedirp(DIR **d)
{
    if (*d)
        closedir(*d);
}

/* Moves ownership: returns the value and clears the variable. */
static inline int steal_fd(int *fd)
{
    int taken = *fd;

    *fd = -1;
    return taken;
}

#define steal_ptr(p)                                                                                         \
    ({                                                                                                       \
        typeof(p) taken_ = (p);                                                                              \
        (p) = NULL;                                                                                          \
        taken_;                                                                                              \
    })
