/*
 * The search is breadth first, so it finds the shortest path to a violation.
 *
 * For each state it keeps only a fingerprint, the step that led there, and the fault-free successor. Only the
 * queue holds complete states.
 */
#include <stdio.h>
#include <stdlib.h>

#include "search.h"

#define NO_STATE UINT32_MAX
#define AT_GOAL  (UINT32_MAX - 1)

struct node {
    struct fingerprint fingerprint;
    uint32_t parent;
    uint32_t fault_free_next; /* the next state without a fault, or AT_GOAL */
    struct action action;
    bool ticks : 1;   /* the step to fault_free_next takes time that counts */
    bool stopped : 1; /* the lease is */
};

static struct {
    struct node *nodes;
    uint32_t count, size;
    uint32_t *table; /* number + 1; 0: empty */
    uint32_t mask;
} seen;

static struct {
    uint8_t *bytes;
    size_t used, size;
} queue[2];

static struct world base, current, next;
static uint64_t memory, memory_max;

static void *grow(void *old, size_t before, size_t size)
{
    void *p = realloc(old, size);

    if (!p) {
        fprintf(stderr, "model: no memory for %zu bytes\n", size);
        exit(3);
    }
    memory += size - before;
    return p;
}

/* ------------------------------------------------------------------ the visited states */

static uint32_t *slot_of(const struct fingerprint *f)
{
    uint32_t i = (uint32_t)f->a & seen.mask;

    while (seen.table[i] != 0) {
        const struct fingerprint *other = &seen.nodes[seen.table[i] - 1].fingerprint;

        if (other->a == f->a && other->b == f->b)
            break;
        i = (i + 1) & seen.mask;
    }
    return &seen.table[i];
}

static void grow_table(void)
{
    size_t slots = seen.table ? 2 * ((size_t)seen.mask + 1) : 1 << 16;

    memory -= seen.table ? ((size_t)seen.mask + 1) * sizeof *seen.table : 0;
    free(seen.table);
    seen.table = grow(NULL, 0, slots * sizeof *seen.table);
    memset(seen.table, 0, slots * sizeof *seen.table);
    seen.mask = (uint32_t)(slots - 1);
    for (uint32_t i = 0; i < seen.count; i++)
        *slot_of(&seen.nodes[i].fingerprint) = i + 1;
}

/* The number of the state; *@ret_new: it was not seen before. */
static uint32_t visit(const struct world *w, uint32_t parent, struct action a, bool *ret_new)
{
    struct fingerprint f = canon_fingerprint(w);

    if (!seen.table || (uint64_t)seen.count * 10 > ((uint64_t)seen.mask + 1) * 6)
        grow_table();
    uint32_t *slot = slot_of(&f);

    *ret_new = *slot == 0;
    if (!*ret_new)
        return *slot - 1;
    if (seen.count == seen.size) {
        uint32_t size = seen.size ? seen.size + seen.size / 2 : 1 << 15;

        seen.nodes = grow(seen.nodes, seen.size * sizeof *seen.nodes, size * sizeof *seen.nodes);
        seen.size = size;
    }
    seen.nodes[seen.count] =
        (struct node){.fingerprint = f, .parent = parent, .fault_free_next = NO_STATE, .action = a};
    *slot = ++seen.count;
    return seen.count - 1;
}

/* ------------------------------------------------------------------ the queue */

static void enqueue(unsigned which, const struct world *w, uint32_t number)
{
    size_t room = queue[which].used + PACKED_MAX;

    if (room > queue[which].size) {
        size_t size = room + queue[which].size / 2;

        queue[which].bytes = grow(queue[which].bytes, queue[which].size, size);
        queue[which].size = size;
    }
    uint8_t *at = queue[which].bytes + queue[which].used;
    uint32_t bytes = (uint32_t)pack_world(w, &base, at + 8);

    memcpy(at, &number, 4);
    memcpy(at + 4, &bytes, 4);
    queue[which].used += 8 + bytes;
}

/* ------------------------------------------------------------------ one state's successors */

static void record_violation(uint32_t from, struct action a)
{
    uint32_t to = seen.count;

    /* The last step has no number of its own yet. */
    seen.nodes = grow(seen.nodes, seen.size * sizeof *seen.nodes, (seen.size + 1) * sizeof *seen.nodes);
    seen.nodes[to] = (struct node){.parent = from, .action = a};
}

/* Called after action @a has led from state @number to the world in `next`. */
static bool add_successor(uint32_t number, struct action a, unsigned into, struct search_result *ret)
{
    bool is_new;

    ret->moves++;
    if (verdict.failed) {
        record_violation(number, a);
        return false;
    }
    uint32_t to = visit(&next, number, a, &is_new);

    if (is_new)
        enqueue(into, &next, to);
    if (seen.nodes[number].fault_free_next == NO_STATE && a.move < MOVE_FAULT) {
        seen.nodes[number].fault_free_next = to;
        seen.nodes[number].ticks = a.move == MOVE_TICK && !check_excuses_tick(&current);
    }
    if (next.ticks > ret->ticks)
        ret->ticks = next.ticks;
    world_copy(&next, &current);
    return true;
}

