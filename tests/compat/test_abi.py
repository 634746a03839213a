# SPDX-License-Identifier: Apache-2.0
"""Both shared libraries keep the ABI of the previous release, and the check notices when they do not."""
import shutil
import subprocess
import sys
import tempfile
from functools import cache, cached_property, partial
from pathlib import Path

import abi
from fixtures import HERE, PREVIOUS, check
from build_cache import cached, digest, installed
from cluster import BUILD
from tap import run_tests

ROOT = HERE.parent.parent
MAP = ROOT / "client/libleat.map"
SERVICE = ROOT / "service/include"
PROTO = ROOT / "service/remote/leat.proto"


@cache
def description(library, include):
    return abi.describe(library, include, library.with_suffix(".abi"))


def differences(release, library, include=ROOT / "include"):
    """abidiff's report, or nothing if `library` only adds to the release's ABI."""
    described = description(library, include)
    done = subprocess.run(["abidiff", "--no-added-syms", "--suppressions", HERE / "libleat.suppr",
                           release / f"{library.stem}.abi", described], capture_output=True, text=True)
    check(done.returncode & 3 == 0, f"abidiff failed: {done.stderr}")
    return done.stdout if done.returncode else ""


def symbols(library):
    """The exported functions with their versions, and the soname."""
    listed = subprocess.check_output(["nm", "-D", "--defined-only", library], text=True).splitlines()
    dynamic = subprocess.check_output(["readelf", "-d", library], text=True).splitlines()
    return {line.split()[-1] for line in listed + [line for line in dynamic if "SONAME" in line]}


class Built:
    """Today's libraries. Each is built once, when a check first needs it."""

    def __init__(self, folder):
        self.folder = folder

    @cached_property
    def objects(self):
        return abi.compile_library(ROOT, self.folder)

    @cached_property
    def library(self):
        return abi.link(self.objects, MAP, Path(self.folder, "libleat.so"))

    @cached_property
    def service_objects(self):
        return abi.compile_service(ROOT, self.folder)

    @cached_property
    def service(self):
        return abi.link_service(self.service_objects, self.library, self.folder)


def is_kept(built, release, _):
    report = differences(release, built.library)
    check(not report, report)
    other = symbols(built.library) ^ symbols(Path(BUILD, "client/libleat.so"))
    check(not other, f"the library that meson built differs from the one checked in {other}")


def service_is_kept(built, release, folder):
    report = differences(release, built.service, SERVICE)
    check(not report, report)
    other = symbols(built.service) ^ symbols(Path(BUILD, "service/libleat-service.so"))
    check(not other, f"the library that meson built differs from the one checked in {other}")
    old = release / "service"
    released = abi.constants(old, old, folder, release / "include")
    changed = released - abi.constants(old, SERVICE, folder, ROOT / "include")
    check(not changed, f"no longer so: {sorted(changed)}")


def changed_callbacks_are_caught(built, folder):
    header = Path(shutil.copytree(SERVICE, Path(folder, "service")), "leat/service.h")
    header.write_text(header.read_text(encoding="utf-8").replace(
        "struct leat_machine {", "struct leat_machine { void (*inserted)(void);"), encoding="utf-8")
    users = abi.compile_service(ROOT, folder, header.parent.parent, naming="struct leat_machine")
    library = abi.link_service(built.service_objects | users, built.library, folder)
    report = differences(PREVIOUS, library, header.parent.parent)
    check("leat_machine" in report and "inserted" in report, f"abidiff says: {report}")


def changed_constants(release, include, folder):
    old = release / "include"
    return abi.constants(old, old, folder) - abi.constants(old, include, folder)


def constants_are_kept(release, folder):
    changed = changed_constants(release, ROOT / "include", folder)
    check(not changed, f"no longer so: {sorted(changed)}")


def edited_headers(folder, old, new):
    include = Path(shutil.copytree(ROOT / "include", Path(folder, "include")))
    text = (include / "leat/leat.h").read_text(encoding="utf-8")
    check(text.count(old) == 1, f"leat.h does not have '{old}' once")
    (include / "leat/leat.h").write_text(text.replace(old, new), encoding="utf-8")
    return include


