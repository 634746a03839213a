# SPDX-License-Identifier: Apache-2.0
"""A service's speed in leat service info and leat top. tests/unit/test_figures.c has the arithmetic.

A slow `tally` sleeps for 20 ms in each command, so every time has a lower bound, whatever the host's load."""
import re
import sys
from pathlib import Path

from mixed_runs import MixedRuns
from rig import KEEPALIVE, Service, ask, check, main, nodes, run, same, until

sys.path.append(str(Path(__file__).resolve().parents[2] / "system/tools"))
from test_top import Terminal, browse, serve  # noqa: E402
from tap import slow  # noqa: E402

MS = 10 ** 6


def info_has(service, what, holds):
    return until(lambda: holds(info := service.do("info")) and info, what)


def row_of(service, node=None):
    snapshot = ask(node or service.node, "top", "--interval", "100ms")
    return next(row for row in snapshot["rows"] if row["name"] == service.name), snapshot["services"]


def figures_of(service, process, commands):
    """Its row, once it has counted at least so many."""
    return until(lambda: next((row for row in service.do("info")["processes"] if row["pid"] == process.process.pid and
                               (row["served_commands"] or 0) >= commands), None), f"{commands} commands")


def a_restart_counts_what_has_waited(service, process):
    """The old commands do not count. The last new one has waited for the nine before it."""
    process.kill()
    for _ in range(10):
        service.append(b"echo")
    row = figures_of(service, service.serve(fault="slow"), 10)
    check(row["served_commands"] == 10 and row["latency_max_ns"] >= 190 * MS, f"the new process: {row}")


def a_standby_that_is_behind_has_no_latency(service):
    """No caller has waited for it. Otherwise it would show a slow service after its takeover."""
    caller, standby = service.caller(), service.serve()
    with standby.paused(), service.log("out") as output:
        caller("call", "echo")
        # The caller reads its reply before that is durable (SV8), and the standby compares only durable output.
        end = output.end(level="replicated")
        until(lambda: output.end() >= end, "the reply to be durable")
    same(figures_of(service, standby, 1)["latency_max_ns"], None, "the standby's latency")


def commands_and_rejections_are_counted(cluster):
    service = Service(cluster)
    same(service.do("info")["busy_percent"], None, "the figure of a service without a process")
    process = service.serve(fault="slow")
    for caller in service.caller(), service.caller(direct=True):
        caller("call", "add 1")
        caller.answer("call", "reject no")
    service.append(b"add 1")
    service.append(kind=KEEPALIVE, session=7)
    service.append(b"reject plain")
    info = info_has(service, "six commands", lambda info: info["served_commands"] == 6)
    check(info["rejections"] == 3 and info["commands"] > 6, f"the counts: {info}")
    check(min(info["handler_ns"] * 0.96, info["latency_p50_ns"]) >= 19 * MS and
          info["latency_p50_ns"] <= info["latency_p99_ns"] <= info["latency_max_ns"], f"the times: {info}")
    text = run(service.node, "service", "info", service.name).stdout.decode()
    for line in "commands +6 .* 3 rejected", r"latency +p50 [\d.]+ m?s", r"handler +[\d.]+ m?s", r"busy +[\d.]+%":
        check(re.search("^" + line, text, re.M), f"{line}: {text}")
    same([(row["name"], row["rejections"]) for row in row_of(service)[1]], [(service.name, 3)], "the services of top")
    line = rf"^SERVICE .* BUSY \n{service.name}( +[\d.]+){{2}}( +[\d.]+ m?s){{4}} +[\d.]+% $"
    until(lambda: service.call("echo") is not None and
          re.search(line, run(service.node, "top", "--interval", "100ms").stdout.decode(), re.M), "the line of top")
    a_restart_counts_what_has_waited(service, process)
    a_standby_that_is_behind_has_no_latency(service)


def a_backlog_saturates_and_lags(cluster):
    service = Service(cluster)
    service.serve(fault="slow")
    run(service.node, "append", "--topic", f"{service.name}.in", data=b"echo\n" * 5000)
    info = info_has(service, "saturation", lambda info: info["saturated"] and info["lag_ns"] > 0)
    check(info["state"] in ("running", "lagging"), f"{info}")
    until(lambda: row_of(service)[0]["state"] in ("saturated", "lagging"), "the row's state")


def a_short_lag_is_true(cluster):
    """Ten calls are in flight. A lag in whole beats would be 0, or a second."""
    service = Service(cluster)
    service.serve(fault="slow")
    with MixedRuns(service, 10) as runs:
        until(lambda: runs.call_each(b"echo") or 0 < service.do("info")["lag_ns"] < 900 * MS, "a lag below a second")


def the_calls_of_1000_remote_sessions_count(cluster):
    service = Service(cluster)
    service.serve()
    with MixedRuns(service, 1000) as runs:
        runs.call_each(b"echo")
        runs.call_each(b"reject no")
    info = info_has(service, "all calls", lambda info: info["served_commands"] >= 2000)
    same((info["served_commands"], info["rejections"]), (2000, 1000), "the counts")


def both_views_of_top_have_them(cluster):
    service = Service(cluster)
    service.serve()
    terminal, host = Terminal(cluster, service.node.socket), serve(service.node)
    terminal.resize(24, 80)
    terminal.shows("BUSY")
    row = rf'<td>{service.name}</td>(<td class="number">[\d.]+</td>){{2}}(<td class="number">[\d.]+ \w?s</td>){{4}}'
    until(lambda: service.call("echo a") and re.search(row, browse(host)), "the service's row on the page")


def a_row_shows_its_worst_state(cluster):
    service = Service(cluster)
    service.serve()
    service.append(b"crash")
    until(lambda: row_of(service)[0]["state"] == "failed", "the failure")
    cluster.nodes[2].kill()

    def is_worst():
        snapshot = ask(service.node, "top", "--interval", "100ms")
        states = {row["name"]: row["state"] for row in snapshot["rows"]}
        return (states["default"], states[service.name]) == ("under-replicated", "failed")
    until(is_worst, "the failure beside the lost replica")


if __name__ == "__main__":
    main(*((test, nodes(1)) for test in (commands_and_rejections_are_counted, slow(a_backlog_saturates_and_lags),
                                         slow(a_short_lag_is_true), slow(the_calls_of_1000_remote_sessions_count),
                                         slow(both_views_of_top_have_them))),
         (slow(a_row_shows_its_worst_state), nodes(3)))
