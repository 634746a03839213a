# SPDX-License-Identifier: Apache-2.0
"""Selections of the test suites of franz-go, librdkafka and kafka-python. With --kafka, a real broker takes them."""
import importlib
import os
import re
import subprocess
import sys

from brokers import PATIENCE, check, run_cases, write_properties
from programs import franz_go_tests, kafka_python_source, librdkafka_tests, python_libraries
from toolchains import interpreter

# Those that use a broker. The tests of share groups and of the new group protocol skip themselves.
FRANZ_GO = ("^Test(MaxVersions|UnknownGroupOffsetFetchPinned|Ping|Issue|Consume|DirectPartitionPurge|"
            "AddRemovePartitions|Pause|Pooling|Group(Simple|ETL)|HookPollStart|PollWaitState|Lookback|Client_Produce|"
            "TxnEtl)")
# The first expects the topic __consumer_offsets. The second expects a producer's batch of 3 MiB to be fetched as one.
FRANZ_GO_EXCLUDED = "^Test(ConsumeRegex|ConsumeMaxDecompressBatchBytes)$"
# Left out: tests without a broker, and those that need Kafka's scripts, ACLs, newer requests or a quiet machine.
LIBRDKAFKA = (1, 2, 3, 5, 7, 8, 12, 13, 14, 15, 17, 18, 19, 20, 21, 22, 26, 29, 30, 31, 33, 34, 35, 36, 39, 40, 41,
              42, 44, 45, 48, 50, 51, 54, 56, 57, 59, 61, 63, 64, 65, 67, 69, 70, 73, 83, 84, 85, 89, 90, 91, 93,
              94, 99, 102, 103, 112, 113, 114, 118, 122, 125, 129, 130, 132, 137, 140)
# These run alone, because other tests' load can fail them. Test 33 deletes topics that its open consumer creates again
# if it refreshes its metadata meanwhile, also with Kafka. Test 40 allows one second, whatever the timeouts' multiplier.
# Test 103 gives the client's own thread one millisecond to refuse a second init_transactions().
ALONE = "0033", "0040", "0103"
# The parts of test 11, but for the one that turns compaction on for an existing topic.
PRODUCE_BATCH = "test_single_partition", "partitioner", "test_per_message_partition_flag"
# These need unsupported requests, or their own broker.
KAFKA_PYTHON_EXCLUDED = "acls", "broker_resource", "create_partitions", "elect_leaders", "log_dirs", "reassignments"
# Kafka's default. librdkafka's test 118 fails if its second consumer forms the group alone.
REBALANCE_DELAY_MS = 3000


def passed(brokers, words, pattern, cwd=None, **environment):
    """Returns how often the output has the pattern. The suite's topics are deleted afterwards."""
    done = subprocess.run(words, cwd=cwd, env={**os.environ, **environment}, text=True, errors="replace", check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=900 * PATIENCE)
    for topic in brokers("metadata").topics:
        if not topic.is_internal:
            brokers("delete_topics", topics=[topic.name], timeout_ms=60000)
    failures = re.findall(r"^.*(?:\bFAIL|### Test|Error:).*\n.*\n.*\n", done.stdout, re.M)
    check(done.returncode == 0, f"{environment}: {''.join(failures)[:4000]} {done.stdout[-1500:]}")
    count = len(re.findall(pattern, done.stdout, re.M))
    print(f"# {count} passed", flush=True)
    return count


def franz_go(brokers):
    words = [franz_go_tests(), "-test.v", "-test.run", FRANZ_GO, "-test.skip", FRANZ_GO_EXCLUDED]
    check(passed(brokers, words, "^--- PASS",
                 KGO_SEEDS=brokers.address, KGO_TEST_RF=str(len(brokers.ports)), KGO_TEST_RECORDS="50000",
                 KGO_LOG_LEVEL="none") >= 30, "too few tests ran")


def librdkafka(brokers):
    folder = librdkafka_tests()
    settings = write_properties(os.path.join(brokers.cluster.dir, "test.conf"),
                                {"bootstrap.servers": brokers.address, "test.timeout.multiplier": 2 * PATIENCE})
    chosen = [f"{number:04}" for number in LIBRDKAFKA if number != 103 or len(brokers.ports) >= 3]
    shared = [name for name in chosen if name not in ALONE]
    runs = [(shared[i:i + 12], {}) for i in range(0, len(shared), 12)]  # the tests leave their topics behind
    runs += [([name], {}) for name in chosen if name in ALONE]
    for part, only in runs + [(["0011"], {"SUBTESTS": subtest}) for subtest in PRODUCE_BATCH]:
        check(passed(brokers, [folder + "/test-runner", "-p6", "-Q", "-L"], r"\d{4}_\w+ +\| +PASSED",
                     folder, TESTS=",".join(part), RDKAFKA_TEST_CONF=settings, CI="true", TEST_KAFKA_VERSION="2.4.0",
                     LD_LIBRARY_PATH="../src:../src-cpp", **only) >= len(part), f"too few of {part} ran")


def kafka_python_may_pin_any_release(brokers):
    """With an `api_version` up to the release that it infers, it sends that release's highest versions."""
    sys.path.insert(0, python_libraries())
    tables = importlib.import_module("kafka.protocol.broker_version_data")
    offered = brokers("api_versions", 0).apis
    release = tables.infer_broker_version_from_api_versions({api.key: (0, api.max) for api in offered})
    lacking = [api.key for api in offered if tables.BROKER_API_VERSIONS[release].get(api.key, (0, 0))[1] > api.max]
    check(not lacking, f"it takes the broker for {release}, which has higher versions of the requests {lacking}")


def kafka_python(brokers):
    """It expects one broker. Its source archive lacks the module that starts one."""
    while len(brokers.gateways) > 1:
        brokers.gateways.pop().stop()
    folder = kafka_python_source()
    with open(folder + "test/service.py", "w", encoding="ascii") as file:
        file.write("from unittest.mock import Mock\nExternalService = SpawnedService = Mock()\n")
    open(folder + "test/__init__.py", "ab").close()
    excluded = *KAFKA_PYTHON_EXCLUDED, "version_infer"  # both brokers are newer than the 2.4 that the others assume
    words = [interpreter(), "-m", "pytest", "-v", "--tb=line", "--show-capture=no",
             *(f"test/integration/test_{part}_integration.py" for part in ("admin", "consumer", "producer")),
             "-k", " and ".join(f"not {test}" for test in excluded)]
    check(passed(brokers, words, " PASSED ", folder, PYTHONPATH=python_libraries(), KAFKA_VERSION="2.4.0",
                 KAFKA_ROOT=folder,
                 KAFKA_URI=f"kafka://127.0.0.1:{brokers.ports[0]}") >= 30, "too few tests ran")


if __name__ == "__main__":
    sys.exit(run_cases([franz_go, librdkafka, kafka_python_may_pin_any_release, kafka_python], partitions=4,
                       rebalance_delay_ms=REBALANCE_DELAY_MS, window="16MiB", arena="64MiB"))
