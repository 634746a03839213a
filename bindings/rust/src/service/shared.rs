// SPDX-License-Identifier: Apache-2.0
//! A caller for many threads and futures. A thread of its own polls it.
use super::caller::{Caller, Received, number_of};
use super::shared_sessions::Inbox;
use super::sys;
use crate::sys::Handle;
use crate::{Code, Error, Result};
use std::collections::{HashMap, HashSet, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// For what waits for room, unless a reply of its own session comes first.
const RETRY: Duration = Duration::from_millis(1);

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Default)]
struct Ending {
    reply: Option<Result<Vec<u8>>>,
    waker: Option<Waker>,
}

/// A call or a query that has started. [Wait](Call::wait) for it, or await it. Dropping it does not take it back.
#[must_use = "only its result tells whether the command was applied"]
pub struct Call(Arc<(Mutex<Ending>, Condvar)>);

impl Call {
    /// Blocks the thread until the call has ended.
    pub fn wait(self) -> Result<Vec<u8>> {
        let mut ending = lock(&self.0.0);
        loop {
            match ending.reply.take() {
                Some(reply) => return reply,
                None => ending = self.0.1.wait(ending).unwrap_or_else(PoisonError::into_inner),
            }
        }
    }

    fn end(self, reply: Result<Vec<u8>>) {
        let before = std::mem::replace(&mut *lock(&self.0.0), Ending { reply: Some(reply), waker: None });
        self.0.1.notify_one();
        if let Some(waker) = before.waker {
            waker.wake();
        }
    }
}

impl Future for Call {
    type Output = Result<Vec<u8>>;

    fn poll(self: Pin<&mut Self>, context: &mut Context) -> Poll<Self::Output> {
        let mut ending = lock(&self.0.0);
        ending.waker = Some(context.waker().clone());
        ending.reply.take().map_or(Poll::Pending, Poll::Ready)
    }
}

struct Queued {
    /// The session's handle, or 0.
    session: i64,
    value: Vec<u8>,
    /// 0 is none.
    deadline_ns: u64,
    began: Instant,
    call: Call,
}

/// The calls, or the queries.
#[derive(Default)]
struct Lane {
    sent: HashMap<u64, Call>,
    /// They wait for room, in their order.
    queued: VecDeque<Queued>,
}

/// One session.
#[derive(Default)]
pub(super) struct State {
    commands: Lane,
    /// Its close follows the queued calls.
    wants_close: bool,
    pub(super) inbox: Arc<Mutex<Inbox>>,
}

/// Lock it before an inbox.
pub(super) struct Calls {
    /// The error with which the caller has ended.
    pub(super) handle: Result<Handle>,
    pub(super) timeout: Duration,
    is_closing: bool,
    /// By the session's handle, which is 0 for a caller's only session.
    pub(super) states: HashMap<i64, State>,
    /// The sessions with queued calls.
    blocked: HashSet<i64>,
    queries: Lane,
}

impl Calls {
    pub(super) fn control(&self, session: i64, flags: u32) {
        if let Ok(handle) = self.handle {
            // SAFETY: the poller takes the handle away under this lock, before it closes the caller.
            unsafe { sys::control(handle, session, flags) };
        }
    }

    /// Sends what is queued for that session, and the queued queries.
    fn send_queued(&mut self, session: i64) {
        self.queries.send_queued(&self.handle, self.timeout, sys::REQUEST_QUERY);
        let Some(state) = self.states.get_mut(&session) else { return };
        state.commands.send_queued(&self.handle, self.timeout, 0);
        if !state.commands.queued.is_empty() {
            self.blocked.insert(session);
            return;
        }
        self.blocked.remove(&session);
        if std::mem::take(&mut state.wants_close) {
            self.control(session, sys::REQUEST_CLOSE);
        }
    }

    fn send_all_queued(&mut self) {
        std::mem::take(&mut self.blocked).into_iter().chain([0]).for_each(|session| self.send_queued(session));
    }

