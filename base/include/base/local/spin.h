/* SPDX-License-Identifier: Apache-2.0
 *
 * The short spin of a thread that is about to sleep on a doorbell. The spin yields the core, since
 * the awaited process may share it. A CPU-bound task that gets the core this way keeps it for a
 * whole time slice, whereas a sleeper that is woken preempts such a task. So after a slow yield the
 * thread sleeps without spinning, for longer each time. A slow yield after many quick ones does not
 * count: it met a background thread or a stall of the host, and not a CPU-bound task.
 */
#ifndef LEAT_BASE_SPIN_H
#define LEAT_BASE_SPIN_H

#include <stdbool.h>
#include <stdint.h>

#define LEAT_SPIN_NS           50000u
#define LEAT_SPIN_SLOW_NS      750000u /* the scheduler's shortest time slice */
#define LEAT_SPIN_QUICK_YIELDS 64u     /* in a row, these excuse one slow yield */
#define LEAT_SPIN_PAUSE_MIN_NS 50000000ull
#define LEAT_SPIN_PAUSE_MAX_NS 6400000000ull

struct leat_spin {
    uint64_t paused_until_ns;
    uint64_t pause_ns;
    uint32_t quick_yields; /* since the last slow one, up to LEAT_SPIN_QUICK_YIELDS */
};

/* May a thread that has waited since `since_ns` yield once more? */
static inline bool leat_spin_goes_on(const struct leat_spin *spin, uint64_t since_ns,
                                     uint64_t now_ns)
{
    return now_ns - since_ns < LEAT_SPIN_NS && now_ns >= spin->paused_until_ns;
}

/* A yield took from `before_ns` to `now_ns`. */
static inline void leat_spin_note_yield(struct leat_spin *spin, uint64_t before_ns, uint64_t now_ns)
{
    bool is_excused = spin->quick_yields == LEAT_SPIN_QUICK_YIELDS;
    if (now_ns - before_ns < LEAT_SPIN_SLOW_NS) {
        spin->quick_yields += !is_excused;
        return;
    }
    spin->quick_yields = 0;
    if (is_excused)
        return;
    bool again = before_ns - spin->paused_until_ns < LEAT_SPIN_PAUSE_MIN_NS;
    spin->pause_ns = again && spin->pause_ns != 0 ? 2 * spin->pause_ns : LEAT_SPIN_PAUSE_MIN_NS;
    if (spin->pause_ns > LEAT_SPIN_PAUSE_MAX_NS)
        spin->pause_ns = LEAT_SPIN_PAUSE_MAX_NS;
    spin->paused_until_ns = now_ns + spin->pause_ns;
}

#endif
