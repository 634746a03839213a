# SPDX-License-Identifier: Apache-2.0
"""Builds the extension against the installed libleat."""
import glob
import shlex
import subprocess
import sys

from setuptools import Extension, setup  # type: ignore


def flags(kind: str) -> list[str]:
    try:
        return shlex.split(subprocess.check_output(["pkg-config", kind, "leat-service", "leat > 0.5.99"], text=True))
    except (OSError, subprocess.CalledProcessError):
        sys.exit("leat needs pkg-config, and libleat 0.6 or later. Install Leat's Debian package libleat-dev, or run "
                 "`sudo ninja -C build install` in Leat's source. For another prefix, set PKG_CONFIG_PATH.")


setup(ext_modules=[Extension("leat._native", sorted(glob.glob("native/*.c")), depends=["native/native.h"],
                             extra_compile_args=["-fvisibility=hidden", *flags("--cflags")],
                             extra_link_args=flags("--libs"), py_limited_api=True)],
      options={"bdist_wheel": {"py_limited_api": "cp315"}})
