// SPDX-License-Identifier: Apache-2.0
//! Readers and the members of groups. Records lie in the reader's own buffer, so they survive a closed client.
use crate::bookmark::{self, Resumed};
use crate::call::{self, Effect, c_name};
use crate::connection::{Child, State};
use crate::error::{Code, Error, Result, check};
use crate::op::{Op, Step, nanoseconds};
use crate::transaction::Revocation;
use crate::{Batch, Level, Record, Stream, Transaction, sys};
use std::ptr::null;
use std::task::{Poll, ready};
use std::time::{Duration, SystemTime};

const BUFFER_WORDS: usize = 6 << 10;

/// Where a reader begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// At the oldest record.
    First,
    /// With the next record that is appended.
    End,
    /// At this offset, in each partition.
    Offset(u64),
    /// At the first record whose log time is not before this one.
    Time(SystemTime),
}

impl Stream {
    /// A `saved` bookmark replaces `start`.
    pub(crate) fn open<T>(
        &self,
        start: Start,
        saved: Option<&[u8]>,
        follows: bool,
        group: Option<(&str, Duration)>,
        wrap: fn(Reader) -> T,
    ) -> Op<'_, impl Step<T>> {
        let (from, value) = match start {
            Start::First => (sys::FROM_START, 0),
            Start::End => (sys::FROM_END, 0),
            Start::Offset(offset) => (sys::FROM_OFFSET, offset),
            Start::Time(time) => (sys::FROM_TIME, time.duration_since(SystemTime::UNIX_EPOCH).map_or(0, nanoseconds)),
        };
        let subject = format!("{} {}", if self.topic.is_some() { "topic" } else { "log" }, self.name());
        let bookmarks = match saved {
            Some(_) if self.level != Level::Durable => Err(Error::invalid(bookmark::DURABLE_ONLY)),
            Some(saved) => bookmark::parse(saved, &subject),
            None => Ok(Vec::new()),
        };
        Op::new(&self.owner, move |state, progress| {
            let bookmarks = bookmarks.as_deref().map_err(Error::clone)?;
            let start = |client, ns, call: &mut _| {
                let (topic_name, group_name) = (c_name(self.name())?, c_name(group.unwrap_or_default().0)?);
                let options = sys::leat_feed_options {
                    size: size_of::<sys::leat_feed_resume>() as u32,
                    flags: if follows { sys::FEED_FOLLOW } else { 0 },
                    topic: if self.topic.is_some() { topic_name.as_ptr().cast() } else { null() },
                    group: if group.is_some() { group_name.as_ptr().cast() } else { null() },
                    log: self.log,
                    from,
                    value,
                    level: if group.is_some() { sys::ACK_DURABLE } else { self.level as u32 },
                    lease_ns: nanoseconds(group.unwrap_or_default().1),
                    ..Default::default()
                };
                let resume = sys::leat_feed_resume {
                    options,
                    bookmarks: if bookmarks.is_empty() { null() } else { bookmarks.as_ptr() },
                    bookmark_count: bookmarks.len(),
                };
                // SAFETY: the client is open and locked, and the names and bookmarks outlive this start.
                Ok(unsafe { sys::leat_feed_open_start(client, &resume, ns, call) })
            };
            let answer = match ready!(call::step(state, progress, Effect::Looks, &start)) {
                Err(error) if error.is(Code::INVALID) && !bookmarks.is_empty() => Err(bookmark::refusal(&subject)),
                other => other,
            }?;
            Poll::Ready(Ok(wrap(Reader {
                feed: Child { owner: self.owner.clone(), handle: answer.handle, close: sys::leat_feed_close },
                revocation: Revocation::default(),
                resumed: Resumed { offsets: bookmarks.iter().map(|own| own.offset).collect(), rollback: None },
                buffer: vec![0; BUFFER_WORDS],
                timeout: if follows { Duration::MAX } else { self.owner.0.timeout },
            })))
        })
    }
}

/// Reads a log or a topic. It can go on after an error, and a dropped read loses no record.
/// The reads of a follower have no timeout by default.
pub struct Reader {
    pub(crate) feed: Child,
    pub(crate) revocation: Revocation,
    pub(crate) resumed: Resumed,
    buffer: Vec<u64>,
    timeout: Duration,
}

impl std::fmt::Debug for Reader {
    fn fmt(&self, out: &mut std::fmt::Formatter) -> std::fmt::Result {
        out.debug_tuple("Reader").field(&self.feed.owner).finish()
    }
}

/// Returns the result of leat_feed_read_into, and how many words it has used.
fn fill(state: &State, feed: &Child, buffer: &mut Vec<u64>, limit: u32) -> Result<(i32, usize)> {
    let (mut overflow, mut bytes) = (null(), 0);
    state.client()?;
    // SAFETY: the client is open and locked. An overflow has `bytes` bytes.
    unsafe {
        let rc = sys::leat_feed_read_into(
            feed.handle,
            limit,
            buffer.as_mut_ptr(),
            8 * buffer.len(),
            &mut overflow,
            &mut bytes,
        );
        if rc > 0 && !overflow.is_null() {
            *buffer = std::slice::from_raw_parts(overflow, bytes / 8).to_vec();
        }
        Ok((rc, bytes / 8))
    }
}

