/* Prints the path to a violation: each step, the core's events and commands, and a scenario. */
#include <stdio.h>

#include "scenario_export.h"
#include "lease/trace/trace.h"
#include "world.h"

#define FAULT_FREE_MOVES 60 /* moves printed for a run without a leader */

bool report_enabled;

static const char *const moves[MOVE_FAULT] = {
    [MOVE_GUARDIAN_EVENT] = "reads its guardian's page",
    [MOVE_GUARDIAN_POLL] = "the guardian reads its page",
    [MOVE_GUARDIAN_KILL] = "the guardian has killed",
    [MOVE_GUARDIAN_RESTART] = "starts another guardian",
    [MOVE_SAVED] = "the state file is written",
    [MOVE_HOOK] = "the hook ends",
    [MOVE_LAUNCH] = "a promote hook continues without its sidecar",
    [MOVE_CONTROLLER_START] = "the controller acts, its promote hook still hangs",
    [MOVE_EXECUTE] = "the database executes its statement",
    [MOVE_DELIVER] = "the answer comes",
    [MOVE_WAKE] = "wakes",
    [MOVE_HEAL] = "the database answers again",
    [MOVE_PROBE] = "its probe is answered",
    [MOVE_UNSTALL] = "the stall ends",
    [MOVE_UNBLOCK] = "the applier catches up",
    [MOVE_RECONNECT] = "its probes arrive again",
    [MOVE_MEMBERS] = "sees the old sidecar in the member table",
    [MOVE_STOP_REQUEST] = "gets the step-down of the stopped lease",
    [MOVE_START_LEASE] = "an operator starts the lease",
    [MOVE_UNPAUSE] = "the sidecar continues",
    [MOVE_START] = "the sidecar starts",
    [MOVE_RESET] = "the watchdog resets the host",
    [MOVE_LATE_COMMIT] = "a write that was given up commits",
    [MOVE_TICK] = "----",
};

static const char *const faults[FAULTS] = {
    [FAULT_SILENCE] = "FAULT: the database falls silent, its write",
    [FAULT_UNKNOWN] = "FAULT: the write's answer is lost",
    [FAULT_REFUSED] = "FAULT: the statement is refused",
    [FAULT_LAG] = "FAULT: a node that lags executes its statement",
    [FAULT_LOSS] = "FAULT: all servers restart, the last write is lost",
    [FAULT_KILL] = "FAULT: the sidecar is killed",
    [FAULT_BOTH] = "FAULT: sidecar and guardian are killed",
    [FAULT_BOTH_PERMANENT] = "FAULT: sidecar and guardian are killed, and not restarted",
    [FAULT_GUARDIAN] = "FAULT: the guardian is killed",
    [FAULT_PAUSE] = "FAULT: the sidecar is paused",
    [FAULT_REBOOT] = "FAULT: the host loses its power",
    [FAULT_DISK_LOST] = "FAULT: the host loses its power and its disk",
    [FAULT_DISK] = "FAULT: the state file can't be written",
    [FAULT_PROMOTE] = "FAULT: the promote hook",
    [FAULT_DEMOTE] = "FAULT: the demote hook",
    [FAULT_CHECK] = "FAULT: the check hook",
    [FAULT_CONTROLLER_DIES] = "FAULT: the controller dies",
    [FAULT_ROGUE] = "FAULT: a rogue controller starts",
    [FAULT_STEP_DOWN] = "an operator asks for a step-down",
    [FAULT_SWITCHOVER] = "an operator asks for a switchover to the next",
    [FAULT_STOP] = "SIGTERM",
    [FAULT_STOP_LEASE] = "an operator stops the lease",
    [FAULT_HOST_LOST] = "FAULT: the host is lost for good",
    [FAULT_STALL] = "FAULT: writes stall",
    [FAULT_MIGRATION] = "FAULT: the controller starts, and stalls all writes",
    [FAULT_BLOCK] = "FAULT: the applier is blocked",
    [FAULT_LEAVE] = "FAULT: a node leaves",
    [FAULT_JOIN] = "FAULT: a node joins, and this member moves to it",
    [FAULT_NODE_RESTART] = "FAULT: a node restarts",
    [FAULT_CUT] = "FAULT: its probes are held up",
    [FAULT_SLOW_PULSE] = "FAULT: the answer to its pulse is delayed",
    [FAULT_SLOW_READ] = "FAULT: the answer to its read is delayed",
};

