# SPDX-License-Identifier: Apache-2.0
"""Logs the exceptions that fail only one query or command. Callers can cause any number of those (BD22)."""
from __future__ import annotations

import contextlib
import logging
import threading
import time

_PER_MINUTE = 10
_lock = threading.Lock()
_minute_end = float("-inf")
_count = 0


def log_failure(what: str, error: BaseException) -> None:
    global _minute_end, _count
    with _lock:
        if (now := time.monotonic()) >= _minute_end:
            _minute_end, _count = now + 60, 0
        count = _count = _count + 1
    if count <= _PER_MINUTE:
        with contextlib.suppress(Exception):  # formatting the error runs the program's code
            logging.getLogger("leat").error(
                "%s%s", what, " (no more are logged in this minute)" * (count == _PER_MINUTE), exc_info=error)
