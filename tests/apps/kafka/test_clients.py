# SPDX-License-Identifier: Apache-2.0
"""Kafka's tools, Streams, Connect, MirrorMaker 2 and stock clients. With --kafka, a real broker serves them."""
import contextlib
import http.client
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from wire import Record
from brokers import PATIENCE, check, equal, free_port, kafka, name, run_cases, wait_for, write_properties
from programs import CLIENTS, java, node_modules, python_libraries, run
from toolchains import interpreter


@contextlib.contextmanager
def running(brokers, main, given):
    """A program of Streams or Connect, with a file of properties. It is killed at the end."""
    path = write_properties(os.path.join(brokers.cluster.dir, name()), given)
    with open(path + ".log", "wb") as log:
        process = subprocess.Popen([*java("connect"), "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                                    f"org.apache.kafka.{main}", path], stdout=log, stderr=log)
    try:
        yield
    except Exception:
        print(Path(path + ".log").read_text(encoding="utf-8")[-5000:], file=sys.stderr)
        raise
    finally:
        process.kill()
        process.wait()


def shell_tools(brokers):
    def tool(main, line, expected="", data=""):
        said = run(*java(), f"org.apache.kafka.tools.{main}", "--bootstrap-server", brokers.address, *line.split(),
                   input=data)
        check(re.search(expected, said), f"{main} {line}: {said}")

    groups = "consumer.group.ConsumerGroupCommand"
    tool("TopicCommand", "--create --topic shell --config retention.ms=7200000", "Created")
    for codec in "snappy", "lz4", "zstd":
        tool("ConsoleProducer", f"--topic shell --compression-codec {codec}", data=codec + "\n")
    tool("consumer.ConsoleConsumer", "--topic shell --group shell --from-beginning --max-messages 3",
         "snappy\nlz4\nzstd")
    tool(groups, "--group shell --reset-offsets --shift-by -2 --all-topics --execute")
    tool(groups, "--all-groups --describe", r"shell +shell +0 +1 +3 +2")
    tool("TopicCommand", "--alter --topic shell --partitions 2")
    tool("ConfigCommand", "--topic shell --alter --add-config retention.ms=3600000")
    tool("TopicCommand", "--describe --topic shell", r"PartitionCount: 2.*retention.ms=3600000")
    tool("GetOffsetShell", "--topic shell", "shell:0:3\nshell:1:0")
    tool("TopicCommand", "--delete --topic shell")


def streams_counts_words_exactly_once(brokers):
    """The second run restores its counts from the changelog."""
    for topic in "streams-plaintext-input", "streams-wordcount-output":
        equal(brokers.create(topic).error, "OK")
    state, output = os.path.join(brokers.cluster.dir, "streams"), brokers.leader("streams-wordcount-output")
    for runs in 1, 2:
        brokers.leader("streams-plaintext-input").append(*[b"to be or not to be"] * 500)
        with running(brokers, "streams.examples.wordcount.WordCountDemo", {
                "bootstrap.servers": brokers.address, "processing.guarantee": "exactly_once_v2", "state.dir": state,
                "group.instance.id": "one"}):
            wait_for(lambda: len(output.read()) >= 3000 * runs, "the counts", 120, every=0.5)
        shutil.rmtree(state)
    equal([int.from_bytes(each.value, "big") for each in output.read() if each.key == b"be"], list(range(1, 2001)))


def connect_copies_a_file(brokers):
    port, (source, sink) = free_port(), (Path(brokers.cluster.dir, each) for each in ("source.txt", "sink.txt"))
    given = {"bootstrap.servers": brokers.address, "group.id": "connect", "listeners": f"http://127.0.0.1:{port}",
             "plugin.discovery": "service_load", "exactly.once.source.support": "enabled",
             **{f"{part}.converter": "org.apache.kafka.connect.storage.StringConverter" for part in ("key", "value")}}
    for part in "config", "offset", "status":
        given |= {f"{part}.storage.topic": f"connect-{part}", f"{part}.storage.replication.factor": -1}

    def accepts(kind, **config):
        with contextlib.suppress(ConnectionError), contextlib.closing(
                http.client.HTTPConnection("127.0.0.1", port, 100 * PATIENCE)) as server:
            server.request("PUT", f"/connectors/{kind}/config", json.dumps({"connector.class": kind, **config}),
                           {"Content-Type": "application/json"})
            return server.getresponse().status in (200, 201)

    source.write_text("".join(f"line {i}\n" for i in range(1000)))
    with running(brokers, "connect.cli.ConnectDistributed", given):
        wait_for(lambda: accepts("FileStreamSource", file=str(source), topic="lines"), "the source", 120, every=0.5)
        wait_for(lambda: accepts("FileStreamSink", file=str(sink), topics="lines"), "the sink", 120, every=0.5)
        wait_for(lambda: sink.exists() and sink.read_text() == source.read_text(), "the copy", 120, every=0.5)


def mirror_properties(old: str, new: str) -> dict[str, object]:
    """Those that the manual gives."""
    manual = Path(CLIENTS, "../../../../docs/gateways/kafka-migration.md").read_text(encoding="utf-8")
    given = dict(re.findall(r"(.+) = (.+)", re.search(r"```properties(.*?)```", manual, re.S)[1]))
    given |= {"old.bootstrap.servers": old, "leat.bootstrap.servers": new,
              "plugin.discovery": "service_load", "emit.checkpoints.interval.seconds": 1,
              "sync.group.offsets.interval.seconds": 1, "offset.flush.interval.ms": 1000}
    given |= {f"{part}.replication.factor": -1 for part in (
        "config.storage", "offset.storage", "status.storage", "checkpoints.topic", "offset-syncs.topic")}
    return given


def mirror_maker_copies_a_topic_and_a_group(brokers):
    old = kafka(brokers.cluster)
    equal(old.create("orders", 2, retention_ms=-1).error, "OK")
    records = [Record(b"%d" % i, b"key", ((b"h", None),), 1000 + i, i) for i in range(1000)]
    old.leader("orders").append(*records)
    equal(old.commit("billing", "orders", 1000), "OK")
    given = mirror_properties(old.address, brokers.address)
    with running(brokers, "connect.mirror.MirrorMaker", given):
        wait_for(lambda: brokers.committed("billing", "orders").offset == 1000, "the group's offset", 180, every=0.5)
    equal((brokers.leader("orders").read(), brokers.leader("orders", 1).read()), (records, []))
    brokers.cluster.helpers[-1].kill()


def confluent_kafka_copies_exactly_once(brokers):
    source, target, values = brokers.topic(), brokers.topic(), [b"%d" % i for i in range(2000)]
    source.append(*values)
    run("env", f"PYTHONPATH={python_libraries()}", interpreter(), f"{CLIENTS}/pipeline.py", brokers.address,
        source.topic, target.topic, "2000")
    equal((target.await_stable().values(), len(target.values(is_committed=False)) > 2000), (values, True))


def kafkajs_reads_committed_records(brokers):
    run(node_modules() + "/.bin/jshint", f"{CLIENTS}/kafkajs.js")
    equal(run("env", f"NODE_PATH={node_modules()}", "node", f"{CLIENTS}/kafkajs.js", brokers.address, name()),
          "2 commit x\n")


if __name__ == "__main__":
    sys.exit(run_cases([confluent_kafka_copies_exactly_once, kafkajs_reads_committed_records, shell_tools,
                        streams_counts_words_exactly_once, connect_copies_a_file,
                        mirror_maker_copies_a_topic_and_a_group]))
