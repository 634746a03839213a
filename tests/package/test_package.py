#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The library as a distribution gets it: what it exports, what its headers need, what pkg-config says. Installed
into a prefix of its own; the example is compiled against that, as C11 and as C++, shared and static, and run
against a real node."""
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HEADERS = "leat.h", "error.h", "txn.h", "topic.h", "stream.h", "group.h", "cluster.h"
HEADERS += "async.h", "admin.h", "bulk.h", "owner.h", "tier.h", "channel.h", "bookmark.h"
SERVICE_HEADERS = "server.h", "caller.h", "output.h", "service.h"
LIBDIR = "lib"  # of the build, as it was configured
SOURCE, BUILD = os.environ["LEAT_SOURCE"], os.environ["LEAT_BUILD"]
sys.path.insert(0, os.path.join(SOURCE, "tests"))
sys.path.insert(0, os.path.join(SOURCE, "tests", "system"))
import tap  # noqa: E402
from build_cache import cached, installed as identity  # noqa: E402
from cluster import Cluster, check  # noqa: E402


def run(*arguments, **options):
    done = subprocess.run(arguments, capture_output=True, text=True, **options)
    check(done.returncode == 0, f"{' '.join(arguments)}: {done.stdout}{done.stderr}")
    return done.stdout


def header_code(folder="include/leat", headers=HEADERS):
    text = "".join(Path(SOURCE, folder, header).read_text(encoding="utf-8") for header in headers)
    return re.sub(r"/\*.*?\*/", "", text, flags=re.S)


def declared():
    """The functions of include/leat: LEAT_API ones, and those marked by hand."""
    code = re.sub(r"^#define.*$", "", header_code(), flags=re.M)
    names = set(re.findall(r'(?:LEAT_API|visibility\("default"\)\)\))\s[^;(]*?\b(leat_\w+)\(', code))
    check(len(names) > 40 and {"leat_attach", "leat_error_text", "leat_tail"} <= names, f"found {sorted(names)}")
    return names


def exported(prefix):
    lines = run("nm", "-D", "--defined-only", os.path.join(prefix, LIBDIR, "libleat.so.0")).splitlines()
    return {line.split()[-1].split("@")[0] for line in lines if line.split()[1] != "A"}


def exports(prefix):
    want, got = declared(), exported(prefix)
    check(want == got, f"declared and not exported: {sorted(want - got)}; the other way: {sorted(got - want)}")
    dynamic = run("readelf", "-d", os.path.join(prefix, LIBDIR, "libleat.so"))
    check("[libleat.so.0]" in dynamic, f"soname: {dynamic}")


def archive_exports(prefix):
    """What the static library adds to an application's names is what the header declares."""
    lines = run("nm", "--defined-only", "--extern-only", os.path.join(prefix, LIBDIR, "libleat.a")).splitlines()
    got = {line.split()[-1] for line in lines if len(line.split()) == 3}
    check(got == declared(), f"global and not declared: {sorted(got - declared())}; the other way: {sorted(declared() - got)}")


def map_names_every_function_once(_):
    with open(os.path.join(SOURCE, "client", "libleat.map"), encoding="utf-8") as text:
        names = re.findall(r"\bleat_\w+(?=;)", text.read())
    check(sorted(names) == sorted(declared()), f"the map and the headers differ: {sorted(set(names) ^ declared())}")


def environment(prefix):
    return {**os.environ, "PKG_CONFIG_PATH": os.path.join(prefix, LIBDIR, "pkgconfig"),
            "LD_LIBRARY_PATH": os.path.join(prefix, LIBDIR)}


def compile_example(prefix, name, compiler, *flags, static=False):
    env = environment(prefix)
    more = ["--static"] if static else []
    words = run("pkg-config", f"--define-variable=prefix={prefix}", "--cflags", "--libs", *more, "leat", env=env).split()
    if static:
        words = ["-l:libleat.a" if word == "-lleat" else word for word in words]
    out = os.path.join(prefix, name)
    run(*compiler, *flags, "-Wall", "-Wextra", "-Werror", "-o", out, os.path.join(SOURCE, "examples", "hello.c"), *words)
    return out


def headers_alone(prefix):
    for header in HEADERS:
        for compiler in (["cc", "-std=c11", "-xc"], ["c++", "-std=c++11", "-xc++"]):
            run(*compiler, "-Wall", "-Wextra", "-pedantic", "-Werror", "-fsyntax-only", "-include", f"leat/{header}",
                "-I", os.path.join(prefix, "include"), os.devnull)


