// SPDX-License-Identifier: Apache-2.0
//! The state of each append. Its `user` is the index of its slot. Appends that find no room wait in one queue, as
//! copies. Each pump starts them in their order, so a future that is not polled holds up no other.
//! Commits wait there too.
use crate::error::{Code, Undelivered};
use crate::op::nanoseconds;
use crate::sys::{self, Handle};
use std::collections::VecDeque;
use std::time::Instant;

/// Who learns the outcome of an append.
#[derive(Clone, Copy, PartialEq)]
pub enum Heir {
    Caller,
    /// Its handle was dropped, so every later flush reports a failure.
    Flush,
    /// Its future was cancelled, which is known to leave the outcome unknown.
    Nobody,
}

#[derive(Clone, Copy)]
pub enum Slot {
    Free,
    /// `flushes` had begun before it.
    Unended {
        partition: u32,
        flushes: u64,
        heir: Heir,
        is_queued: bool,
    },
    /// A commit that is queued, or its call once it has left the queue.
    Commit(Option<Handle>),
    /// It was queued, and could not be started.
    Rejected(i32),
    /// `value` is the offset, or the error's detail.
    Ended {
        partition: u32,
        error: i16,
        value: u64,
    },
}

#[derive(Clone, Copy)]
pub enum Work {
    Append { ack: u32 },
    Commit { feed: Handle, flags: u32 },
}

impl Work {
    /// `client` is open and locked, and the feed is its own. A commit without records has a feed.
    pub fn start(self, client: Handle, words: &[u64], ns: u64, call: &mut Handle) -> i32 {
        let (at, bytes) = (words.as_ptr(), 8 * words.len());
        // SAFETY: see above.
        unsafe {
            match self {
                Work::Append { ack } => sys::leat_bulk_append(client, at, bytes, ack, ns, &mut 0),
                Work::Commit { feed, .. } if bytes == 0 => sys::leat_feed_commit_start(feed, ns, call),
                Work::Commit { feed, flags } => sys::leat_bulk_commit_start(client, at, bytes, feed, flags, ns, call),
            }
        }
    }
}

pub struct Queued {
    pub slot: usize,
    pub words: Vec<u64>,
    pub work: Work,
    pub deadline: Option<Instant>,
}

#[derive(Default)]
pub struct Slots {
    pub all: Vec<Slot>,
    pub queue: VecDeque<Queued>,
    pub flushes: u64,
    free: Vec<usize>,
    lost: Option<Undelivered>,
}

fn lose(lost: &mut Option<Undelivered>, error: i32) {
    if error != 0 && error != sys::ECONDITION {
        *lost = Some(Undelivered { count: lost.map_or(0, |lost| lost.count) + 1, code: Code(error) });
    }
}

impl Slots {
    /// The slot that is occupied after `skipped` others.
    #[inline]
    pub fn vacant(&self, skipped: usize) -> usize {
        self.free.iter().nth_back(skipped).copied().unwrap_or_else(|| self.all.len() + skipped - self.free.len())
    }

    #[inline]
    pub fn occupy(&mut self, partition: u32, is_queued: bool) -> usize {
        let slot = self.vacant(0);
        let unended = Slot::Unended { partition, flushes: self.flushes, heir: Heir::Caller, is_queued };
        match self.free.pop() {
            Some(_) => self.all[slot] = unended,
            None => self.all.push(unended),
        }
        slot
    }

    #[inline]
    pub fn release(&mut self, slot: usize) {
        self.all[slot] = Slot::Free;
        self.free.push(slot);
    }

    pub fn finish(&mut self, result: &sys::leat_result) {
        let (slot, value) = (result.user as usize, if result.error == 0 { result.offset } else { result.detail });
        let Slot::Unended { partition, heir, .. } = self.all[slot] else { unreachable!("an append ends once") };
        self.all[slot] = Slot::Ended { partition, error: result.error as i16, value };
        if heir != Heir::Caller {
            self.abandon(slot, heir);
        }
    }

    /// An append that is still queued is withdrawn.
    pub fn abandon(&mut self, slot: usize, to: Heir) {
        match &mut self.all[slot] {
            Slot::Unended { is_queued: true, .. } | Slot::Commit(None) => {
                let at = self.queue.iter().position(|queued| queued.slot == slot).expect("it is queued");
                self.queue.remove(at);
            }
            Slot::Unended { heir, .. } => {
                *heir = to;
                return;
            }
            Slot::Ended { error, .. } if to == Heir::Flush => lose(&mut self.lost, (*error).into()),
            _ => {}
        }
        self.release(slot);
    }

    /// Before a feed is closed. The future of its commit may have been leaked.
    pub fn withdraw_commits(&mut self, closed: Handle) {
        self.queue.retain(|queued| !matches!(queued.work, Work::Commit { feed, .. } if feed == closed));
    }

    /// Returns whether any has left the queue. `client` is open and locked.
    pub fn start_queued(&mut self, client: Handle) -> bool {
        let before = self.queue.len();
        while let Some(Queued { slot, words, work, deadline }) = self.queue.front() {
            let ns = deadline.map_or(u64::MAX, |at| nanoseconds(at.saturating_duration_since(Instant::now())));
            let mut call = sys::NULL;
            let rc = if ns == 0 { sys::EAGAIN } else { work.start(client, words, ns, &mut call) };
            match &mut self.all[*slot] {
                _ if rc == sys::EAGAIN && ns > 0 => break,
                Slot::Unended { is_queued, .. } if rc > 0 => *is_queued = false,
                Slot::Commit(started) if rc == 0 => *started = Some(call),
                other => *other = Slot::Rejected(rc),
            }
            self.queue.pop_front();
        }
        self.queue.len() < before
    }

    /// The appends that the flush with this number waits for. `None` stands for the close.
    pub fn unended(&self, flush: Option<u64>) -> impl Iterator {
        self.all.iter().filter(move |slot| match **slot {
            Slot::Unended { flushes, heir, .. } => flush.map_or(heir != Heir::Nobody, |flush| flushes < flush),
            _ => false,
        })
    }

    /// Ends a flush.
    pub fn report(&self, flush: Option<u64>) -> Result<(), Undelivered> {
        let mut lost = self.lost;
        for slot in &self.all {
            if let Slot::Ended { error, .. } = slot {
                lose(&mut lost, (*error).into());
            }
        }
        let mut report = lost.unwrap_or(Undelivered { count: 0, code: Code(sys::EDEADLINE) });
        report.count += self.unended(flush).count();
        if report.count == 0 { Ok(()) } else { Err(report) }
    }
}
