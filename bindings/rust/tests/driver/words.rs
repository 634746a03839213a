// SPDX-License-Identifier: Apache-2.0
//! The words of the driver's commands and answers.
use leat::{Error, Level, Message, Position, Record, Result, Start};
use std::time::{Duration, UNIX_EPOCH};

pub fn number(word: &str) -> u64 {
    word.parse().unwrap()
}

pub fn level(word: &str) -> Level {
    if word == "durable" { Level::Durable } else { Level::Replicated }
}

pub fn start(word: &str) -> Start {
    match (word, word.strip_prefix('@')) {
        ("first", _) => Start::First,
        ("end", _) => Start::End,
        (_, Some(time)) => Start::Time(UNIX_EPOCH + Duration::from_nanos(number(time))),
        _ => Start::Offset(number(word)),
    }
}

pub fn unhex(word: &str) -> Option<Vec<u8>> {
    (0..word.len()).step_by(2).map(|at| u8::from_str_radix(word.get(at..at + 2)?, 16).ok()).collect()
}

pub fn hex(bytes: &[u8]) -> String {
    bytes
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .map(|digit| b"0123456789abcdef"[digit as usize] as char)
        .collect()
}

pub fn with_messages(words: &[&str], work: &mut dyn FnMut(&[Message]) -> Result<String>) -> Result<String> {
    let fields: Vec<Vec<_>> = words.iter().map(|word| word.split([':', ',', '=']).map(unhex).collect()).collect();
    let headers: Vec<Vec<_>> = fields
        .iter()
        .map(|own| {
            own[3..].as_chunks::<2>().0.iter().flat_map(|pair| pair[0].as_deref().zip(pair[1].as_deref())).collect()
        })
        .collect();
    let message = |i: usize| Message {
        value: fields[i][0].as_deref(),
        key: fields[i][1].as_deref(),
        headers: &headers[i],
        create_time_ns: words[i].split(':').nth(2).unwrap().parse().ok(),
    };
    work(&(0..words.len()).map(message).collect::<Vec<_>>())
}

pub fn show(record: Record) -> String {
    let value = if record.is_tombstone() { "-".into() } else { hex(record.value()) };
    let (key, time) =
        (record.key().map_or("-".into(), hex), record.create_time_ns().map_or("-".into(), |ns| ns.to_string()));
    let headers = record.headers().map(|(name, value)| hex(name) + "=" + &hex(value)).collect::<Vec<_>>().join(",");
    let (partition, offset, txn) = (record.partition(), record.offset(), u8::from(record.in_transaction()));
    format!("{partition}/{offset}/{txn}/{value}:{key}:{time}:{headers}")
}

pub fn offset(position: Position) -> String {
    position.offset.map_or("?".into(), |offset| offset.to_string())
}

pub fn outcome(result: Result<Position>) -> String {
    result.map_or_else(|error| if let Error::OutcomeUnknown(_) = error { "unknown" } else { "no" }.into(), offset)
}

pub fn spaced(words: impl IntoIterator<Item: ToString>) -> String {
    words.into_iter().map(|word| word.to_string() + " ").collect()
}
