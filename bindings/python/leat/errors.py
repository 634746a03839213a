# SPDX-License-Identifier: Apache-2.0
"""Every error but OutcomeUnknown and Incomplete means that the change was not made."""
from collections.abc import Sequence

from . import _native


class Error(Exception):
    """The base of Leat's exceptions. `code` and `name` are those of leat/error.h."""

    def __init__(self, code: int, detail: int = 0, explanation: str = "") -> None:
        super().__init__(code, detail, explanation)
        self.code, self.detail = code, detail
        self.name, text = _native.describe(code)
        self.explanation = explanation or text

    def __str__(self) -> str:
        return f"{self.explanation} ({self.name})"


class OutcomeUnknown(Error):
    """The change may have been made, or may still be made. Repeating it can duplicate records."""


class Undelivered(OutcomeUnknown):
    """A flush or a close found appends that failed unnoticed, or that did not end in time."""

    @property
    def count(self) -> int:
        """How many appends may not be stored, or how many calls had no reply."""
        return self.detail


class Incomplete(Error):
    """Some of many appends failed. `results` has each one's offset, position or error."""
    results: Sequence[object] = ()


class ConditionFailed(Error):
    """The log's next offset is not the expected one."""

    @property
    def next_offset(self) -> int:
        """The log's real next offset."""
        return self.detail


class FencedOut(Error):
    """A writer with a higher epoch has fenced the log."""

    @property
    def epoch(self) -> int:
        """The log's epoch."""
        return self.detail


class Conflict(Error):
    """Another transaction was in the way. Retry after a random pause."""


class NotFound(Error):
    """There is no such log or topic."""


class AlreadyExists(Error):
    """The name is taken."""


class Timeout(Error):
    """The time ran out, and nothing has changed."""


class NodeDown(Timeout):
    """The time ran out, and no node listens at the socket. The client attaches again when one does."""


class Closed(Error):
    """The client, reader or transaction is closed."""


class Forked(Error):
    """The client belongs to the parent process. Attach again."""


class Trimmed(Error):
    """The next records were trimmed. The reader goes on at the oldest one."""


class RolledBack(Error):
    """Records that were read are lost, and the reader goes on. If it was opened at a bookmark, undo the records of
    `partition` from the offset `detail` on. The same holds for a service's void output. A reader at the replicated
    level gets no offset, and goes on before the lost records."""
    partition: int = 0


class Revoked(Error):
    """The member's lease ran out. Its next read joins the group again."""


class Stale(Error):
    """The reader of a compacted topic may have missed a deletion. Read it again from the start."""


class Rejected(Error):
    """The service has rejected the request or failed at it, or the call was late. `explanation` is the reason."""


class SessionEnded(Error):
    """The caller's session has ended, and the call was not sent. Open a new caller."""


class NoProcess(Error):
    """No process of the service answers queries on this node now. The query may be repeated."""


class Differs(Error):
    """The same commands gave different output."""


_CLASSES: dict[str, type[Error]] = {
    "LEAT_ECONDITION": ConditionFailed, "LEAT_EFENCEDOUT": FencedOut, "LEAT_ECONFLICT": Conflict,
    "LEAT_ENOLOG": NotFound, "LEAT_ENOTFOUND": NotFound, "LEAT_EEXISTS": AlreadyExists, "LEAT_EAGAIN": Timeout,
    "LEAT_ECLOSED": Closed, "LEAT_EFORK": Forked, "LEAT_ETRIMMED": Trimmed, "LEAT_EROLLBACK": RolledBack,
    "LEAT_EREVOKED": Revoked, "LEAT_ESTALE": Stale, "LEAT_EREJECTED": Rejected, "LEAT_ENOSESSION": SessionEnded,
    "LEAT_EDIFFERS": Differs, "LEAT_ENOPROCESS": NoProcess}


def error_of(code: int, is_unknown: bool = False, detail: int = 0, explanation: str = "") -> Error:
    if is_unknown:
        return OutcomeUnknown(code, detail, explanation)
    return _CLASSES.get(_native.describe(code)[0], Error)(code, detail, explanation)
