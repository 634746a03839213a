// SPDX-License-Identifier: Apache-2.0
//! Transactions, which are flat records until their commit.
use crate::append::Mark;
use crate::call::{self, Effect};
use crate::connection::{Owner, State};
use crate::error::check;
use crate::op::Progress;
use crate::slots::{Heir, Queued, Slot, Work};
use crate::{Code, Error, Log, Member, Message, Op, Reader, Result, Step, Stream, sys};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::{Poll, ready};
use std::time::{Duration, Instant};

/// Of all members, because a transaction learns its member only at its commit.
static REVOCATIONS: AtomicU64 = AtomicU64::new(0);

/// The value of REVOCATIONS after a member's last one.
#[derive(Default)]
pub(crate) struct Revocation(AtomicU64);

impl Revocation {
    pub(crate) fn note<T>(&self, result: Result<T>) -> Result<T> {
        if result.as_ref().is_err_and(|error| error.is(Code::REVOKED)) {
            self.0.store(REVOCATIONS.fetch_add(1, Relaxed) + 1, Relaxed);
        }
        result
    }
}

/// Takes the call of a queued commit.
fn await_turn(state: &mut State, progress: &mut Progress, slot: usize) -> Poll<Result<()>> {
    let result = match state.slots.all[slot] {
        Slot::Commit(Some(call)) => Ok(call),
        Slot::Rejected(rc) => Err(Code(rc).into()),
        _ => match state.client().and(progress.left_ns()) {
            Ok(_) => return Poll::Pending,
            Err(error) => Err(error),
        },
    };
    progress.queued = None;
    state.slots.abandon(slot, Heir::Nobody);
    state.disarm(); // the next in the queue may fit
    Poll::Ready(result.map(|call| progress.call = Some(call)))
}

/// Appends to several logs and topics atomically. Its commit reports the first error of the other methods.
/// Dropping it discards it.
#[derive(Debug)]
#[must_use = "a transaction does nothing until its commit"]
pub struct Transaction<'a> {
    owner: &'a Owner,
    words: Vec<u64>,
    status: Result<()>,
    revocations: u64,
}

impl<'a> Transaction<'a> {
    pub(crate) fn new(owner: &'a Owner) -> Self {
        Transaction { owner, words: Vec::new(), status: Ok(()), revocations: REVOCATIONS.load(Relaxed) }
    }

    fn check_owner(&self, other: &Owner) -> Result<()> {
        if std::ptr::eq(self.owner, other) {
            return Ok(());
        }
        Err(Error::invalid("a transaction takes only the logs, topics and members of its own client"))
    }

    fn add(&mut self, to: &Stream, message: Message, mark: Mark) -> Result<()> {
        self.status.clone()?;
        self.check_owner(&to.owner)?;
        to.encode(&*self.owner.0.lock()?, &mut self.words, &[message], mark, 0).map(drop)
    }

    /// Adds a copy of a record for a log or a topic.
    pub fn append<'m>(&mut self, to: &Stream, message: impl Into<Message<'m>>) {
        self.status = self.add(to, message.into(), (0, 0));
    }

    /// Makes the commit depend on the log's next offset.
    pub fn expect(&mut self, log: &Log, offset: u64) {
        self.status = self.add(log, b"".into(), (sys::FLAT_EXPECT, offset));
    }

    /// Appends all records, or none.
    pub fn commit(self) -> Op<'a, impl Step<()>> {
        self.finish(None)
    }

    /// Also commits the member's offsets, unless it was revoked since the transaction began. An error rewinds it.
    pub fn commit_with(self, member: &'a mut Member) -> Op<'a, impl Step<()>> {
        self.finish(Some(&member.0))
    }

    /// Starts the call, or queues it.
    fn start(&self, state: &mut State, progress: &mut Progress, member: Option<&Reader>) -> Poll<Result<()>> {
        let (client, ns, mut call) = (state.client()?, progress.left_ns()?, sys::NULL);
        self.status.clone()?;
        let mut work = Work::Commit { feed: sys::NULL, flags: 0 };
        if let Some(member) = member {
            self.check_owner(&member.feed.owner)?;
            if member.revocation.0.load(Relaxed) > self.revocations {
                return Poll::Ready(Err(Code::REVOKED.into()));
            }
            let flags = if progress.is_future { sys::COMMIT_ORDERED } else { 0 };
            work = Work::Commit { feed: member.feed.handle, flags };
        }
        let rc =
            if state.slots.queue.is_empty() { work.start(client, &self.words, ns, &mut call) } else { sys::EAGAIN };
        state.disarm();
        if rc != sys::EAGAIN {
            return Poll::Ready(check(rc).map(|_| progress.call = Some(call)));
        }
        let (slot, deadline) = (state.slots.occupy(0, true), Instant::now().checked_add(Duration::from_nanos(ns)));
        state.slots.all[slot] = Slot::Commit(None);
        state.slots.queue.push_back(Queued { slot, words: self.words.clone(), work, deadline });
        progress.queued = Some(slot);
        Poll::Pending
    }

    pub(crate) fn finish(self, member: Option<&'a Reader>) -> Op<'a, impl Step<()>> {
        // The lock is the member's, so that even one of another client is rewound.
        let locked = member.map_or(self.owner, |member| &member.feed.owner);
        Op::new(locked, move |state, progress| {
            let (feed, words) = (member.map_or(sys::NULL, |member| member.feed.handle), &self.words);
            if member.is_none() && words.is_empty() {
                return Poll::Ready(self.status.clone());
            }
            let started = match progress.queued {
                Some(slot) => ready!(await_turn(state, progress, slot)),
                None if progress.call.is_none() => ready!(self.start(state, progress, member)),
                None => Ok(()),
            };
            let result = match started {
                Ok(()) => ready!(call::answer(state, progress, Effect::Changes)),
                Err(error) => Err(error),
            };
            let Some(member) = member else { return Poll::Ready(result.map(drop)) };
            if result.is_err() && state.client().is_ok() {
                // SAFETY: the client is open and locked, and the feed is its own.
                unsafe { sys::leat_feed_rewind(feed) };
            }
            Poll::Ready(member.revocation.note(result).map(drop))
        })
    }
}
