# SPDX-License-Identifier: Apache-2.0
"""A service that decodes each command before it touches the state (BD21)."""
from __future__ import annotations

import bdb
import inspect
import sys
from abc import abstractmethod
from concurrent.futures import ThreadPoolExecutor
from typing import Generic, TypeVar

from ._failures import log_failure
from ._hooks import check_function, is_from_handler
from ._service import Command, Context, Service

T = TypeVar("T")


class InvalidCommand(Exception):
    """DecodingService.decode() raises it to reject a command with this text, which must be deterministic."""


def _depends_on_process(error: BaseException, outer: BaseException | None) -> bool:
    """Whether another process might have decoded the command. A parser may have wrapped such an error. `outer` is
    what the program was handling when it began to serve."""
    chain = [error]
    for link in chain:
        if (isinstance(link, (MemoryError, ImportError, SystemError, KeyboardInterrupt, bdb.BdbQuit)) or
                (isinstance(link, OSError) and link.errno is not None) or is_from_handler(link)):
            return True
        cause = link.__cause__ or link.__context__
        if cause and cause is not outer and not any(cause is known for known in chain):
            chain.append(cause)
    return False


def _reject(error: Exception, context: Context) -> None:
    if _depends_on_process(error, sys.exception()):
        raise error
    if isinstance(error, InvalidCommand):
        return context.reject(str(error))
    log_failure(f"the command at offset {context.offset} is malformed", error)
    context.reject("the command is malformed")


class DecodingService(Service, Generic[T]):
    """A service that applies a command in two steps, so that no mistake in the first can stop its processes."""

    def __init_subclass__(cls, **options: object) -> None:
        """A decode() that cannot be called would reject every command, for good."""
        super().__init_subclass__(**options)
        check_function(f"{cls.__name__}.decode()", cls.decode)
        check_function(f"{cls.__name__}.execute()", cls.execute)
        try:
            inspect.signature(cls.decode).bind(None, None)
            is_usable = isinstance(inspect.getattr_static(cls, "decode"), (staticmethod, classmethod))
        except (TypeError, ValueError):
            is_usable = False
        if not is_usable:
            raise TypeError(f"{cls.__name__}.decode() must be a @staticmethod that takes a command and a version")

    @staticmethod
    @abstractmethod
    def decode(command: Command, version: int) -> T:
        """Parses and validates a command without the state, for the version in force. An exception rejects this
        command alone. Its caller gets the text of an InvalidCommand, and a fixed text for any other. An exception
        that depends on the process, such as MemoryError, stops it instead."""

    @abstractmethod
    def execute(self, decoded: T, context: Context, /) -> None:
        """Handles what decode() has returned. An exception stops the process."""

    def apply(self, command: Command, context: Context) -> None:
        """Calls decode(), and then execute() or context.reject()."""
        try:
            decoded = self.decode(command, context.version)
        except Exception as error:
            failure = error
        else:
            return self.execute(decoded, context)
        if isinstance(failure, RecursionError):
            # The limit also counts the frames below this one, which vary. Those of a new thread are fewer, and fixed.
            with ThreadPoolExecutor(1) as pool:
                again = pool.submit(self.decode, command, context.version)
            if not isinstance(second := again.exception(), Exception):
                return self.execute(again.result(), context)
            failure = second
        _reject(failure, context)