def service_example(prefix, node):
    env = {**environment(prefix), "LEAT_SOCKET": node.socket}
    words = run("pkg-config", f"--define-variable=prefix={prefix}", "--cflags", "--libs", "leat-service", env=env).split()
    counter = os.path.join(prefix, "counter")
    run("cc", "-Wall", "-Wextra", "-Werror", "-o", counter, os.path.join(prefix, "share/doc/leat/examples/counter.c"), *words)
    run(os.path.join(prefix, "bin", "leat"), "log", "create", "counter", env=env, timeout=60)
    check(run(counter, "counter", "5", "7", env=env, timeout=60) == "12\n", "the counter's total")


def example(prefix):
    programs = [compile_example(prefix, "hello-c", ["cc"], "-std=c11", "-pedantic"),
                compile_example(prefix, "hello-c++", ["c++", "-xc++"], "-std=c++11"),
                compile_example(prefix, "hello-static", ["cc"], "-std=c11", static=True)]
    needed = run("readelf", "-d", programs[2])
    check("libleat.so" not in needed, "the static one needs the shared library")
    with contextlib.closing(Cluster(count=1)) as cluster:
        node = cluster.start()
        for offset, program in enumerate(programs):
            out = run(program, node.socket, env=environment(prefix), timeout=60)
            check(out == f"appended at offset {offset}\nread back: hello\n", f"{program}: {out}")
        service_example(prefix, node)
        done = subprocess.run([programs[0], os.path.join(cluster.dir, "nowhere")], env=environment(prefix),
                              capture_output=True, text=True, timeout=60, check=False)
        check(done.returncode == 1 and done.stderr.startswith("hello: attach: "), f"without a node: {done}")


def cmake_example(prefix):
    """find_package(Leat) works in a tree that was moved."""
    build = os.path.join(prefix, "seats")
    run("cmake", "-S", os.path.join(prefix, "share/doc/leat/examples/cpp"), "-B", build, "-G", "Ninja",
        f"-DCMAKE_PREFIX_PATH={prefix}", "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Werror")
    run("cmake", "--build", build)
    seats = os.path.join(build, "seats")
    with contextlib.closing(Cluster(count=1, segment="2MiB", window="4MiB", arena="16MiB")) as cluster:
        env = {**environment(prefix), "LEAT_SOCKET": cluster.start().socket}
        run(os.path.join(prefix, "bin", "leat"), "service", "create", "seats", env=env, timeout=60)
        cluster.helpers.append(subprocess.Popen([seats, "serve"], env=env))
        check(run(seats, "book", "14C", "ann", env=env, timeout=60) == "14C is yours\n", "the first booking")
        done = subprocess.run([seats, "book", "14C", "bob"], env=env, capture_output=True, text=True, timeout=60)
        check((done.returncode, done.stderr) == (1, "seats: 14C is taken\n"), f"the second booking: {done}")
        check(run(seats, "who", "14C", env=env, timeout=60) == "ann\n", "the query")


def installed(prefix):
    for name in ("bin/leat", "bin/leatd", "include/leat/leat.h", f"{LIBDIR}/libleat.a",
                 "share/bash-completion/completions/leat", "share/man/man1/leat.1", "share/man/man8/leatd.8",
                 "share/man/man5/leat.yaml.5", "share/man/man3/libleat.3", "share/doc/leat/leat.example.yaml",
                 "share/man/man1/leat-cluster.1", "share/doc/leat/examples/hello.c", "share/doc/leat/examples/bank.c",
                 "share/doc/leat/examples/exactly_once.c", "share/doc/leat/develop/topics.md"):
        check(os.path.exists(os.path.join(prefix, name)), f"{name} is not installed")


def version(prefix):
    """All programs and pkg-config give one version. Only a release has the number of a release."""
    ours = run("pkg-config", "--modversion", "leat", env=environment(prefix)).strip()
    for program in "leat", "leatd", "leat-keeper", "leat-grpc", "leat-kafka", "leat-kv", "leat-sql":
        printed = run(os.path.join(prefix, "bin", program), "--version", env=environment(prefix))
        check(printed == f"{program} {ours}\n", f"{printed} is not {ours}")
    with open(os.path.join(SOURCE, "CHANGELOG.md"), encoding="utf-8") as changelog:
        newest, *older = re.findall(r"^## (\S+)", changelog.read(), re.M)
    check(ours.endswith("~dev") if newest == "Unreleased" else ours == newest, f"{ours} under the heading {newest}")
    with open(os.path.join(SOURCE, "debian", "changelog"), encoding="utf-8") as changelog:
        check(changelog.readline().startswith(f"leat ({ours}) "), f"debian/changelog is not at {ours}")
    for release in older:
        run("pkg-config", "--exists", f"leat > {release}", env=environment(prefix))


