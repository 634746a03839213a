/* SPDX-License-Identifier: Apache-2.0 */
#include "dataplane/idle.h"

#include <sched.h>
#include <time.h>

#include "base/assert.h"

static void idle_pause(void)
{
#if defined(__x86_64__)
    __builtin_ia32_pause();
#else
    __asm__ volatile("" ::: "memory");
#endif
}

void leat_idle_init(struct leat_idle *idle, enum leat_idle_strategy strategy, uint32_t sleep_ns,
                    uint32_t longest_ns)
{
    LEAT_ASSERT(strategy <= LEAT_IDLE_BLOCK && sleep_ns <= longest_ns);
    LEAT_ASSERT(sleep_ns > 0 && longest_ns <= LEAT_IDLE_SLEEP_NS_MAX);
    *idle =
        (struct leat_idle){.strategy = strategy, .sleep_ns = sleep_ns, .longest_ns = longest_ns};
}

static void idle_yield(struct leat_idle *idle)
{
    idle->yields++;
    sched_yield();
}

static void idle_sleep(struct leat_idle *idle, uint64_t sleep_ns)
{
    struct timespec pause = {.tv_sec = 0, .tv_nsec = (long)sleep_ns};
    idle->sleeps++;
    nanosleep(&pause, NULL); /* a signal ends it early: that is as good */
}

void leat_idle_sleep(struct leat_idle *idle)
{
    idle_sleep(idle, idle->sleep_ns);
}

void leat_idle_give_way(struct leat_idle *idle)
{
    if (idle->strategy == LEAT_IDLE_BLOCK) {
        if (!leat_spin_goes_on(&idle->spin, idle->worked_ns, idle->worked_ns))
            return;
        idle->yielded_ns = idle->worked_ns;
    }
    if (idle->strategy != LEAT_IDLE_SPIN)
        idle_yield(idle);
}

static uint64_t idle_longer_ns(const struct leat_idle *idle)
{
    uint32_t asleep = idle->idle_passes - LEAT_IDLE_YIELDS_BEFORE_SLEEP;
    uint64_t sleep_ns = idle->sleep_ns;
    for (uint32_t i = LEAT_IDLE_SLEEPS_BEFORE_LONGER; i < asleep && sleep_ns < idle->longest_ns;
         i++)
        sleep_ns *= 2;
    return sleep_ns < idle->longest_ns ? sleep_ns : idle->longest_ns;
}

/* Keeps the core for what is to come until then? */
static bool idle_expects(struct leat_idle *idle, uint64_t now_ns, uint64_t until_ns)
{
    if (now_ns < until_ns && now_ns >= idle->trusted_ns) {
        idle->expecting = true;
        return true;
    }
    if (idle->expecting) { /* in vain */
        idle->expecting = false;
        idle->distrust += idle->distrust < LEAT_IDLE_DISTRUST_MAX;
        idle->trusted_ns = now_ns + (LEAT_IDLE_EXPECT_NS << idle->distrust);
    }
    return false;
}

/* False: the pass did work, or the caller spins for an answer. */
static bool idle_counts(struct leat_idle *idle, uint64_t now_ns, unsigned work_count,
                        uint64_t expected_until_ns)
{
    if (work_count > 0) {
        idle->idle_passes = 0;
        if (idle->expecting)
            idle->distrust = 0;
        idle->expecting = false;
        return false;
    }
    if (idle_expects(idle, now_ns, expected_until_ns)) {
        idle_pause();
        return false;
    }
    if (idle->idle_passes < UINT32_MAX)
        idle->idle_passes++;
    if (idle->idle_passes == 1)
        idle->awake_ns = now_ns;
    return true;
}

/* A steady trickle of appends gives a leader work in every pass. The threads that it has woken on
 * its own core, such as a follower's, would otherwise wait for the end of its time slice. */
static void idle_take_turns(struct leat_idle *idle, uint64_t now_ns, bool is_busy)
{
    if (!is_busy) {
        idle->turn_ns = 0;
    } else if (idle->turn_ns == 0) {
        idle->turn_ns = now_ns;
    } else if (now_ns - idle->turn_ns >= LEAT_IDLE_TURN_NS) {
        idle->turn_ns = 0;
        leat_idle_give_way(idle);
    }
}

bool leat_idle_blocks(struct leat_idle *idle, uint64_t now_ns, unsigned work_count,
                      uint64_t expected_until_ns, bool may_spin)
{
    if (idle->yielded_ns != 0)
        leat_spin_note_yield(&idle->spin, idle->yielded_ns, now_ns);
    idle->yielded_ns = 0;
    if (work_count > 0)
        idle->worked_ns = now_ns;
    idle_take_turns(idle, now_ns, work_count > 0 && may_spin);
    if (!idle_counts(idle, now_ns, work_count, expected_until_ns))
        return false;
    if (!may_spin || !leat_spin_goes_on(&idle->spin, idle->worked_ns, now_ns))
        return true;
    idle->yielded_ns = now_ns;
    idle_yield(idle);
    return false;
}

void leat_idle_step(struct leat_idle *idle, uint64_t now_ns, unsigned work_count,
                    uint64_t expected_until_ns)
{
    if (!idle_counts(idle, now_ns, work_count, expected_until_ns))
        return;
    switch (idle->strategy) {
    case LEAT_IDLE_BLOCK:
    case LEAT_IDLE_SPIN:
        idle_pause();
        break;
    case LEAT_IDLE_YIELD:
        if (now_ns - idle->awake_ns < LEAT_IDLE_YIELD_NS) {
            idle_yield(idle);
        } else {
            idle->awake_ns = now_ns;
            idle_sleep(idle, idle->sleep_ns);
        }
        break;
    case LEAT_IDLE_SLEEP:
        if (idle->idle_passes <= LEAT_IDLE_YIELDS_BEFORE_SLEEP)
            idle_yield(idle);
        else
            idle_sleep(idle, idle_longer_ns(idle));
        break;
    }
}
