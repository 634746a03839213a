# SPDX-License-Identifier: Apache-2.0
from collections import deque
from collections.abc import Iterable
from threading import RLock
from typing import Any, Final, Literal, NewType, Self, final

_Handle = NewType("_Handle", object)
_Form = Literal["number", "resources", "placements", "topic", "feed"]
_Headers = tuple[tuple[str, bytes], ...]

# _types.py adds _replace().
# A record that was read. It is a struct sequence, like os.stat_result.
@final
class Record(tuple[bytes | None, bytes | None, _Headers, int | None, int, int, int, bool]):
    __match_args__: Final = (
        "value", "key", "headers", "create_time_ns", "offset", "partition", "time_ns", "in_transaction")
    n_fields: Final[int]
    n_sequence_fields: Final[int]
    n_unnamed_fields: Final[int]
    def __new__(cls, sequence: Iterable[object], /) -> Self: ...
    # None for a tombstone.
    @property
    def value(self) -> bytes | None: ...
    # None if the record has none.
    @property
    def key(self) -> bytes | None: ...
    # Pairs of a name and bytes, in their order.
    @property
    def headers(self) -> _Headers: ...
    # The producer's time, if it gave one.
    @property
    def create_time_ns(self) -> int | None: ...
    # The record's offset in its log or partition.
    @property
    def offset(self) -> int: ...
    # The topic's partition, or 0 in a log.
    @property
    def partition(self) -> int: ...
    # The log time, since 1970.
    @property
    def time_ns(self) -> int: ...
    # Whether a transaction appended the record.
    @property
    def in_transaction(self) -> bool: ...
    # A copy with other values in these fields.
    def _replace(self, *, value: bytes | None = ..., key: bytes | None = ..., headers: _Headers = ...,
                 create_time_ns: int | None = ..., offset: int = ..., partition: int = ..., time_ns: int = ...,
                 in_transaction: bool = ...) -> Self: ...

def describe(error: int, /) -> tuple[str, str]: ...
# libleat's client and its descriptor. The client keeps its unended flights and its queue in the last two arguments.
def attach(socket: str | None, in_flight_max: int, timeout_ns: int, linger_ns: int, flights: dict[int, bytearray],
           queue: deque[object], /) -> tuple[_Handle, int]: ...
# Whether all these flags of leat_state hold.
def state(client: _Handle, flags: int, /) -> bool: ...
# Sleeps on the descriptor, or else until the thread that does so has woken.
def sleep(lock: RLock, sleepers: bytearray, descriptor: int, sleep_ns: int, /) -> None: ...
def detach(client: _Handle, /) -> None: ...
def wake(client: _Handle, /) -> None: ...
def release(child: _Handle, /) -> None: ...

# `flags` and `offset` are the first record's. FLAT_JOINED makes all of them one batch, and FLAT_AT alone a chain.
def pack(items: tuple[object, ...], log: int, flags: int, offset: int, ticket: int, /) -> bytearray: ...
# Starts or queues a flight: its ticket, state, records, level and deadline in ns, and whether its start is news.
def append(client: _Handle, start: tuple[int, bytearray, bytearray, int, int, bool], /) -> None: ...
# Fails the appends that are not sent yet.
def withdraw(client: _Handle, ticket: int, flight: bytearray, error: int, /) -> None: ...
# The flight's failures no longer count as losses.
def tell(client: _Handle, flight: bytearray, /) -> None: ...
# Their count, and the newest one's error.
def losses(client: _Handle, /) -> tuple[int, int]: ...
def end_linger(client: _Handle, /) -> None: ...
# Takes results, and starts queued flights. `news` gets the tickets of those that ended. True: the descriptor is armed.
def pump(client: _Handle, spin_ns: int, news: list[int] | None, /) -> bool: ...

# These start a call. None: try again later.
def admin(client: _Handle, operation: int, name: str, partitions: int, settings: tuple[int, ...], timeout_ns: int, /
          ) -> _Handle | None: ...
def log_end(client: _Handle, log: int, level: int, timeout_ns: int, /) -> _Handle | None: ...
def commit(client: _Handle, records: bytearray, feed: _Handle | None, is_ordered: bool,
           timeout_ns: int, /) -> _Handle | None: ...
def topic_open(client: _Handle, name: str, timeout_ns: int, /) -> _Handle | None: ...
def feed_renew(feed: _Handle, timeout_ns: int, /) -> _Handle | None: ...
def topic_refresh(topic: _Handle, timeout_ns: int, /) -> _Handle | None: ...
def feed_open(client: _Handle, log: int, topic: str | None, start: tuple[int, int], bookmark: bytes, follow: bool,
              level: int, group: str | None, lease_ns: int, timeout_ns: int, /) -> _Handle | None: ...
# The error, whether the outcome is unknown, the value or the error's detail, and the explanation.
def answer(call: _Handle, form: _Form, /) -> tuple[int, bool, Any, str] | None: ...

