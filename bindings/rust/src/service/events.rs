// SPDX-License-Identifier: Apache-2.0
//! The events of a service, without its replies.
use super::sys::{self, leat_header, leat_output};
use crate::{Batch, Client, Code, Error, Op, Reader, Record, Result, Start, Step, bookmark};

/// An event as the topic `NAME.out` holds it. It borrows its reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EventRecord<'a> {
    /// As emitted.
    pub key: Option<&'a [u8]>,
    /// As emitted.
    pub value: &'a [u8],
    /// In `NAME.out`.
    pub offset: u64,
    /// The log time, since 1970.
    pub time_ns: u64,
    /// Whose caller got it too.
    pub session: Option<u64>,
    /// Of the record in `NAME.in` that caused it.
    pub command_offset: u64,
}

impl<'a> EventRecord<'a> {
    /// The event in a record of `NAME.out`, or `None` for any other record. [`Code::ROLLED_BACK`] means that an
    /// operator has made the output void from the offset in the error's detail up to this record.
    pub fn of(record: Record<'a>) -> Result<Option<Self>> {
        let (name, value) = record.headers().next().unwrap_or_default();
        let header = leat_header {
            name: name.as_ptr(),
            name_length: name.len(),
            value: value.as_ptr(),
            value_length: value.len(),
        };
        let mut output = leat_output { size: size_of::<leat_output>() as u32, ..Default::default() };
        // SAFETY: the header's bytes outlive the call.
        let (rc, offset) = (unsafe { sys::leat_output_decode(&header, &mut output) }, record.offset());
        if rc < 0 {
            let detail = output.void_offset;
            let explanation = format!("an operator has made the output from offset {detail} to {offset} void").into();
            return Err(Error::Failed { code: Code(rc), detail, explanation });
        }
        Ok((rc == 1).then(|| EventRecord {
            key: record.key(),
            value: record.value(),
            offset,
            time_ns: record.time_ns(),
            session: Some(output.session).filter(|session| *session != 0),
            command_offset: output.command_offset,
        }))
    }
}

/// Reads a service's events. It can go on after an error.
#[derive(Debug)]
pub struct EventReader {
    reader: Reader,
    start: u64,
    given: Given,
}

/// How far the batches have been iterated.
#[derive(Debug, Default)]
struct Given {
    /// Behind the last record. `None` before the first one.
    end: Option<u64>,
    /// The first record that the last batch has not reached.
    rest: Option<u64>,
}

impl Client {
    /// Opens a reader of a replicated service's events that ends at the present tail. It blocks the thread.
    pub fn events(&self, name: &str, start: Start) -> Result<EventReader> {
        self.open_events(name, start, None, false)
    }

    /// As [`Client::events`], but the reader waits at the tail.
    pub fn follow_events(&self, name: &str, start: Start) -> Result<EventReader> {
        self.open_events(name, start, None, true)
    }

    /// As [`Client::events`], at an [`EventReader::bookmark`] or at the contents of a file of
    /// `leat service events --bookmark`. The reader misses no event, or gives [`Code::ROLLED_BACK`].
    pub fn events_at(&self, name: &str, bookmark: &[u8]) -> Result<EventReader> {
        self.open_events(name, Start::First, Some(bookmark), false)
    }

    /// As [`Client::events_at`], but the reader waits at the tail.
    pub fn follow_events_at(&self, name: &str, bookmark: &[u8]) -> Result<EventReader> {
        self.open_events(name, Start::First, Some(bookmark), true)
    }

    fn open_events(&self, name: &str, start: Start, saved: Option<&[u8]>, follows: bool) -> Result<EventReader> {
        let log = self.log(&format!("{name}.out.0")).wait().map_err(|error| {
            let explanation = format!("no service is named '{name}': see 'leat service create'").into();
            if error.is(Code::NO_LOG) { Error::Failed { code: Code::NO_TOPIC, detail: 0, explanation } } else { error }
        })?;
        let next_offset = match start {
            Start::First => 0,
            Start::Offset(offset) => offset,
            Start::End => log.end().wait()?,
            Start::Time(_) => return Err(Error::invalid("events start at the first one, at an offset or at the end")),
        };
        let start = if start == Start::First { start } else { Start::Offset(next_offset) };
        let reader = log.open(start, saved, follows, None, |reader| reader).wait()?;
        let start = reader.resumed.offsets.first().copied().unwrap_or(next_offset);
        Ok(EventReader { reader, start, given: Given::default() })
    }
}

impl EventReader {
    /// Waits for 1 to `limit` records, and gives the events among them, which may be none. `None` is the end.
    pub fn batch(&mut self, limit: u32) -> Op<'_, impl Step<Option<EventBatch<'_>>>> {
        let mut given = Some(&mut self.given);
        self.reader.read(limit, move |records| {
            let given = given.take()?;
            given.rest = first_offset(&records);
            Some(EventBatch { records, given })
        })
    }

    /// The place behind the last item that a batch has given. See [`Client::events_at`].
    pub fn bookmark(&self) -> Result<Vec<u8>> {
        let mut place = self.reader.place()?;
        place[0].offset = self.given.rest.unwrap_or(place[0].offset);
        Ok(bookmark::to_bytes(&place))
    }

    /// The offset behind that item. To resume, store the bookmark instead.
    pub fn next_offset(&self) -> u64 {
        self.given.end.or(self.reader.resumed.rollback.map(|(_, offset)| offset)).unwrap_or(self.start)
    }
}

fn first_offset(records: &Batch) -> Option<u64> {
    records.clone().next().map(|record| record.offset())
}

/// The events of one read, and the errors of [`EventRecord::of`]. The reader's next batch begins behind all of them.
#[derive(Debug)]
pub struct EventBatch<'a> {
    records: Batch<'a>,
    given: &'a mut Given,
}

impl<'a> Iterator for EventBatch<'a> {
    type Item = Result<EventRecord<'a>>;

    fn next(&mut self) -> Option<Self::Item> {
        let item = self.records.find_map(|record| {
            self.given.end = Some(record.offset() + 1);
            EventRecord::of(record).transpose()
        });
        self.given.rest = first_offset(&self.records);
        item
    }
}
