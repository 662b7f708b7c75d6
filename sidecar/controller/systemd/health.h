#pragma once
/* Does the controller run? Compares what systemd says with the processes, and keeps the record up to date. */
#include "controller/record.h"
#include "controller/systemd/unit_set.h"

#define HEALTH_TEXT_SIZE    400
#define HEALTH_RESTART_HINT "The leader always starts its controller again. To move it, type: {step-down}"

/* In rising order. */
enum health_state {
    HEALTH_RUNNING,
    HEALTH_EXIT_PENDING, /* a main process has ended; systemd has not noticed yet, and may name another */
    HEALTH_DEAD,
};

struct health {
    enum health_state state;
    char text[HEALTH_TEXT_SIZE]; /* unless it runs: "cmon.service: exit status 1" */
    bool stopped_cleanly;        /* it ended without a failure, maybe stopped by hand */
    bool record_outdated;        /* the entries differ from the record */
    uint64_t dead_units;         /* one bit for each unit that does not run as it should */
    size_t count;
    struct record_entry entries[UNIT_SET_MAX];
};

/* Fills @ret from @set and the record in @run_dir. 0, or a negative errno: there is no cgroup v2. */
int health_assess(const struct unit_set *set, const char *run_dir, struct health *ret);

/*
 * Reads @set for the list @names, and assesses it. Gives systemd a moment while the state is
 * HEALTH_EXIT_PENDING. 0, or a negative errno with the reason in @manager.
 */
int health_read(struct manager *manager, const char *names, const char *run_dir, struct unit_set *set,
                struct health *ret);

/* Writes the record, if it has changed. 0 or a negative errno. */
int health_save(const struct health *health, const char *run_dir);
