#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The previous release's short tests of a gateway pass on today's programs (TAP).

Usage: test_released.py grpc|kafka|kv|sql [WORD...]

The tests and their harness come from the git history. With words, only the files whose names contain one."""
import os
import re
import subprocess
import sys
from functools import partial
from pathlib import Path

from gateways import BUILD, check
import tap
from build_cache import cached

RELEASE = "19685c2d"
ROOT = Path(__file__).resolve().parents[2]
# The commands of its short jobs, in tests/apps.
JOBS = {
    "grpc": [f"grpc/test_{name}.py" for name in (
        "grpc", "grpc_limits", "grpc_forks", "grpc_sessions", "many_sessions", "remote_caller")],
    "kafka": ["kafka/test_compressed.py cb5 cb3 kf6", *(f"kafka/test_{name}.py" for name in (
        "protocol", "rules", "format", "forks", "cut", "admin", "settings", "logins", "format2", "compare", "lag"))],
    "kv": [f"test_{name}.py" for name in (
        "kv", "kv_backup", "kv_features", "kv_forks", "kv_sets", "gateway", "service_limit", "local")],
    "sql": ["sql/compare.py", *(f"sql/test_{name}.py" for name in (
        "sql", "sql_formats", "sql_waits", "sql_plans", "sql_schema"))],
}
# Its assertions of a refusal or a wrong result that was corrected since. Only these are replaced, so the rest of their
# subtests runs. Each row has the reason, the file, the old text and the new one.
CORRECTED: list[tuple[str, str, str, str]] = [
    ("a new login has no rights", "test_gateway.py", '"add", "default", ',
     '"add", "default", "--uid", str(os.geteuid()), '),
    ("a new login has no rights", "kafka/test_logins.py", '*["--uid", str(7000 + number)] * (number > 0), ',
     '"--uid", str(7000 + number if number else 0), '),
    ("redis-py is in the virtual environment", "test_kv.py", '"/usr/bin/python3"', repr(sys.executable)),
    ("an export drops no header unasked", "kafka/test_compressed.py", '"--from", "9")',
     '"--from", "259", "--values-only")'),
    *(("a service of format 1 raises itself", *row) for row in (
        ("grpc/test_grpc.py", '(an_old_service_is_refused, nodes(1) | {"feature_level": 6})', ""),
        ("grpc/test_grpc_sessions.py", '(an_old_service_closes_only_the_slot, nodes(1) | {"feature_level": 6})', ""))),
    ("no cluster stays below feature level 7", "test_service_limit.py",
     'check("retention" in counter(node, 1).stderr, "a size is accepted before the upgrade")', ""),
    ("a topic keeps its records by default", "kafka/test_protocol.py", '(None, "604800000")', '(None, "-1")'),
    *(("leat-kv evicts only by a chosen policy", *row) for row in (
        ("test_gateway.py", '"oldest-write"', '"noeviction"'),
        ("test_kv.py", "expiry, eviction:", "expiry:"),
        ("test_kv_features.py", 'fill("oldest-write", ', 'fill("noeviction", '),
        ("test_kv_features.py", " full_cache_keeps_script_locks, ", " "),
        ("test_kv_features.py", ', ("oldest-write", ("NX", "EX", 9000)):', ":"),
        ("test_kv_sets.py", '"oldest-write"', '"allkeys-lru"'))),
    *(("tokens and revisions always begin at the time", *row) for row in (
        ("test_kv.py", '"WAIT", 20), [200, []])', '"WAIT", 20), [last := writer("LEAT.REVISION"), []])'),
        ("test_kv.py", '"w/", 201)', '"w/", last + 1)'),
        ("test_kv.py", '"", 260)', '"", last + 60)'),
        ("test_kv_forks.py", '"plain") < 100 and "LEAT.UPGRADE 4" in client(*GUARD, "yes")', '"plain") > 10**15'),
        ("test_kv_forks.py", '[4, True, ["leat-fork-guard", "no"]]', "[4, False, []]"))),
]


def unpack(folder: Path) -> None:
    if subprocess.run(["git", "cat-file", "-e", RELEASE], cwd=ROOT, capture_output=True, check=False).returncode != 0:
        raise tap.Skip(f"needs commit {RELEASE} in the git history")
    subprocess.run(["bash", "-o", "pipefail", "-c", 'git archive "$0" | tar -x -C "$1"', RELEASE, folder], cwd=ROOT,
                   check=True)
    for reason, name, old, new in CORRECTED:
        text = (file := folder / "tests/apps" / name).read_text(encoding="utf-8")
        check(text.count(old) == 1, f"{reason}: {name} must have this once: {old}")
        file.write_text(text.replace(old, new), encoding="utf-8")
    (folder / "tools/toolchain.sh").write_text('#!/bin/sh\nexec "$LEAT_TOOLCHAIN_SCRIPT" "$@"\n', encoding="utf-8")


def output_of(job: str) -> tuple[int, str]:
    source, (script, *words) = cached(f"source-{RELEASE}", [Path(__file__)], unpack), job.split()
    variables = {**os.environ, "LEAT_BUILD": os.path.abspath(BUILD), "LEAT_TEST_STAGE": "short",
                 "LEAT_TOOLCHAIN_SCRIPT": str(ROOT / "tools/toolchain.sh")}  # which knows where the toolchains are
    with subprocess.Popen([sys.executable, "-B", source / "tests/apps" / script, *words], env=variables, text=True,
                          errors="replace", stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        try:
            said = process.communicate()[0]
        finally:
            process.terminate()  # so that it ends its nodes
    print(re.sub(r"(?m)^", "# ", said), file=sys.stderr, flush=True)
    return process.returncode, said


def passes(job: str, _folder: str) -> None:
    code, said = output_of(job)
    rows = re.findall(r"(?m)^(not )?ok \d+ - (.*?)(?: # SKIP (.*))?$", said)
    failed = [name for has_failed, name, _ in rows if has_failed]
    check(code == 0 and not failed and rows and f"1..{len(rows)}" in said.splitlines(),
          f"it ended with {code} after {len(rows)} subtests, and these failed: {failed}")
    if lacks := [lack for _, _, lack in rows if lack]:
        raise tap.Skip(lacks[0])


if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in JOBS:
        sys.exit(__doc__)
    sys.exit(tap.run_tests([(job, partial(passes, job)) for job in JOBS[sys.argv[1]]
                            if any(word in job for word in sys.argv[2:] or [""])]))