def topic_route(topic: _Handle, records: bytearray, /) -> None: ...
# Flat records and their count, which is 0 at the end. None: there is no record now.
def feed_read(feed: _Handle, limit: int, /) -> tuple[bytes, int] | None: ...
def feed_bookmarks(feed: _Handle, /) -> bytes: ...
def feed_rewind(feed: _Handle, /) -> None: ...
def feed_partitions(feed: _Handle, /) -> tuple[int, ...]: ...
def records(data: bytes, first: int, count: int, /) -> list[Record]: ...
def values(data: bytes, first: int, count: int, /) -> list[bytes | None]: ...
def joined(data: bytes, first: int, count: int, /) -> bytes: ...

VERSION: str  # the release of libleat
EINVAL: int
EAGAIN: int
EDEADLINE: int
ECLOSED: int
EREVOKED: int
EFORK: int
STATE_NODE_UP: int
STATE_BUSY: int
STATE_OPENING: int
STATE_NODE_SILENT: int
STATE_NO_LEADER: int
ACK_DURABLE: int
ACK_REPLICATED: int
FROM_OFFSET: int
FROM_START: int
FROM_END: int
FROM_TIME: int
FLAT_AT: int
FLAT_JOINED: int
FLAT_FENCE: int
FLAT_EXPECT: int
ADMIN_LOG_OPEN: int
ADMIN_LOG_LIST: int
ADMIN_LOG_CREATE: int
ADMIN_LOG_DELETE: int
ADMIN_TOPIC_LIST: int
ADMIN_TOPIC_CREATE: int
ADMIN_TOPIC_DELETE: int
ADMIN_TOPIC_GROW: int
ADMIN_PLACEMENTS: int
EEND: int
ETOOBIG: int
EREJECTED: int
ENOTFOUND: int
EVERSION: int
SERVER_NO_SNAPSHOTS: int
SERVER_TEST: int
ASK_READ: int
ASK_STOP: int
CALLER_EVENTS: int
CALLER_DIRECT: int
CALLER_TLS: int
CALLER_QUERIES_ONLY: int
CALLER_SESSIONS: int
REQUEST_WAKE: int
REQUEST_CLOSE: int
REQUEST_PAUSE: int
REQUEST_CONTINUE: int
REPLY_OPENED: int
REPLY_CLOSED: int
ENOSESSION: int
SERVER_QUERIES: int
REPLY_QUERY: int
REPLY_EVENT: int
REPLY_CONNECTION: int
INPUT_COMMAND: int
INPUT_TIMER: int
INPUT_SESSION_OPEN: int
INPUT_SESSION_CLOSE: int
INPUT_VERSION: int
INPUT_SNAPSHOT: int
INPUT_RESTORE: int
INPUT_ROLE: int
INPUT_CONNECTION: int
INPUT_READ: int
INPUT_REPLY: int
INPUT_EVENT: int
INPUT_QUERY: int
ACT_REPLY: int
ACT_REJECT: int
ACT_EMIT: int
ACT_SCHEDULE: int
ACT_CANCEL: int
ACT_FAIL: int
ACT_CLOSE: int
CLOSED_BY_CALLER: int
CLOSED_BY_SERVICE: int
CLOSED_BY_OPERATOR: int

def service_close(server_or_caller: _Handle, /) -> None: ...
def server_open(socket: str | None, name: str, flags: int, version: int, /) -> _Handle: ...
# The fields of struct leat_input.
def server_next(server: _Handle, timeout_ns: int, /) -> tuple[Any, ...]: ...
# Begins a command or a query of the input's run. None: the run has ended.
def server_begin(server: _Handle, index: int, /) -> tuple[bytes, int, int] | None: ...
# server_act, caller_offer and caller_query return their errors.
def server_act(server: _Handle, kind: int, data: object, key: object, id: int, deadline_ns: int, /) -> int: ...
def server_ask(server: _Handle, what: int, id: int, timeout_ns: int, /) -> None: ...
def server_feed(server: _Handle, kind: int, code: int, data: bytes, key: bytes | None, time_ns: int, version: int,
                session: int, user: int, deadline_ns: int, /) -> None: ...
# The caller and its session.
def caller_open(socket: str | None, name: str, label: str, flags: int, timeout_ns: int, session_timeout_ns: int,
                in_flight_max: int, gateways: str | None, user: str | None, password: str | None, ca_file: str | None,
                /) -> tuple[_Handle, int]: ...
# `handle` is that of caller_add, which returns its errors too, or 0 for a caller with one session.
def caller_add(caller: _Handle, label: str, session_timeout_ns: int, user: str | None, password: str | None,
               /) -> int: ...
def caller_offer(caller: _Handle, handle: int, flags: int, data: object, deadline_ns: int, /) -> int: ...
def caller_query(caller: _Handle, handle: int, data: object, may_connect: bool, /) -> int: ...
# Each reply's handle, kind, error, number, data and key.
def caller_poll(caller: _Handle, has_many: bool, timeout_ns: int,
                /) -> list[tuple[int, int, int, int, bytes, bytes | None]]: ...
# The result of leat_output_decode, and the session, the command's offset and the first void offset.
def output_decode(name: str, value: bytes, /) -> tuple[int, int, int, int]: ...
