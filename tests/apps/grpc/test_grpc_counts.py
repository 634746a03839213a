#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The instructions that a call of 64 bytes costs leat-grpc, with 1,000 sessions that have one call each in flight.

The count is the difference between two runs, so it omits the start and the opens. See test_service_counts.py."""
from typing import Any

from remote import Gateway, Remote, Service, Shared, command, main, nodes, same, store_users
from test_service_counts import CALLS, counting, within

SESSIONS, BUDGET = 1000, 1200


def gateway_instructions(service: Service, rounds: int) -> float:
    gateway = Gateway(service.node, "grpc")
    gateway.enter, total = counting(service.cluster)
    stream, slots = Shared(Remote(gateway.start(), service)), range(SESSIONS)
    store_users(gateway, {"ann": 4001 + rounds})
    stream.send(*(stream.attach(slot, "ann") for slot in slots))
    for slot in slots:
        stream.take(slot, "opened")
    calls = [command(slot, "echo " + "x" * 59) for slot in slots]
    for number in range(1, rounds + 1):
        stream.send(*calls)
        same({stream.reply(slot, number) for slot in slots}, {"x" * 59}, "the replies")
    gateway.stop()
    return float(total() * CALLS)


def a_call_among_a_thousand_sessions_takes_few_instructions(cluster: Any) -> None:
    service, rounds = Service(cluster), 50
    service.do("allow", "everyone:invoke")
    service.serve()
    idle, busy = (gateway_instructions(service, count) for count in (0, rounds))
    within({"gateway": (busy - idle) / (rounds * SESSIONS)}, {"gateway": BUDGET})


if __name__ == "__main__":
    main((a_call_among_a_thousand_sessions_takes_few_instructions, nodes(1) | {"idle": "block"}))
