# SPDX-License-Identifier: Apache-2.0
"""TCP ports for programs that must be told their port before they start."""
import atexit
import socket


def free_port():
    """A port of 127.0.0.1 that stays reserved until the test ends.

    A socket that is bound but does not listen keeps the kernel from giving the port to anybody who asks for
    a free one. A server that names the port and sets SO_REUSEADDR can still listen there.
    """
    holder = socket.socket()
    atexit.register(holder.close)
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    return holder.getsockname()[1]
