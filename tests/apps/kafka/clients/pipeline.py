# SPDX-License-Identifier: Apache-2.0
"""Usage: pipeline.py BROKERS SOURCE TARGET [COUNT]

Copies a topic exactly once with confluent-kafka, and aborts every third transaction. It ends after COUNT records.
"""
import itertools
import os
import sys
import threading

from confluent_kafka import Consumer, KafkaException, Producer

HANG_SECONDS = 25  # longer than a transaction may last


def restart(left):
    """librdkafka can wait for ever for a group's coordinator that has left, despite any timeout (its bug 5511)."""
    print("send_offsets_to_transaction hangs: starting a new process", file=sys.stderr, flush=True)
    os.execv(sys.executable, [sys.executable, *sys.argv[:4], *([str(left)] if count else [])])


brokers, source, target, *count = sys.argv[1:]
common = {"bootstrap.servers": brokers, "socket.timeout.ms": 5000, "reconnect.backoff.max.ms": 500,
          "topic.metadata.refresh.interval.ms": 1000, "log_level": 2}
turns, left = itertools.count(1), int(count[0]) if count else float("inf")
while left > 0:
    producer = Producer({**common, "transactional.id": target, "transaction.timeout.ms": 20000,
                         "compression.type": "gzip"})
    consumer = Consumer({**common, "group.id": target, "group.instance.id": "copier", "enable.auto.commit": False,
                         "auto.offset.reset": "earliest", "fetch.wait.max.ms": 100})
    try:
        producer.init_transactions()
        consumer.subscribe([source])
        while left > 0:
            records = [record for record in consumer.consume(200, 0.1) if not record.error()]
            while records:
                producer.begin_transaction()
                for record in records:
                    producer.produce(target, record.value(), record.key(), record.partition(), headers=record.headers())
                watchdog = threading.Timer(HANG_SECONDS, restart, [left])
                watchdog.daemon = True
                watchdog.start()
                try:
                    producer.send_offsets_to_transaction(consumer.position(consumer.assignment()),
                                                         consumer.consumer_group_metadata())
                finally:
                    watchdog.cancel()
                if next(turns) % 3 == 0:
                    producer.flush()
                    producer.abort_transaction()
                else:
                    producer.commit_transaction()
                    left, records = left - len(records), []
    except KafkaException as error:
        print("starting again from the committed offsets:", error, file=sys.stderr, flush=True)
    consumer.close()