def three_commands(prefix):
    """A user without privileges gets from the installed programs to three nodes, an append and a tail."""
    with tempfile.TemporaryDirectory(prefix="leat-home ", dir=os.environ.get("LEAT_TEST_DIR", "/var/tmp")) as home:
        user = []
        if os.geteuid() == 0:
            user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
            os.chown(home, 65534, 65534)
            os.chmod(os.path.dirname(prefix), 0o755)

        def shell(command):
            return run(*user, "sh", "-c", command, cwd="/", timeout=120,
                       env={"HOME": home, "PATH": f"{prefix}/bin:/usr/bin:/bin"})
        try:
            check("3 of 3 nodes running" in shell("leat cluster up"), "not three nodes")
            shell("echo hello | leat append")
            check(shell("leat tail") == "hello\n", "the record was not read back")
        finally:
            subprocess.run([*user, f"{prefix}/bin/leat", "cluster", "down", "--purge"], env={"HOME": home},
                           capture_output=True, timeout=120, check=False)
        check(os.listdir(os.path.join(home, ".local", "state", "leat")) == [], "--purge left files")


def default_build(prefix):
    """It does not look for cmocka, and every program that it builds is installed."""
    files = sorted(map(Path, json.loads(Path(BUILD, "meson-info/intro-buildsystem_files.json").read_bytes())))
    cached("default-build", [*(file for file in files if "meson" in file.name), Path(__file__), identity("meson")],
           lambda _: check_default_build(os.path.join(os.path.dirname(prefix), "default-build")))


def check_default_build(build):
    said = run("meson", "setup", build, SOURCE)
    check("cmocka" not in said, "a default build looks for cmocka")
    targets = json.loads(run("meson", "introspect", build, "--targets"))
    programs = {target["name"]: target["installed"] for target in targets
                if target["type"] == "executable" and target["build_by_default"]}
    wanted = "leat", "leatd", "logbench", "leat-keeper", "leat-grpc", "leat-kafka", "leat-kv", "leat-sql"
    check(programs == dict.fromkeys(wanted, True), f"built by default: {programs}")


def prototypes():
    """Those of libleat and of libleat-service."""
    code = header_code() + header_code("service/include/leat", SERVICE_HEADERS)
    return {re.search(r"(leat_\w+)\(", found).group(1): " ".join(found.split())
            for found in re.findall(r"^LEAT_API\s+([^;]*;)", code, flags=re.M)}


def man_pages_are_whole(_):
    """Each function stands in a synopsis as the header declares it, and is explained behind that; each page has its errors."""
    folder = os.path.join(SOURCE, "docs", "man")
    pages = {}
    for name in sorted(os.listdir(folder)):
        if name.endswith(".3.scd") and name != "libleat.3.scd":
            with open(os.path.join(folder, name), encoding="utf-8") as text:
                pages[name] = text.read()
            check("\n# ERRORS\n" in pages[name], f"{name} has no errors")
    found = prototypes()
    check(len(found) > 40, f"found {sorted(found)}")
    for name, prototype in found.items():
        page = next((page for page in pages.values() if prototype in " ".join(page.split())), None)
        check(page, f"no page has: {prototype}")
        check(f"*{name}*" in page.split("# DESCRIPTION")[1], f"{name} stands in a synopsis only")


def every_function_has_a_man_page(prefix):
    """`man leat_wait` leads to the page that explains it; what that shows to be typed, can be."""
    folder = os.path.join(prefix, "share", "man")
    names = declared() | set(prototypes())
    check({"leat_server_next", "leat_caller_call", "leat_output_decode", "leat_host_step"} <= names, f"found {names}")
    for name in sorted(names):
        page = os.path.join(folder, "man3", f"{name}.3")
        check(os.path.exists(page), f"{name} has no page")
        with open(page, encoding="utf-8") as text:
            check(re.search(rf"\b{name}\(", text.read()), f"{os.path.realpath(page)} does not have {name}")
    with open(os.path.join(folder, "man1", "leat.1"), encoding="utf-8") as text:
        check("hello\\\\n" in text.read(), "the example's newline lost its backslash")


TESTS = [installed, version, default_build, three_commands, every_function_has_a_man_page, man_pages_are_whole,
         archive_exports, exports, map_names_every_function_once, headers_alone, example, cmake_example]


def main():
    global LIBDIR
    with tempfile.TemporaryDirectory(prefix="leat-prefix-") as prefix:
        run("meson", "install", "-C", BUILD, "--no-rebuild", "--quiet", "--destdir", os.path.join(prefix, "root"))
        options = {o["name"]: o["value"] for o in json.loads(Path(BUILD, "meson-info/intro-buildoptions.json").read_bytes())}
        LIBDIR = options["libdir"]
        home = os.path.join(prefix, "moved")  # where PKG_CONFIG_PATH and a prefix point to
        shutil.move(os.path.join(prefix, "root") + options["prefix"], home)
        return tap.run_tests(TESTS, lambda: contextlib.nullcontext(home))


if __name__ == "__main__":
    sys.exit(main())
