#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What tools/deps.sh and tools/demo.sh do on other hosts, whose programs are made up here (TAP)."""
import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests"))
import tap  # noqa: E402

NO_PACKAGES = {"dpkg-query": "exit 1", "sudo": 'exec "$@"', "apt-get": "true", "apt-cache": "true"}


def run(folder, programs, *command, path=os.environ["PATH"], **variables):
    for name, script in programs.items():
        Path(folder, name).write_text(f"#!/bin/sh\n{script}\n", encoding="utf-8")
        Path(folder, name).chmod(0o755)
    return subprocess.run(command, cwd=ROOT, env={"PATH": f"{folder}:{path}", **variables}, capture_output=True,
                          text=True, check=False)


def refuses(done, saying):
    assert done.returncode == 1 and saying in done.stderr and done.stderr.count("\n") == 1, done
    assert "building" not in done.stdout, done


def another_processor_is_refused(folder):
    for script in "tools/demo.sh", "tools/test.sh":
        refuses(run(folder, {"uname": '[ "$1" = -s ] && echo Linux || echo aarch64'}, script), "is aarch64")


def a_system_without_apt_is_not_told_to_use_it(folder):
    for name in "bash", "dirname", "uname", "sort", "sed", "tr":
        Path(folder, name).symlink_to(shutil.which(name))
    refuses(done := run(folder, {}, "tools/deps.sh", path=folder), "has no apt")
    assert "apt-get" not in done.stderr, done
    assert run(folder, {"meson": "true", "pkg-config": "true"}, "tools/deps.sh", path=folder).returncode == 0


def an_old_dpdk_is_refused(folder):
    refuses(run(folder, NO_PACKAGES | {"apt-cache": "echo '  Candidate: 21.11.6-1'"}, "tools/deps.sh"), "DPDK 21.11.6")


def the_demo_checks_the_host_before_it_installs(folder):
    done = run(folder, NO_PACKAGES, "tools/demo.sh", LEAT_DEMO_DIR="/dev/shm")
    refuses(done, "LEAT_DEMO_DIR")
    assert "installing" not in done.stdout, done


def only_new_services_are_disabled(folder):
    if os.geteuid() != 0:
        raise tap.Skip("needs root")
    wants = "/etc/systemd/system/multi-user.target.wants"
    programs = {"apt-get": f'[ "$1" = update ] || touch {wants}/new.service', "systemctl": 'echo "systemctl $*"'}
    done = run(folder, NO_PACKAGES | programs, "unshare", "--mount", "sh", "-ec",
               f"mount -t tmpfs none /etc/systemd; mount -t tmpfs none /run; mkdir -p {wants} /run/systemd/system;"
               f"touch {wants}/old.service; tools/deps.sh; echo left: $(ls {wants})")
    assert done.stdout.endswith("left: old.service\n") and done.stdout.count("systemctl") == 1, done
    assert "systemctl stop new.service" in done.stdout, done


if __name__ == "__main__":
    sys.exit(tap.run_tests([another_processor_is_refused, a_system_without_apt_is_not_told_to_use_it,
                            an_old_dpdk_is_refused, the_demo_checks_the_host_before_it_installs,
                            only_new_services_are_disabled]))
