// SPDX-License-Identifier: Apache-2.0
//! Many sessions for many threads and futures. Each keeps its own events, so that a slow consumer delays no other.
use super::caller::{Received, number_of};
use super::harness::Event;
use super::sessions::{SessionOptions, Sessions, add};
use super::shared::{Call, Calls, SharedCaller, failed, lock};
use super::sys;
use crate::{Code, Error, Result};
use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

/// With more in its queue of events, a session pauses until half of that is left.
const QUEUE_BYTES: usize = 256 << 10;
const EVENT_OVERHEAD_BYTES: usize = 64;
const RETRY: Duration = Duration::from_micros(200);

/// What the poller has learned about a session, apart from its replies.
#[derive(Default)]
pub(super) struct Inbox {
    /// 0 until it is open.
    id: u64,
    /// Keys and values. The first ones can precede the id.
    events: VecDeque<(Vec<u8>, Vec<u8>)>,
    bytes: usize,
    is_paused: bool,
    is_discarding: bool,
    has_ended: bool,
    /// Why it takes no more calls.
    end: Option<Error>,
    wakers: Vec<Waker>,
}

impl Inbox {
    fn notify(&mut self) {
        self.wakers.drain(..).for_each(Waker::wake);
    }

    fn pending<T>(&mut self, waker: &Waker) -> Poll<T> {
        if !self.wakers.iter().any(|known| known.will_wake(waker)) {
            self.wakers.push(waker.clone());
        }
        Poll::Pending
    }

    pub(super) fn begin(&mut self, id: u64) {
        self.id = id;
        self.notify();
    }

    /// Returns whether the session must pause now.
    pub(super) fn push(&mut self, key: &[u8], value: &[u8]) -> bool {
        if self.is_discarding {
            return false;
        }
        self.events.push_back((key.into(), value.into()));
        self.bytes += EVENT_OVERHEAD_BYTES + key.len() + value.len();
        self.notify();
        self.bytes > QUEUE_BYTES && !std::mem::replace(&mut self.is_paused, true)
    }

    /// Returns whether the session was neither closing nor at its end.
    pub(super) fn discard(&mut self) -> bool {
        self.is_discarding = true;
        self.events.clear();
        self.notify();
        self.end.replace(Code::CLOSED.into()).is_none()
    }

    pub(super) fn finish(&mut self, why: &Error) {
        self.has_ended = true;
        self.end.get_or_insert_with(|| why.clone());
        self.notify();
    }
}

type Step<'a, T> = dyn FnMut(&Waker) -> Poll<Result<T>> + Send + 'a;

/// An open, a close or the next event. [Wait](Waiting::wait) for it, or await it. Dropping it loses no event.
#[must_use = "it gives nothing until .wait() or .await"]
pub struct Waiting<'a, T>(Box<Step<'a, T>>);

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

impl<T> Waiting<'_, T> {
    /// Blocks the thread until it has ended.
    pub fn wait(mut self) -> Result<T> {
        let waker = Waker::from(Arc::new(Unpark(thread::current())));
        loop {
            match (self.0)(&waker) {
                Poll::Ready(result) => return result,
                Poll::Pending => thread::park(),
            }
        }
    }
}

impl<T> Future for Waiting<'_, T> {
    type Output = Result<T>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context) -> Poll<Result<T>> {
        (self.0)(context.waker())
    }
}

/// [`Sessions`] that threads and tasks can share. One thread polls them all. Dropping the handle waits for their calls,
/// and closes them.
pub struct SharedSessions {
    caller: SharedCaller,
    has_events: bool,
}

/// One of many [`SharedSessions`]. Dropping it closes it behind its calls, without waiting.
pub struct SharedSession {
    calls: Arc<Mutex<Calls>>,
    inbox: Arc<Mutex<Inbox>>,
    handle: i64,
    has_events: bool,
}

impl Sessions {
    /// Call it before the first open. `listener` runs on the polling thread, and gets the changes of the connection,
    /// and the error with which the whole handle fails.
    pub fn share(mut self, listener: impl FnMut(Result<Received>) + Send + 'static) -> Result<SharedSessions> {
        self.caller.handle.ok_or(Code::CLOSED)?;
        if self.has_opened {
            return Err(Error::invalid("share the sessions before the first open"));
        }
        Ok(SharedSessions { caller: self.caller.take().share(listener), has_events: self.has_events })
    }
}

