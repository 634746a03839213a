// SPDX-License-Identifier: Apache-2.0
//! Logs the errors that fail only one query or command. Callers can cause any number of those (BD22).
use std::fmt::Arguments;
use std::io::{Write, stderr};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

const PER_MINUTE: u64 = 10;

/// The end of the present minute, and its failures.
static MINUTE: Mutex<Option<(Instant, u64)>> = Mutex::new(None);

pub fn log_failure(what: Arguments, error: &str) {
    let (mut minute, now) = (MINUTE.lock().unwrap_or_else(PoisonError::into_inner), Instant::now());
    let (end, before) = minute.filter(|(end, _)| now < *end).unwrap_or((now + Duration::from_secs(60), 0));
    *minute = Some((end, before + 1));
    if before < PER_MINUTE {
        let last = if before + 1 == PER_MINUTE { " (no more are logged in this minute)" } else { "" };
        let text: String = error.chars().take(500).collect();
        drop(writeln!(stderr(), "leat: {what}{last}: {text:?}")); // eprintln! panics if it cannot write
    }
}
