#pragma once
/*
 * The daemon that already runs when enable begins. enable inspects it before stopping it, and afterwards
 * names those of its processes that have survived the stop (R32).
 */
#include "cli/setup/start_context.h"
#include "controller/proc/pids.h"

struct old_daemon {
    const struct config *config;
    pid_t pid;       /* 0: it was not found */
    bool is_guessed; /* from the start script's text, because no pid file names it */
    bool has_context;
    struct start_context context;
    uint64_t processes[PIDS_MAX]; /* pidrefs of it and its descendants, just before the stop */
    size_t process_count;
};

/* @pid is that of the pid file, or 0. True: it has warned that the next start will differ, or may. */
bool old_daemon_inspect(struct old_daemon *daemon, const struct config *config, pid_t pid);

/* Steps of a plan, before the stop and after it. They send no signal. */
int old_daemon_record(void *daemon);
int old_daemon_name_leftovers(void *daemon);
