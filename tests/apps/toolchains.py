# SPDX-License-Identifier: Apache-2.0
"""The programs that build and run stock clients. Debian's are too old, so tools/toolchain.sh finds them."""
import functools
import os
import subprocess

SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../tools/toolchain.sh")
MAVEN_PLUGIN = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0"


@functools.cache
def prefix(toolchain):
    return subprocess.run([SCRIPT, toolchain], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def go_tool(name="go"):
    """The words of a command. A GOROOT in the environment may belong to another Go."""
    return ["env", "-u", "GOROOT", "CGO_ENABLED=0", f"{prefix('go')}/bin/{name}"]


def jdk_tool(name="java"):
    return f"{prefix('java')}/bin/{name}"


def interpreter(older=None):
    """The target Python, or an older one such as "python3.14". It lacks the virtual environment's modules."""
    return f"{prefix(older or 'python')}/bin/{older or 'python3.15'}"
