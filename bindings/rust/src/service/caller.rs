// SPDX-License-Identifier: Apache-2.0
//! A session for one thread. It allocates nothing for a command or a reply.
use super::sessions::Session;
use super::sys::{self, answer_of, c_text, failure, leat_reply, lent, query_of, reply_of, request_of};
use crate::op::nanoseconds;
use crate::sys::{EAGAIN, Handle};
use crate::{Client, Code, Error, Result, Undelivered};
use std::ffi::{CStr, CString};
use std::fmt;
use std::time::Duration;

/// How to open a session.
#[derive(Clone, Copy, Debug)]
pub struct CallerOptions<'a> {
    /// For [`super::Service::on_session_open`].
    pub label: &'a str,
    /// Of the open and of each call; 30 s by default.
    pub timeout: Duration,
    /// The silence after which the session expires; 10 s by default.
    pub session_timeout: Duration,
    /// 4,096 calls by default.
    pub in_flight_max: u32,
    /// Whether it receives more than replies.
    pub events: bool,
}

impl Default for CallerOptions<'_> {
    fn default() -> Self {
        let (timeout, session_timeout) = (Duration::from_secs(30), Duration::from_secs(10));
        CallerOptions { label: "", timeout, session_timeout, in_flight_max: 4096, events: false }
    }
}

/// The way to services through `leat-grpc`, for a host without a node.
#[derive(Clone, Copy)]
pub struct Gateways<'a> {
    addresses: &'a str,
    login: Option<(&'a str, &'a str)>,
    ca_file: Option<&'a str>,
    has_tls: bool,
}

impl<'a> Gateways<'a> {
    /// `addresses` is `HOST:PORT,HOST:PORT`. There is no login and no TLS yet.
    pub fn new(addresses: &'a str) -> Self {
        Gateways { addresses, login: None, ca_file: None, has_tls: false }
    }

    /// The service sees the uid of this login.
    pub fn login(self, user: &'a str, password: &'a str) -> Self {
        Gateways { login: Some((user, password)), ..self }
    }

    /// The system's certificates verify the gateways.
    pub fn tls(self) -> Self {
        Gateways { has_tls: true, ..self }
    }

    /// The certificates in this PEM file verify the gateways.
    pub fn ca_file(self, path: &'a str) -> Self {
        Gateways { ca_file: Some(path), ..self }
    }

    /// As [`Client::service`].
    pub fn service(&self, name: &str, options: CallerOptions) -> Result<Caller> {
        open(None, Some(self), name, options, 0)
    }

    /// As [`Client::service_for_queries`].
    pub fn service_for_queries(&self, name: &str, options: CallerOptions) -> Result<Caller> {
        open(None, Some(self), name, options, sys::CALLER_QUERIES_ONLY)
    }
}

/// It leaves the password out.
impl fmt::Debug for Gateways<'_> {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        out.debug_struct("Gateways")
            .field("addresses", &self.addresses)
            .field("user", &self.login.map(|login| login.0))
            .field("ca_file", &self.ca_file)
            .field("tls", &self.has_tls)
            .finish_non_exhaustive()
    }
}