def changed_struct_is_caught(built, folder):
    include = edited_headers(folder, "struct leat_limits {", "struct leat_limits { uint64_t inserted;")
    users = [source for source in built.objects if "struct leat_limits" in (ROOT / source).read_text(encoding="utf-8")]
    objects = built.objects | abi.compile_sources(ROOT, users, folder, include)
    library = abi.link(objects, MAP, Path(folder, "libleat.so"))
    report = differences(PREVIOUS, library, Path(folder, "include"))
    check("leat_limits" in report and "inserted" in report, f"abidiff says: {report}")


def removed_function_is_caught(built, folder):
    script = Path(folder, "libleat.map")
    script.write_text(MAP.read_text(encoding="utf-8").replace("leat_trim;", ""), encoding="utf-8")
    report = differences(PREVIOUS, abi.link(built.objects, script, Path(folder, "libleat.so")))
    check("1 Removed" in report and "leat_trim" in report, f"abidiff says: {report}")


def changed_constant_is_caught(folder):
    include = edited_headers(folder, "LEAT_MAY_TRIM = 4", "LEAT_MAY_TRIM = 16")
    changed = changed_constants(PREVIOUS, include, folder)
    check(changed == {"LEAT_MAY_TRIM 4"}, f"{changed}")


def changed_string_is_caught(folder):
    changed = changed_constants(ROOT, edited_headers(folder, '"/run/leat/', '"/var/leat/'), folder)
    check([line.split()[0] for line in changed] == ["LEAT_DEFAULT_SOCKET"], f"{changed}")


def messages_are_kept(release, folder):
    changed = abi.messages(release / "leat.proto", folder) - abi.messages(PROTO, folder)
    check(not changed, f"no longer so: {sorted(changed)}")


def changed_field_is_caught(folder):
    edited = Path(folder, "leat.proto")
    text = PROTO.read_text(encoding="utf-8")
    edited.write_text(text.replace("bool close = 5", "bool close = 99", 1), encoding="utf-8")
    changed = abi.messages(PROTO, folder) - abi.messages(edited, folder)
    check(len(changed) == 1 and 'SessionRequest name: "close"' in min(changed), f"{changed}")


def cpp_program_compiles(release, _):
    """leat.hpp is only a header, so it has no ABI."""
    done = subprocess.run(["c++", "-std=c++17", "-fsyntax-only", f"-I{ROOT}/include", f"-I{SERVICE}",
                           release / "cpp_checks.cpp"], capture_output=True, text=True)
    check(done.returncode == 0, done.stderr)


@cache
def inputs():
    return digest([*(ROOT / part for part in ("include", "base", "client", "service")), PREVIOUS,
                   *(HERE / name for name in ("abi.py", "test_abi.py", "libleat.suppr")), installed("gcc", "abidiff"),
                   *(str(sorted(symbols(Path(BUILD, name))))
                     for name in ("client/libleat.so", "service/libleat-service.so"))])


def once(name, test, folder):
    """These checks are static, so a pass holds until an input changes."""
    cached("abi", [name, inputs()], lambda _: test(folder))


def main():
    check(shutil.which("abidiff"), "abidiff is missing: install abigail-tools")
    with tempfile.TemporaryDirectory() as folder:
        built = Built(folder)
        return run_tests([(name, partial(once, name, test)) for name, test in [
            (f"the ABI of {PREVIOUS.name} is kept", partial(is_kept, built, PREVIOUS)),
            (f"the constants of {PREVIOUS.name} are kept", partial(constants_are_kept, PREVIOUS)),
            (f"the ABI of {PREVIOUS.name}'s libleat-service is kept", partial(service_is_kept, built, PREVIOUS)),
            (f"the leat.proto of {PREVIOUS.name} is kept", partial(messages_are_kept, PREVIOUS)),
            (f"the C++ program of {PREVIOUS.name} compiles", partial(cpp_program_compiles, PREVIOUS)),
            ("a changed field of leat.proto is caught", changed_field_is_caught),
            ("a changed table of callbacks is caught", partial(changed_callbacks_are_caught, built)),
            ("a changed struct is caught", partial(changed_struct_is_caught, built)),
            ("a removed function is caught", partial(removed_function_is_caught, built)),
            ("changed constant is caught", changed_constant_is_caught),
            ("changed string is caught", changed_string_is_caught)]])


sys.exit(main())
