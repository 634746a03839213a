// SPDX-License-Identifier: Apache-2.0
//! Appends from their start to their results.
use crate::connection::{Owner, State};
use crate::error::{Code, Error, Result, check, outcome};
use crate::op::{Op, Progress, Step, nanoseconds};
use crate::slots::{Heir, Queued, Slot, Work};
use crate::sys::{self, leat_flat};
use crate::{Batch, Message, Stream, reactor};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

/// Where a record was appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// 0 in a log.
    pub partition: u32,
    /// `None` if the leader changed while several appends were in flight.
    pub offset: Option<u64>,
}

#[inline]
pub fn take(state: &mut State, held: &mut Option<usize>) -> Poll<Result<Position>> {
    let slot = held.ok_or_else(|| Error::invalid("the append has already given its result"))?;
    let Slot::Ended { partition, error, value, .. } = state.slots.all[slot] else {
        state.client().map_err(|_| Error::OutcomeUnknown(Code::CLOSED))?;
        return Poll::Pending;
    };
    *held = None;
    state.slots.release(slot);
    if error != 0 {
        outcome(sys::leat_outcome(error.into()), error.into(), value, "")?;
    }
    Poll::Ready(Ok(Position { partition, offset: (error == 0 && value != u64::MAX).then_some(value) }))
}

#[inline]
fn started(state: &mut State, rc: i32, partition: u32) -> Poll<Result<usize>> {
    check(rc)?;
    state.disarm();
    Poll::Ready(Ok(state.slots.occupy(partition, false)))
}

/// An offer waits only for one pump, and for the answers that the first use of a log needs.
fn await_room(state: &mut State, progress: &mut Progress, slot: usize) -> Poll<Result<usize>> {
    let is_patient =
        || !progress.is_offer || progress.pumps == state.pumps || state.is_in(sys::STATE_OPENING | sys::STATE_NODE_UP);
    let result = match state.slots.all[slot] {
        Slot::Unended { is_queued: true, .. } => match state.client().and(progress.left_ns()) {
            Ok(_) if is_patient() => return Poll::Pending,
            other => other.and(Err(Code::TIMEOUT.into())),
        },
        Slot::Rejected(rc) => Err(Code(rc).into()),
        _ => Ok(slot),
    };
    progress.queued = None;
    if result.is_err() {
        state.slots.abandon(slot, Heir::Nobody);
        state.disarm(); // the next in the queue may fit
    }
    Poll::Ready(result)
}

/// An append that was started. Wait for it or await it. Dropping it does not stop the append.
#[derive(Debug)]
#[must_use = "the append may fail"]
pub struct Pending {
    owner: Arc<Owner>,
    slot: Option<usize>,
    key: Option<u64>,
}

impl Pending {
    /// Blocks the thread until the append has ended, which it does by its timeout.
    #[inline]
    pub fn wait(mut self) -> Result<Position> {
        let mut state = self.owner.0.lock()?;
        loop {
            if let Poll::Ready(result) = take(&mut state, &mut self.slot) {
                return result;
            }
            state = self.owner.0.advance(state, None)?;
        }
    }

    fn release(&self) {
        let Ok(mut state) = self.owner.0.lock() else { return };
        if let Some(slot) = self.slot {
            state.slots.abandon(slot, Heir::Flush);
        }
        let waker = self.key.and_then(|key| state.reactor.wakers.remove(&key));
        drop((state, waker));
    }
}

impl Future for Pending {
    type Output = Result<Position>;

    fn poll(self: Pin<&mut Self>, context: &mut Context) -> Poll<Result<Position>> {
        let Pending { owner, slot, key } = self.get_mut();
        let mut state = owner.0.lock()?;
        let result = take(&mut state, slot);
        if result.is_pending() {
            let enrolled = key.map_or_else(|| state.reactor.enrol(&owner.0), Ok);
            let key = key.insert(enrolled.map_err(|_| Error::OutcomeUnknown(Code(sys::ESYSTEM)))?);
            let previous = reactor::register(&mut state, *key, context.waker(), None);
            drop((state, previous));
        }
        result
    }
}

impl Drop for Pending {
    #[inline]
    fn drop(&mut self) {
        if self.slot.is_some() || self.key.is_some() {
            self.release();
        }
    }
}

/// The flags and the offset of an append's first flat record.
pub type Mark = (u32, u64);

