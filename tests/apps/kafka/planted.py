# SPDX-License-Identifier: Apache-2.0
"""Builds leat-kafka or leat without one rule at a time, and expects its test to fail. Arguments select rules."""
import json
import os
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

from wire import HERE, ROOT, check
from cluster import BUILD

# The rule, its test program, a source file, and a text of that file with its replacement.
BUGS = [
    ("kf1", "rules", "apps/kafka/partition/owner.c", "owner->raise.failure == LEAT_EDISOWNED",
     "owner->raise.failure = 0"),
    ("kf2", "protocol", "apps/kafka/api/produce.c", ".offset = NO_OFFSET", ".offset = 0"),
    ("kf3", "rules", "apps/kafka/partition/owner.c", "owner->is_claimed && owner->ledger->split_offset", "NO_OFFSET"),
    ("kf4", "protocol", "apps/kafka/partition/ledger.c", "*duplicate = &batches[i];", "return KAFKA_OK;"),
    ("kf4", "rules", "apps/kafka/api/produce.c", "is_closing = true", "is_closing |= false"),
    ("kf5", "rules", "apps/kafka/api/request.c", "return tail_await(", "return true || tail_await("),
    ("kf6", "protocol", "apps/kafka/api/fetch.c", "fetch->bytes == 0 ? SIZE_MAX :", ""),
    ("kf7", "protocol", "apps/kafka/state/transactions.c", "txn->epoch != epoch ||", ""),
    ("kf8", "protocol", "apps/kafka/partition/ledger.c", "highest_ms < time_ms; i++", "highest_ms > 0; i++"),
    ("kf8", "protocol", "apps/kafka/state/topics.c", "MAX(row.start, command->offset)", "0"),
    ("kf9", "protocol", "apps/kafka/api/produce.c", "&& txn_has_partition(txn, production->partition->key)", ""),
    ("kf10", "protocol", "apps/kafka/partition/ledger.c", "is_committed && ledger->open", "false"),
    ("kf11", "protocol", "apps/kafka/api/offsets.c", "asked->requires_stable", "false"),
    ("kf12", "rules", "apps/kafka/partition/tail.c", "out_count == TAILS_MAX", "false"),
    ("kf13", "rules", "apps/kafka/api/topic_admin.c", "total <= kafka.options.user_partitions", "true"),
    ("kf14", "rules", "client/read/reader.c", "if (reader->heeded == 0 ||", "if (true ||"),
    ("kf15", "rules", "apps/kafka/server/session.c", "if (gateway_serves())", "if (true)"),
    ("kf16", "../../system/backup_verdicts", "tools/cli/backup/restore_verdicts.c",
     "stamp->decision < settlement->decisions->end_offset ||", "true ||"),
    ("kf17", "operations", "apps/kafka/state/groups.c", "present->members_count == 0", "true"),
    ("kf18", "operations", "apps/kafka/server/lease.c", "blind_renewals == RENEWALS", "false"),
    ("bk1", "../../system/backup_cut", "tools/cli/backup/backup_cut.c", "!backup->logs[i].plan.is_copied", "false"),
    ("bk2", "../../system/backup_cut", "tools/cli/backup/backup_copy.c", "!must_keep_to_plan(log)",
     "!(log->plan.cut = NULL)"),
    ("bk3", "../../system/backup_cut", "client/cut/cut.c", "cut->logs[0].row.end_pos == catalogue_pos", "true"),
    ("bk6", "../../system/backup_cut", "tools/cli/backup/leat_restore.c", "backup_complete_logs(backup)", ""),
    ("bk7", "cut", "tools/cli/backup/backup_decisions.c", "txn->status == TXN_COMMITTED", "false"),
    ("bk7", "cut", "tools/cli/backup/restore_markers.c", "log->end_offset += log->markers.count", ""),
]


def build(folder, source, old, new):
    """The changed object comes first, so the linker takes its definitions. Returns the tests' environment."""
    text, changed = Path(ROOT, source).read_text(), os.path.join(folder, "changed.c")
    check(text.count(old) == 1, f"{source} has '{old}' {text.count(old)} times")
    Path(changed).write_text(text.replace(old, new))
    words = shlex.split(next(row["command"] for row in json.loads(Path(BUILD, "compile_commands.json").read_text())
                             if row["file"].endswith(source)))
    subprocess.run([*words[:words.index("-MD")], "-w", "-c", changed, "-o", changed + ".o"], cwd=BUILD, check=True)
    is_gateway = source.startswith("apps/")
    target = "apps/kafka/leat-kafka" if is_gateway else "tools/leat"
    link = subprocess.check_output(["ninja", "-t", "commands", "-s", target], cwd=BUILD, text=True)
    os.makedirs(os.path.dirname(f"{folder}/{target}"))
    subprocess.run(link.replace(" -o ", f" -Wl,-z,muldefs {changed}.o -o {folder}/"), shell=True, cwd=BUILD, check=True)
    subprocess.run([f"{folder}/{target}", "--help"], capture_output=True, check=True)  # else every test would fail
    return {"LEAT_GATEWAYS" if is_gateway else "LEAT_TOOLS": folder}


def main():
    bugs, missed = [bug for bug in BUGS if bug[0] in sys.argv[1:] or not sys.argv[1:]], False
    print(f"1..{len(bugs)}", flush=True)
    for number, (rule, program, *change) in enumerate(bugs, 1):
        with tempfile.TemporaryDirectory() as folder:
            environment = {**os.environ, **build(folder, *change)}
            environment.pop("LEAT_TEST_STAGE", None)
            path = Path(HERE, program)
            done = subprocess.run([sys.executable, path.with_name(f"test_{path.name}.py"), rule + "_", rule + " "],
                                  env=environment, capture_output=True, text=True, check=False)
        is_caught = f"not ok 1 - {rule} " in done.stdout
        missed |= not is_caught
        why = next((line for line in done.stderr.splitlines() if line.startswith(("cluster.Fail", f"# {rule} "))), "")
        print(f"{'ok' if is_caught else 'not ok'} {number} - {rule} in {change[0]}\n# {why[:200]}", flush=True)
    return int(missed)


if __name__ == "__main__":
    sys.exit(main())