static bool expand(uint32_t number, unsigned into, struct search_result *ret)
{
    world_copy(&next, &current);
    ret->led_by_pulses += check_leads_by_pulses(&current);
    ret->early_claims += check_claims_early(&current);
    seen.nodes[number].stopped = current.head.stopped;
    if (check_reached_goal(&current))
        seen.nodes[number].fault_free_next = AT_GOAL;
    for (unsigned move = 0; move < MOVES; move++) {
        unsigned variants = world_variants(&current, move);

        for (unsigned host = 0; host < spec->hosts; host++)
            for (unsigned variant = 0; variant < variants; variant++) {
                struct action a = {.move = (uint8_t)move, .host = (uint8_t)host, .variant = (uint8_t)variant};

                if (world_act(&next, a) && !add_successor(number, a, into, ret))
                    return false;
            }
    }
    if (seen.nodes[number].fault_free_next == NO_STATE)
        check_fail(RULE_STUCK, 0, "nothing can happen any more");
    return !verdict.failed;
}

/* ------------------------------------------------------------------ L1, L6 */

enum { UNVISITED = UINT8_MAX, ON_PATH = UINT8_MAX - 1 };

/* The ticks from @from to the goal without a fault; ON_PATH: it is never reached. @ticks keeps the results.
 */
static unsigned count_ticks(uint32_t from, uint8_t *ticks)
{
    unsigned sum = 0;
    uint32_t k = from;

    for (; k != AT_GOAL && ticks[k] == UNVISITED; k = seen.nodes[k].fault_free_next) {
        ticks[k] = ON_PATH;
        sum += seen.nodes[k].ticks;
    }
    if (k != AT_GOAL)
        sum += ticks[k];
    if (sum >= ON_PATH)
        return ON_PATH;
    unsigned left = sum;

    for (k = from; k != AT_GOAL && ticks[k] == ON_PATH; k = seen.nodes[k].fault_free_next) {
        ticks[k] = (uint8_t)left;
        left -= seen.nodes[k].ticks;
    }
    return sum;
}

/* R17: from every state, the fault-free successors must reach the goal within the promised time. */
static uint32_t find_late_goal(struct search_result *ret)
{
    const struct lease_timing timing = member_timing();
    const uint64_t limit = lease_timing_failover_ns(&timing) / TICK_NS;
    uint8_t *ticks = grow(NULL, 0, seen.count);
    uint32_t i = 0;

    memset(ticks, UNVISITED, seen.count);
    for (; i < seen.count; i++) {
        unsigned needed = count_ticks(i, ticks);

        ret->ticks_to_goal = needed > ret->ticks_to_goal ? needed : ret->ticks_to_goal;
        if (needed > limit)
            break;
    }
    free(ticks);
    memory -= seen.count;
    if (i == seen.count)
        return NO_STATE;
    bool stopped = seen.nodes[i].stopped;

    check_fail(stopped ? RULE_L6 : RULE_L1, 0, "without further faults, %s within %" PRIu64 " ticks",
               stopped ? "the stop is not confirmed" : "no member leads", limit);
    return i;
}

/* ------------------------------------------------------------------ all */

static void build_path(uint32_t number, struct search_result *ret)
{
    size_t count = 0;

    for (uint32_t k = number; k != 0; k = seen.nodes[k].parent)
        count++;
    ret->path = malloc((count + 1) * sizeof *ret->path);
    if (!ret->path)
        exit(3);
    ret->path_length = count;
    for (uint32_t k = number; k != 0; k = seen.nodes[k].parent)
        ret->path[--count] = seen.nodes[k].action;
}

static uint32_t search_levels(struct search_result *ret)
{
    unsigned from = 0;

    for (;; from = !from) {
        if (queue[from].used == 0)
            return NO_STATE;
        queue[!from].used = 0;
        for (size_t at = 0; at < queue[from].used;) {
            const uint8_t *entry = queue[from].bytes + at;
            uint32_t number, bytes;

            memcpy(&number, entry, 4);
            memcpy(&bytes, entry + 4, 4);
            pack_restore_world(&current, &base, entry + 8, bytes);
            if (!expand(number, !from, ret))
                return verdict.rule == RULE_STUCK ? number : seen.count;
            if (memory > memory_max) {
                ret->out_of_memory = true;
                return NO_STATE;
            }
            at += 8 + bytes;
        }
        ret->depth++;
        if (ret->verbose)
            fprintf(stderr, "depth %3u: %10u states, %6zu MiB wait\n", ret->depth, seen.count,
                    queue[!from].used >> 20);
    }
}

static void free_all(void)
{
    free(seen.nodes);
    free(seen.table);
    memset(&seen, 0, sizeof seen);
    for (unsigned i = 0; i < 2; i++)
        free(queue[i].bytes);
    memset(queue, 0, sizeof queue);
    memory = 0;
}

void search_run(const struct world *first, uint64_t bytes_max, bool verbose, struct search_result *ret)
{
    bool is_new;

    *ret = (struct search_result){.verbose = verbose};
    memory_max = bytes_max;
    free_all();
    world_copy(&base, first);
    visit(&base, 0, (struct action){}, &is_new);
    enqueue(0, &base, 0);
    uint32_t failing_state = verdict.failed ? 0 : search_levels(ret);

    if (failing_state == NO_STATE && !ret->out_of_memory) {
        failing_state = find_late_goal(ret);
        if (failing_state == NO_STATE && spec->takes_early && ret->early_claims == 0)
            check_fail(RULE_REACH, 0, "no member ever claims before the ttl is over");
        if (failing_state == NO_STATE && spec->nodes != 0 && !spec->takes_early && ret->led_by_pulses == 0)
            check_fail(RULE_REACH, 0, "no member ever leads beyond its written deadline");
    }
    ret->states = seen.count;
    ret->memory = memory;
    if (failing_state != NO_STATE)
        build_path(failing_state, ret);
}
