# SPDX-License-Identifier: Apache-2.0
"""Installs packages of conda-forge on a system without a conda client. Usage: conda_install.py PREFIX PACKAGE...

toolchain.sh runs this with Debian's Python, because it may be what installs a newer one."""
import asyncio
import sys

from rattler import VirtualPackage, install, solve


async def main(prefix: str, *packages: str) -> None:
    records = await solve(["conda-forge"], packages, virtual_packages=VirtualPackage.detect())
    await install(records, prefix, show_progress=False)


asyncio.run(main(*sys.argv[1:]))
