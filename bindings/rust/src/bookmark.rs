// SPDX-License-Identifier: Apache-2.0
//! Bookmarks as libleat's structs, one for each partition, and as the bytes that a program stores (BD18).
use crate::connection::{Child, State};
use crate::error::{Code, Error, Result, check};
use crate::sys::{self, leat_bookmark};

const BYTES: usize = size_of::<leat_bookmark>();
pub const DURABLE_ONLY: &str = "only a durable reader without a group has a bookmark";

/// `subject` is "log NAME" or "topic NAME".
pub fn refusal(subject: &str) -> Error {
    Error::invalid(&format!(
        "the bytes are not a bookmark of {subject}: give what a reader of it has returned, or the contents of its \
         file of 'leat tail --bookmark'"
    ))
}

/// The bytes in a file of `leat tail --bookmark`, if it is that of the subject.
fn from_file(saved: &[u8], subject: &str) -> Option<Vec<u8>> {
    let mut lines = std::str::from_utf8(saved).ok()?.trim_start_matches('\u{feff}').trim().lines().map(str::trim);
    lines.next()?.strip_prefix("leat bookmarks of ").filter(|name| *name == subject)?;
    let digits = lines.flat_map(str::chars).map(|digit| digit.to_digit(16)).collect::<Option<Vec<_>>>()?;
    digits.chunks(2).map(|pair| Some((pair[0] << 4 | pair.get(1)?) as u8)).collect()
}

/// libleat checks each partition's fields.
pub fn parse(saved: &[u8], subject: &str) -> Result<Vec<leat_bookmark>> {
    let in_file = from_file(saved, subject);
    let (chunks, rest) = in_file.as_deref().unwrap_or(saved).as_chunks::<BYTES>();
    if chunks.is_empty() || !rest.is_empty() {
        return Err(refusal(subject));
    }
    // SAFETY: each chunk has the struct's size, and any bytes are such a struct.
    Ok(chunks.iter().map(|chunk| unsafe { chunk.as_ptr().cast::<leat_bookmark>().read_unaligned() }).collect())
}

pub fn to_bytes(all: &[leat_bookmark]) -> Vec<u8> {
    // SAFETY: the struct has no padding.
    unsafe { std::slice::from_raw_parts(all.as_ptr().cast::<u8>(), size_of_val(all)) }.to_vec()
}

/// Behind all that libleat has returned.
pub fn take(state: &State, feed: &Child) -> Result<Vec<leat_bookmark>> {
    state.client()?;
    let fill = |all: &mut [leat_bookmark]| {
        // SAFETY: the client is open and locked.
        match unsafe { sys::leat_feed_bookmarks(feed.handle, all.as_mut_ptr(), all.len()) } {
            sys::EINVAL => Err(Error::invalid(DURABLE_ONLY)),
            sys::EAGAIN => {
                let explanation = "the reader has not found its start yet: read first".into();
                Err(Error::Failed { code: Code::TIMEOUT, detail: 0, explanation })
            }
            rc => check(rc),
        }
    };
    let mut all = vec![leat_bookmark::default(); fill(&mut [])? as usize];
    fill(&mut all).map(|_| all)
}

/// What a reader needs to explain a rollback.
#[derive(Default)]
pub struct Resumed {
    /// Those of the bookmark at which it was opened. Empty: there was none.
    pub offsets: Vec<u64>,
    /// The partition and the offset of the last rollback.
    pub rollback: Option<(u32, u64)>,
}

impl Resumed {
    /// Finds the partition that has fallen below its offset, and clears that offset.
    pub fn explain(&mut self, now: &[leat_bookmark]) -> Error {
        for (partition, before) in self.offsets.iter_mut().enumerate() {
            let detail = now.get(partition).map_or(0, |own| own.offset); // the topic may have lost partitions
            if detail < *before {
                (*before, self.rollback) = (0, Some((partition as u32, detail)));
                let text = format!(
                    "partition {partition} no longer has what was read: undo its records from offset {detail} on"
                );
                return Error::Failed { code: Code::ROLLED_BACK, detail, explanation: text.into() };
            }
        }
        Code::ROLLED_BACK.into()
    }
}
