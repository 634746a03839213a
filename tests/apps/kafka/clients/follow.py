# SPDX-License-Identifier: Apache-2.0
"""Usage: follow.py BROKERS TOPIC latest|error

Assigns itself partition 0 with confluent-kafka, and prints its values. It ends with "truncated" at that error.
"""
import sys

from confluent_kafka import Consumer, TopicPartition

consumer = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "unused", "enable.auto.commit": False,
                     "auto.offset.reset": sys.argv[3], "reconnect.backoff.max.ms": 500, "log_level": 0})
consumer.assign([TopicPartition(sys.argv[2], 0, 0)])
while "truncation" not in str((message := consumer.poll()).error()):
    if not message.error():
        print(message.value().decode(), flush=True)
print("truncated", flush=True)