/// What a session receives.
#[derive(Debug)]
#[non_exhaustive]
pub enum Received<'a> {
    /// A call's number, and its reply, [`Code::REJECTED`] or an unknown outcome. Calls end in their order.
    Reply(u64, Result<&'a [u8]>),
    /// The key and the value of an event for this session.
    Event(&'a [u8], &'a [u8]),
    /// Whether the node is up, and the commands have a leader.
    Connection(bool),
    /// A query's number, and its answer or error. Queries are numbered apart from calls, and end in their order.
    Answer(u64, Result<&'a [u8]>),
    /// One of many [`super::Sessions`] is open, and the service knows it by this id. Its first events can precede this.
    Opened(u64),
    /// The last that one of many [`super::Sessions`] receives. The error says why it has ended, or has never opened.
    Closed(Result<()>),
}

/// One session with a service. Its calls are applied in their order, each at most once. Dropping it closes it.
pub struct Caller {
    pub(super) handle: Option<Handle>,
    pub(super) timeout: Duration,
    pub(super) has_many: bool,
    session: u64,
    pending: usize,
}

impl Client {
    /// Opens a session with a replicated service. It blocks the thread.
    pub fn service(&self, name: &str, options: CallerOptions) -> Result<Caller> {
        open(self.socket()?, None, name, options, 0)
    }

    /// As [`Client::service`]. Replies come through shared memory from a process on the caller's node, if there is one,
    /// and are not logged.
    pub fn service_direct(&self, name: &str, options: CallerOptions) -> Result<Caller> {
        open(self.socket()?, None, name, options, sys::CALLER_DIRECT)
    }

    /// A caller that opens no session. It cannot call, and appends nothing.
    pub fn service_for_queries(&self, name: &str, options: CallerOptions) -> Result<Caller> {
        open(self.socket()?, None, name, options, sys::CALLER_QUERIES_ONLY)
    }
}

pub(super) fn open(
    socket: Option<&CStr>,
    gateways: Option<&Gateways>,
    name: &str,
    options: CallerOptions,
    flags: u32,
) -> Result<Caller> {
    let has_many = flags & sys::CALLER_SESSIONS != 0;
    let own = |text: Option<&str>| text.map(c_text).transpose();
    let pointer = |text: &Option<CString>| text.as_deref().map_or(std::ptr::null(), CStr::as_ptr);
    let (user, password) = gateways.and_then(|remote| remote.login).unzip();
    let (addresses, user, password) = (own(gateways.map(|remote| remote.addresses))?, own(user)?, own(password)?);
    let ca_file = own(gateways.and_then(|remote| remote.ca_file))?;
    let flags = flags | (u32::from(gateways.is_some_and(|remote| remote.has_tls)) * sys::CALLER_TLS);
    let (name, label, mut why) = (c_text(name)?, c_text(options.label)?, [0; 800]);
    let (mut handle, mut session) = (crate::sys::NULL, 0);
    let base = sys::leat_caller_options {
        size: size_of::<sys::leat_caller_remote_options>() as u32,
        flags: flags | (u32::from(options.events) * sys::CALLER_EVENTS),
        socket: socket.map_or(std::ptr::null(), CStr::as_ptr),
        name: name.as_ptr(),
        label: label.as_ptr(),
        timeout_ns: nanoseconds(options.timeout).max(1),
        session_timeout_ns: nanoseconds(options.session_timeout).max(1),
        in_flight_max: options.in_flight_max,
        explanation: why.as_mut_ptr(),
        explanation_bytes: why.len(),
        ..Default::default()
    };
    let given = sys::leat_caller_remote_options {
        base,
        gateways: pointer(&addresses),
        user: pointer(&user),
        password: pointer(&password),
        ca_file: pointer(&ca_file),
    };
    // SAFETY: the strings outlive the call.
    match unsafe { sys::leat_caller_open(&given, &mut handle, &mut session) } {
        0 => Ok(Caller { handle: Some(handle), timeout: options.timeout, has_many, session, pending: 0 }),
        error => Err(failure(error, &why)),
    }
}

#[inline]
pub(super) fn number_of(result: i64) -> Result<Option<u64>> {
    match result {
        1.. => Ok(Some(result as u64)),
        _ if result == i64::from(EAGAIN) => Ok(None),
        _ if result == i64::from(sys::EVERSION) => {
            Err(failure(sys::EVERSION, b"a deadline needs the service's format 2: see 'leat service info'"))
        }
        _ => Err(Code(result as i32).into()),
    }
}

/// Abandons a claim if its writer panics.
struct Claim(Handle);

impl Drop for Claim {
    fn drop(&mut self) {
        // SAFETY: the caller is open.
        unsafe { sys::leat_caller_claim(self.0, 0, None) };
    }
}

impl Caller {
    /// Leaves a closed caller behind.
    pub(super) fn take(&mut self) -> Caller {
        Caller { handle: self.handle.take(), pending: std::mem::take(&mut self.pending), ..*self }
    }

    /// As the service knows it.
    pub fn session(&self) -> u64 {
        self.session
    }

    /// Waits for the reply. The replies of earlier offers stay to be polled.
    pub fn call(&mut self, value: impl AsRef<[u8]>) -> Result<&[u8]> {
        self.call_with(0, value.as_ref(), 0)
    }

    /// As [`Caller::call`]. If the call reaches the log after that log time since 1970, it gets [`Code::REJECTED`] and
    /// is not applied.
    pub fn call_before(&mut self, deadline_ns: u64, value: impl AsRef<[u8]>) -> Result<&[u8]> {
        self.call_with(0, value.as_ref(), deadline_ns.max(1))
    }

    pub(super) fn call_with(&mut self, session: i64, value: &[u8], deadline_ns: u64) -> Result<&[u8]> {
        let (handle, mut reply) = (self.handle.ok_or(Code::CLOSED)?, leat_reply::default());
        // SAFETY: the caller is open, and the reply borrows it.
        let data = unsafe {
            sys::submit(handle, session, request_of(value, deadline_ns), Some(&mut reply));
            lent(reply.data, reply.length).unwrap_or_default()
        };
        if reply.number == 0 { Err(failure(reply.error, data)) } else { reply_of(reply.error, data) }
    }

    /// Waits for the answer of the service's [`super::QueryHandler`], which has seen every call that ended before. It
    /// appends nothing, so it may be repeated after any error, such as [`Code::REJECTED`], [`Code::NO_PROCESS`] or
    /// [`Code::TIMEOUT`].
    pub fn query(&mut self, request: impl AsRef<[u8]>) -> Result<&[u8]> {
        self.query_with(0, request.as_ref())
    }

    pub(super) fn query_with(&mut self, session: i64, request: &[u8]) -> Result<&[u8]> {
        let (handle, mut reply) = (self.handle.ok_or(Code::CLOSED)?, leat_reply::default());
        // SAFETY: the caller is open, and the answer borrows it.
        let data = unsafe {
            sys::submit(handle, session, query_of(request), Some(&mut reply));
            lent(reply.data, reply.length).unwrap_or_default()
        };
        answer_of(reply.error, data)
    }

    /// Starts a query, as [`Caller::offer`] starts a call. It ends with a [`Received::Answer`].
    pub fn offer_query(&mut self, request: impl AsRef<[u8]>) -> Result<Option<u64>> {
        self.offer_query_with(0, request.as_ref())
    }

    pub(super) fn offer_query_with(&mut self, session: i64, request: &[u8]) -> Result<Option<u64>> {
        let handle = self.handle.ok_or(Code::CLOSED)?;
        // SAFETY: the caller is open.
        number_of(unsafe { sys::submit(handle, session, query_of(request), None) })
    }

    /// Starts a call without waiting, and returns its number. `None`: there is no room, so poll and try again.
    pub fn offer(&mut self, value: impl AsRef<[u8]>) -> Result<Option<u64>> {
        self.offer_with(0, value.as_ref(), 0)
    }

    /// As [`Caller::offer`], with the deadline of [`Caller::call_before`].
    pub fn offer_before(&mut self, deadline_ns: u64, value: impl AsRef<[u8]>) -> Result<Option<u64>> {
        self.offer_with(0, value.as_ref(), deadline_ns.max(1))
    }

    #[inline]
    pub(super) fn offer_with(&mut self, session: i64, value: &[u8], deadline_ns: u64) -> Result<Option<u64>> {
        let handle = self.handle.ok_or(Code::CLOSED)?;
        // SAFETY: the caller is open.
        let number = number_of(unsafe { sys::submit(handle, session, request_of(value, deadline_ns), None) })?;
        self.pending += usize::from(number.is_some());
        Ok(number)
    }

    /// As [`Caller::offer`], but `write` fills `length` bytes of shared memory in place. They hold old data.
    pub fn claim(&mut self, length: usize, write: impl FnOnce(&mut [u8])) -> Result<Option<u64>> {
        let (handle, mut room) = (self.handle.ok_or(Code::CLOSED)?, std::ptr::null_mut());
        // SAFETY: the caller is open.
        if let error @ ..0 = unsafe { sys::leat_caller_claim(handle, length, Some(&mut room)) } {
            return number_of(error.into());
        }
        let claim = Claim(handle);
        // SAFETY: the claim has that many bytes until the offer.
        let offered = unsafe {
            write(std::slice::from_raw_parts_mut(room, length));
            std::mem::forget(claim);
            sys::leat_caller_offer(handle, room, length)
        };
        self.pending += usize::from(offered > 0);
        number_of(offered)
    }

    /// Takes what comes next, or `None` after the timeout. [`Code::SESSION_ENDED`] follows the last reply.
    pub fn poll(&mut self, timeout: Duration) -> Result<Option<Received<'_>>> {
        Ok(self.receive(timeout)?.map(|(_, received)| received))
    }

    /// The session's handle is 0 if it has only one, and for what concerns no session.
    #[inline]
    pub(super) fn receive(&mut self, timeout: Duration) -> Result<Option<(Session, Received<'_>)>> {
        let (handle, mut whole) = (self.handle.ok_or(Code::CLOSED)?, sys::leat_session_reply::default());
        // SAFETY: the caller is open, and the result borrows it.
        let (count, reply, data, key) = unsafe {
            let count = match self.has_many {
                true => sys::leat_caller_poll_sessions(handle, &mut whole, 1, nanoseconds(timeout)),
                false => sys::leat_caller_poll(handle, &mut whole.base, 1, nanoseconds(timeout)),
            };
            let reply = &whole.base;
            (count, reply, lent(reply.data, reply.length).unwrap_or_default(), lent(reply.key, reply.key_length))
        };
        let received = match (count, reply.kind) {
            (..0, _) => return Err(failure(count, data)),
            (0, _) => return Ok(None),
            (_, sys::REPLY_CALL) => {
                self.pending = self.pending.saturating_sub(1);
                Received::Reply(reply.number, reply_of(reply.error, data))
            }
            (_, sys::REPLY_QUERY) => Received::Answer(reply.number, answer_of(reply.error, data)),
            (_, sys::REPLY_EVENT) => Received::Event(key.unwrap_or_default(), data),
            (_, sys::REPLY_OPENED) => Received::Opened(reply.number),
            (_, sys::REPLY_CLOSED) if reply.error == 0 => Received::Closed(Ok(())),
            (_, sys::REPLY_CLOSED) => Received::Closed(Err(failure(reply.error, data))),
            _ => Received::Connection(reply.error == 0),
        };
        Ok(Some((Session { handle: whole.handle, context: whole.context }, received)))
    }

    /// Waits for the pending calls, and closes the session. It reports those that have failed.
    pub fn close(&mut self) -> std::result::Result<(), Undelivered> {
        let mut report = Undelivered { count: 0, code: Code::CLOSED };
        while self.pending > 0 {
            match self.poll(Duration::MAX) {
                Ok(Some(Received::Reply(_, Err(Error::OutcomeUnknown(code) | Error::Failed { code, .. })))) => {
                    report = Undelivered { count: report.count + 1, code };
                }
                Ok(_) => {}
                Err(_) => break,
            }
        }
        // SAFETY: nothing else has the handle.
        report.count += self.handle.take().map_or(0, |handle| unsafe { sys::leat_caller_close(handle) }) as usize;
        if report.count == 0 { Ok(()) } else { Err(report) }
    }
}

impl Drop for Caller {
    fn drop(&mut self) {
        if let Err(report) = self.close() {
            eprintln!("leat: a caller was dropped, and {} of its calls have failed: {}", report.count, report.code);
        }
    }
}

#[test]
fn a_password_is_not_printed() {
    let text = format!("{:?}", Gateways::new("a:1").login("ann", "secret"));
    assert!(text.contains("ann") && !text.contains("secret"), "{text}");
}
