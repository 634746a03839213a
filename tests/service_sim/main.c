/* SPDX-License-Identifier: Apache-2.0
 *
 * Runs the scenes of README.md, each seed in a child process of its own.
 */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "actors.h"

#define SEED_SECONDS 60 /* of the processor; only a loop that never sleeps needs so many */

static const char usage[] =
    "usage: leat-service-sim [--seed N] [--count N] [--scene NAME] [--twice] [--all-paths] [-v]\n"
    "\n"
    "  --seed N      the first seed [$LEAT_FRESH_SEED, else a fresh one]\n"
    "  --count N     how many seeds to run [1]\n"
    "  --scene NAME  only this scene\n"
    "  --twice       run each seed twice, and fail if the runs differ\n"
    "  --all-paths   fail unless every rare path was reached\n"
    "  -v            print what happens\n";

static const struct scene {
    const char *name;
    void (*play)(void);
    unsigned weight;
} scenes[] = {
    {"faults", scene_faults, 8},
    {"forgetful", scene_forgetful, 2},
    {"rescue", scene_rescue, 2},
    {"corrected", scene_corrected, 1},
    {"newcomer", scene_newcomer, 3},
    {"fatal-snapshot", scene_fatal_snapshot, 1},
    {"fatal-input", scene_fatal_input, 1},
    {"slow-load", scene_slow_load, 2},
    {"quiet", scene_quiet, 1},
    {"full-disk", scene_full_disk, 1},
    {"run", scene_run, 2},
    {"direct", scene_direct, 4},
    {"doubt", scene_doubt, 2},
    {"shared", scene_shared, 4},
    {"answered", scene_answered, 1},
    {"queries", scene_queries, 2},
    {"queried-checks", scene_queried_checks, 1},
    {"remote", scene_remote, 3},
    {"many", scene_many, 4},
};
#define SCENES (sizeof(scenes) / sizeof(scenes[0]))

/* Shared with the children. */
struct results {
    uint64_t paths[PATH_COUNT];
    uint64_t trace, calls, simulated_ns;
};

uint64_t *paths_reached;
static struct results *results;
static const struct scene *only;

static void *direct(void *unused)
{
    const struct scene *scene = scenes;
    unsigned weights = 0;
    for (size_t i = 0; i < SCENES; i++) {
        if (random_below(weights += scenes[i].weight) < scenes[i].weight)
            scene = &scenes[i];
    }
    scene = only ? only : scene;
    world.scene = scene->name;
    scene->play();
    return unused;
}

static bool seed_passes(uint64_t seed)
{
    int status = 0;
    (void)fflush(stdout);
    pid_t child = fork();
    if (child == 0) {
        (void)setrlimit(RLIMIT_CPU, &(struct rlimit){SEED_SECONDS, SEED_SECONDS});
        world_run(seed, direct);
        results->trace = world.trace;
        results->calls += calls.answered;
        results->simulated_ns += world.now_ns;
        (void)fflush(stdout);
        _exit(0);
    }
    if (child < 0 || waitpid(child, &status, 0) < 0 || WIFSIGNALED(status))
        printf("FAILED seed %" PRIu64 " without a report\n  crash: signal %d\n", seed,
               WTERMSIG(status));
    return child > 0 && status == 0;
}

static bool seed_repeats(uint64_t seed)
{
    uint64_t trace = results->trace;
    if (!seed_passes(seed))
        return false;
    if (trace != results->trace)
        printf("FAILED seed %" PRIu64 " in its second run\n  determinism: the runs differ\n", seed);
    return trace == results->trace;
}

static bool reached_all_paths(void)
{
#define PATH_NAME(name) #name,
    static const char *const names[] = {PATHS(PATH_NAME)};
    bool has_all = true;
    for (unsigned i = 0; i < PATH_COUNT; i++) {
        if (results->paths[i] == 0)
            printf("no seed has reached the path %s\n", names[i]);
        has_all &= results->paths[i] > 0;
    }
    return has_all;
}

struct arguments {
    uint64_t seed, count;
    bool runs_twice, needs_paths;
};

/* tests/sim/planted also gives --draw, --no-shrink and --limit, which mean nothing here. */
static bool arguments_read(int count, char **words, struct arguments *given)
{
    static const struct option options[] = {
        {"seed", 1, NULL, 's'},  {"count", 1, NULL, 'c'},     {"scene", 1, NULL, 'n'},
        {"twice", 0, NULL, 't'}, {"all-paths", 0, NULL, 'p'}, {"draw", 1, NULL, 'i'},
        {"limit", 1, NULL, 'i'}, {"no-shrink", 0, NULL, 'i'}, {0}};
    for (int option; (option = getopt_long(count, words, "v", options, NULL)) != -1;) {
        char *end = NULL;
        if (option == 's' || option == 'c')
            *(option == 's' ? &given->seed : &given->count) = strtoull(optarg, &end, 10);
        for (size_t i = 0; option == 'n' && i < SCENES; i++)
            only = strcmp(optarg, scenes[i].name) == 0 ? &scenes[i] : only;
        given->runs_twice |= option == 't';
        given->needs_paths |= option == 'p';
        world.is_verbose |= option == 'v';
        if (option == '?' || (end && *end) || (option == 'n' && !only))
            return false;
    }
    return optind == count && given->count > 0;
}

int main(int count, char **words)
{
    const char *inherited = getenv("LEAT_FRESH_SEED");
    uint32_t fresh = 0;
    uint64_t failed = 0;
    struct rlimit files;
    if (!inherited && getrandom(&fresh, sizeof(fresh), 0) < 0)
        return 2;
    struct arguments given = {.seed = inherited ? strtoull(inherited, NULL, 10) : fresh,
                              .count = 1};
    results =
        mmap(NULL, sizeof(*results), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (!arguments_read(count, words, &given) || results == MAP_FAILED) {
        (void)fputs(usage, stderr);
        return 2;
    }
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) /* a killed process leaves its files open */
        (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
    if (inherited && given.seed == strtoull(inherited, NULL, 10)) /* for tools/test_run.py */
        (void)fprintf(stderr, "LEAT_FRESH_SEED=%s\n", inherited);
    paths_reached = results->paths;
    for (uint64_t seed = given.seed; seed < given.seed + given.count; seed++)
        failed += !seed_passes(seed) || (given.runs_twice && !seed_repeats(seed));
    printf("%" PRIu64 " seeds from %" PRIu64 ", %" PRIu64 " failed: %" PRIu64
           " answered calls in %.1f simulated hours\n",
           given.count, given.seed, failed, results->calls,
           (double)results->simulated_ns / SECOND / 3600);
    return failed > 0 || (given.needs_paths && !reached_all_paths());
}
