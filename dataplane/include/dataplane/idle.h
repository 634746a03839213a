/* SPDX-License-Identifier: Apache-2.0
 *
 * What a worker does after a pass that found nothing to do. One struct per worker, used by its
 * thread only. The only system calls here are sched_yield and nanosleep.
 *
 *   SPIN   a pause instruction: the core is the worker's alone
 *   YIELD  sched_yield: workers share cores (the default on few cores). After LEAT_IDLE_YIELD_NS
 *          without work one sleep of `sleep_ns`, then yields again: a task that only yields never
 *          leaves the run queue, and there are kernels whose group scheduling then starves all
 *          others on that core, the threads that end disk writes among them (ADR 0016)
 *   SLEEP  yields LEAT_IDLE_YIELDS_BEFORE_SLEEP times in a row, then sleeps `sleep_ns`; after
 *          LEAT_IDLE_SLEEPS_BEFORE_LONGER such sleeps in a row twice as long each time, up to
 *          `longest_ns`: the bound on what it adds to the next packet's latency (plus the kernel's
 *          timer slack)
 *   BLOCK  spins briefly (base/local/spin.h), then sleeps until it is woken (node/sleep.c)
 */
#ifndef LEAT_DATAPLANE_IDLE_H
#define LEAT_DATAPLANE_IDLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/local/spin.h"

/* How long a worker spins for what answers soon: about the time of two switches to another task and
 * back on a shared core. Spinning for as long as the alternative would cost is never worse than
 * twice the best (Karlin, Manasse, McGeoch, Owicki: Competitive randomized algorithms for
 * non-uniform problems, SODA 1990, section 2). */
#define LEAT_IDLE_EXPECT_NS            20000u
#define LEAT_IDLE_TURN_NS              50000u
#define LEAT_IDLE_YIELD_NS             500000u
#define LEAT_IDLE_YIELDS_BEFORE_SLEEP  10u
#define LEAT_IDLE_SLEEPS_BEFORE_LONGER 16u
#define LEAT_IDLE_SLEEP_NS_MAX         10000000u
#define LEAT_IDLE_DISTRUST_MAX         10u /* a power of two */

enum leat_idle_strategy {
    LEAT_IDLE_SPIN,
    LEAT_IDLE_YIELD,
    LEAT_IDLE_SLEEP,
    LEAT_IDLE_BLOCK,
};

struct leat_idle {
    enum leat_idle_strategy strategy;
    uint32_t sleep_ns;       /* YIELD, SLEEP */
    uint32_t longest_ns;     /* SLEEP */
    uint32_t idle_passes;    /* in a row */
    uint64_t awake_ns;       /* YIELD: the first pass without work since it worked or slept */
    uint64_t yields, sleeps; /* counted for the worker's counters */
    bool expecting;          /* it keeps the core for what was said to come */
    uint32_t distrust;       /* how often in a row that did not come, up to a limit */
    uint64_t trusted_ns;     /* nothing is expected before */
    struct leat_spin spin;   /* BLOCK */
    uint64_t worked_ns;      /* BLOCK: the last pass that did work */
    uint64_t yielded_ns;     /* BLOCK: when the last step yielded; 0: it did not */
    uint64_t turn_ns;        /* BLOCK: every pass since then did work; 0: no turn has begun */
};

/* `longest_ns`: at least `sleep_ns`, at most LEAT_IDLE_SLEEP_NS_MAX. */
void leat_idle_init(struct leat_idle *idle, enum leat_idle_strategy strategy, uint32_t sleep_ns,
                    uint32_t longest_ns);

/* `work_count`: what the pass just done, at `now_ns`, found to do; 0 makes it idle.
 * `expected_until_ns`: what is awaited should come by then, sooner than another task would be
 * switched to and back: until then a pause instruction, whatever the strategy. Whoever was to send
 * it may want this very core, though: after a wait in vain none is begun for twice that time, after
 * the next for four times, and so on (ADR 0078). */
void leat_idle_step(struct leat_idle *idle, uint64_t now_ns, unsigned work_count,
                    uint64_t expected_until_ns);

/* BLOCK's counterpart of leat_idle_step(). True: the caller has spun for long enough and sleeps.
 * Without `may_spin` that is at once. With it, LEAT_IDLE_TURN_NS of work end in a yield. */
bool leat_idle_blocks(struct leat_idle *idle, uint64_t now_ns, unsigned work_count,
                      uint64_t expected_until_ns, bool may_spin);

/* One sleep of `sleep_ns`, whatever the strategy: nothing is to be done sooner. */
void leat_idle_sleep(struct leat_idle *idle);

/* After a pass that gave work to a process which may share the core: yields at once, without
 * another pass that would find nothing. Who spins has the core for itself, and keeps it.
 * BLOCK does not yield while its spin is paused. */
void leat_idle_give_way(struct leat_idle *idle);

#endif
