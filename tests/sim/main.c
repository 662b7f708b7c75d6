/*
 * sim: the core, its guardian's page and a Galera cluster in simulated time.
 *
 *     sim [--seeds N] [--first S] [--profile P] [--ttl S] [--quick] [--rule RULE] [--verbose] [--edges]
 *         [--coverage OUTPUT]
 *     sim --controls | --self-test | --profiles
 *
 * --quick: the members have a quick ttl. --rule: only RULE and the core's own assertions can fail the run.
 * Exit codes: 0 nothing found, 1 a rule was broken, 2 usage.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#include "assert_trap.h"
#include "check.h"
#include "profile.h"
#include "scenario_export.h"
#include "world.h"

#define LOG_LINES     60
#define CONTROL_SEEDS 200

struct stats stats;
static struct world world;
static bool verbose_log;
static uint32_t disabled_rules;
static uint64_t ttl_s; /* 0: each seed has its own */
static bool quick;

static void choose_options(uint64_t seed, const struct profile *profile, struct options *ret)
{
    options_of_seed(seed, profile, ttl_s, ret);
    if (quick)
        options_add_quick_ttl(ret);
}

/* Runs one seed. */
static void run_seed(uint64_t seed, const struct profile *profile, bool logging, struct check *ret_check)
{
    struct options options;

    choose_options(seed, profile, &options);
    check_init(ret_check, profile);
    ret_check->off |= disabled_rules;
    world_init(&world, &options, logging || verbose_log);
    world.verbose = verbose_log && !logging;
    world.recording = logging;
    world.check = ret_check;
    if (setjmp(assert_trap_escape) == 0)
        world_run(&world);
    else
        check_asserted();
    stats.seeds++;
    world_deinit(&world);
}

static void print_failure(const char *program, uint64_t seed, const struct profile *profile,
                          const struct check *found)
{
    struct check again;
    struct stats saved = stats;
    struct options options;

    choose_options(seed, profile, &options);
    scenario_export_reset();
    run_seed(seed, profile, true, &again);
    stats = saved;
    printf("FAIL %s: %s\n  ", check_rule_name(found->rule), found->text);
    options_print(&options);
    printf("  the last events, in true time (s):\n");
    simlog_print(LOG_LINES);
    printf("  as a scenario of %s (its outcome: scenario --rewrite FILE):\n",
           host_name((unsigned)again.host));
    printf("# Seed %" PRIu64 ", %s: %s\n", seed, check_rule_name(found->rule), found->text);
    scenario_export_print((unsigned)again.host);
    printf("  seed %" PRIu64 ", checker %s. Again: %s --seeds 1 --first %" PRIu64
           " --profile %s --ttl %" PRIu64 "%s --verbose\n",
           seed, check_rule_name(found->rule), program, seed, profile->name, ttl_s, quick ? " --quick" : "");
    if (!again.failed)
        printf("  (it did not fail when run again: the simulator is not deterministic)\n");
}

static double cpu_seconds(void)
{
    struct rusage u;

    getrusage(RUSAGE_SELF, &u);
    return (double)u.ru_utime.tv_sec + (double)u.ru_stime.tv_sec +
           ((double)u.ru_utime.tv_usec + (double)u.ru_stime.tv_usec) / 1e6;
}

static unsigned print_edges(void)
{
    unsigned missing = 0;

    printf("role edges taken:\n");
    for (unsigned from = 0; from < LEASE_ROLES; from++)
        for (unsigned to = 0; to < LEASE_ROLES; to++) {
            if (!lease_role_change_legal((enum lease_role)from, (enum lease_role)to))
                continue;
            printf("  %-10s -> %-10s %10" PRIu64 "%s\n", lease_role_name((enum lease_role)from),
                   lease_role_name((enum lease_role)to), stats.coverage.edges[from][to],
                   stats.coverage.edges[from][to] ? "" : "   never taken");
            missing += stats.coverage.edges[from][to] == 0;
        }
    return missing;
}

