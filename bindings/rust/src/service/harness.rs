// SPDX-License-Identifier: Apache-2.0
//! Drives a service in a unit test.
use super::machine::{Given, Machine, QueryHandler, Service};
use super::sys::{self, answer_of, leat_input, reply_of};
use crate::Result;
use crate::error::check;
use crate::op::nanoseconds;
use std::time::Duration;

/// What a service under test has emitted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// Whose caller gets it too.
    pub session: Option<u64>,
    /// Empty if it has none.
    pub key: Vec<u8>,
    /// As emitted.
    pub value: Vec<u8>,
}

/// Runs two instances without a cluster, and restores the second from its snapshot after each record. A method gives
/// [`crate::Code::DIFFERS`] if their outputs differ. It panics if the service fails.
pub struct Harness<S> {
    machine: Machine<S>,
    sessions: u64,
    /// The time of the next record. It must not fall.
    pub time_ns: u64,
    /// All events so far.
    pub events: Vec<Event>,
}

impl<S: Service> Harness<S> {
    /// The clock starts at 0.
    pub fn new(factory: impl FnMut() -> S + Send + 'static) -> Result<Self> {
        Self::open(0, Box::new(factory))
    }

    /// For a state that is too large to restore after each record.
    pub fn without_snapshots(factory: impl FnMut() -> S + Send + 'static) -> Result<Self> {
        Self::open(sys::SERVER_NO_SNAPSHOTS, Box::new(factory))
    }

    fn open(flags: u32, factory: Box<dyn FnMut() -> S + Send>) -> Result<Self> {
        let machine = Machine::open(None, "", flags | sys::SERVER_TEST | sys::SERVER_QUERIES, factory)?;
        let mut harness = Harness { machine, sessions: 0, time_ns: 0, events: Vec::new() };
        harness.settle(reply_of).map(|_| harness)
    }

    /// The first instance.
    pub fn service(&self) -> &S {
        &self.machine.instances[0]
    }

    /// Returns the reply. Without a session, the command is a plain record.
    pub fn call(&mut self, session: Option<u64>, value: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        self.feed(
            sys::INPUT_COMMAND,
            value.as_ref(),
            leat_input { session: session.unwrap_or(0), ..Default::default() },
        )
    }

    /// As [`super::Caller::call_before`].
    pub fn call_before(&mut self, session: u64, deadline_ns: u64, value: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        let input = leat_input { session, deadline_ns: deadline_ns.max(1), ..Default::default() };
        self.feed(sys::INPUT_COMMAND, value.as_ref(), input)
    }

    /// As [`super::Caller::query`], for the uid `user`. It gives [`crate::Code::DIFFERS`] if the query has changed the
    /// state.
    pub fn query(&mut self, user: u32, request: impl AsRef<[u8]>) -> Result<Vec<u8>>
    where
        S: QueryHandler,
    {
        self.machine.handler = Some(<S as QueryHandler>::query);
        self.feed(sys::INPUT_QUERY, request.as_ref(), leat_input { user, ..Default::default() })
    }

    /// Moves the clock, and fires each timer at its deadline.
    pub fn advance(&mut self, by: Duration) -> Result<()> {
        self.time_ns = self.time_ns.saturating_add(nanoseconds(by));
        self.feed(sys::INPUT_TIMER, &[], leat_input::default()).map(drop)
    }

    /// Returns the session.
    pub fn open_session(&mut self, label: &str, user: u32) -> Result<u64> {
        self.sessions += 1;
        self.feed(
            sys::INPUT_SESSION_OPEN,
            label.as_bytes(),
            leat_input { session: self.sessions, user, ..Default::default() },
        )?;
        Ok(self.sessions)
    }

    /// Sessions of a test do not expire by themselves.
    pub fn close_session(&mut self, session: u64, expired: bool) -> Result<()> {
        self.feed(sys::INPUT_SESSION_CLOSE, &[], leat_input { session, code: expired.into(), ..Default::default() })
            .map(drop)
    }

    /// As `leat service close`.
    pub fn close_as_operator(&mut self, session: u64) -> Result<()> {
        let input = leat_input { session, code: sys::CLOSED_BY_OPERATOR, ..Default::default() };
        self.feed(sys::INPUT_SESSION_CLOSE, &[], input).map(drop)
    }

    /// As `leat service upgrade`.
    pub fn upgrade(&mut self, version: u64) -> Result<()> {
        self.feed(sys::INPUT_VERSION, &[], leat_input { version, ..Default::default() }).map(drop)
    }

    fn feed(&mut self, kind: u32, data: &[u8], rest: leat_input) -> Result<Vec<u8>> {
        let input = leat_input { kind, data: data.as_ptr(), length: data.len(), time_ns: self.time_ns, ..rest };
        // SAFETY: the server is open, and the bytes are copied.
        check(unsafe { sys::leat_server_feed(self.machine.server, &input) })?;
        self.settle(if kind == sys::INPUT_QUERY { answer_of } else { reply_of })
    }

    fn settle(&mut self, result_of: fn(i32, &[u8]) -> Result<&[u8]>) -> Result<Vec<u8>> {
        let mut reply = Ok(Vec::new());
        loop {
            let Given { input, bytes, .. } = match self.machine.step(0) {
                Err(error) if error.is(crate::Code::REJECTED) => panic!("{error}"),
                other => other?,
            };
            match input.kind {
                0 => return reply,
                sys::INPUT_REPLY => reply = result_of(input.code, bytes.value).map(Vec::from),
                sys::INPUT_EVENT => self.events.push(Event {
                    session: Some(input.session).filter(|session| *session != 0),
                    key: bytes.key.unwrap_or_default().into(),
                    value: bytes.value.into(),
                }),
                _ => {}
            }
        }
    }
}
