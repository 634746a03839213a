#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What each binding writes, all the others read equal (TAP). Usage: test_together.py [LANGUAGE...]"""
import sys

from binding import BRIEF, LANGUAGES, SAMPLES, SMALL, Driver, built, lack, running_cluster, same, tap, toolchain


def writes(writer, drivers):
    def test(_):
        toolchain(writer)
        log, topic = f"{writer}-log", f"{writer}-topic"
        driver = drivers[writer]
        driver("create-log", log)
        driver("create-topic", topic, 2)
        driver("pipeline", log, "durable", *SAMPLES)
        driver("batch", log, "-", *SAMPLES)
        driver("commit", "-", *(f"{target}/{record}" for target in (f"log/{log}", f"topic/{topic}")
                                for record in SAMPLES))
        expected = [(0, offset, offset >= 2 * len(SAMPLES), record) for offset, record in enumerate(SAMPLES * 3)]
        in_topic = sorted(driver.read_all("topic", topic))
        same(sorted(str(read.record) for read in in_topic if read.in_txn), sorted(map(str, SAMPLES)), "the topic")
        for reader, other in drivers.items():
            same(other.read_all("log", log), expected, f"the log in {reader}")
            same(sorted(other.read_all("topic", topic)), in_topic, f"the topic in {reader}")
    return f"records written in {writer} are read equal in {', '.join(drivers)}", test


def main():
    languages = sys.argv[1:] or LANGUAGES
    programs = {language: built(language) / "driver" for language in languages if not lack(language)}
    with running_cluster(**SMALL) as cluster:
        drivers = {language: Driver(cluster, program, cluster.nodes[number % 3], **BRIEF)
                   for number, (language, program) in enumerate(programs.items())}
        return tap.run_tests([writes(language, drivers) for language in languages])


if __name__ == "__main__":
    sys.exit(main())