impl SharedSessions {
    /// Starts an open at once, and blocks only while there is no room for it. Dropping the result closes the session.
    pub fn open(&self, options: SessionOptions) -> Waiting<'static, SharedSession> {
        let mut added = self.add(options);
        Waiting(Box::new(move |waker| {
            let inbox = added.as_ref().map_err(Error::clone)?.inbox.clone();
            let mut inbox = lock(&inbox);
            match &inbox.end {
                _ if inbox.id != 0 => Poll::Ready(std::mem::replace(&mut added, Err(Code::CLOSED.into()))),
                Some(end) => Poll::Ready(Err(end.clone())),
                None => inbox.pending(waker),
            }
        }))
    }

    fn add(&self, options: SessionOptions) -> Result<SharedSession> {
        let began = Instant::now();
        loop {
            let mut calls = lock(&self.caller.calls);
            // SAFETY: the poller takes the handle away under this lock, before it closes the caller.
            let handle = unsafe { add(calls.handle.clone()?, options, None) }?;
            if number_of(handle)?.is_some() {
                let inbox = calls.states.entry(handle).or_default().inbox.clone();
                lock(&inbox).is_discarding = !self.has_events;
                return Ok(SharedSession {
                    calls: self.caller.calls.clone(),
                    inbox,
                    handle,
                    has_events: self.has_events,
                });
            } else if began.elapsed() >= calls.timeout {
                return Err(Code::TIMEOUT.into());
            }
            drop(calls);
            thread::sleep(RETRY);
        }
    }
}

impl SharedSession {
    /// As the service knows it.
    pub fn id(&self) -> u64 {
        lock(&self.inbox).id
    }

    /// As [`SharedCaller::call`].
    pub fn call(&self, value: impl Into<Vec<u8>>) -> Call {
        self.start(value.into(), 0, false)
    }

    /// As [`SharedCaller::call_before`].
    pub fn call_before(&self, deadline_ns: u64, value: impl Into<Vec<u8>>) -> Call {
        self.start(value.into(), deadline_ns.max(1), false)
    }

    /// As [`SharedCaller::query`], with this session's login.
    pub fn query(&self, request: impl Into<Vec<u8>>) -> Call {
        self.start(request.into(), 0, true)
    }

    fn start(&self, value: Vec<u8>, deadline_ns: u64, is_query: bool) -> Call {
        let mut calls = lock(&self.calls);
        let end = lock(&self.inbox).end.clone();
        end.map_or_else(|| calls.start(self.handle, value, deadline_ns, is_query), failed)
    }

    /// The session's next event. It needs [`super::CallerOptions::events`]. [`Code::SESSION_ENDED`] follows the last
    /// event of an ended session. While 256 KiB of its events are not taken, the session's replies wait too.
    pub fn next_event(&self) -> Waiting<'_, Event> {
        Waiting(Box::new(|waker| {
            if !self.has_events {
                return Poll::Ready(Err(Error::invalid("next_event needs CallerOptions::events")));
            }
            let calls = lock(&self.calls);
            let mut inbox = lock(&self.inbox);
            let Some((key, value)) = inbox.events.pop_front() else {
                return inbox.end.clone().map_or_else(|| inbox.pending(waker), |end| Poll::Ready(Err(end)));
            };
            inbox.bytes -= EVENT_OVERHEAD_BYTES + key.len() + value.len();
            if inbox.bytes <= QUEUE_BYTES / 2 && std::mem::take(&mut inbox.is_paused) {
                calls.control(self.handle, sys::REQUEST_CONTINUE);
            }
            Poll::Ready(Ok(Event { key, value, session: Some(inbox.id) }))
        }))
    }

    /// Starts to close the session behind its calls, and discards the events that were not taken.
    pub fn close(&self) -> Waiting<'_, ()> {
        self.begin_close();
        Waiting(Box::new(|waker| {
            let mut inbox = lock(&self.inbox);
            if inbox.has_ended { Poll::Ready(Ok(())) } else { inbox.pending(waker) }
        }))
    }

    fn begin_close(&self) {
        let mut calls = lock(&self.calls);
        calls.begin_close(self.handle);
        lock(&self.inbox).discard(); // also if it has ended
    }
}

impl Drop for SharedSession {
    fn drop(&mut self) {
        self.begin_close();
    }
}
