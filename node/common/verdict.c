/* SPDX-License-Identifier: Apache-2.0
 *
 * See verdict.h.
 */
#include "base/compare.h"
#include "env.h"
#include "replication/estimate.h"

#define HANGS_NS (LEAT_WHILE_NS / 2)
#define STUCK_NS (2 * LEAT_WHILE_NS)

#define DELAYS_FACTOR  10u
#define DELAYS_LAST_NS (UINT64_C(5) * LEAT_WHILE_NS * DELAYS_FACTOR)
#define DELAYS_MAX_NS  (UINT64_C(6) * LEAT_WHILE_NS * DELAYS_FACTOR)

/* One sample counts for STUCK_NS at most, so a single stall of the disk or the host never lasts. */
void verdict_delays_note_slow(struct verdict_delays *delays, uint64_t now_ns)
{
    uint64_t slow_ns = least(now_ns - delays->sampled_ns, STUCK_NS);
    delays->remembered_ns = least(larger(delays->remembered_ns, now_ns) + slow_ns * DELAYS_FACTOR,
                                  now_ns + DELAYS_MAX_NS);
}

bool verdict_delays_last(const struct verdict_delays *delays, uint64_t now_ns)
{
    return delays->remembered_ns > now_ns + DELAYS_LAST_NS;
}

/* A disk counts as full before a write finds it so: an idle log would never notice. */
void verdict_renew(struct node_env *env)
{
    struct node_verdict *disk = &env->disk;
    uint64_t oldest_ns = leat_storage_oldest_write_ns(env->storage, env->now_ns);
    uint64_t room_bytes = leat_storage_room_bytes(env->storage);
    disk->lacks_space = leat_storage_is_full(env->storage);
    disk->hangs = oldest_ns > HANGS_NS;
    bool is_full = disk->lacks_space || (room_bytes != 0 && room_bytes < disk->segment_bytes);
    disk->flags = (is_full ? LEAT_FITNESS_DISK_FULL : 0u) |
                  (oldest_ns > STUCK_NS ? LEAT_FITNESS_DISK_STUCK : 0u) |
                  (disk->slow.is_bad ? LEAT_FITNESS_DISK_SLOW : 0u);
}

bool verdict_holds_up(const struct node_env *env, uint64_t *since_ns, bool waits)
{
    return leat_has_lasted(since_ns, waits, env->now_ns, HANGS_NS) || (waits && env->disk.hangs);
}

static void verdict_rate(struct node_env *env, uint32_t others_us)
{
    static _Thread_local struct logger_rate rate;
    struct node_verdict *disk = &env->disk;
    bool was_slow = disk->slow.is_bad;
    if (disk->best_us == 0 || disk->write_us < disk->best_us)
        disk->best_us = disk->write_us;
    uint32_t usual_us = others_us != 0 && others_us < disk->best_us ? others_us : disk->best_us;
    uint64_t floor_ns = larger(env->config->election_min_ns, LEAT_TICK_NS_MIN);
    leat_rating_compare(&disk->slow, disk->write_us, (uint32_t)least(floor_ns / 1000, UINT32_MAX),
                        (struct leat_reference){usual_us, usual_us});
    if (disk->slow.is_bad && !was_slow)
        logger_limited(env->out, &rate, env->now_ns, LEAT_LOG_WARNING,
                       "a write to this node's disk takes %u ms, and a usual one takes %u ms",
                       disk->write_us / 1000, usual_us / 1000);
}

/* The limit does not depend on the timers, which an ordinary disk may exceed. Nor does it on this
 * disk's past, because nodes that share a busy disk all become slower. A young write proves
 * nothing, and a stuck one has its own name. */
static void verdict_take_delay(struct node_env *env, uint32_t others_us, bool has_completed,
                               uint64_t oldest_ns)
{
    uint64_t limit_ns = others_us == 0 ? VERDICT_SLOW_NS
                                       : larger(others_us * UINT64_C(1000) * LEAT_FITNESS_TIMES,
                                                VERDICT_SLOW_MIN_NS);
    bool is_slow = env->disk.write_us * UINT64_C(1000) >= least(limit_ns, VERDICT_SLOW_NS);
    if (is_slow || has_completed)
        verdict_delays_take(&env->disk.delays, env->now_ns, is_slow && oldest_ns <= STUCK_NS);
}

/* The sample is the mean of this tick's writes, or the age of the oldest one in flight. */
void verdict_take_writes(struct node_env *env, uint32_t others_us)
{
    struct node_verdict *disk = &env->disk;
    const struct leat_histogram *latency = leat_storage_latency(env->storage);
    uint64_t count = latency->count - disk->write_count;
    uint64_t oldest_ns = leat_storage_oldest_write_ns(env->storage, env->now_ns);
    uint64_t write_ns =
        larger(count > 0 ? (latency->sum_ns - disk->write_sum_ns) / count : 0, oldest_ns);
    disk->write_count = latency->count;
    disk->write_sum_ns = latency->sum_ns;
    if (count > 0 || write_ns >= env->config->election_min_ns) {
        disk->written_ns = env->now_ns;
        /* A young write does not show that the disk is faster than its last one did. */
        write_ns = count > 0 ? write_ns : larger(write_ns, disk->write_us * UINT64_C(1000));
        disk->write_us = (uint32_t)least(write_ns / 1000 + 1, LEAT_ESTIMATE_UNKNOWN);
        verdict_rate(env, others_us);
        verdict_take_delay(env, others_us, count > 0, oldest_ns);
    } else if (env->now_ns - disk->written_ns > STUCK_NS) {
        disk->write_us = 0;
        disk->slow = (struct leat_rating){0}; /* an idle disk delays nothing */
    }
    verdict_renew(env);
}
