// SPDX-License-Identifier: Apache-2.0
//! Many sessions for one thread. They allocate nothing for a command or a reply.
use super::caller::{Caller, CallerOptions, Gateways, Received, number_of, open};
use super::sys::{self, c_text, failure, leat_reply, leat_session_options, lent};
use crate::op::nanoseconds;
use crate::sys::Handle;
use crate::{Client, Code, Result, Undelivered};
use std::collections::HashSet;
use std::ffi::CStr;
use std::fmt;
use std::time::Duration;

/// Returns as `leat_caller_add`.
///
/// # Safety
/// The caller is open.
pub(super) unsafe fn add(caller: Handle, options: SessionOptions, reply: Option<&mut leat_reply>) -> Result<i64> {
    let (user, password) = options.login.unzip();
    let (user, password) = (user.map(c_text).transpose()?, password.map(c_text).transpose()?);
    let label = c_text(options.label)?;
    let given = leat_session_options {
        size: size_of::<leat_session_options>() as u32,
        reserved_word: 0,
        label: label.as_ptr(),
        session_timeout_ns: options.session_timeout.map_or(0, |time| nanoseconds(time).max(1)),
        user: user.as_deref().map_or(std::ptr::null(), CStr::as_ptr),
        password: password.as_deref().map_or(std::ptr::null(), CStr::as_ptr),
        context: options.context,
    };
    // SAFETY: see above, and the strings outlive the call.
    Ok(unsafe { sys::leat_caller_add(caller, &given, reply) })
}

/// How to open one of many sessions.
#[derive(Clone, Copy, Default)]
pub struct SessionOptions<'a> {
    label: &'a str,
    session_timeout: Option<Duration>,
    login: Option<(&'a str, &'a str)>,
    context: u64,
}

impl<'a> SessionOptions<'a> {
    /// The label is for [`super::Service::on_session_open`].
    pub fn new(label: &'a str) -> Self {
        SessionOptions { label, ..Default::default() }
    }

    /// Replaces that of the [`CallerOptions`].
    pub fn session_timeout(self, time: Duration) -> Self {
        SessionOptions { session_timeout: Some(time), ..self }
    }

    /// Replaces that of the [`Gateways`].
    pub fn login(self, user: &'a str, password: &'a str) -> Self {
        SessionOptions { login: Some((user, password)), ..self }
    }

    /// The program's own value, such as an index, which [`Session::context`] returns.
    pub fn context(self, context: u64) -> Self {
        SessionOptions { context, ..self }
    }
}

/// It leaves the password out.
impl fmt::Debug for SessionOptions<'_> {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        out.debug_struct("SessionOptions")
            .field("label", &self.label)
            .field("user", &self.login.map(|login| login.0))
            .finish_non_exhaustive()
    }
}

/// Names one of many [`Sessions`], for the handle that has opened it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Session {
    pub(super) handle: i64,
    pub(super) context: u64,
}

impl Session {
    /// That of [`SessionOptions::context`].
    pub fn context(self) -> u64 {
        self.context
    }
}

/// Up to 4,096 sessions with a service, which share one connection and one poll. Each has its own identity, expiry,
/// order of calls and events. Dropping the handle closes them.
pub struct Sessions {
    pub(super) caller: Caller,
    pub(super) has_events: bool,
    pub(super) has_opened: bool,
    paused: HashSet<i64>,
}

impl Client {
    /// Makes a handle for many sessions with a replicated service. The options hold for each, but the label is ignored.
    pub fn sessions(&self, name: &str, options: CallerOptions) -> Result<Sessions> {
        Ok(Sessions::new(open(self.socket()?, None, name, options, sys::CALLER_SESSIONS)?, options))
    }

    /// As [`Client::sessions`], with the direct replies of [`Client::service_direct`].
    pub fn sessions_direct(&self, name: &str, options: CallerOptions) -> Result<Sessions> {
        let flags = sys::CALLER_SESSIONS | sys::CALLER_DIRECT;
        Ok(Sessions::new(open(self.socket()?, None, name, options, flags)?, options))
    }
}

impl Gateways<'_> {
    /// As [`Client::sessions`]. It connects at the first open.
    pub fn sessions(&self, name: &str, options: CallerOptions) -> Result<Sessions> {
        Ok(Sessions::new(open(None, Some(self), name, options, sys::CALLER_SESSIONS)?, options))
    }
}

impl Sessions {
    fn new(caller: Caller, options: CallerOptions) -> Self {
        Sessions { caller, has_events: options.events, has_opened: false, paused: HashSet::new() }
    }

    fn add(&mut self, options: SessionOptions, reply: Option<&mut leat_reply>) -> Result<i64> {
        let handle = self.caller.handle.ok_or(Code::CLOSED)?;
        self.has_opened = true;
        // SAFETY: the caller is open.
        unsafe { add(handle, options, reply) }
    }

