/* SPDX-License-Identifier: Apache-2.0 */
#include "shrink.h"

#include <inttypes.h>
#include <string.h>

#include "bounds.h"

#define ROUNDS 3u

/* What says how the cluster is made is kept as it is. */
static const enum sim_parameter kept[] = {
    SIM_segment_kib,  SIM_arena_kib, SIM_window_kib, SIM_entry_kib,    SIM_election_ms,
    SIM_heartbeat_ms, SIM_session_s, SIM_mtu,        SIM_voters_least,
};

static uint64_t least_of(unsigned parameter, uint64_t value)
{
    for (unsigned i = 0; i < sizeof(kept) / sizeof(kept[0]); i++) {
        if (kept[i] == parameter)
            return value;
    }
    return bounds_of(parameter)->low;
}

struct shrinking {
    struct sim_options options; /* as small as it got */
    uint64_t seed;
    const char *invariant, *sentence;
    const char *path;
    double until_s;
};

/* But for numbers, which another run has others of. */
static bool says_the_same(const char *a, const char *b)
{
    for (;;) {
        a += strspn(a, "0123456789");
        b += strspn(b, "0123456789");
        if (*a != *b)
            return false;
        if (*a == 0)
            return true;
        a++;
        b++;
    }
}

/* The same failure, and not one that was ended because the time is up. */
static bool still_fails(struct shrinking *shrinking)
{
    struct sim_options options = shrinking->options;
    struct sim_result result;
    double left_s = shrinking->until_s - sim_wall_s();
    if (left_s < options.seconds_max)
        options.seconds_max = left_s > 1 ? (unsigned)left_s : 1;
    sim_run_in_child(shrinking->seed, &options, &result);
    return result.failed && !strcmp(result.failure, shrinking->invariant) &&
           says_the_same(result.sentence, shrinking->sentence) && sim_wall_s() < shrinking->until_s;
}

/* After each success: whoever ends this has what was reached until then. */
static void keep(const struct shrinking *shrinking)
{
    char comment[160];
    snprintf(comment, sizeof(comment), "%s of seed %" PRIu64, shrinking->invariant,
             shrinking->seed);
    if (!replay_write(shrinking->path, shrinking->seed, &shrinking->options.overrides, comment))
        fprintf(stderr, SIM_PROGRAM ": %s cannot be written\n", shrinking->path);
}

/* The least first, then half of what is left. */
static bool shrink_one(struct shrinking *shrinking, unsigned parameter, uint64_t value)
{
    uint64_t least = least_of(parameter, value);
    struct sim_overrides *overrides = &shrinking->options.overrides, before = *overrides;
    const uint64_t tries[] = {least, least + (value - least) / 2};
    for (unsigned i = 0; i < 2 && value > least && sim_wall_s() < shrinking->until_s; i++) {
        if (tries[i] == value || !bounds_allow(parameter, tries[i]))
            continue;
        overrides->set[parameter] = true;
        overrides->value[parameter] = tries[i];
        if (still_fails(shrinking)) {
            keep(shrinking);
            fprintf(stderr, "  smaller: %s=%" PRIu64 ", was %" PRIu64 "\n", draw_name(parameter),
                    tries[i], value);
            return true;
        }
        *overrides = before;
    }
    return false;
}

void shrink(const struct sim_options *options, uint64_t seed, const struct sim_result *failed)
{
    char path[64];
    struct shrinking shrinking = {.options = *options,
                                  .seed = seed,
                                  .invariant = failed->failure,
                                  .sentence = failed->sentence,
                                  .path = options->shrunk_path ? options->shrunk_path : path,
                                  .until_s = sim_wall_s() + options->shrink_seconds};
    snprintf(path, sizeof(path), SIM_PROGRAM "-%" PRIu64 ".replay", seed);
    bool changed = true;
    keep(&shrinking);
    for (unsigned round = 0; round < ROUNDS && changed; round++) {
        changed = false;
        for (unsigned i = 0; i < SIM_PARAMETER_COUNT && sim_wall_s() < shrinking.until_s; i++) {
            world_begin(seed);
            draw_make(&shrinking.options.overrides);
            changed |= shrink_one(&shrinking, i, draw_value(i));
        }
    }
    world_begin(seed);
    draw_make(&shrinking.options.overrides);
    fprintf(stderr, "  smaller: ");
    draw_print(stderr);
    fprintf(stderr, "  again: " SIM_PROGRAM " --replay %s\n", shrinking.path);
}
