# SPDX-License-Identifier: Apache-2.0
"""A service's figures and its replay, beside the processes and the tool of release 0.5.0."""
import json
import sys

from fixtures import HERE
from release_build import release_build
from cluster import must_run

sys.path.append(str(HERE.parent / "apps/service"))
from rig import Service, ask, check, main, nodes, program, publisher_of, run, same, until  # noqa: E402

RELEASE, TALLY = "7fbebc4c", "tests/apps/service/tally"


def old_and_new_read_each_other(cluster):
    old, service = release_build(RELEASE, ("tools/leat", TALLY)), Service(cluster)

    def old_tool(*words):
        return json.loads(must_run(old / "tools/leat", *words[:2], "--json", "--socket", service.node.socket,
                                   *words[2:]).stdout)

    def info_after(count):
        return until(lambda: (info := service.do("info"))["rejections"] == count and info, f"{count} rejections")
    first, caller = service.serve(language=old / TALLY), service.caller()
    publisher_of([first], caller)
    same(service.do("info")["busy_percent"], None, "the figures of an old process")
    second = service.serve()
    caller.answer("call", "unknown")
    info = info_after(1)
    same([row["rejections"] for row in info["processes"]], [None, 1], "the processes' figures")
    service.beats(6)
    same((service.do("info")["rejections"], old_tool("service", "info", service.name)["process_count"]), (1, 2),
         "what the new and the old tool see")
    first("stop")
    publisher_of([second], caller)
    caller.answer("call", "unknown")
    until(lambda: info_after(2)["latency_max_ns"], "the new publisher's latency")
    service.serve(language=old / TALLY)
    check(old_tool("health", "--json")["healthy"], "the old tool finds a problem")

    check(old_tool("service", "replay", service.name, "--", program("c"), service.name, "1")["equal"] > 0,
          "the old tool's replay of a new program")
    words = "service", "replay", service.name
    enter = ["sh", "-c", f'exec "$@" -- {old / TALLY} {service.name} 1', "sh"]
    check("replayed_commands" not in ask(service.node, *words, enter=enter), "an old program counts commands")
    check(b"needs a program with" in run(service.node, *words, "--history", enter=enter, code=1).stderr, "--history")


if __name__ == "__main__":
    main((old_and_new_read_each_other, nodes(1)))
