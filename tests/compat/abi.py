# SPDX-License-Identifier: Apache-2.0
"""Builds libleat with debug information, which abidiff needs and the test build does not have."""
import re
import shutil
import subprocess
from pathlib import Path

from google.protobuf.descriptor_pb2 import FileDescriptorSet

GCC = ["ccache", "gcc"] if shutil.which("ccache") else ["gcc"]
FLAGS = ["-std=c11", "-g", "-O0", "-fPIC", "-fvisibility=hidden", "-D_GNU_SOURCE", "-D_FILE_OFFSET_BITS=64",
         '-DLEAT_VERSION="0"']
PRINT = r"""
#include <stdio.h>
static void print_text(const char *name, const char *value) { printf("%s %s\n", name, value); }
static void print_number(const char *name, long long value) { printf("%s %lld\n", name, value); }
#define PRINT(name, value) _Generic(value, char *: print_text, default: print_number)(name, value)
"""


def compile_sources(root, sources, folder, include=None, more=()):
    """Returns the objects by source. `include` replaces the public headers."""
    objects = {}
    for source in sources:
        objects[source] = Path(folder, source.replace("/", "-") + ".o")
        subprocess.run([*GCC, *FLAGS, f"-fdebug-prefix-map={root}=.", "-I", include or "include", "-Ibase/include",
                        *more, "-Iclient", "-c", source, "-o", objects[source]], cwd=root, check=True)
    return objects


def compile_library(root, folder):
    sources = sorted(str(path.relative_to(root)) for part in ("client", "base") for path in root.glob(f"{part}/**/*.c")
                     if path.name != "json.c")  # not part of libleat
    return compile_sources(root, sources, folder)


def link(objects, version_script, library):
    subprocess.run(["gcc", "-shared", "-Wl,-soname,libleat.so.0", f"-Wl,--version-script,{version_script}",
                    *objects.values(), "-lisal", "-lz", "-lsnappy", "-llz4", "-lzstd", "-o", library], check=True)
    return library


def compile_service(root, folder, include=None, naming=""):
    """The objects of libleat-service, from the sources that contain `naming`. `include` replaces its header."""
    sources = sorted(str(path.relative_to(root)) for path in root.glob("service/**/*.c"))
    more = [f"-I{include or 'service/include'}", "-Iservice"]
    if Path(root, "service/remote/leat.proto").exists():  # older releases have no remote caller
        subprocess.run(["protoc-c", "--proto_path=service/remote", f"--c_out={folder}", "leat.proto"], cwd=root,
                       check=True)
        more += [f"-I{folder}", "-Iservice/remote"]
        sources.append(str(Path(folder, "leat.pb-c.c")))
    chosen = [source for source in sources if naming in Path(root, source).read_text(encoding="utf-8")]
    return compile_sources(root, chosen, folder, more=more)


def link_service(objects, libleat, folder):
    library = Path(folder, "libleat-service.so")
    subprocess.run(["gcc", "-shared", "-Wl,-soname,libleat-service.so.0", *objects.values(), libleat,
                    "-Wl,--as-needed", "-lnghttp2", "-lprotobuf-c", "-lssl", "-lcrypto", "-o", library], check=True)
    return library


def describe(library, include, output):
    """Only the types of the public headers are part of the ABI."""
    subprocess.run(["abidw", "--headers-dir", include, "--drop-private-types", "--exported-interfaces-only",
                    "--no-corpus-path", "--no-comp-dir-path", "--no-show-locs", "--no-elf-needed",
                    "--out-file", output, library], check=True)
    return output


def messages(proto, folder):
    """The methods, fields and values of a .proto file, with all that generated code and the wire depend on."""
    output = Path(folder, "descriptors")
    subprocess.run(["protoc", f"-I{proto.parent}", f"--descriptor_set_out={output}", proto.name], check=True)
    file, = FileDescriptorSet.FromString(output.read_bytes()).file
    parts = [(each, each.method) for each in file.service] + [(each, each.field) for each in file.message_type]
    parts += [(each, each.value) for each in file.enum_type]
    return {" ".join(f"{file.package}.{each.name} {item}".split()) for each, items in parts for item in items}


def constants(names_from, include, folder, *more_includes):
    """The values that the headers in `include` give to the constants, struct sizes and fields of those in
    `names_from`. abidiff sees neither macros nor enums that no function's type mentions."""
    headers = sorted(path for path in names_from.glob("leat/*.h") if path.name != "names.h")  # see the changelog
    text = "".join(path.read_text(encoding="utf-8") for path in headers)
    text = re.sub(r"/\*.*?\*/", "", text, flags=re.S)
    names = set(re.findall(r"\bLEAT_[A-Z0-9_]+\b", text))
    names -= {"LEAT_API", "LEAT_ERRORS", "LEAT_ERROR_ENUM"}
    names -= {f"LEAT_{path.stem.upper()}_H" for path in headers}
    for struct, body in re.findall(r"(struct leat_\w+) \{(.*?)\};", text, flags=re.S):
        names.add(f"sizeof({struct})")
        for field in re.findall(r"(\w+)(?:\[\w+\])?;", body):
            if not field.startswith("reserved"):
                names |= {f"offsetof({struct}, {field})", f"sizeof((({struct} *)0)->{field})"}
    lines = "".join(f'PRINT("{name}", {name});\n' for name in sorted(names))
    program = Path(folder, "constants")
    subprocess.run(["gcc", *(f"-I{path}" for path in (include, *more_includes)), "-x", "c", "-", "-o", program],
                   check=True, text=True,
                   input="".join(f"#include <leat/{path.name}>\n" for path in headers) + PRINT +
                         f"int main(void) {{ {lines} }}\n")
    return set(subprocess.run([program], check=True, text=True, capture_output=True).stdout.splitlines())
