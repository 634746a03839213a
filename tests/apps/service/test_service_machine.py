# SPDX-License-Identifier: Apache-2.0
"""The deterministic part of a service, without nodes."""
import random

from rig import Tally, main, nodes, same
from tap import slow

MS = 10 ** 6


def sv2_timers_match_a_model(cluster):
    """The second instance restores the timers after each step (SV5), and tally.c acts out of turn (SV1)."""
    unit, draw, timers, now = Tally(cluster), random.Random(1), {}, MS
    unit("test", now)
    for _ in range(3000):
        timer, choice = draw.randrange(60) << draw.choice([0, 32]), draw.random()
        if choice < 0.6:
            delay = draw.randrange(1, 30)
            same(unit.number("test-call", 0, "timer", timer, delay), timer in timers, "whether it existed")
            timers[timer] = now + delay * MS
        elif choice < 0.95:
            same(unit.number("test-call", 0, "cancel", timer), timers.pop(timer, 0) > 0, "whether it existed")
        else:
            unit("test-advance", step := draw.randrange(5))
            now += step * MS
            due = sorted((deadline, timer) for timer, deadline in timers.items() if deadline <= now)
            same(unit("test-events"), [f"timer={timer}@{timers.pop(timer)}" for _, timer in due], "the timers")
    unit("test-call", 0, "timer 999 0")
    unit("test-call", 0, "add 1")
    same(unit("test-events"), [f"timer=999@{now}", "total=1"], "a due timer precedes the record")
    unit.finish()


def the_table_of_sessions_fills(cluster):
    unit = Tally(cluster)
    unit("test", 1)
    sessions = [unit.number("test-open", "s", 0) for _ in range(4097)]
    unit.fails("ENOSESSION", "test-call", sessions[-1], "add 1")
    unit("test-close", sessions[7], "closed")
    same(unit("test-call", unit.number("test-open", "s", 0), "add 1"), ["1"], "the free place")


if __name__ == "__main__":
    main((sv2_timers_match_a_model, nodes(1)), (slow(the_table_of_sessions_fills), nodes(1)))
