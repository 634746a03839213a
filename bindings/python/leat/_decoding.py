# SPDX-License-Identifier: Apache-2.0
"""A service that decodes each command before it touches the state (BD21)."""
from __future__ import annotations

import bdb
import dataclasses
import gc
import inspect
import sys
import threading
from abc import abstractmethod
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Generic, TypeVar

from ._failures import log_failure
from ._hooks import check_function, is_from_handler
from ._service import Command, Context, Service

T = TypeVar("T")
CONTAINERS = list, tuple, dict
# The stack of a second try. json.loads takes less than 250 bytes for a bracket.
STACK_BYTES, STACK_BYTES_PER_BYTE = 16 << 20, 512


class InvalidCommand(Exception):
    """DecodingService.decode() raises it to reject a command with this text, which must be deterministic."""


def _causes(error: BaseException) -> list[BaseException]:
    """With the error itself, since a parser may have wrapped another. They end before what the program was handling
    when it began to serve."""
    chain, outer = [error], sys.exception()
    for link in chain:
        cause = link.__cause__ or link.__context__
        if cause and cause is not outer and not any(cause is known for known in chain):
            chain.append(cause)
    return chain


def _depends_on_process(error: BaseException) -> bool:
    """Whether another process might have decoded the command."""
    return (isinstance(error, (MemoryError, ImportError, SystemError, KeyboardInterrupt, bdb.BdbQuit)) or
            (isinstance(error, OSError) and error.errno is not None) or is_from_handler(error))


def _decode_again(decode: Callable[[Command, int], T], command: Command, version: int) -> Future[T]:
    """The recursion limit also counts the frames of the code that serves, which vary. A new thread's are fixed.
    C code recurses until its stack ends, at a depth that differs between processes. So this
    thread has room for any nesting that the command can hold."""
    former = threading.stack_size(STACK_BYTES + STACK_BYTES_PER_BYTE * len(command.value))
    with ThreadPoolExecutor(1) as pool:
        try:
            return pool.submit(decode, command, version)
        finally:
            threading.stack_size(former)


def _is_deeper(decoded: object, limit: int) -> bool:
    """Whether its lists, tuples and dicts are nested beyond the limit."""
    if dataclasses.is_dataclass(decoded):
        decoded = [getattr(decoded, field.name, None) for field in dataclasses.fields(decoded)]
    level, seen = [decoded], set[int]()
    for _ in range(limit + 1):
        containers = {id(each): each for each in level if isinstance(each, CONTAINERS) and id(each) not in seen}
        if not containers:
            return False
        seen.update(containers)
        level = gc.get_referents(*containers.values())
    return True


def _reject(error: Exception, context: Context) -> None:
    if any(map(_depends_on_process, _causes(error))):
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
            return self.__execute_if_shallow(decoded, command, context)
        causes = _causes(failure)
        if any(isinstance(each, RecursionError) for each in causes) and not any(map(_depends_on_process, causes)):
            again = _decode_again(self.decode, command, context.version)
            if not isinstance(second := again.exception(), Exception):
                return self.__execute_if_shallow(again.result(), command, context)
            failure = second
        _reject(failure, context)

    def __execute_if_shallow(self, decoded: T, command: Command, context: Context) -> None:
        """Copying, printing or pickling a value recurses, with up to three frames for a level."""
        limit = sys.getrecursionlimit() // 4
        if len(command.value) > limit and _is_deeper(decoded, limit):
            return _reject(RecursionError(f"the decoded command has more than {limit} levels"), context)
        self.execute(decoded, context)
