// SPDX-License-Identifier: Apache-2.0
//! Appends from their start to their results. An append's `user` is the index of its slot.
use crate::connection::{Owner, State};
use crate::error::{Code, Error, Result, check, outcome};
use crate::op::{Op, Progress, Step};
use crate::sys::{self, leat_flat};
use crate::{Batch, Message, Stream, reactor};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

/// Where a record was appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// 0 in a log.
    pub partition: u32,
    /// `None` if the leader changed while several appends were in flight.
    pub offset: Option<u64>,
}

#[derive(Clone, Copy)]
enum Slot {
    InFlight {
        partition: u32,
    },
    /// `value` is the offset, or the error's detail.
    Ended {
        partition: u32,
        error: i16,
        value: u64,
    },
    Abandoned,
}

#[derive(Default)]
pub struct Slots {
    all: Vec<Slot>,
    free: Vec<usize>,
}

impl Slots {
    /// The slot that is occupied after `skipped` others.
    #[inline]
    pub fn vacant(&self, skipped: usize) -> usize {
        self.free.iter().nth_back(skipped).copied().unwrap_or_else(|| self.all.len() + skipped - self.free.len())
    }

    #[inline]
    pub fn occupy(&mut self, partition: u32) -> usize {
        let slot = self.vacant(0);
        match self.free.pop() {
            Some(_) => self.all[slot] = Slot::InFlight { partition },
            None => self.all.push(Slot::InFlight { partition }),
        }
        slot
    }

    pub fn finish(&mut self, result: &sys::leat_result) {
        let (slot, value) = (result.user as usize, if result.error == 0 { result.offset } else { result.detail });
        match self.all[slot] {
            Slot::InFlight { partition } => {
                self.all[slot] = Slot::Ended { partition, error: result.error as i16, value }
            }
            _ => self.free.push(slot),
        }
    }

    pub fn abandon(&mut self, slot: usize) {
        if let Slot::Ended { .. } = std::mem::replace(&mut self.all[slot], Slot::Abandoned) {
            self.free.push(slot);
        }
    }
}

#[inline]
pub fn take(state: &mut State, held: &mut Option<usize>) -> Poll<Result<Position>> {
    let slot = held.ok_or_else(|| Error::invalid("the append has already given its result"))?;
    let Slot::Ended { partition, error, value } = state.slots.all[slot] else {
        state.client().map_err(|_| Error::OutcomeUnknown(Code::CLOSED))?;
        return Poll::Pending;
    };
    *held = None;
    state.slots.free.push(slot);
    if error != 0 {
        outcome(sys::leat_outcome(error.into()), error.into(), value, "")?;
    }
    Poll::Ready(Ok(Position { partition, offset: (error == 0 && value != u64::MAX).then_some(value) }))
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
            state.slots.abandon(slot);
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
            }
            take(state, &mut progress.slot)
        })
    }

    #[inline]
    fn start(&self, state: &mut State, progress: &Progress, batch: &[Message], mark: Mark) -> Poll<Result<usize>> {
        let (client, ns, slot, ack) = (state.client()?, progress.left_ns()?, state.slots.vacant(0), self.level as u32);
        let mut partition = 0;
        let rc = if let ([Message { value: Some(value), key: None, headers: [], create_time_ns: None }], 0, None) =
            (batch, mark.0, &self.topic)
        {
            // SAFETY: the client is open and locked.
            unsafe {
                sys::leat_append_start(client, self.log, value.as_ptr(), value.len(), ack, ns, slot as u64, &mut 0)
            }
        } else {
            let mut words = std::mem::take(&mut state.scratch);
            words.clear();
            partition = self.encode(state, &mut words, batch, mark, slot as u64)?;
            state.scratch = words;
            // SAFETY: the client is open and locked.
            unsafe { sys::leat_bulk_append(client, state.scratch.as_ptr(), 8 * state.scratch.len(), ack, ns, &mut 0) }
        };
        if rc == sys::EAGAIN {
            return Poll::Pending;
        }
        check(rc)?;
        state.disarm();
        Poll::Ready(Ok(state.slots.occupy(partition)))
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