    fn has_queued(&self) -> bool {
        !self.blocked.is_empty() || !self.queries.queued.is_empty()
    }

    fn is_done(&self) -> bool {
        self.is_closing && self.queries.is_empty() && self.states.values().all(|state| state.commands.is_empty())
    }

    pub(super) fn start(&mut self, session: i64, value: Vec<u8>, deadline_ns: u64, is_query: bool) -> Call {
        let (call, had_queued) = (Call(Arc::default()), self.has_queued());
        let queued = Queued { session, value, deadline_ns, began: Instant::now(), call: Call(call.0.clone()) };
        match self.states.get_mut(&session) {
            Some(state) if !is_query => state.commands.queued.push_back(queued),
            Some(_) => self.queries.queued.push_back(queued),
            None => queued.call.end(Err(self.handle.clone().err().unwrap_or(Code::CLOSED.into()))),
        }
        self.send_queued(session);
        if !had_queued && self.has_queued() {
            self.control(0, sys::REQUEST_WAKE);
        }
        call
    }

    /// Closes one of many sessions behind its calls.
    pub(super) fn begin_close(&mut self, session: i64) {
        if let Some(state) = self.states.get_mut(&session) {
            state.wants_close |= lock(&state.inbox).discard();
            self.control(session, sys::REQUEST_CONTINUE); // or its queued calls might never find room
            self.send_queued(session);
        }
    }

    /// Ends what is left of a session.
    fn finish(&mut self, session: i64, why: &Error) {
        self.blocked.remove(&session);
        if let Some(mut state) = self.states.remove(&session) {
            state.commands.send_queued(&Err(why.clone()), self.timeout, 0);
            state.commands.sent.drain().for_each(|(_, call)| call.end(Err(Error::OutcomeUnknown(Code::CLOSED))));
            lock(&state.inbox).finish(why);
        }
    }

    /// Returns whether it concerns one of many sessions, and so is not for the listener.
    fn note(&mut self, session: i64, received: &Received) -> bool {
        let Some(state) = self.states.get(&session).filter(|_| session != 0) else { return false };
        match received {
            Received::Opened(id) => lock(&state.inbox).begin(*id),
            Received::Event(key, value) => {
                if lock(&state.inbox).push(key, value) {
                    self.control(session, sys::REQUEST_PAUSE);
                }
            }
            Received::Closed(end) => self.finish(session, &end.clone().err().unwrap_or(Code::CLOSED.into())),
            _ => return false,
        }
        true
    }
}

pub(super) fn failed(error: Error) -> Call {
    Call(Arc::new((Mutex::new(Ending { reply: Some(Err(error)), waker: None }), Condvar::new())))
}

impl Lane {
    fn is_empty(&self) -> bool {
        self.sent.is_empty() && self.queued.is_empty()
    }

    fn send_queued(&mut self, handle: &Result<Handle>, timeout: Duration, flags: u32) {
        while let Some(next) = self.queued.pop_front() {
            let request = sys::leat_request { flags, ..sys::request_of(&next.value, next.deadline_ns) };
            // SAFETY: the poller takes the handle away under this lock, before it closes the caller.
            let offer = |handle| number_of(unsafe { sys::submit(handle, next.session, request, None) });
            match handle.clone().and_then(offer) {
                Ok(Some(number)) => drop(self.sent.insert(number, next.call)),
                Ok(None) if next.began.elapsed() < timeout => return self.queued.push_front(next),
                Ok(None) => next.call.end(Err(Code::TIMEOUT.into())),
                Err(error) => next.call.end(Err(error)),
            }
        }
    }
}

/// A session that threads and tasks can share. Dropping it waits for its calls, and closes it.
pub struct SharedCaller {
    pub(super) calls: Arc<Mutex<Calls>>,
    poller: Option<JoinHandle<()>>,
}

