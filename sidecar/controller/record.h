#pragma once
/*
 * The format in which both drivers write down where the controller runs. A record is a file in run_dir:
 *
 *     BOOT-ID
 *     KIND NAME PID START CGROUP
 *     ...
 *
 * There is one line for each part of the controller. CGROUP is the rest of the line, or "-". A record of
 * another boot counts as missing. Writers replace the whole file, so a reader never sees a part of one.
 *
 * Any process, any thread.
 */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "controller/proc/cgroup.h"

#define RECORD_NAME_SIZE 256

enum record_kind {
    RECORD_DAEMON,   /* runs while its main process lives; without one, while its cgroup has a process */
    RECORD_PASSIVE,  /* may wait without a process, like a timer or its job */
    RECORD_EXTERNAL, /* works outside its cgroup: only its own stop command proves the stop */
};

struct record_entry {
    enum record_kind kind;
    char name[RECORD_NAME_SIZE];  /* one word */
    uint64_t main;                /* pidref; 0: none */
    char cgroup[CGROUP_PATH_MAX]; /* the directory; empty: none */
};

/* 0 or a negative errno. -ENOENT: there is no record of this boot. The caller closes @ret. */
int record_open(const char *run_dir, const char *file, FILE **ret);

/* 1: @ret is the next entry. 0: the end. Else a negative errno. */
int record_next(FILE *record, struct record_entry *ret);

/* 0 or a negative errno. Several processes may write at once: the last one wins. */
int record_write(const char *run_dir, const char *file, const struct record_entry *entries, size_t count);