    /// Opens a session, and waits until the service has seen it. It also returns the id by which the service knows it.
    pub fn open(&mut self, options: SessionOptions) -> Result<(Session, u64)> {
        let mut reply = leat_reply::default();
        match self.add(options, Some(&mut reply))? {
            handle @ 1.. => Ok((Session { handle, context: options.context }, reply.number)),
            // SAFETY: the reason lasts until the next call.
            error => Err(failure(error as i32, unsafe { lent(reply.data, reply.length) }.unwrap_or_default())),
        }
    }

    /// Starts an open, which ends with [`Received::Opened`] or [`Received::Closed`]. `None`: poll and try again.
    pub fn start_open(&mut self, options: SessionOptions) -> Result<Option<Session>> {
        let handle = self.add(options, None)?;
        Ok(number_of(handle)?.map(|_| Session { handle, context: options.context }))
    }

    /// As [`Caller::call`].
    pub fn call(&mut self, session: Session, value: impl AsRef<[u8]>) -> Result<&[u8]> {
        self.check_running(session)?;
        self.caller.call_with(session.handle, value.as_ref(), 0)
    }

    /// As [`Caller::call_before`].
    pub fn call_before(&mut self, session: Session, deadline_ns: u64, value: impl AsRef<[u8]>) -> Result<&[u8]> {
        self.check_running(session)?;
        self.caller.call_with(session.handle, value.as_ref(), deadline_ns.max(1))
    }

    /// As [`Caller::query`], with that session's login.
    pub fn query(&mut self, session: Session, request: impl AsRef<[u8]>) -> Result<&[u8]> {
        self.caller.query_with(session.handle, request.as_ref())
    }

    /// As [`Caller::offer`]. There is no room until the session is open.
    pub fn offer(&mut self, session: Session, value: impl AsRef<[u8]>) -> Result<Option<u64>> {
        self.caller.offer_with(session.handle, value.as_ref(), 0)
    }

    /// As [`Caller::offer_before`].
    pub fn offer_before(&mut self, session: Session, deadline_ns: u64, value: impl AsRef<[u8]>) -> Result<Option<u64>> {
        self.caller.offer_with(session.handle, value.as_ref(), deadline_ns.max(1))
    }

    /// As [`Caller::offer_query`]. Queries are numbered for the whole handle.
    pub fn offer_query(&mut self, session: Session, request: impl AsRef<[u8]>) -> Result<Option<u64>> {
        self.caller.offer_query_with(session.handle, request.as_ref())
    }

    /// As [`Caller::poll`], for all sessions. An answer and a change of the connection have no session. An error means
    /// that the whole handle has failed.
    pub fn poll(&mut self, timeout: Duration) -> Result<Option<(Option<Session>, Received<'_>)>> {
        let Some((session, received)) = self.caller.receive(timeout)? else { return Ok(None) };
        if let Received::Closed(_) = received {
            self.paused.remove(&session.handle);
        }
        Ok(Some(((session.handle != 0).then_some(session), received)))
    }

    /// For a session whose consumer is slow. After about 256 KiB more, its replies and events wait in the log. It
    /// stays alive, its calls do not time out, and the others go on.
    pub fn pause(&mut self, session: Session) -> Result<()> {
        self.control(session.handle, sys::REQUEST_PAUSE)?;
        self.paused.insert(session.handle);
        Ok(())
    }

    /// Ends [`Sessions::pause`].
    pub fn resume(&mut self, session: Session) -> Result<()> {
        self.paused.remove(&session.handle);
        self.control(session.handle, sys::REQUEST_CONTINUE)
    }

    /// Closes a session behind its calls, or cancels its open. Their replies and [`Received::Closed`] follow.
    pub fn close_session(&mut self, session: Session) -> Result<()> {
        self.control(session.handle, sys::REQUEST_CLOSE)
    }

    /// As [`Caller::close`], for all sessions.
    pub fn close(&mut self) -> std::result::Result<(), Undelivered> {
        self.resume_all();
        self.caller.close()
    }

    /// Nothing could resume the session while its thread waits for the reply.
    fn check_running(&self, session: Session) -> Result<()> {
        if self.paused.contains(&session.handle) {
            return Err(crate::Error::invalid(
                "a paused session cannot wait for a reply: resume it, or offer the call",
            ));
        }
        Ok(())
    }

    /// The calls of a paused session would not end.
    fn resume_all(&mut self) {
        for session in std::mem::take(&mut self.paused) {
            drop(self.control(session, sys::REQUEST_CONTINUE));
        }
    }

    fn control(&mut self, session: i64, flags: u32) -> Result<()> {
        let handle = self.caller.handle.ok_or(Code::CLOSED)?;
        // SAFETY: the caller is open.
        match unsafe { sys::control(handle, session, flags) } {
            0 => Ok(()),
            error => Err(Code(error as i32).into()),
        }
    }
}

impl Drop for Sessions {
    fn drop(&mut self) {
        self.resume_all();
    }
}
