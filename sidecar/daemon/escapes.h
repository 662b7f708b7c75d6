#pragma once
/*
 * Names the controllers that our supervisors do not track (R13, R32). The core finds a rogue only beside a
 * confirmed stop. This part finds one at the sidecar's start, at a promote, and beside the leader's own.
 */
#include <stdbool.h>

#include "controller/identity.h"
#include "core/lease.h"
#include "db/sql/member_detail.h"
#include "hook/hook.h"

struct node;

struct escapes {
    char rogue[DETAIL_TEXT_SIZE];  /* what the last hook has said of a rogue; empty: nothing */
    char notice[DETAIL_TEXT_SIZE]; /* its last SCRIPTS_NOTICE */
    bool alarm_due;                /* for report_rogue_if_due() */
    char alarm_text[DETAIL_TEXT_SIZE];
    bool only_reported;                       /* the due alarm is for a copy that nothing stops */
    bool needs_no_process;                    /* the promote hook has only shipped parts that start none */
    bool untracked;                           /* the last good check found no process of the promote hook */
    bool pid_file_lost;                       /* ... or a pid file that does not name the daemon */
    char holder_identity[IDENTITY_TEXT_SIZE]; /* as in run_dir */
};

/* Before the core's first demote. Blocks for check_budget at most. */
void escapes_init(struct node *node, const struct lease_saved_state *saved);

void escapes_begin_hook(struct node *node);
void escapes_take_line(struct node *node, const char *line);
void escapes_end_hook(struct node *node, enum hook_outcome outcome);

/* Queues the alarm for a copy that nothing stops (R13.5). */
void escapes_report_copy(struct node *node, const char *text);

/* Records the identity that the last holder has published (controller/identity.h). True: it is new. */
bool escapes_observe_members(struct node *node);
