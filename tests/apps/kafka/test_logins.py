# SPDX-License-Identifier: Apache-2.0
"""What a login may do with groups, ACLs and transactional ids."""
import sys
from typing import Any

from wire import Connection, batch
from brokers import Brokers, Cluster, equal, leat, nodes, one, only
from gateways import run_gateway_tests
from members import run

TOPIC, GROUP, CLUSTER = 2, 3, 4
MATCH, LITERAL, PREFIXED = 2, 3, 4
ALL, READ, WRITE, DELETE, DESCRIBE = 2, 3, 4, 6, 8
EVERY_ACL = {"type": 1, "name": None, "pattern": 1, "principal": None, "host": None, "operation": 1, "permission": 1}
DENIED = "GROUP_AUTHORIZATION_FAILED"


def login(port: int, user: str) -> Connection:
    connection = Connection(port)
    connection("sasl_handshake", mechanism="PLAIN")
    equal(connection("sasl_authenticate", token=f"\0{user}\0secret").error, "OK")
    return connection


def users(brokers: Brokers, *names: str) -> list[Connection]:
    """The first is an operator. The others have the uids from 7001 on."""
    for number, user in enumerate(names):
        brokers.gateways[0].user("add", user, "--uid", str(7000 + number if number else 0), password="secret")
    return [login(brokers.ports[0], user) for user in names]


def acl(user: str, name: str, operation: int = READ, pattern: int = LITERAL) -> dict[str, Any]:
    return {"type": GROUP, "name": name, "pattern": pattern, "principal": f"User:{user}", "host": "*",
            "operation": operation, "permission": 3}


def acls(user: Connection, **wanted: object) -> set[tuple[str, str, int]]:
    return {(resource.name, entry.principal, entry.operation)
            for resource in user("describe_acls", **EVERY_ACL | wanted).resources for entry in resource.entries}


def commit(user: Connection, group: str) -> str:
    return str(only(user("offset_commit", group=group, topics=one("t", offset=5))).error)


def position(user: Connection, group: str) -> object:
    found = only(user("offset_fetch", 5, group=group, topics=[{"name": "t", "partitions": [0]}]))
    return found.offset if found.error == "OK" else found.error


def join(user: Connection, group: str) -> str:
    joined = user("join_group", 3, group=group, member="", session_ms=300000, rebalance_ms=1000, type="test",
                  protocols=[{"name": "range", "data": b""}])
    return str(user("sync_group", 2, group=group, member=joined.member, generation=joined.generation).error)


def groups_have_owners_grants_and_monitors(cluster: Cluster) -> None:
    brokers, node = leat(cluster), cluster.nodes[0]
    equal(brokers.create("t").error, "OK")
    root, ann, bob, eve = users(brokers, "root", "ann", "bob", "eve")
    run(node, "topic", "allow", "t", *[f"user:{uid}:read" for uid in range(100, 130)], "user:7001:append",
        "user:7002:read")
    equal([only(each("produce", acks=1, topics=one("t", records=batch(b"v")))).error for each in (ann, bob)],
          ["OK", "TOPIC_AUTHORIZATION_FAILED"])

    # Copied offsets go to the first reader that uses them.
    equal([commit(root, group) for group in ("joined", "committed", "app-1") * 2], ["OK"] * 6)
    equal((join(eve, "joined"), bob("delete_groups", groups=["joined"]).groups[0].error), (DENIED, DENIED))
    equal((position(ann, "joined"), join(ann, "joined"), commit(ann, "committed")), (5, "OK", "OK"))
    brokers.gateways[0].kill()
    brokers.gateways[0].spawn().ready()
    root, ann, bob, eve = (login(brokers.ports[0], user) for user in ("root", "ann", "bob", "eve"))
    equal([position(each, group) for each in (ann, bob) for group in ("joined", "committed")], [5, 5, DENIED, DENIED])

    given = [acl("bob", "committed"), acl("bob", "app-", ALL, PREFIXED), acl("*", "joined", DESCRIBE)]
    wrong = [given[0] | change for change in ({"type": TOPIC}, {"permission": 2}, {"host": "127.0.0.1"},
                                              {"operation": WRITE}, {"principal": "bob"}, {"name": ""})]
    equal([each.error for each in root("create_acls", acls=given + wrong).results],
          ["OK"] * 3 + ["INVALID_REQUEST"] * 6)
    equal((commit(bob, "committed"), bob("delete_groups", groups=["committed"]).groups[0].error), ("OK", DENIED))
    equal((position(bob, "joined"), join(bob, "joined")), (5, DENIED))
    equal([join(ann, "app-1"), commit(ann, "app-2"), join(bob, "app-1"), commit(bob, "app-2"),
           bob("delete_groups", groups=["app-2"]).groups[0].error], [DENIED] * 2 + ["OK"] * 3)
    equal(acls(root, name="app-1", pattern=MATCH), {("app-", "User:bob", ALL)})
    equal(acls(root, principal="User:ann"), {("t", "User:ann", READ), ("t", "User:ann", WRITE)})
    deleted = root("delete_acls", filters=[EVERY_ACL | {"principal": "User:bob"}]).results[0]
    equal([(each.name, each.error) for each in deleted.acls],
          [("t", "INVALID_REQUEST"), ("committed", "OK"), ("app-", "OK")])
    equal((commit(bob, "committed"), position(bob, "app-1")), (DENIED, DENIED))

    equal(eve("describe_acls", **EVERY_ACL).error, "CLUSTER_AUTHORIZATION_FAILED")
    run(node, "log", "allow", "kafka-state", "user:7003:read")
    equal(acls(eve, principal="User:eve"), {("kafka-cluster", "User:eve", DESCRIBE)})
    equal(sorted(each.name for each in eve("list_groups").groups), ["app-1", "committed", "joined"])
    equal((position(eve, "app-1"), only(eve("list_offsets", topics=one("t", time_ms=-1))).offset), (5, 1))
    equal((join(eve, "committed"), only(eve("fetch", 11, topics=one("t"))).error,
           eve("create_acls", acls=given).results[0].error),
          (DENIED, "TOPIC_AUTHORIZATION_FAILED", "CLUSTER_AUTHORIZATION_FAILED"))


def kf20_a_forgotten_id_cannot_be_resumed(cluster: Cluster) -> None:
    equal(leat(cluster)("init_producer_id", transaction="t", producer=7, epoch=0, timeout_ms=1000).error,
          "PRODUCER_FENCED")


if __name__ == "__main__":
    sys.exit(run_gateway_tests([(test.__name__.replace("_", " "), test, nodes(1)) for test in (
        groups_have_owners_grants_and_monitors, kf20_a_forgotten_id_cannot_be_resumed)]))
