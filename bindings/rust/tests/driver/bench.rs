// SPDX-License-Identifier: Apache-2.0
//! The driver's measurements.
use leat::{Log, Pending, Result, Start};
use std::collections::VecDeque;
use std::time::Instant;

pub fn append(log: &Log, count: u64, bytes: u64, window: u64) -> Result<String> {
    let (value, mut pending, began) = (vec![0; bytes as usize], VecDeque::<Pending>::new(), Instant::now());
    for started in 0..count + window {
        if started >= window {
            pending.pop_front().unwrap().wait()?;
        }
        if started < count {
            pending.push_back(log.submit(&value).wait()?);
        }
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
