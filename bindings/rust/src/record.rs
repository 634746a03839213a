// SPDX-License-Identifier: Apache-2.0
//! Messages to flat records (leat/bulk.h), and flat records as borrowed ones. Buffers are words, for their alignment.
use crate::error::{Code, Result};
use crate::sys::{self, leat_flat};
use std::slice;

const HEAD_BYTES: usize = size_of::<leat_flat>();

/// A record to append. A reference to bytes or to a string converts into one.
#[derive(Clone, Copy, Debug, Default)]
pub struct Message<'a> {
    /// `None` is a tombstone.
    pub value: Option<&'a [u8]>,
    /// It chooses a topic's partition.
    pub key: Option<&'a [u8]>,
    /// Names and values. Names may repeat.
    pub headers: &'a [(&'a [u8], &'a [u8])],
    /// The producer's time, since 1970.
    pub create_time_ns: Option<i64>,
}

impl<'a, T: AsRef<[u8]> + ?Sized> From<&'a T> for Message<'a> {
    fn from(value: &'a T) -> Self {
        Message { value: Some(value.as_ref()), ..Message::default() }
    }
}

impl<'a> Message<'a> {
    /// A value with a key.
    pub fn keyed(key: &'a (impl AsRef<[u8]> + ?Sized), value: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        Message { key: Some(key.as_ref()), ..value.into() }
    }

    /// Adds a flat record. `head` has its log, offset, user and further flags.
    #[inline]
    pub(crate) fn encode(&self, words: &mut Vec<u64>, mut head: leat_flat) -> Result<()> {
        let (value, key) = (self.value.unwrap_or_default(), self.key.unwrap_or_default());
        let headers: usize = self.headers.iter().map(|(name, value)| 8 + name.len() + value.len()).sum();
        let bytes = (HEAD_BYTES + value.len() + key.len() + headers).next_multiple_of(8);
        (head.size, head.bytes) = (HEAD_BYTES as u32, u32::try_from(bytes).map_err(|_| Code::TOO_BIG)?);
        (head.value_length, head.key_length) = (value.len() as u32, key.len() as u32);
        (head.header_count, head.create_time_ns) = (self.headers.len() as u32, self.create_time_ns.unwrap_or(0));
        head.flags |= self.value.map_or(sys::FLAT_NULL, |_| 0)
            | self.key.map_or(0, |_| sys::FLAT_KEY)
            | self.create_time_ns.map_or(0, |_| sys::FLAT_TIMED);
        let first = words.len();
        words.reserve(bytes / 8);
        let room = &mut words.spare_capacity_mut()[..bytes / 8];
        room[bytes / 8 - 1].write(0); // the padding
        let (to, mut at) = (room.as_mut_ptr().cast::<u8>(), HEAD_BYTES);
        // SAFETY: `to` is aligned and has `bytes` bytes.
        unsafe { to.cast::<leat_flat>().write(head) };
        let mut put = |part: &[u8]| {
            // SAFETY: `bytes` counts every part.
            unsafe { to.add(at).copy_from_nonoverlapping(part.as_ptr(), part.len()) };
            at += part.len();
        };
        put(value);
        self.key.map(&mut put);
        for (name, value) in self.headers {
            put(&(name.len() as u32).to_ne_bytes());
            put(&(value.len() as u32).to_ne_bytes());
            put(name);
            put(value);
        }
        // SAFETY: the head has no padding, so it, the parts and the last word have set every byte.
        unsafe { words.set_len(first + bytes / 8) };
        Ok(())
    }
}

/// The records of one read. They borrow their reader.
#[derive(Clone)]
pub struct Batch<'a> {
    pub(crate) words: &'a [u64],
    pub(crate) count: usize,
}

impl<'a> Iterator for Batch<'a> {
    type Item = Record<'a>;

    #[inline]
    fn next(&mut self) -> Option<Record<'a>> {
        // SAFETY: the chunk has a head's size and alignment, and any bytes are a head.
        let head = unsafe { &*self.words.first_chunk::<{ HEAD_BYTES / 8 }>()?.as_ptr().cast::<leat_flat>() };
        let (own, rest) = self.words.split_at(head.bytes as usize / 8);
        (self.words, self.count) = (rest, self.count - 1);
        // SAFETY: words are bytes.
        let bytes = unsafe { slice::from_raw_parts(own.as_ptr().cast::<u8>(), size_of_val(own)) };
        Some(Record { head, body: &bytes[head.size as usize..] })
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.count, Some(self.count))
    }
}

impl ExactSizeIterator for Batch<'_> {}

impl std::fmt::Debug for Batch<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter) -> std::fmt::Result {
        out.debug_list().entries(self.clone()).finish()
    }
}

/// A record that was read. It borrows its reader.
#[derive(Clone, Copy)]
pub struct Record<'a> {
    head: &'a leat_flat,
    body: &'a [u8],
}

impl<'a> Record<'a> {
    /// Empty for a tombstone.
    #[inline]
    pub fn value(&self) -> &'a [u8] {
        &self.body[..self.head.value_length as usize]
    }

    /// Whether it has no value, which differs from an empty one.
    pub fn is_tombstone(&self) -> bool {
        self.head.flags & sys::FLAT_NULL != 0
    }

    /// A key may be empty.
    #[inline]
    pub fn key(&self) -> Option<&'a [u8]> {
        (self.head.flags & sys::FLAT_KEY != 0)
            .then(|| &self.body[self.value().len()..][..self.head.key_length as usize])
    }

    /// Names and values, in their order.
    pub fn headers(&self) -> impl Iterator<Item = (&'a [u8], &'a [u8])> + use<'a> {
        let mut rest = &self.body[(self.head.value_length + self.head.key_length) as usize..];
        (0..self.head.header_count).map_while(move |_| {
            let (name_length, after) = rest.split_first_chunk()?;
            let (value_length, after) = after.split_first_chunk()?;
            let (name, after) = after.split_at(u32::from_ne_bytes(*name_length) as usize);
            let (value, after) = after.split_at(u32::from_ne_bytes(*value_length) as usize);
            rest = after;
            Some((name, value))
        })
    }

    /// In its log or partition.
    pub fn offset(&self) -> u64 {
        self.head.offset
    }

    /// 0 in a log.
    pub fn partition(&self) -> u32 {
        self.head.partition
    }

    /// The log time, since 1970.
    pub fn time_ns(&self) -> u64 {
        self.head.time_ns
    }

    /// The producer's time, if it gave one.
    pub fn create_time_ns(&self) -> Option<i64> {
        (self.head.flags & sys::FLAT_TIMED != 0).then_some(self.head.create_time_ns)
    }

    /// Whether a transaction appended it.
    pub fn in_transaction(&self) -> bool {
        self.head.flags & sys::FLAT_TXN != 0
    }
}

impl std::fmt::Debug for Record<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter) -> std::fmt::Result {
        write!(out, "Record({}/{}, \"{}\")", self.partition(), self.offset(), self.value().escape_ascii())
    }
}
