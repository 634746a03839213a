# SPDX-License-Identifier: Apache-2.0
"""Judges whether a series of samples levels off."""
import contextlib
import itertools
import random
import statistics

from cluster import Failure, check

GROWTH_MAX = 1.1  # from the earlier level to the median of the last third
STEADY_RISE_MAX = 0.05  # over the last two thirds, as a share of their median
NOISE_FACTOR = 4  # a rise must also be this many times the usual change between two rounds
ROUNDS_TO_JUDGE = 60


def slope(values):
    """Per round. It is the median over all pairs, so a few spikes do not move it."""
    return statistics.median((b - a) / (j - i) for (i, a), (j, b) in itertools.combinations(enumerate(values), 2))


def lowest_decile(values):
    return sorted(values)[len(values) // 10]


def rises_steadily(middle, last):
    """It rises within both thirds and between them. A step does only one or two of these.

    A leak also raises the lowest values, whereas a count that follows the load comes back to them."""
    both = middle + last
    between = min(level(last) - level(middle) for level in (statistics.median, lowest_decile))
    least = min(slope(middle), slope(last), 2 * between / len(both))
    noise = statistics.median(abs(b - a - least) for a, b in zip(both, both[1:]))
    return least * len(both) > max(STEADY_RISE_MAX * statistics.median(both), NOISE_FACTOR * noise)


def earlier_level(first, middle):
    """The middle third may be a dip, for example while the standby's follower has fewer links than usual."""
    return max(statistics.median(first), *middle)


def thirds(samples):
    """Each name's values, in three parts."""
    third = len(samples) // 3
    parts = samples[:third], samples[third:-third], samples[-third:]
    return {name: [[each[name] for each in part] for part in parts] for name in samples[0]} if third else {}


def print_medians(samples):
    for name, parts in thirds(samples).items():
        print(f"# {name}, the median of each third:", *map(statistics.median_low, parts))


def growing_in(samples):
    if len(samples) < ROUNDS_TO_JUDGE:
        print(f"# growth is judged only from {ROUNDS_TO_JUDGE} rounds on")
        return {}
    return {name: first + middle + last for name, (first, middle, last) in thirds(samples).items()
            if statistics.median(last) > GROWTH_MAX * earlier_level(first, middle) or rises_steadily(middle, last)}


def judge(samples):
    growing = growing_in(samples)
    check(not growing, f"these still grow: {growing}")


def judge_until_level(samples, add_sample):
    """A series that still grows gets half as many rounds again. A buffer fills up in that time, but a leak goes on."""
    if growing := list(growing_in(samples)):
        print(f"# the test goes on, because these have not levelled off: {growing}", flush=True)
        for _ in range(len(samples) // 2):
            add_sample()
        judge([{name: each[name] for name in growing} for each in samples])


def check_judge():
    """Made-up samples, which `judge` must tell apart."""
    def passes(value_in):
        with contextlib.suppress(Failure):
            judge([{"made up": value_in(at)} for at in range(ROUNDS_TO_JUDGE)])
            return True
        return False

    rng = random.Random(1)
    leaks = {"a steady leak": lambda at: 1000 + 3 * at,
             "a leak under noise": lambda at: 1000 + 10 * at + rng.randint(-30, 30),
             "a leak with one spike": lambda at: 5000 if at == 30 else 1000 + 10 * at,
             "a leak under a count that comes back": lambda at: 250 + at + (0 if at % 5 == 0 else at // 2),
             "a descriptor in every fourth round": lambda at: 40 + at // 4,
             "a late step after an early spike": lambda at: 5000 if at == 3 else 1000 if at < 45 else 1200}
    bounded = {"noise": lambda at: 1000 + rng.randint(-100, 100),
               "a bounded cache": lambda at: rng.randint(23, 48),
               "a cache that fills and is emptied": lambda at: 23 + at % 26,
               "a count that returns to its usual value": lambda at: 8 if 15 <= at < 45 else 9,
               "a count that keeps coming back": lambda at: 250 if at % 5 == 0 else 250 + at // 2,
               "a slope that levels off": lambda at: 100 + 5 * min(at, 35),
               "a step that levels off": lambda at: (1000 if at < 35 else 1500) + rng.randint(-5, 5)}
    for _ in range(20):
        passed = [name for name, value_in in (leaks | bounded).items() if passes(value_in)]
        check(passed == list(bounded), f"the judge passes {passed}")


def check_judge_until_level():
    def passes(value_in):
        samples = [{"made up": value_in(at)} for at in range(ROUNDS_TO_JUDGE)]
        check(growing_in(samples), "the made-up series does not grow")
        with contextlib.suppress(Failure), contextlib.redirect_stdout(None):
            judge_until_level(samples, lambda: samples.append({"made up": value_in(len(samples))}))
            return True
        return False

    check(passes(lambda at: 1000 + 100 * max(0, min(at, 55) // 5 - 7)), "buffers that fill late count as a leak")
    check(not passes(lambda at: 1000 + 3 * at), "a steady leak passes")
    check(not passes(lambda at: 1000 + 10 * max(0, at - 30)), "a leak that begins late passes")
    check(not passes(lambda at: 40 + at // 4), "a descriptor in every fourth round passes")
