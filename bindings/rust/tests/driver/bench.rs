// SPDX-License-Identifier: Apache-2.0
//! The driver's measurements.
use leat::{Log, Message, Result, Start};
use std::time::Instant;

pub fn append(log: &Log, count: u64, bytes: u64, window: u64) -> Result<String> {
    let (value, mut left, mut results) = (vec![0; bytes as usize], count as usize, Vec::new());
    let (messages, mut pipeline, began) =
        (vec![Message::from(&value); window as usize], log.pipeline(), Instant::now());
    while left + pipeline.in_flight() > 0 {
        match left.min(messages.len() - pipeline.in_flight()) {
            0 => pipeline.receive(&mut results).wait()?,
            room => left -= pipeline.send(&messages[..room]).wait()?,
        }
        results.drain(..).try_for_each(|result| result.map(drop))?;
    }
    Ok(began.elapsed().as_nanos().to_string())
}

pub fn read(log: &Log, offset: u64, count: u64) -> Result<String> {
    let (mut left, mut bytes, began) = (count as u32, 0, Instant::now());
    let mut reader = log.follow(Start::Offset(offset)).wait()?;
    while left > 0 {
        let batch = reader.batch(left).wait()?.unwrap();
        left -= batch.len() as u32;
        bytes += batch.map(|record| record.value().len()).sum::<usize>();
    }
    drop(reader);
    Ok(format!("{} {bytes}", began.elapsed().as_nanos()))
}

pub fn latency(log: &Log, count: u64) -> Result<String> {
    let mut times = vec![0; count as usize];
    for time in &mut times {
        let began = Instant::now();
        log.append(&[0; 64]).wait()?;
        *time = began.elapsed().as_nanos();
    }
    times.sort_unstable();
    Ok(times[times.len() / 2].to_string())
}
