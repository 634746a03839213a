// SPDX-License-Identifier: Apache-2.0
//! Logs and topics.
use crate::call::{Effect, call};
use crate::connection::{Child, Owner};
use crate::{Member, Message, Op, Pending, Pipeline, Position, Reader, Start, Step, sys};
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

/// When an append is acknowledged, and when readers get it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub enum Level {
    /// A majority has it on disk.
    Durable = sys::ACK_DURABLE,
    /// A majority has it in memory.
    Replicated = sys::ACK_REPLICATED,
}

/// The methods that a [`Log`] and a [`Topic`] share.
#[derive(Clone, Debug)]
pub struct Stream {
    pub(crate) owner: Arc<Owner>,
    name: Arc<str>,
    pub(crate) log: u32,
    pub(crate) topic: Option<Arc<Child>>,
    pub(crate) level: Level,
}

impl Stream {
    pub(crate) fn new(owner: &Arc<Owner>, name: &str, log: u32, topic: Option<Child>) -> Stream {
        Stream { owner: owner.clone(), name: name.into(), log, topic: topic.map(Arc::new), level: Level::Durable }
    }

    /// The name that it was opened with.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Appends a record, and ends with its outcome.
    pub fn append<'m>(&self, message: impl Into<Message<'m>>) -> Op<'_, impl Step<Position>> {
        self.append_all([message.into()], (0, 0))
    }

    /// Starts an append, and waits only for room. Appends keep the order of their waits or first polls.
    /// A timeout of zero does not wait for room, and gives the append the client's timeout.
    pub fn submit<'m>(&self, message: impl Into<Message<'m>>) -> Op<'_, impl Step<Pending>> {
        self.submit_all([message.into()], (0, 0))
    }

    /// The fastest way to append many records.
    pub fn pipeline(&self) -> Pipeline {
        Pipeline { stream: self.clone(), slots: Default::default() }
    }

    /// Opens a reader that ends at the present tail.
    pub fn read(&self, start: Start) -> Op<'_, impl Step<Reader>> {
        self.open(start, None, false, None, |reader| reader)
    }

    /// Opens a reader that waits at the tail.
    pub fn follow(&self, start: Start) -> Op<'_, impl Step<Reader>> {
        self.open(start, None, true, None, |reader| reader)
    }

    /// As [`Stream::read`], at a [`Reader::bookmark`] or at the contents of a file of `leat tail --bookmark`.
    /// The reader misses no record, or gives [`crate::Code::ROLLED_BACK`].
    pub fn read_at(&self, bookmark: &[u8]) -> Op<'_, impl Step<Reader>> {
        self.open(Start::First, Some(bookmark), false, None, |reader| reader)
    }

    /// As [`Stream::read_at`], but the reader waits at the tail.
    pub fn follow_at(&self, bookmark: &[u8]) -> Op<'_, impl Step<Reader>> {
        self.open(Start::First, Some(bookmark), true, None, |reader| reader)
    }
}

/// An ordered sequence of records.
#[derive(Clone, Debug)]
pub struct Log(pub(crate) Stream);

impl Deref for Log {
    type Target = Stream;

    fn deref(&self) -> &Stream {
        &self.0
    }
}

impl Log {
    /// A handle whose appends and readers use that level. An opened log is durable.
    pub fn with_level(&self, level: Level) -> Log {
        Log(Stream { level, ..self.0.clone() })
    }

    /// Appends only if the log's next offset is `offset`.
    pub fn append_at<'m>(&self, offset: u64, message: impl Into<Message<'m>>) -> Op<'_, impl Step<Position>> {
        self.append_all([message.into()], (sys::FLAT_AT, offset))
    }

    /// Starts [`Log::append_at`], and waits only for room.
    pub fn submit_at<'m>(&self, offset: u64, message: impl Into<Message<'m>>) -> Op<'_, impl Step<Pending>> {
        self.submit_all([message.into()], (sys::FLAT_AT, offset))
    }

    /// [`Log::submit_at`] for a pipeline that stops at its first failed condition. The client's previous append to
    /// the log must also have met a condition, and must end at `offset`.
    pub fn submit_chained<'m>(&self, offset: u64, message: impl Into<Message<'m>>) -> Op<'_, impl Step<Pending>> {
        self.submit_at(offset | sys::CHAINED, message)
    }

    /// Appends up to 1,024 records atomically, under the condition `at`. The position is the last one's.
    pub fn append_batch(&self, at: Option<u64>, messages: &[Message]) -> Op<'_, impl Step<Position>> {
        self.append_all(messages, at.map_or((0, 0), |offset| (sys::FLAT_AT, offset)))
    }

    /// Shuts out all clients with a lower epoch. The position is the next record's.
    pub fn fence(&self, epoch: u64) -> Op<'_, impl Step<Position>> {
        self.append_all([b"".into()], (sys::FLAT_FENCE, epoch))
    }

    /// The next offset. It covers every append that any node acknowledged before.
    pub fn end(&self) -> Op<'_, impl Step<u64>> {
        let start = |client, ns, call: &mut _| {
            // SAFETY: call() has locked the open client.
            Ok(unsafe { sys::leat_log_end_start(client, self.log, self.level as u32, ns, call) })
        };
        call(&self.owner, Effect::Looks, start, |answer| answer.value)
    }
}

/// Spreads records over partitions by their keys.
#[derive(Clone, Debug)]
pub struct Topic(pub(crate) Stream);

impl Deref for Topic {
    type Target = Stream;

    fn deref(&self) -> &Stream {
        &self.0
    }
}

impl Topic {
    /// A handle whose appends and readers use that level. An opened topic is durable.
    pub fn with_level(&self, level: Level) -> Topic {
        Topic(Stream { level, ..self.0.clone() })
    }

    /// Makes appends use added partitions, and returns how many partitions there are.
    pub fn refresh(&self) -> Op<'_, impl Step<u32>> {
        let topic = self.topic.as_ref().expect("a topic has a handle");
        // SAFETY: call() has locked the open client.
        let start = |_, ns, call: &mut _| Ok(unsafe { sys::leat_topic_refresh_start(topic.handle, ns, call) });
        call(&self.owner, Effect::Looks, start, |answer| answer.value as u32)
    }

    /// Joins a group. Only a new group uses `start`. A lease is 100 ms to an hour.
    pub fn join(&self, group: &str, start: Start, lease: Duration) -> Op<'_, impl Step<Member>> {
        self.open(start, None, true, Some((group, lease)), Member)
    }
}
