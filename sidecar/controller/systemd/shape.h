#pragma once
/* Can we prove the stop of this set of units? `enable` and `check` apply the same rules. Pure. */
#include "controller/systemd/unit_set.h"
#include "util/problem.h"

#define SHAPE_COMMANDS_SIZE 700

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

/*
 * The code of a problem. --accept-risk overrides both a risk and a mistake. We suggest it only for a risk:
 * with a mistake, the lease would still not control the work. Advice is no reason to refuse.
 */
enum shape_severity { SHAPE_REFUSED = 1, SHAPE_MISTAKE, SHAPE_RISK, SHAPE_ADVICE };

struct shape_problem {
    char unit[UNIT_NAME_SIZE];
    struct problem problem; /* its text is the rest of a sentence that begins with the unit's name */
    char commands[SHAPE_COMMANDS_SIZE]; /* the unit's Exec lines for the user to review, indented; or empty */
};

struct shape_problems {
    struct shape_problem *list;
    size_t count;
};

struct shape_problems shape_check(const struct shape *shape);
void shape_problems_deinit(struct shape_problems *problems);

/* Does @problem keep its unit from being a controller? */
bool shape_problem_refuses(const struct shape_problem *problem, bool accepts_risk);