/* What the variants of a fault are. */
static const char *variant_name(struct action a)
{
    static const char *const unknown_variants[] = {": it was applied", ": it was not applied",
                                                   ": it may be applied later"};
    static const char *const silence_variants[] = {" was applied", " was not applied",
                                                   " may be applied later",
                                                   " was applied, and its answer is delayed"};
    static const char *const promote_variants[] = {" is launched late", " hangs",
                                                   " fails, its controller runs", " fails"};
    static const char *const demote_variants[] = {" hangs", " fails", " claims to have stopped it"};
    static const char *const check_variants[] = {" hangs", " fails"};
    static const char *const death_variants[] = {", and its sidecar is notified",
                                                 ", and its sidecar is not notified"};
    static const char *const node_variants[NODES_MAX] = {" (node 0)", " (node 1)", " (node 2)", " (node 3)",
                                                         " (node 4)"};

    switch ((unsigned)a.move) {
    case MOVE_PROBE:
    case MOVE_UNBLOCK:
    case MOVE_FAULT + FAULT_BLOCK:
    case MOVE_FAULT + FAULT_LEAVE:
    case MOVE_FAULT + FAULT_NODE_RESTART:
    case MOVE_FAULT + FAULT_CUT:
    case MOVE_FAULT + FAULT_SLOW_PULSE: return node_variants[a.variant % NODES_MAX];
    case MOVE_FAULT + FAULT_UNKNOWN: return unknown_variants[a.variant % 3];
    case MOVE_FAULT + FAULT_SILENCE: return silence_variants[a.variant % 4];
    case MOVE_FAULT + FAULT_PROMOTE: return promote_variants[a.variant % 4];
    case MOVE_FAULT + FAULT_DEMOTE: return demote_variants[a.variant % 3];
    case MOVE_FAULT + FAULT_CHECK: return check_variants[a.variant % 2];
    case MOVE_FAULT + FAULT_CONTROLLER_DIES: return death_variants[a.variant % 2];
    default: return "";
    }
}

static void print_action(const struct world *w, struct action a)
{
    bool at_host = a.move != MOVE_TICK && a.move != MOVE_LATE_COMMIT && a.move != MOVE_FAULT + FAULT_LOSS &&
                   a.move != MOVE_UNSTALL && a.move != MOVE_UNBLOCK && a.move != MOVE_FAULT + FAULT_STALL &&
                   a.move != MOVE_FAULT + FAULT_BLOCK && a.move != MOVE_FAULT + FAULT_LEAVE &&
                   a.move != MOVE_FAULT + FAULT_NODE_RESTART;

    printf("%3" PRIu64 "  %-3s %s%s\n", w->ticks, at_host ? host_name(a.host) : "",
           a.move < MOVE_FAULT ? moves[a.move] : faults[a.move - MOVE_FAULT], variant_name(a));
}

void report_event(const struct world *w, unsigned i, const struct lease_event *e)
{
    char text[TRACE_LINE_MAX];

    scenario_export_record(i, &w->leases[i].config, e);
    if (trace_event_print(e, text, sizeof text) > 0)
        printf("         < %s\n", text);
}

void report_command(const struct lease_command *c)
{
    char text[TRACE_LINE_MAX];

    if (trace_command_print(c, text, sizeof text) > 0)
        printf("         > %s\n", text);
}

/* Takes the first possible move, as the L1 check does. */
static bool fault_free_move(struct world *w)
{
    static struct world trial;
    struct action a;

    world_copy(&trial, w);
    report_enabled = false;
    bool possible = world_act_fault_free(&trial, &a);

    report_enabled = true;
    if (!possible)
        return false;
    print_action(w, a);
    return world_act(w, a);
}

void report_violation(const struct action *path, size_t count, const char *program)
{
    static struct world w;
    struct verdict found = verdict;

    printf("FAIL %s, world %s: %s\n  the shortest path has %zu steps; the first column is the tick:\n",
           check_rule_name(found.rule), spec->name, found.text, count);
    report_enabled = true;
    scenario_export_reset();
    memset(&verdict, 0, sizeof verdict);
    world_init(&w);
    for (size_t i = 0; i < count; i++) {
        print_action(&w, path[i]);
        if (!world_act(&w, path[i]))
            printf("(this can't happen: the model is not deterministic)\n");
    }
    if (found.rule == RULE_L1) {
        printf("  and so on, without another fault:\n");
        for (unsigned i = 0; i < FAULT_FREE_MOVES && fault_free_move(&w); i++)
            ;
    }
    report_enabled = false;
    printf("  as a scenario of %s (its outcome: scenario --rewrite FILE):\n", host_name(found.host));
    printf("# World %s, %s: %s\n", spec->name, check_rule_name(found.rule), found.text);
    scenario_export_print(found.host);
    printf("  Again: %s --world %s\n", program, spec->name);
    verdict = found;
}
