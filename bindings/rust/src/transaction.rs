// SPDX-License-Identifier: Apache-2.0
//! Transactions, which are flat records until their commit.
use crate::append::Mark;
use crate::call::{self, Effect};
use crate::connection::Owner;
use crate::{Code, Error, Log, Member, Message, Op, Reader, Result, Step, Stream, sys};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::{Poll, ready};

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

    pub(crate) fn finish(self, member: Option<&'a Reader>) -> Op<'a, impl Step<()>> {
        // The lock is the member's, so that even one of another client is rewound.
        let locked = member.map_or(self.owner, |member| &member.feed.owner);
        let mut ticket = None;
        Op::new(locked, move |state, progress| {
            let (feed, words) = (member.map_or(sys::NULL, |member| member.feed.handle), &self.words);
            if member.is_none() && words.is_empty() {
                return Poll::Ready(self.status.clone());
            }
            let ticket = *ticket.get_or_insert(state.slots.ticket);
            let would_overtake = state.slots.queue.front().is_some_and(|queued| queued.ticket <= ticket);
            let result = ready!(call::step(state, progress, Effect::Changes, &|client, ns, call| {
                self.status.clone()?;
                self.check_owner(locked)?;
                if member.is_some_and(|member| member.revocation.0.load(Relaxed) > self.revocations) {
                    return Ok(sys::EREVOKED);
                }
                if would_overtake {
                    return Ok(sys::EAGAIN);
                }
                // SAFETY: the client is open and locked, and the feed is its own. Without records there is a feed.
                Ok(unsafe {
                    match 8 * words.len() {
                        0 => sys::leat_feed_commit_start(feed, ns, call),
                        bytes => sys::leat_bulk_commit_start(client, words.as_ptr(), bytes, feed, 0, ns, call),
                    }
                })
            }));
            let Some(member) = member else { return Poll::Ready(result.map(drop)) };
            if result.is_err() && state.client().is_ok() {
                // SAFETY: as above.
                unsafe { sys::leat_feed_rewind(feed) };
            }
            Poll::Ready(member.revocation.note(result).map(drop))
        })
    }
}
