#pragma once
/*
 * Names the controllers that our supervisors do not track (R13, R32). The core finds a rogue only beside a
 * confirmed stop. This part finds one at the sidecar's start, at a promote, and beside the leader's own.
 */
#include <stdbool.h>

#include "controller/pid_file.h"
#include "core/lease.h"
#include "db/sql/member_detail.h"
#include "hook/hook.h"

struct node;

struct escapes {
    char rogue[DETAIL_TEXT_SIZE];  /* what the last hook has said of a rogue; empty: nothing */
    char notice[DETAIL_TEXT_SIZE]; /* its last SCRIPTS_NOTICE */
    bool alarm_due;                /* for report_rogue_if_due() */
    char alarm_text[DETAIL_TEXT_SIZE];
    bool needs_no_process; /* the promote hook is a shipped one that starts none, or a copy of it */
    bool untracked;        /* the last good check found no process of the promote hook */
    bool pid_file_lost;    /* ... or a pid file that does not name the daemon */
    char holder_identity[PID_FILE_IDENTITY_SIZE]; /* as in run_dir */
};

/* Before the core's first demote. Blocks for check_budget at most. */
void escapes_init(struct node *node, const struct lease_saved_state *saved);

void escapes_begin_hook(struct node *node);
void escapes_take_line(struct node *node, const char *line);
void escapes_end_hook(struct node *node, enum hook_outcome outcome);

/* Records the identity that the last holder has published (controller/pid_file.h). */
void escapes_observe_members(struct node *node);