impl Reader {
    /// Waits for 1 to `limit` records. `None` is the end.
    pub fn batch(&mut self, limit: u32) -> Op<'_, impl Step<Option<Batch<'_>>>> {
        self.read(limit, Some)
    }

    /// Waits for one record. `None` is the end.
    pub fn record(&mut self) -> Op<'_, impl Step<Option<Record<'_>>>> {
        self.read(1, |mut batch| batch.next())
    }

    /// The place behind all batches, records and errors that the reader has given: 48 bytes for each partition.
    /// It needs a durable reader without a group. See [`Stream::read_at`].
    pub fn bookmark(&self) -> Result<Vec<u8>> {
        self.place().map(|all| bookmark::to_bytes(&all))
    }

    /// The partition of the last [`Code::ROLLED_BACK`], if the reader was opened at a bookmark.
    pub fn rolled_back_partition(&self) -> Option<u32> {
        self.resumed.rollback.map(|(partition, _)| partition)
    }

    pub(crate) fn place(&self) -> Result<Vec<sys::leat_bookmark>> {
        let state = self.feed.owner.0.lock()?;
        bookmark::take(&state, &self.feed)
    }

    pub(crate) fn read<'a, T>(
        &'a mut self,
        limit: u32,
        mut give: impl FnMut(Batch<'a>) -> Option<T> + Send + Unpin + 'a,
    ) -> Op<'a, impl Step<Option<T>>> {
        let (feed, revocation, mut held) = (&self.feed, &self.revocation, Some(&mut self.buffer));
        let resumed = &mut self.resumed;
        let op = Op::new(&feed.owner, move |state, progress| {
            let buffer = held.take().expect("an operation ends once");
            match fill(state, feed, buffer, limit)? {
                (sys::EEND, _) => Poll::Ready(Ok(None)),
                (sys::EROLLBACK, _) if !resumed.offsets.is_empty() => {
                    Poll::Ready(Err(resumed.explain(&bookmark::take(state, feed)?)))
                }
                (0, _) => {
                    if progress.misses > 0 {
                        progress.left_ns()?; // not at first, so that a timeout of zero drives the client too
                    }
                    held = Some(buffer);
                    Poll::Pending
                }
                (rc, used) => {
                    let count = revocation.note(check(rc))? as usize;
                    Poll::Ready(Ok(give(Batch { count, words: &buffer[..used] })))
                }
            }
        });
        op.timeout(self.timeout)
    }
}

/// Reads its group's share of a topic. Read or renew twice in each lease.
/// Dropping it leaves the group without committing.
#[derive(Debug)]
pub struct Member(pub(crate) Reader);

impl std::ops::Deref for Member {
    type Target = Reader;

    fn deref(&self) -> &Reader {
        &self.0
    }
}

impl std::ops::DerefMut for Member {
    fn deref_mut(&mut self) -> &mut Reader {
        &mut self.0
    }
}

impl Member {
    /// Stores the offsets behind every batch that the member has given. An error rewinds it.
    pub fn commit(&mut self) -> Op<'_, impl Step<()>> {
        Transaction::new(&self.0.feed.owner).finish(Some(&self.0))
    }

    /// Begins a new lease, without reading or committing. It ends the loan of a batch, so read slow records one at
    /// a time, or copy them.
    pub fn renew(&self) -> Op<'_, impl Step<()>> {
        Op::new(&self.feed.owner, move |state, progress| {
            // SAFETY: the client is open and locked.
            let start = |_, ns, call: &mut _| Ok(unsafe { sys::leat_feed_renew_start(self.feed.handle, ns, call) });
            call::step(state, progress, Effect::Looks, &start).map(|result| self.revocation.note(result).map(drop))
        })
    }

    /// Goes back to the committed offsets.
    pub fn rewind(&mut self) -> Result<()> {
        let state = self.feed.owner.0.lock()?;
        state.client()?;
        // SAFETY: the client is open and locked.
        check(unsafe { sys::leat_feed_rewind(self.feed.handle) }).map(drop)
    }

    /// Those that the member reads now.
    pub fn partitions(&self) -> Result<Vec<u32>> {
        let state = self.feed.owner.0.lock()?;
        state.client()?;
        // SAFETY: the client is open and locked, and the vector has `count` elements.
        unsafe {
            let count = sys::leat_feed_partitions(self.feed.handle, std::ptr::null_mut(), 0);
            let mut partitions = vec![0; count as usize];
            sys::leat_feed_partitions(self.feed.handle, partitions.as_mut_ptr(), count);
            Ok(partitions)
        }
    }
}
