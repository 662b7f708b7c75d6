#pragma once
/*
 * Can a small file be written in a directory? Only a write can tell: root has reserved blocks, and some file
 * systems only estimate their free space. So a directory is *full* if that write fails for lack of space.
 * Both calls may block. Thread: any.
 */
#include <errno.h>

#define WRITE_PROBE_SIZE 512

/* True if permissions and free space leave no doubt. It writes nothing, so an idle disk stays idle. */
bool write_probe_is_needless(const char *directory);

/* Writes the file @name, and removes it. Returns 0 or -errno. */
int write_probe(const char *directory, const char *name);

static inline bool write_probe_means_full(int result)
{
    return result == -ENOSPC || result == -EDQUOT;
}
