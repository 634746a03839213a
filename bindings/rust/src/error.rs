// SPDX-License-Identifier: Apache-2.0
//! Errors, by their outcome.
use crate::sys;
use std::ffi::CStr;
use std::fmt;

/// The result of this crate's functions.
pub type Result<T> = std::result::Result<T, Error>;

/// A value of leat/error.h.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Code(pub i32);

impl Code {
    /// An argument is not valid.
    pub const INVALID: Code = Code(sys::EINVAL);
    /// The time ran out, and nothing has changed.
    pub const TIMEOUT: Code = Code(sys::EAGAIN);
    /// The client is closed.
    pub const CLOSED: Code = Code(sys::ECLOSED);
    /// No node answers at the socket.
    pub const NO_NODE: Code = Code(sys::ENONODE);
    /// The client belongs to the parent process. Attach again.
    pub const FORKED: Code = Code(sys::EFORK);
    /// The record, batch or transaction is too large.
    pub const TOO_BIG: Code = Code(sys::ETOOBIG);
    /// There is no such log.
    pub const NO_LOG: Code = Code(sys::ENOLOG);
    /// There is no such topic.
    pub const NO_TOPIC: Code = Code(sys::ENOTFOUND);
    /// The name is taken.
    pub const EXISTS: Code = Code(sys::EEXISTS);
    /// A condition failed. The detail is the log's next offset.
    pub const CONDITION: Code = Code(sys::ECONDITION);
    /// Another writer has fenced the log. The detail is its epoch.
    pub const FENCED_OUT: Code = Code(sys::EFENCEDOUT);
    /// Another transaction was in the way. Retry after a random pause.
    pub const CONFLICT: Code = Code(sys::ECONFLICT);
    /// The next records were trimmed. The reader goes on at the oldest one.
    pub const TRIMMED: Code = Code(sys::ETRIMMED);
    /// Records that were read are lost, and the reader goes on before them. If it was opened at a bookmark, the
    /// detail is the offset from which to undo the records of [`crate::Reader::rolled_back_partition`]. See also
    /// [`crate::service::EventRecord::of`].
    pub const ROLLED_BACK: Code = Code(sys::EROLLBACK);
    /// The member's lease ran out. Its next read joins the group again.
    pub const REVOKED: Code = Code(sys::EREVOKED);
    /// The reader of a compacted topic may have missed a deletion. Read it again from the start.
    pub const STALE: Code = Code(sys::ESTALE);
    /// The service has rejected the command or failed at it, or the call was late.
    pub const REJECTED: Code = Code(sys::EREJECTED);
    /// The caller's session has ended. Open a new caller.
    pub const SESSION_ENDED: Code = Code(sys::ENOSESSION);
    /// The same commands gave different output.
    pub const DIFFERS: Code = Code(sys::EDIFFERS);
    /// No process of the service answers queries on this node now.
    pub const NO_PROCESS: Code = Code(sys::ENOPROCESS);
}

impl fmt::Debug for Code {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        // SAFETY: every number has a static name.
        out.write_str(&unsafe { CStr::from_ptr(sys::leat_error_name(self.0)) }.to_string_lossy())
    }
}

impl fmt::Display for Code {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        if *self == Code::TIMEOUT {
            return out.write_str("the time ran out, and nothing has changed");
        }
        // SAFETY: every number has a static text.
        out.write_str(&unsafe { CStr::from_ptr(sys::leat_error_text(self.0)) }.to_string_lossy())
    }
}

/// Why an operation did not succeed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    /// The change was not made.
    Failed {
        /// The reason.
        code: Code,
        /// See [`Code::CONDITION`], [`Code::FENCED_OUT`] and [`Code::ROLLED_BACK`].
        detail: u64,
        /// Empty if the code says it all.
        explanation: Box<str>,
    },
    /// The change may have been made, or may still be made. Repeating it can duplicate records.
    OutcomeUnknown(Code),
}

impl Error {
    /// Whether the change was certainly not made, for this reason.
    pub fn is(&self, reason: Code) -> bool {
        matches!(self, Error::Failed { code, .. } if *code == reason)
    }

    pub(crate) fn invalid(explanation: &str) -> Error {
        Error::Failed { code: Code::INVALID, detail: 0, explanation: explanation.into() }
    }
}

impl From<Code> for Error {
    fn from(code: Code) -> Error {
        Error::Failed { code, detail: 0, explanation: Box::default() }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Error::Failed { code, explanation, .. } if explanation.is_empty() => code.fmt(out),
            Error::Failed { explanation, .. } => out.write_str(explanation),
            Error::OutcomeUnknown(code) => write!(out, "the outcome is unknown: {code}"),
        }
    }
}

impl std::error::Error for Error {}

/// A close found appends that failed unnoticed, or that did not end in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Undelivered {
    /// How many.
    pub count: usize,
    /// The reason for one of them.
    pub code: Code,
}

impl fmt::Display for Undelivered {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        write!(out, "{} of the appends may not be stored: {}", self.count, self.code)
    }
}

impl std::error::Error for Undelivered {}

impl From<Undelivered> for Error {
    fn from(report: Undelivered) -> Error {
        Error::OutcomeUnknown(report.code)
    }
}

#[inline]
pub(crate) fn check(rc: i32) -> Result<i32> {
    if rc < 0 { Err(Code(rc).into()) } else { Ok(rc) }
}

pub(crate) fn outcome(end: u32, error: i32, detail: u64, explanation: &str) -> Result<()> {
    match end {
        sys::END_OK => Ok(()),
        sys::END_NO => Err(Error::Failed { code: Code(error), detail, explanation: explanation.into() }),
        _ => Err(Error::OutcomeUnknown(Code(error))),
    }
}
