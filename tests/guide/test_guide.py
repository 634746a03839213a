#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The manual and README.md do what they say. A page's ```sh blocks run one after the other in one shell, in an empty
directory. A block that names a file (```python book.py) is saved there. Other ```c blocks are put into the page's
```c frame, and compiled and run by its own commands (```sh program). Of what is typed in the source's directory
(```sh source) the exports are run, in one that has this build: nothing else tells the shell where leat, leatd and
libleat are. Each page but the README begins with the exports of docs/start/install.md. The ```text block after a block
is what it prints: `...` stands for anything, on a line or, alone, for lines. Also: nothing is left in /dev/shm; every
key of the configuration is explained in the example and in the man page.

With arguments such as `operate/operations`, runs those pages of docs/ in the same way instead. Without
$LEAT_BUILD, they use the installed programs and Python package. $LEAT_PAGES names another source for the pages."""
import os
import re
import select
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), ".."))
import tap
from pathlib import Path

SOURCE, BUILD = os.environ["LEAT_SOURCE"], os.environ.get("LEAT_BUILD")
PATIENCE = float(os.environ.get("LEAT_TEST_PATIENCE", "1"))
MARK = "@@ended"
PAGES = "docs/start/guide.md", "docs/reference/c-examples.md", "README.md"
FILE_BLOCK = re.compile(r"\w+ (\w+\.\w+)")


class Failure(Exception):
    pass


def blocks(text):
    """(first line's number, language, body) of each fenced block."""
    found, lines, at = [], text.splitlines(), 0
    while at < len(lines):
        if lines[at].startswith("```"):
            end = lines.index("```", at + 1)
            found.append((at + 1, lines[at][3:], "\n".join(lines[at + 1:end]) + "\n"))
            at = end
        at += 1
    return found


def steps(text):
    """(line, language, body, expected or None); expected belongs to all that ran since the last one."""
    result = []
    for line, language, body in blocks(text):
        if language == "text":
            result[-1][3] = body
        else:
            result.append([line, language, body, None])
    return result


def matches(expected, got):
    pattern = ""
    for line in expected.splitlines():
        if line == "...":
            pattern += r"(?:.*\n)*?"
        else:
            pattern += ".*?".join(re.escape(part) for part in line.split("...")) + r"\n"
    return re.fullmatch(pattern, got) is not None


BARE = "#include <leat/leat.h>\nint main(void) {\n/* here */\nreturn 0; }\n"  # for snippets that are compiled only


def environment(directory):
    """The default cluster of `leat cluster` is inside the test's directory."""
    hidden = ("PKG_CONFIG_PATH", "LD_LIBRARY_PATH", "LEAT_SOCKET")
    known = {name: value for name, value in os.environ.items() if name not in hidden}
    return {**known, "LC_ALL": "C", "XDG_STATE_HOME": os.path.join(directory, ".state")}


def arena_folders(directory):
    """The folders in /dev/shm that node 1's configuration names, if it exists."""
    # Unlike rglob, os.walk passes over a directory that a running node has just deleted.
    configs = [Path(parent, "node1.yaml") for parent, _, files in os.walk(directory) if "node1.yaml" in files]
    return {folder for config in configs
            for folder in re.findall(r"/dev/shm/[\w-]+", config.read_text(encoding="utf-8"))}


class Shell:
    def __init__(self, directory):
        self.directory = directory
        self.errors = open(os.path.join(directory, ".errors"), "w+", encoding="utf-8", errors="replace")
        self.bash = subprocess.Popen(["bash", "--norc"], cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                     stderr=self.errors, env=environment(directory),
                                     start_new_session=True)

    def run(self, script, seconds=60):
        """Its output; a command that fails, but for those behind !, ends the block."""
        # in this shell, for what it sets and starts; a trap, since set -e would end the shell
        name = os.path.join(self.directory, ".block")
        with open(name, "w", encoding="utf-8") as out:
            out.write(script)
        self.bash.stdin.write(f"failed=0; trap 'failed=$?' ERR; . ./.block; printf '{MARK} %s\\n' $failed\n".encode())
        self.bash.stdin.flush()
        text, end = b"", time.monotonic() + seconds * PATIENCE
        while MARK.encode() not in text or not text.endswith(b"\n"):
            ready, _, _ = select.select([self.bash.stdout], [], [], max(0, end - time.monotonic()))
            piece = os.read(self.bash.stdout.fileno(), 65536) if ready else b""
            if not piece:
                raise Failure(f"not done in {seconds} s, or the shell ended: {self.said()}")
            text += piece
        out, _, code = text.decode().rpartition(MARK)
        if code.strip() != "0":
            raise Failure(f"a command ended with {code.strip()}: {self.said()}")
        return out

    def said(self):
        self.errors.flush()
        self.errors.seek(0)
        return self.errors.read()[-600:]

    def close(self):
        os.killpg(self.bash.pid, signal.SIGKILL)
        self.bash.wait()
        self.errors.close()


def write_program(frame, body, directory):
    """app.c, in which a strict compiler finds nothing."""
    source = os.path.join(directory, "app.c")
    with open(source, "w", encoding="utf-8") as out:
        out.write(frame.replace("/* here */", body))
    done = subprocess.run(["cc", "-std=c11", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Werror", "-fsyntax-only",
                           "-I" + os.path.join(SOURCE, "include"), source], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Failure(done.stderr)


def exports(body, directory):
    """What a shell keeps of a block that was typed in the source's directory."""
    if not BUILD:
        return ""
    source = os.path.join(directory, ".source")
    if not os.path.exists(source):
        os.mkdir(source)
        os.symlink(BUILD, os.path.join(source, "build"))
    lines = [line for line in body.splitlines() if line.startswith("export ")]
    return "\n".join(["cd .source", *lines, "cd .."]) + "\n"


def save(name, body, directory):
    """Returns the commands that a program in this language needs first."""
    if name == "app.c":
        write_program(body, "", directory)
    Path(directory, name).write_text(body, encoding="utf-8")
    if not BUILD or not name.endswith(".py"):
        return ""
    sys.path.insert(0, os.path.join(SOURCE, "tests", "bindings"))
    from binding import built
    return f"export PYTHONPATH={shlex.quote(str(built('python')))}\n"  # in place of pip, which needs the network


def run_steps(guide, directory, report):
    shell, frame, program = Shell(directory), BARE, ""
    try:
        for line, language, body, expected in guide:
            try:
                if language == "c frame":
                    frame = body
                    continue
                if language == "sh program":
                    program, body = body, "(void)client;"
                if language == "sh source":
                    body = exports(body, directory)
                if file := FILE_BLOCK.fullmatch(language):
                    body = save(file[1], body, directory)
                if language in ("c", "sh program"):
                    write_program(frame, body, directory)
                    body = program
                got = shell.run(body)
                if expected is not None and not matches(expected, got):
                    raise Failure(f"expected:\n{expected}got:\n{got}")
                report(line, language, None)
            except Failure as failure:
                report(line, language, failure)
                return
    finally:
        shell.close()


def explained_keys():
    with open(os.path.join(SOURCE, "node", "config", "config.c"), encoding="utf-8") as text:
        keys = re.findall(r'^    \{"(\w*)", "(\w+)", CONFIG_', text.read(), flags=re.M)
    if len(keys) < 30:
        raise Failure(f"only {len(keys)} keys found")
    with open(os.path.join(SOURCE, "docs", "leat.example.yaml"), encoding="utf-8") as text:
        example = text.read()
    with open(os.path.join(SOURCE, "docs", "man", "leat.yaml.5.scd"), encoding="utf-8") as text:
        page = text.read()
    for section, name in keys:
        in_section = example if not section else example.split(f"\n{section}:\n")[-1].split("\n\n")[0]
        if not re.search(rf"^\s*(# )?{name}:", in_section, flags=re.M):
            raise Failure(f"docs/leat.example.yaml does not have {section}.{name}")
        if f"*{name}*" not in page or (section and f"*{section}*" not in page):
            raise Failure(f"docs/man/leat.yaml.5.scd does not have {section}.{name}")


def explained_drops():
    with open(os.path.join(SOURCE, "dataplane", "include", "dataplane", "wire.h"), encoding="utf-8") as text:
        reasons = re.findall(r'^    X\((\w+), "([^"]+)"\)', text.read(), flags=re.M)
    if len(reasons) < 15:
        raise Failure(f"only {len(reasons)} reasons found")
    with open(os.path.join(SOURCE, "docs", "reference", "metrics.md"), encoding="utf-8") as text:
        page = text.read()
    listed = set(re.findall(r"^\| `([A-Z_]+)` \| \w", page.split("# Dropped datagrams")[1].split("\n#")[0], flags=re.M))
    if differ := listed ^ {name for name, _ in reasons}:
        raise Failure(f"docs/reference/metrics.md has or lacks {sorted(differ)}")


def steps_of(name):
    found = steps(Path(os.environ.get("LEAT_PAGES", SOURCE), name).read_text(encoding="utf-8"))
    if name == "README.md":  # other tests run its other blocks
        return [step for step in found if step[1] in ("sh", "sh source") or FILE_BLOCK.fullmatch(step[1])]
    install = blocks(Path(SOURCE, "docs/start/install.md").read_text(encoding="utf-8"))
    return [[0, "sh source", "".join(body for _, _, body in install), None], *found]


def enter_namespace():
    """Starts this program again where the gateways' default ports are free, if the user may do that."""
    if os.environ.get("LEAT_TEST_NAMESPACE") == str(os.getpid()):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    elif subprocess.run(["unshare", "--net", "true"], capture_output=True, check=False).returncode == 0:
        os.environ["LEAT_TEST_NAMESPACE"] = str(os.getpid())
        os.execvp("unshare", ["unshare", "--net", sys.executable, *sys.argv])


def run_document(document, found, report):
    """In a directory of its own; reports each step, and whether it cleared up behind itself."""
    directory = tempfile.mkdtemp(prefix="leat-guide-", dir=os.environ.get("LEAT_TEST_DIR", "/var/tmp"))
    arenas = set()
    runs, count = [step for step in found if step[1] != "c frame"], 0

    def step_ended(line, language, failure):
        nonlocal count
        count += 1
        arenas.update(arena_folders(directory))
        report(f"{document}:{line} {language}", failure)
    try:
        run_steps(found, directory, step_ended)
        for line, language, _, _ in runs[count:]:
            step_ended(line, language, "not run: an earlier block failed")
        left = [path for path in (*arenas, os.path.join(directory, ".state/leat/cluster")) if os.path.exists(path)]
        report(f"{document} leaves nothing behind", f"still there: {left}" if left else None)
    finally:
        subprocess.run([os.path.join(BUILD, "tools", "leat") if BUILD else "leat", "cluster", "down", "--purge"],
                       env=environment(directory), capture_output=True, check=False)
        for folder in (directory, *arenas):
            shutil.rmtree(folder, ignore_errors=True)


def main():
    if os.path.exists("/run/leat/leat.sock"):  # README's commands would append to that node
        print("1..0 # SKIP a node is installed at /run/leat/leat.sock")
        return 77
    enter_namespace()
    names = [f"docs/{name}.md" for name in sys.argv[1:]] or PAGES
    documents = {name: steps_of(name) for name in names}
    faults = {}
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    for document, found in documents.items():
        run_document(document, found, faults.__setitem__)
    for name, look in (("every key is explained", explained_keys), ("every reason of a drop is explained", explained_drops)):
        try:
            faults[name] = look()
        except Failure as failure:
            faults[name] = failure
    return tap.report(faults)


if __name__ == "__main__":
    sys.exit(main())
