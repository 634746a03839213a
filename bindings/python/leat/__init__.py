# SPDX-License-Identifier: Apache-2.0
"""The client of Leat, a replicated log. Start with attach(), or with leat.aio.attach() under asyncio."""
try:
    from ._native import VERSION as LIBRARY_VERSION, Record
except ImportError as error:
    raise ImportError(f"leat needs libleat 0.6 or later ({error}). Install Leat's Debian package libleat0, or run "
                      "`sudo ninja -C build install` in Leat's source. For another prefix, set LD_LIBRARY_PATH."
                      ) from error

from ._blocking import Client, EventReader, Log, Member, Pending, Reader, Topic, Transaction, attach, connect
from ._blocking import connect_sessions
from ._caller import Caller
from ._decoding import DecodingService, InvalidCommand
from ._events import EventRecord, event_of
from ._server import Role, Server
from ._service import CloseReason, Command, Context, Event, QueryHandler, Service
from ._sessions import CallerSession, Sessions
from ._types import Batch, Level, Message, Placement, Position, Settings, Start
from .errors import (AlreadyExists, Closed, ConditionFailed, Conflict, Error, FencedOut, Forked, Incomplete, NodeDown,
                     NotFound, OutcomeUnknown, Revoked, RolledBack, Stale, Timeout, Trimmed, Undelivered,
                     Differs, NoProcess, Rejected, SessionEnded)

__all__ = ["LIBRARY_VERSION", "AlreadyExists", "Batch", "Client", "Closed", "ConditionFailed", "Conflict", "Error",
           "FencedOut", "Forked", "Incomplete", "Level", "Log", "Member", "Message", "NodeDown", "NotFound",
           "OutcomeUnknown", "Pending", "Placement", "Position", "Reader", "Record", "Revoked", "RolledBack",
           "Settings", "Stale", "Start", "Timeout", "Topic", "Transaction", "Trimmed", "Undelivered", "attach",
           "Caller", "Command", "Context", "Differs", "Event", "Rejected", "Role", "Server", "Service", "SessionEnded",
           "CloseReason", "EventReader", "EventRecord", "event_of", "NoProcess", "QueryHandler", "connect",
           "CallerSession", "Sessions", "connect_sessions", "DecodingService", "InvalidCommand"]
