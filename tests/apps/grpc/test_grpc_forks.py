#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""HI8: a remote session ends with its service's history, and with nothing harmless."""
from remote import (SECOND, Code, Gateway, Remote, Service, Session, check, main, nodes, run, same, served,
                    unless_away, until)
from cluster import Cluster
from test_recover import lose, recover_all

FORKED = "restored or recovered"


def has_ended(session: Session, gateway: Gateway, service: Service) -> None:
    def resume() -> str:
        resumed = Remote(gateway, service).session(session=session.id, position=session.position)
        return str(resumed.take("closed").reason)
    reason = until(lambda: unless_away(resume), "an answer to the resume")
    check(FORKED in reason, reason)
    until(lambda: str(session.id) not in str(service.do("sessions")), "the service to close the session")


def hi8_a_restore_ends_a_session_and_a_restart_does_not(cluster: Cluster) -> None:
    service, gateway = served(cluster)
    node, path = service.node, f"{cluster.dir}/backup"
    session, short = (Remote(gateway, service).session(timeout_ns=seconds * SECOND).opened() for seconds in (3600, 900))
    listed = service.do("sessions")["sessions"]
    same(sorted(row["timeout_ns"] for row in listed), [900 * SECOND, 3600 * SECOND], "the timeouts")
    gateway.kill()
    node.stop()
    node.start()
    same(short.resume_with(Remote(gateway.start(), service), "add 1", 1), "1", "the reply after restarts")
    run(node, "backup", path)
    gateway.kill()
    service.process.kill()
    service.do("rm", "--yes")
    run(node, "restore", path)
    service.serve()
    has_ended(session, gateway.start(), service)  # its position and its calls show nothing
    fresh = Remote(gateway, service).session().opened()
    gateway.kill()
    same(fresh.resume_with(Remote(gateway.start(), service), "add 1", 1), "2", "the reply in a later session")


def hi8_a_recovery_ends_a_connected_session(cluster: Cluster) -> None:
    service, gateway = served(cluster)
    session = Remote(gateway, service).session().opened()
    cluster.level()
    service.process.kill()
    lose(cluster, 2, 3)
    recover_all(cluster.nodes, "2,3")
    service.serve()
    session.send().fails(Code.ABORTED)
    has_ended(session, gateway, service)


if __name__ == "__main__":
    main(hi8_a_restore_ends_a_session_and_a_restart_does_not, (hi8_a_recovery_ends_a_connected_session, nodes(3)))