impl Stream {
    #[inline]
    pub(crate) fn submit_all<'m>(
        &self,
        batch: impl AsRef<[Message<'m>]> + Send + Unpin,
        mark: Mark,
    ) -> Op<'_, impl Step<Pending>> {
        Op::new(&self.owner, move |state, progress| {
            progress.allow_offer();
            let slot = ready!(self.start(state, progress, batch.as_ref(), mark))?;
            Poll::Ready(Ok(Pending { owner: self.owner.clone(), slot: Some(slot), key: None }))
        })
    }

    #[inline]
    pub(crate) fn append_all<'m>(
        &self,
        batch: impl AsRef<[Message<'m>]> + Send + Unpin,
        mark: Mark,
    ) -> Op<'_, impl Step<Position>> {
        Op::new(&self.owner, move |state, progress| {
            if progress.slot.is_none() {
                progress.slot = Some(ready!(self.start(state, progress, batch.as_ref(), mark))?);
                state.end_linger();
            }
            take(state, &mut progress.slot)
        })
    }

    /// The timeout of an append that is started now.
    #[inline]
    pub(crate) fn append_ns(&self, state: &State, progress: &Progress) -> Result<u64> {
        if state.is_closing {
            return Err(Code::CLOSED.into());
        }
        if progress.is_offer { Ok(nanoseconds(self.owner.0.timeout)) } else { progress.left_ns() }
    }

    #[inline]
    pub(crate) fn start(
        &self,
        state: &mut State,
        progress: &mut Progress,
        batch: &[Message],
        mark: Mark,
    ) -> Poll<Result<usize>> {
        if let Some(slot) = progress.queued {
            return await_room(state, progress, slot);
        }
        let (client, ns) = (state.client()?, self.append_ns(state, progress)?);
        let (slot, ack, is_next) = (state.slots.vacant(0), self.level as u32, state.slots.queue.is_empty());
        if let ([Message { value: Some(value), key: None, headers: [], create_time_ns: None }], 0, None, true) =
            (batch, mark.0, &self.topic, is_next)
        {
            // SAFETY: the client is open and locked.
            let rc = unsafe {
                sys::leat_append_start(client, self.log, value.as_ptr(), value.len(), ack, ns, slot as u64, &mut 0)
            };
            if rc != sys::EAGAIN {
                return started(state, rc, 0);
            }
        }
        let mut words = std::mem::take(&mut state.scratch);
        words.clear();
        let partition = self.encode(state, &mut words, batch, mark, slot as u64)?;
        if is_next {
            // SAFETY: the client is open and locked.
            let rc = unsafe { sys::leat_bulk_append(client, words.as_ptr(), 8 * words.len(), ack, ns, &mut 0) };
            if rc != sys::EAGAIN {
                state.scratch = words;
                return started(state, rc, partition);
            }
        }
        let deadline = Instant::now().checked_add(Duration::from_nanos(ns));
        state.slots.queue.push_back(Queued { slot, words, work: Work::Append { ack }, deadline });
        (progress.queued, progress.pumps) = (Some(state.slots.occupy(partition, true)), state.pumps);
        Poll::Pending
    }

    /// `state` is this stream's.
    pub(crate) fn route(&self, state: &State, words: &mut [u64]) -> Result<()> {
        let Some(topic) = &self.topic else { return Ok(()) };
        state.client()?;
        // SAFETY: the client is open and locked.
        check(unsafe { sys::leat_bulk_route(topic.handle, words.as_mut_ptr(), 8 * words.len()) }).map(drop)
    }

    /// Adds the records of one append, and returns their partition. `state` is this stream's.
    pub(crate) fn encode(
        &self,
        state: &State,
        words: &mut Vec<u64>,
        batch: &[Message],
        mark: Mark,
        user: u64,
    ) -> Result<u32> {
        let first = words.len();
        for (i, message) in batch.iter().enumerate() {
            let flags = if i == 0 { mark.0 } else { 0 } | if i + 1 < batch.len() { sys::FLAT_JOINED } else { 0 };
            message.encode(words, leat_flat { log: self.log, flags, offset: mark.1, user, ..Default::default() })?;
        }
        let words = &mut words[first..];
        self.route(state, words)?;
        let record = Batch { words, count: batch.len() }.next();
        Ok(record.ok_or_else(|| Error::invalid("a batch needs at least one record"))?.partition())
    }
}
