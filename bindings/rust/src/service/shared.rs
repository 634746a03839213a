// SPDX-License-Identifier: Apache-2.0
//! A session for many threads and futures. A thread of its own polls it.
use super::caller::{Caller, Received, number_of};
use super::sys;
use crate::sys::Handle;
use crate::{Code, Error, Result};
use std::collections::{HashMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

const POLL: Duration = Duration::from_millis(20);

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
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

struct Calls {
    /// The error with which the session has ended.
    handle: Result<Handle>,
    timeout: Duration,
    is_closing: bool,
    commands: Lane,
    queries: Lane,
}

impl Calls {
    fn send_queued(&mut self) {
        self.commands.send_queued(&self.handle, self.timeout, 0);
        self.queries.send_queued(&self.handle, self.timeout, sys::REQUEST_QUERY);
    }
}

impl Lane {
    fn is_empty(&self) -> bool {
        self.sent.is_empty() && self.queued.is_empty()
    }

    fn send_queued(&mut self, handle: &Result<Handle>, timeout: Duration, flags: u32) {
        while let Some(next) = self.queued.pop_front() {
            let request = sys::leat_request { flags, ..sys::request_of(&next.value, next.deadline_ns) };
            // SAFETY: the poller takes the handle away under this lock, before it closes the caller.
            let offer = |handle| number_of(unsafe { sys::leat_caller_submit(handle, &request, None) });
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
    calls: Arc<Mutex<Calls>>,
    poller: Option<JoinHandle<()>>,
}

impl Caller {
    /// `listener` gets what [`Caller::poll`] would give, except for the results of its own calls and queries. It runs on
    /// the polling thread, so it must not wait for one of those.
    pub fn share(mut self, mut listener: impl FnMut(Result<Received>) + Send + 'static) -> SharedCaller {
        let (handle, timeout) = (self.handle.ok_or(Code::CLOSED.into()), self.timeout);
        let calls = Calls { handle, timeout, is_closing: false, commands: Lane::default(), queries: Lane::default() };
        let calls = Arc::new(Mutex::new(calls));
        let own = calls.clone();
        let poller = thread::spawn(move || {
            let end = catch_unwind(AssertUnwindSafe(|| self.deliver(&own, &mut listener))).unwrap_or(Ok(()));
            let mut calls = lock(&own);
            calls.handle = end.clone().and(Err(Code::CLOSED.into()));
            calls.send_queued();
            calls.commands.sent.drain().for_each(|(_, call)| call.end(Err(Error::OutcomeUnknown(Code::CLOSED))));
            calls.queries.sent.drain().for_each(|(_, query)| query.end(Err(Code::CLOSED.into())));
            drop(calls);
            end.unwrap_or_else(|error| listener(Err(error)));
        });
        SharedCaller { calls, poller: Some(poller) }
    }

    fn deliver(&mut self, calls: &Mutex<Calls>, listener: &mut impl FnMut(Result<Received>)) -> Result<()> {
        loop {
            let received = self.poll(POLL)?;
            let mut calls = lock(calls);
            let call = match received {
                Some(Received::Reply(number, _)) => calls.commands.sent.remove(&number),
                Some(Received::Answer(number, _)) => calls.queries.sent.remove(&number),
                _ => None,
            };
            calls.send_queued();
            let is_done = calls.is_closing && calls.commands.is_empty() && calls.queries.is_empty();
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
        let (call, mut calls) = (Call(Arc::default()), lock(&self.calls));
        let lane = if is_query { &mut calls.queries } else { &mut calls.commands };
        lane.queued.push_back(Queued { value, deadline_ns, began: Instant::now(), call: Call(call.0.clone()) });
        calls.send_queued();
        call
    }
}

impl Drop for SharedCaller {
    fn drop(&mut self) {
        lock(&self.calls).is_closing = true;
        if let Some(poller) = self.poller.take().filter(|poller| poller.thread().id() != thread::current().id()) {
            drop(poller.join());
        }
    }
}