impl Caller {
    /// `listener` gets what [`Caller::poll`] would give, except for the results of its own calls and queries. It runs on
    /// the polling thread, so it must not wait for one of those.
    pub fn share(mut self, mut listener: impl FnMut(Result<Received>) + Send + 'static) -> SharedCaller {
        let (handle, timeout) = (self.handle.ok_or(Code::CLOSED.into()), self.timeout);
        let states = (!self.has_many).then(|| (0, State::default())).into_iter().collect();
        let (blocked, queries) = Default::default();
        let calls = Calls { handle, timeout, is_closing: false, states, blocked, queries };
        let calls = Arc::new(Mutex::new(calls));
        let own = calls.clone();
        let poller = thread::spawn(move || {
            let end = catch_unwind(AssertUnwindSafe(|| self.deliver(&own, &mut listener))).unwrap_or(Ok(()));
            let mut calls = lock(&own);
            let why = end.clone().err().unwrap_or(Code::CLOSED.into());
            calls.handle = Err(why.clone());
            calls.send_all_queued();
            let sessions: Vec<_> = calls.states.keys().copied().collect();
            sessions.into_iter().for_each(|session| calls.finish(session, &why));
            calls.queries.sent.drain().for_each(|(_, query)| query.end(Err(Code::CLOSED.into())));
            drop(calls);
            end.unwrap_or_else(|error| listener(Err(error)));
        });
        SharedCaller { calls, poller: Some(poller) }
    }

    fn deliver(&mut self, calls: &Mutex<Calls>, listener: &mut impl FnMut(Result<Received>)) -> Result<()> {
        let (mut timeout, mut retried) = (RETRY, Instant::now());
        loop {
            let (session, received) = self.receive(timeout)?.map(|(session, news)| (session.handle, news)).unzip();
            let (session, mut calls) = (session.unwrap_or(0), lock(calls));
            let call = match received {
                Some(Received::Reply(number, _)) => {
                    calls.states.get_mut(&session).and_then(|state| state.commands.sent.remove(&number))
                }
                Some(Received::Answer(number, _)) => calls.queries.sent.remove(&number),
                _ => None,
            };
            let received = received.filter(|news| !calls.note(session, news));
            if calls.has_queued() && retried.elapsed() >= RETRY {
                calls.send_all_queued();
                retried = Instant::now();
            } else if calls.has_queued() {
                calls.send_queued(session);
            }
            timeout = if calls.has_queued() { RETRY } else { Duration::MAX };
            let is_done = calls.is_done();
            drop(calls);
            match (received, call) {
                (Some(Received::Reply(_, reply) | Received::Answer(_, reply)), Some(call)) => {
                    call.end(reply.map(Vec::from))
                }
                (Some(other), _) => listener(Ok(other)),
                (None, _) => {}
            }
            if is_done {
                return Ok(());
            }
        }
    }
}

impl SharedCaller {
    /// Starts a call without blocking. Calls that find no room are queued in their order.
    pub fn call(&self, value: impl Into<Vec<u8>>) -> Call {
        self.start(value.into(), 0, false)
    }

    /// As [`SharedCaller::call`], with the deadline of [`Caller::call_before`].
    pub fn call_before(&self, deadline_ns: u64, value: impl Into<Vec<u8>>) -> Call {
        self.start(value.into(), deadline_ns.max(1), false)
    }

    /// Starts [`Caller::query`] in the same way.
    pub fn query(&self, request: impl Into<Vec<u8>>) -> Call {
        self.start(request.into(), 0, true)
    }

    fn start(&self, value: Vec<u8>, deadline_ns: u64, is_query: bool) -> Call {
        lock(&self.calls).start(0, value, deadline_ns, is_query)
    }
}

impl Drop for SharedCaller {
    fn drop(&mut self) {
        let mut calls = lock(&self.calls);
        calls.is_closing = true;
        let sessions: Vec<_> = calls.states.keys().copied().filter(|session| *session != 0).collect();
        sessions.into_iter().for_each(|session| calls.begin_close(session));
        calls.control(0, sys::REQUEST_WAKE);
        drop(calls);
        if let Some(poller) = self.poller.take().filter(|poller| poller.thread().id() != thread::current().id()) {
            drop(poller.join());
        }
    }
}
