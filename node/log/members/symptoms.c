/* SPDX-License-Identifier: Apache-2.0
 *
 * See symptoms.h.
 */
#include "symptoms.h"

#include "base/assert.h"
#include "base/compare.h"

#define FLOOR_US ((uint32_t)(LEAT_TICK_NS_MIN / 1000))

/* FT2: a peer repeats its figure while it writes nothing, so only a new one accuses. The rating
 * outlasts a pause, because a user who appends rarely waits as long each time. */
static void lag_take(struct disk_lag *lag, const struct node_env *env, bool has_written,
                     uint32_t other_us)
{
    bool is_fresh = other_us != 0 && other_us != lag->other_us;
    if (env->now_ns - lag->rated_ns > larger(worker_fault_memory_ns(env), LEAT_WHILE_NS))
        lag->rating = (struct leat_rating){0};
    if (!has_written || (!is_fresh && env->disk.write_us >= FLOOR_US))
        return;
    lag->other_us = other_us;
    lag->rated_ns = env->now_ns;
    leat_rating_compare(&lag->rating, env->disk.write_us, FLOOR_US,
                        (struct leat_reference){other_us, other_us});
}

/* As with a link's outages (FT13), the second stall shows that more will come. */
static void stall_take(struct disk_symptoms *symptoms, const struct node_env *env,
                       uint32_t fastest_us)
{
    struct disk_stall *stall = &symptoms->stall;
    if (env->disk.flags & (LEAT_FITNESS_DISK_SLOW | LEAT_FITNESS_DISK_STUCK)) {
        stall->began_ns = stall->began_ns != 0 ? stall->began_ns : env->now_ns;
        stall->most_us = (uint32_t)larger(stall->most_us, env->disk.write_us);
        stall->other_us = (uint32_t)larger(stall->other_us, fastest_us);
        stall->was_stuck |= (env->disk.flags & LEAT_FITNESS_DISK_STUCK) != 0;
        return;
    }
    if (stall->was_stuck ||
        (stall->other_us != 0 && stall->most_us / LEAT_FITNESS_TIMES >= stall->other_us)) {
        symptoms->has_recurred = leat_memory_holds(&symptoms->stalls, stall->began_ns);
        leat_memory_note(&symptoms->stalls, env->now_ns, worker_fault_memory_ns(env));
    }
    *stall = (struct disk_stall){0};
}

uint32_t symptoms_take(struct disk_symptoms *symptoms, const struct node_env *env,
                       const uint32_t *others_us, unsigned count)
{
    bool lags = false;
    uint32_t fastest_us = 0;
    LEAT_ASSERT(count <= LEAT_PORT_PEERS_MAX);
    for (unsigned i = 0; i < count; i++) {
        lag_take(&symptoms->lags[i], env, env->disk.written_ns != symptoms->sampled_ns,
                 others_us[i]);
        lags |= symptoms->lags[i].rating.is_bad;
        if (others_us[i] != 0 && (fastest_us == 0 || others_us[i] < fastest_us))
            fastest_us = others_us[i];
    }
    symptoms->sampled_ns = env->disk.written_ns;
    stall_take(symptoms, env, fastest_us);
    bool stalls = symptoms->has_recurred && leat_memory_holds(&symptoms->stalls, env->now_ns);
    return (lags ? LEAT_DISK_LAGS : 0u) | (stalls ? LEAT_DISK_STALLS : 0u);
}