static unsigned print_stats(double cpu)
{
    printf("faults:\n");
    for (unsigned i = 0; i < FAULTS; i++)
        if (stats.faults[i])
            printf("  %-36s %10" PRIu64 "\n", fault_name((enum fault)i), stats.faults[i]);
    unsigned missing = print_edges();

    printf("reasons of role changes:");
    for (unsigned i = 0; i < LEASE_REASONS; i++)
        if (stats.coverage.reasons[i])
            printf(" %s=%" PRIu64, lease_reason_name((enum lease_reason)i), stats.coverage.reasons[i]);
    printf("\nanswers:");
    for (unsigned i = 0; i <= LEASE_RESULT_UNKNOWN; i++)
        printf(" %s=%" PRIu64, lease_result_name((enum lease_result)i), stats.answers[i]);
    printf(" non-primary=%" PRIu64 " committed-after-giving-up=%" PRIu64 " commits-lost=%" PRIu64 "\n",
           stats.non_primary, stats.late_commits, stats.lost_commits);
    printf("pulses=%" PRIu64 " stalls=%" PRIu64 " survived=%" PRIu64 " timed-out=%" PRIu64
           " refused-by-the-mark=%" PRIu64 "\n",
           stats.pulses, stats.stalls, stats.stalls_survived, stats.stall_timeouts, stats.marked_refusals);
    if (stats.offers != 0)
        printf("offers=%" PRIu64 " early claims=%" PRIu64 "\n", stats.offers, stats.early_claims);
    printf("controllers started=%" PRIu64 " takeovers=%" PRIu64 " guarded commits=%" PRIu64
           " guarded refused=%" PRIu64 " longest time to a leader after healing=%.1f s\n",
           stats.starts, stats.takeovers, stats.guarded, stats.refused_guarded,
           (double)stats.heal_ns_max / 1e9);
    printf("stops confirmed after healing=%" PRIu64 " heads of files=%" PRIu64 "\n", stats.confirmed_stops,
           stats.heads);
    printf("runs without a successor=%" PRIu64 ", with a delay after healing:", stats.without_successor);
    for (enum delay delay = DELAY_NONE + 1; delay < DELAYS; delay++)
        printf(" %s=%" PRIu64, outage_delay_name(delay), stats.delays[delay]);
    printf("\n");
    if (stats.failovers != 0)
        printf("failovers=%" PRIu64 " won by the first candidate=%.2f %% mean=%.3f s\n", stats.failovers,
               100 - 100 * (double)stats.upsets / (double)stats.failovers,
               (double)stats.failover_ns / (double)stats.failovers / 1e9);
    printf("%" PRIu64 " seeds, %.0f simulated s, %" PRIu64 " events, %" PRIu64
           " steps of the core, %.2f s of one core: "
           "%.0f simulated s per s\n",
           stats.seeds, (double)stats.simulated_ns / 1e9, stats.events, stats.steps, cpu,
           (double)stats.simulated_ns / 1e9 / cpu);
    return missing;
}

/* Runs the control profiles. Rules outside the promise must break, and the others must still hold. */
static int run_controls(const char *program)
{
    int status = 0;

    for (unsigned i = profile_first_control; i < profile_count; i++) {
        const struct profile *p = &profiles[i];
        uint32_t broken = 0;
        uint64_t seed = 1;
        struct check c = {};

        for (; seed <= CONTROL_SEEDS && !c.failed; seed++) {
            run_seed(seed, p, false, &c);
            broken |= c.fired;
        }
        bool ok = !c.failed && (broken & p->must_break) == p->must_break;

        printf("%s %s: %s:", ok ? "ok  " : "FAIL", p->name, p->purpose);
        for (unsigned r = 0; r < RULES; r++)
            if (broken & 1u << r)
                printf(" %s", check_rule_name((enum rule)r));
        printf(broken ? " broken in %u seeds\n" : " nothing broken in %u seeds\n", (unsigned)(seed - 1));
        if (c.failed)
            print_failure(program, seed - 1, p, &c);
        if (!ok)
            status = 1;
    }
    return status;
}

