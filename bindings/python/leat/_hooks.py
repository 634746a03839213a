# SPDX-License-Identifier: Apache-2.0
"""Checks of the functions that a program gives to Leat: a service's methods, and listeners."""
from __future__ import annotations

import dis
import inspect
import traceback
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator
from functools import partial
from typing import TypeVar

T = TypeVar("T")
_RULE = "must not be async or a generator, because Leat only calls it: define it with a plain def, without yield"


def _is_deferred(function: object) -> bool:
    """A decorator's __wrapped__ says nothing, because the decorator may run the coroutine itself."""
    if isinstance(function, partial):
        return _is_deferred(function.func)
    if inspect.ismethod(function):
        return _is_deferred(function.__func__)
    if callable(function) and not inspect.isroutine(function):
        function = type(function).__call__
    return (inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function) or
            inspect.isgeneratorfunction(function))


def check_function(name: str, function: object) -> None:
    """Refuses a function whose call would not run its body."""
    if _is_deferred(function):
        raise TypeError(f"{name} {_RULE}")


def check_result(name: str, result: object) -> None:
    """The same after a call, for a decorator or a lambda that hides such a function."""
    if result is not None and isinstance(result, (Coroutine, Generator, AsyncGenerator)):
        if isinstance(result, Coroutine):
            result.close()  # or Python would also warn that it was never awaited
        raise TypeError(f"{name} {_RULE}")


def checked(name: str, listener: Callable[[T], object] | None) -> Callable[[T], object] | None:
    """Checks a listener now, and its result after each call."""
    check_function(name, listener)
    if not listener:
        return None
    call = listener
    return lambda news: check_result(name, call(news))


def is_from_handler(error: BaseException) -> bool:
    """Whether the program's handler of a signal has raised it. Such a handler gets the interrupted frame."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    return any(value is interrupted or (type(value) is tuple and any(item is interrupted for item in value))
               for interrupted, handler in zip(frames, frames[1:]) for value in handler.f_locals.values())


def is_from_signal(error: BaseException) -> bool:
    """Whether a signal has interrupted a method, as by Ctrl-C or by sys.exit() in a handler of SIGTERM. That must end
    the process, although the same exception must not if the method raises it."""
    if isinstance(error, Exception) or not (last := error.__traceback__):
        return False
    if is_from_handler(error):
        return True
    while last.tb_next:
        last = last.tb_next
    # Python's own handler of SIGINT has no frame, so its exception begins at no raise statement.
    return (type(error) is KeyboardInterrupt and
            dis.opname[last.tb_frame.f_code.co_code[last.tb_lasti]] != "RAISE_VARARGS")
