#pragma once
/* Can we prove the stop of this set of units? `enable` and `check` apply the same rules. Pure. */
#include "controller/systemd/unit_set.h"

#define SHAPE_PROBLEMS_MAX 16
#define SHAPE_TEXT_SIZE    700

/* What systemd's properties do not say about a unit (inspect.h). */
struct shape_facts {
    bool cgroup_populated;          /* its cgroup has a process */
    bool main_outside_cgroup;       /* its main process is in another cgroup */
    bool holds_database;            /* the database server runs in its cgroup */
    bool opens_session;             /* command_line.h */
    bool reuses_container_name;     /* command_line.h */
    const char *delegator;          /* command_line.h */
    const char *overridden_setting; /* drop_in_find_override() */
    char overriding_path[256];
    char cron_file[UNIT_NAME_SIZE + 16]; /* the file in /etc/cron.d with the unit's name; or empty */
    char similar_unit[UNIT_NAME_SIZE];   /* for a unit that is not found; or empty */
};

struct shape {
    const struct unit_set *set;
    const char *excluded; /* the units of controller_exclude, as a word list */
    const char
        *unit_arguments; /* the list of --unit on the first host; NULL: the configuration has the set */
    struct manager_version systemd_version;
    bool no_cgroups, run_dir_on_disk;
    struct shape_facts facts[UNIT_SET_MAX];
};

struct shape_problem {
    bool is_acceptable_risk; /* controller_accept_risk overrides it */
    bool is_mistake;         /* it can be overridden, but the lease then does not control the work */
    bool is_advice;          /* it is no reason to refuse */
    char unit[UNIT_NAME_SIZE];
    char reason[SHAPE_TEXT_SIZE]; /* the rest of a sentence that begins with the unit's name */
    char remedy[SHAPE_TEXT_SIZE];
    char commands[SHAPE_TEXT_SIZE]; /* the unit's Exec lines for the user to review, indented; or empty */
};

/* If there are too many, the last entry is replaced by any later problem that is not acceptable. */
struct shape_problems {
    size_t count;
    struct shape_problem list[SHAPE_PROBLEMS_MAX];
};

void shape_check(const struct shape *shape, struct shape_problems *ret);