static int run_seeds(const char *program, uint64_t first, uint64_t seeds, const struct profile *only,
                     bool verbose, bool edges)
{
    double began = cpu_seconds();
    struct check c = {};

    for (uint64_t seed = first; seed < first + seeds; seed++) {
        const struct profile *p = only ? only : profile_of_seed(seed);
        struct options options;

        if (verbose || seeds == 1) {
            choose_options(seed, p, &options);
            options_print(&options);
        }
        run_seed(seed, p, false, &c);
        if (c.failed) {
            print_failure(program, seed, p, &c);
            return 1;
        }
    }
    unsigned missing = print_stats(cpu_seconds() - began);

    check_priority(&c);
    if (c.failed) {
        printf("FAIL %s: %s\n", check_rule_name(c.rule), c.text);
        return 1;
    }
    if (edges && missing > 0) {
        printf("FAIL edges: %u legal role changes were never taken\n", missing);
        return 1;
    }
    return 0;
}

static int usage(void)
{
    fprintf(stderr,
            "usage: sim [--seeds N] [--first S] [--profile P] [--ttl S] [--quick] [--rule RULE] [--verbose] "
            "[--edges] [--coverage OUTPUT]\n"
            "       sim --controls | --self-test | --profiles\n");
    return 2;
}

static int print_profiles(void)
{
    for (unsigned i = 0; i < profile_count; i++)
        printf("%-20s %s\n", profiles[i].name, profiles[i].purpose);
    return 0;
}

static bool parse_number(const char *text, uint64_t *ret)
{
    char *end;

    if (!text || *text < '0' || *text > '9')
        return false;
    *ret = strtoull(text, &end, 10);
    return *end == '\0';
}

static bool enable_only_rule(const char *name)
{
    for (unsigned r = 0; r < RULES; r++)
        if (strcmp(check_rule_name((enum rule)r), name) == 0) {
            disabled_rules = ~(1u << r | RULE(CORE));
            return true;
        }
    return false;
}

int main(int argc, char *argv[])
{
    uint64_t seeds = 100, first = 1;
    const struct profile *only = NULL;
    const char *coverage = NULL;
    bool verbose = false, edges = false;

    for (int i = 1; i < argc; i++) {
        const char *value = i + 1 < argc ? argv[i + 1] : NULL;

        if (strcmp(argv[i], "--verbose") == 0) {
            verbose = verbose_log = true;
        } else if (strcmp(argv[i], "--quick") == 0) {
            quick = true;
        } else if (strcmp(argv[i], "--edges") == 0) {
            edges = true;
        } else if (strcmp(argv[i], "--coverage") == 0 && value) {
            coverage = value;
            i++;
        } else if (strcmp(argv[i], "--controls") == 0) {
            return run_controls(argv[0]);
        } else if (strcmp(argv[i], "--profiles") == 0) {
            return print_profiles();
        } else if (strcmp(argv[i], "--self-test") == 0) {
            return selftest_run() == 0 ? 0 : 1;
        } else if (strcmp(argv[i], "--seeds") == 0 && parse_number(value, &seeds)) {
            i++;
        } else if (strcmp(argv[i], "--ttl") == 0 && parse_number(value, &ttl_s)) {
            i++;
        } else if (strcmp(argv[i], "--first") == 0 && parse_number(value, &first)) {
            i++;
        } else if (strcmp(argv[i], "--rule") == 0 && value && enable_only_rule(value)) {
            i++;
        } else if (strcmp(argv[i], "--profile") == 0 && value && (only = profile_find(value))) {
            i++;
        } else {
            return usage();
        }
    }
    int status = run_seeds(argv[0], first, seeds, only, verbose, edges);

    if (coverage)
        role_coverage_write(&stats.coverage, coverage);
    return status;
}
