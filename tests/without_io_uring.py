#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs a command with io_uring denied, as a container's default seccomp profile denies it.

The command's children inherit the filter. With CAP_SYS_ADMIN, sudo works beneath it. Without that
capability the kernel requires no_new_privs, which disables sudo.
"""
import argparse
import ctypes
import errno
import os
import signal
import struct
import sys

IO_URING_FIRST, IO_URING_LAST = 425, 427  # setup, enter and register
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
BPF_LOAD, BPF_JGT, BPF_JGE, BPF_RETURN = 0x20, 0x25, 0x35, 0x06
SECCOMP_RET_ERRNO, SECCOMP_RET_ALLOW = 0x50000, 0x7fff0000
LIBC = ctypes.CDLL(None, use_errno=True)


def prctl(option, first, second=0):
    if LIBC.prctl(option, *map(ctypes.c_ulong, (first, second, 0, 0))) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def deny(error=errno.EPERM):
    """Makes io_uring's system calls fail in this thread and in all that it starts."""
    steps = [(BPF_LOAD, 0, 0, 0), (BPF_JGE, 0, 2, IO_URING_FIRST), (BPF_JGT, 1, 0, IO_URING_LAST),
             (BPF_RETURN, 0, 0, SECCOMP_RET_ERRNO | error), (BPF_RETURN, 0, 0, SECCOMP_RET_ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = ctypes.create_string_buffer(struct.pack("HP", len(steps), ctypes.addressof(code)))
    try:
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.addressof(program))
    except PermissionError:
        prctl(PR_SET_NO_NEW_PRIVS, 1)
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.addressof(program))


def skip_reason():
    """Why a test that needs io_uring cannot run here, or None if it can."""
    ring = LIBC.syscall(IO_URING_FIRST, 1, ctypes.create_string_buffer(120))  # struct io_uring_params
    if ring < 0:
        return f"needs io_uring: {os.strerror(ctypes.get_errno())}"
    os.close(ring)
    return None


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--errno", choices=["EPERM", "ENOSYS", "ENOMEM"], default="EPERM")
    parser.add_argument("command")
    parser.add_argument("arguments", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    for number in signal.SIGPIPE, signal.SIGXFSZ:  # Python ignores them, and exec would keep that
        signal.signal(number, signal.SIG_DFL)
    try:
        deny(getattr(errno, options.errno))
        os.execvp(options.command, [options.command, *options.arguments])
    except OSError as error:
        sys.exit(f"cannot run {options.command} without io_uring: {error.strerror}")


if __name__ == "__main__":
    main()
