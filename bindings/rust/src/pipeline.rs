// SPDX-License-Identifier: Apache-2.0
//! Appends in bulk, which take the lock and enter libleat once for many records.
use crate::append::take;
use crate::connection::State;
use crate::error::check;
use crate::slots::Heir;
use crate::{Batch, Message, Op, Position, Result, Step, Stream, sys};
use std::collections::VecDeque;
use std::task::{Poll, ready};
use std::time::Duration;

const CHUNK_WORDS: usize = 2 << 10;

/// Starts many appends at a time, and gives their results in the same order. Dropping it does not stop them.
#[derive(Debug)]
pub struct Pipeline {
    pub(crate) stream: Stream,
    pub(crate) slots: VecDeque<usize>,
}

/// Encodes some of the messages into the scratch buffer, for the slots that are occupied next.
fn encode(stream: &Stream, state: &mut State, messages: &[Message]) -> Result<()> {
    let mut words = std::mem::take(&mut state.scratch);
    words.clear();
    for (i, message) in messages.iter().enumerate() {
        let head = sys::leat_flat { log: stream.log, user: state.slots.vacant(i) as u64, ..Default::default() };
        match message.encode(&mut words, head) {
            Err(error) if i == 0 => return Err(error),
            Ok(()) if words.len() < CHUNK_WORDS => {}
            _ => break,
        }
    }
    stream.route(state, &mut words)?;
    state.scratch = words;
    Ok(())
}

impl Pipeline {
    /// How many appends were sent and not received.
    pub fn in_flight(&self) -> usize {
        self.slots.len()
    }

    /// Waits for room, starts at least the first message, and returns how many it has started.
    /// An error is that of the first message, and then none is started.
    pub fn send(&mut self, messages: &[Message]) -> Op<'_, impl Step<usize>> {
        let (stream, slots) = (&self.stream, &mut self.slots);
        Op::new(&stream.owner, move |state, progress| {
            progress.allow_offer();
            if messages.is_empty() || progress.queued.is_none() && state.slots.queue.is_empty() {
                let (client, ns) = (state.client()?, stream.append_ns(state, progress)?);
                encode(stream, state, messages)?;
                let (words, ack) = (&state.scratch, stream.level as u32);
                // SAFETY: the client is open and locked.
                let rc = unsafe { sys::leat_bulk_append(client, words.as_ptr(), 8 * words.len(), ack, ns, &mut 0) };
                if rc != sys::EAGAIN {
                    let count = check(rc)? as usize;
                    let started = Batch { words, count }.take(count);
                    slots.extend(started.map(|record| state.slots.occupy(record.partition(), false)));
                    state.disarm();
                    return Poll::Ready(Ok(count));
                }
            }
            slots.push_back(ready!(stream.start(state, progress, &messages[..1], (0, 0)))?);
            Poll::Ready(Ok(1))
        })
    }

    /// Waits for the oldest append, and adds the results that are next in order. It adds none if nothing is in
    /// flight, or after its own timeout. By default it has none.
    pub fn receive(&mut self, results: &mut Vec<Result<Position>>) -> Op<'_, impl Step<()>> {
        let (slots, before) = (&mut self.slots, results.len());
        let op = Op::new(&self.stream.owner, move |state, progress| {
            while let Some(Poll::Ready(result)) = slots.front().map(|&slot| take(state, &mut Some(slot))) {
                results.push(result);
                slots.pop_front();
            }
            let is_late = progress.misses > 0 && progress.left_ns().is_err();
            if results.len() > before || slots.is_empty() || is_late { Poll::Ready(Ok(())) } else { Poll::Pending }
        });
        op.timeout(Duration::MAX)
    }
}

impl Drop for Pipeline {
    fn drop(&mut self) {
        if let Ok(mut state) = self.stream.owner.0.lock() {
            self.slots.iter().for_each(|&slot| state.slots.abandon(slot, Heir::Flush));
        }
    }
}
