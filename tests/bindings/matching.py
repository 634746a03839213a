# SPDX-License-Identifier: Apache-2.0
"""The matching engine of bindings/rust/examples, against a second implementation of its book."""
import random
import signal
import subprocess

from binding import Record, built, library_environment, same, wait_for


def reports_of(orders):
    resting, seen = [], set()
    for order in orders:
        if len(order) != 4 or order[0] in seen:
            yield f"{order[0]} duplicate\n" if len(order) == 4 else "rejected\n"
            continue
        name, side, left, limit = order
        seen.add(name)
        sign, fills = 1 if side == "buy" else -1, ""
        for maker in sorted((row for row in resting if row[1] != side), key=lambda row: sign * row[3]):
            if left and sign * maker[3] <= sign * limit:
                quantity = min(left, maker[2])
                left, maker[2] = left - quantity, maker[2] - quantity
                fills += f" {quantity}@{maker[3]}/{maker[0]}"
        resting = [row for row in [*resting, [name, side, left, limit]] if row[2]]
        yield f"{name}{fills} open {left}\n"


def the_matching_engine_fails_over(stage):
    cluster, chance, orders = stage.cluster, random.Random(1), []
    first, second, _ = cluster.nodes
    trader = stage.driver(2)
    for name in "orders", "reports":
        trader("create-log", name)

    def engine(node):
        cluster.helpers.append(subprocess.Popen([built("rust") / "matching"], stdout=subprocess.DEVNULL,
                                                env={**library_environment(), "LEAT_SOCKET": node.socket}))
        return cluster.helpers[-1]

    def trade(*faults):
        """The faults strike while the engines work on the first half. Only a survivor can report the second."""
        for half in faults, ():
            new = [(len(orders) + i, chance.choice(["buy", "sell"]), chance.randint(1, 20), chance.randint(95, 105))
                   for i in range(300)]
            new += [new[0], ("nonsense",)]
            orders.extend(new)
            trader("pipeline", "orders", "durable", *(Record(" ".join(map(str, order)).encode()) for order in new))
            for fault in half:
                fault()
        wait_for(lambda: trader.number("end", "reports") >= len(orders), "the reports", 60)
    one = engine(first)
    trade()
    two = engine(second)
    trade(lambda: one.send_signal(signal.SIGSTOP))
    trade(lambda: one.send_signal(signal.SIGCONT))  # it still takes itself for the active engine
    trade(two.kill, second.kill)
    second.start()
    second.answer()
    engine(second)
    trade()
    trade(one.kill, first.kill)
    same([read.record.value.decode() for read in trader.read_all("log", "reports")], list(reports_of(orders)),
         "the reports")
