// SPDX-License-Identifier: Apache-2.0
//! Transactions, which are flat records until their commit.
use crate::append::Mark;
use crate::call::{self, Effect};
use crate::connection::{Child, Owner};
use crate::{Error, Log, Member, Message, Op, Result, Step, Stream, sys};
use std::task::{Poll, ready};

/// Appends to several logs and topics atomically. Its commit reports the first error of the other methods.
/// Dropping it discards it.
#[derive(Debug)]
#[must_use = "a transaction does nothing until its commit"]
pub struct Transaction<'a> {
    owner: &'a Owner,
    words: Vec<u64>,
    status: Result<()>,
}

impl<'a> Transaction<'a> {
    pub(crate) fn new(owner: &'a Owner) -> Self {
        Transaction { owner, words: Vec::new(), status: Ok(()) }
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

    /// Also commits the member's offsets. An error rewinds the member.
    pub fn commit_with(self, member: &'a mut Member) -> Op<'a, impl Step<()>> {
        self.finish(Some(&member.0.feed))
    }

    pub(crate) fn finish(self, member: Option<&'a Child>) -> Op<'a, impl Step<()>> {
        // The lock is the member's, so that even one of another client is rewound.
        let locked = member.map_or(self.owner, |feed| &feed.owner);
        Op::new(locked, move |state, progress| {
            let (feed, words) = (member.map_or(sys::NULL, |feed| feed.handle), &self.words);
            if member.is_none() && words.is_empty() {
                return Poll::Ready(self.status.clone());
            }
            let result = ready!(call::step(state, progress, Effect::Changes, &|client, ns, call| {
                self.status.clone()?;
                self.check_owner(locked)?;
                // SAFETY: the client is open and locked, and the feed is its own. Without records there is a feed.
                Ok(unsafe {
                    match 8 * words.len() {
                        0 => sys::leat_feed_commit_start(feed, ns, call),
                        bytes => sys::leat_bulk_commit_start(client, words.as_ptr(), bytes, feed, 0, ns, call),
                    }
                })
            }));
            if result.is_err() && member.is_some() && state.client().is_ok() {
                // SAFETY: as above.
                unsafe { sys::leat_feed_rewind(feed) };
            }
            Poll::Ready(result.map(drop))
        })
    }
}
