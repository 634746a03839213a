// SPDX-License-Identifier: Apache-2.0
//! The thread that drives a client while futures wait. The first such future starts it.
use crate::connection::{Connection, State};
use crate::error::{Code, Result};
use crate::sys;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::Waker;
use std::thread::{self, Thread};
use std::time::Instant;

#[derive(Default)]
pub struct Reactor {
    thread: Option<Thread>,
    /// Dropping a waker may drop its task, so that happens only outside the lock.
    pub wakers: BTreeMap<u64, Waker>,
    last_key: u64,
    /// The earliest deadline. It stays until it has passed, so that registering again disturbs no sleeper.
    due: Option<Instant>,
    has_news: bool,
}

impl Reactor {
    pub fn is_running(&self) -> bool {
        self.thread.is_some()
    }

    pub fn note_pump(&mut self) {
        self.has_news = !self.wakers.is_empty();
    }

    pub fn unpark(&self) {
        if let Some(thread) = &self.thread {
            thread.unpark();
        }
    }

    /// Returns a key for a future. It comes before the future's first step, so that a failure changes nothing.
    pub fn enrol(&mut self, connection: &Arc<Connection>) -> Result<u64> {
        if self.thread.is_none() {
            let connection = connection.clone();
            let started = thread::Builder::new().name("leat".into()).spawn(move || run(&connection));
            self.thread = Some(started.map_err(|_| Code(sys::ESYSTEM))?.thread().clone());
        }
        self.last_key += 1;
        Ok(self.last_key)
    }
}

/// Has the future woken after the next pump, or at `until`. Returns its previous waker.
pub fn register(state: &mut State, key: u64, waker: &Waker, until: Option<Instant>) -> Option<Waker> {
    if until.is_some_and(|until| state.reactor.due.is_none_or(|due| until < due)) {
        state.reactor.due = until;
        state.disarm();
    }
    state.reactor.unpark();
    state.reactor.wakers.insert(key, waker.clone())
}

fn run(connection: &Connection) -> Result<()> {
    loop {
        let mut state = connection.lock()?;
        while state.client().is_ok()
            && !state.reactor.wakers.is_empty()
            && !state.reactor.has_news
            && state.reactor.due.take_if(|due| *due <= Instant::now()).is_none()
        {
            let due = state.reactor.due;
            state = connection.advance(state, due)?;
        }
        state.reactor.has_news = false;
        let (wakers, client) = (std::mem::take(&mut state.reactor.wakers), state.client());
        drop(state);
        wakers.into_values().for_each(Waker::wake);
        client?;
        thread::park();
    }
}
