/*
 * model: every interleaving of small worlds, with the core and the guardian's page as the daemon has them.
 *
 *     model [--world NAME]… [--short] [--states FILE] [--memory MIB] [--verbose]
 *     model --list [--short] | --self-test
 *
 * FILE has the minimum number of states of each world. Fewer states mean that the bounds have shrunk.
 * Exit codes: 0 nothing found, 1 a rule was broken, or a world was not exhausted, 2 usage, 3 no memory.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "search.h"

#define MEMORY_MIB 2048

const struct spec *spec;

static double cpu_seconds(void)
{
    struct timespec t;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Returns 0 if the file does not list this world. */
static uint64_t read_min_states(const char *path, const char *name)
{
    char line[256], world[64];
    uint64_t min_states = 0, states;
    FILE *f = fopen(path, "re");

    if (!f) {
        perror(path);
        exit(2);
    }
    while (fgets(line, sizeof line, f))
        if (sscanf(line, "%63s %" SCNu64, world, &states) == 2 && strcmp(world, name) == 0)
            min_states = states;
    fclose(f);
    return min_states;
}

static int run(const char *program, const struct spec *world_spec, const char *states, uint64_t memory,
               bool verbose)
{
    static struct world first;
    struct search_result r;
    double began = cpu_seconds();

    spec = world_spec;
    world_init(&first);
    search_run(&first, memory, verbose, &r);
    if (verdict.failed) {
        report_violation(r.path, r.path_length, program);
        free(r.path);
        return 1;
    }
    printf("%s %-12s %10" PRIu64 " states, %11" PRIu64 " steps, depth %3u, %2" PRIu64 " ticks, %4" PRIu64
           " MiB, %.1f s: %s\n",
           r.out_of_memory ? "FAIL" : "ok  ", world_spec->name, r.states, r.moves, r.depth, r.ticks,
           r.memory >> 20, cpu_seconds() - began, world_spec->description);
    printf("  without further faults, a leader or a confirmed stop takes %u ticks at most\n",
           r.ticks_to_goal);
    if (world_spec->nodes != 0)
        printf("  in %" PRIu64 " states a member leads beyond its written deadline\n", r.led_by_pulses);
    if (world_spec->quick)
        printf("  in %" PRIu64 " states a member claims after the quick ttl\n", r.early_claims);
    if (r.out_of_memory) {
        printf("  the memory was used up: nothing is proven\n");
        return 1;
    }
    uint64_t min_states = states ? read_min_states(states, world_spec->name) : 1;

    if (min_states == 0 || r.states < min_states) {
        printf("FAIL %s: %s says at least %" PRIu64
               " states: the bounds have shrunk. If that is meant, change it "
               "there\n",
               world_spec->name, states, min_states);
        return 1;
    }
    return 0;
}

static int usage(void)
{
    fprintf(stderr, "usage: model [--world NAME] [--short] [--states FILE] [--memory MIB] [--verbose]\n"
                    "       model --list [--short] | --self-test\n");
    return 2;
}

int main(int argc, char **argv)
{
    const char *only = NULL, *states = NULL;
    uint64_t memory = MEMORY_MIB;
    bool list = false, short_only = false, verbose = false;
    unsigned done = 0;

    for (int i = 1; i < argc; i++) {
        bool value = i + 1 < argc;

        if (strcmp(argv[i], "--list") == 0)
            list = true;
        else if (strcmp(argv[i], "--short") == 0)
            short_only = true;
        else if (strcmp(argv[i], "--self-test") == 0)
            return selftest_run() == 0 ? 0 : 1;
        else if (strcmp(argv[i], "--verbose") == 0)
            verbose = true;
        else if (strcmp(argv[i], "--world") == 0 && value)
            only = argv[++i];
        else if (strcmp(argv[i], "--states") == 0 && value)
            states = argv[++i];
        else if (strcmp(argv[i], "--memory") == 0 && value)
            memory = strtoull(argv[++i], NULL, 10);
        else
            return usage();
    }
    for (unsigned i = 0; i < world_spec_count; i++) {
        const struct spec *world_spec = &world_specs[i];

        if ((only && strcmp(only, world_spec->name) != 0) || (short_only && world_spec->deep))
            continue;
        done++;
        if (list)
            puts(world_spec->name);
        else
            return run(argv[0], world_spec, states, memory << 20, verbose);
    }
    if (done == 0)
        fprintf(stderr, "model: there is no such world\n");
    return done == 0 ? 2 : 0;
}
