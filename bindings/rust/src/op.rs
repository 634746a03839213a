// SPDX-License-Identifier: Apache-2.0
//! An operation is a step that is repeated under the lock, by a thread or as a future.
use crate::connection::{Connection, Owner, State};
use crate::error::{Code, Error, Result};
use crate::slots::{Heir, Slot};
use crate::{reactor, sys};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

/// As long as libleat waits for an answer of its node.
const OPENING: Duration = Duration::from_secs(2);

#[derive(Default)]
pub struct Progress {
    timeout: Duration,
    deadline: Option<Instant>,
    /// How often the step has not been ready.
    pub(crate) misses: u64,
    /// What was started. libleat ends it by the timeout.
    pub(crate) call: Option<sys::Handle>,
    pub(crate) slot: Option<usize>,
    /// The slot of what waits in the queue, and the client's pumps when that began.
    pub(crate) queued: Option<usize>,
    pub(crate) pumps: u64,
    pub(crate) is_offer: bool,
    pub(crate) is_future: bool,
    key: Option<u64>,
    has_ended: bool,
}

#[inline]
pub fn nanoseconds(duration: Duration) -> u64 {
    duration.as_nanos().try_into().unwrap_or(u64::MAX)
}

impl Progress {
    #[inline]
    pub(crate) fn left_ns(&self) -> Result<u64> {
        let left = self.deadline.map_or(self.timeout, |deadline| deadline.saturating_duration_since(Instant::now()));
        if left.is_zero() { Err(Code::TIMEOUT.into()) } else { Ok(nanoseconds(left)) }
    }

    /// For a start whose timeout of zero means that it does not wait for room.
    #[inline]
    pub(crate) fn allow_offer(&mut self) {
        if self.timeout.is_zero() {
            (self.is_offer, self.timeout) = (true, OPENING);
        }
    }

    /// Returns when the step must run again at the latest.
    fn miss(&mut self, state: &mut State) -> Option<Instant> {
        if self.call.is_some() || self.slot.is_some() {
            return None;
        }
        if self.misses == 0 {
            self.deadline = Instant::now().checked_add(self.timeout);
            state.disarm();
        }
        self.misses += 1;
        self.deadline
    }

    pub(crate) fn close_call(&mut self, state: &State) {
        if let (Some(call), Ok(_)) = (self.call.take(), state.client()) {
            // SAFETY: the client is open and locked, and the call has no other owner.
            unsafe { sys::leat_call_close(call) }
        }
    }

    fn release(&mut self, connection: &Arc<Connection>) {
        let Ok(mut state) = connection.lock() else { return };
        if let Some(Slot::Commit(call)) = self.queued.map(|slot| state.slots.all[slot]) {
            self.call = call;
        }
        self.close_call(&state);
        if let Some(slot) = self.slot.or(self.queued) {
            state.slots.abandon(slot, Heir::Nobody);
            state.disarm();
        }
        connection.dispatch(&mut state);
        let waker = self.key.and_then(|key| state.reactor.wakers.remove(&key));
        drop((state, waker));
    }
}

/// The work of an [`Op`] whose result is `T`.
pub trait Step<T>: FnMut(&mut State, &mut Progress) -> Poll<Result<T>> + Send + Unpin {}

impl<T, S: FnMut(&mut State, &mut Progress) -> Poll<Result<T>> + Send + Unpin> Step<T> for S {}

/// An operation. It starts when it is [waited](Op::wait) for or awaited.
///
/// If a future that changes something is dropped after its first poll, the outcome is unknown.
#[must_use = "an operation does nothing until .wait() or .await"]
pub struct Op<'a, S> {
    connection: &'a Arc<Connection>,
    progress: Progress,
    step: S,
}

impl<'a, T, S: FnMut(&mut State, &mut Progress) -> Poll<Result<T>>> Op<'a, S> {
    #[inline]
    pub(crate) fn new(owner: &'a Owner, step: S) -> Self {
        Op { connection: &owner.0, progress: Progress { timeout: owner.0.timeout, ..Progress::default() }, step }
    }

    /// Replaces the client's timeout.
    #[inline]
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.progress.timeout = timeout;
        self
    }

    /// Blocks the thread until the operation has ended.
    #[inline]
    pub fn wait(mut self) -> Result<T> {
        let mut state = self.connection.lock()?;
        loop {
            if let Poll::Ready(result) = self.attempt(&mut state) {
                return result;
            }
            let until = self.progress.miss(&mut state);
            state = self.connection.advance(state, until)?;
        }
    }

    #[inline]
    fn attempt(&mut self, state: &mut State) -> Poll<Result<T>> {
        if self.progress.has_ended {
            return Poll::Ready(Err(Error::invalid("the operation has already given its result")));
        }
        let result = (self.step)(state, &mut self.progress);
        self.progress.has_ended = result.is_ready();
        if result.is_ready() {
            self.connection.dispatch(state);
        }
        result
    }
}

impl<T, S: FnMut(&mut State, &mut Progress) -> Poll<Result<T>> + Unpin> Future for Op<'_, S> {
    type Output = Result<T>;

    fn poll(self: Pin<&mut Self>, context: &mut Context) -> Poll<Result<T>> {
        let op = self.get_mut();
        let mut state = op.connection.lock()?;
        let key = op.progress.key.map_or_else(|| state.reactor.enrol(op.connection), Ok)?;
        op.progress.is_future = true;
        let result = op.attempt(&mut state);
        if result.is_pending() {
            op.progress.key = Some(key);
            op.connection.dispatch(&mut state); // it may not be polled again
            let until = op.progress.miss(&mut state);
            let previous = reactor::register(&mut state, key, context.waker(), until);
            drop((state, previous));
        }
        result
    }
}

impl<S> Drop for Op<'_, S> {
    #[inline]
    fn drop(&mut self) {
        if self.progress.call.is_some() || self.progress.slot.is_some() || self.progress.key.is_some() {
            self.progress.release(self.connection);
        }
    }
}
