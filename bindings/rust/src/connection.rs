// SPDX-License-Identifier: Apache-2.0
//! A client's lock, and waiting under it. One thread sleeps on the descriptor, and the others wait for that one.
use crate::error::{Code, Result, Undelivered, check};
use crate::op::nanoseconds;
use crate::reactor::Reactor;
use crate::slots::Slots;
use crate::sys::{self, Handle};
use std::io::Write;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, Once, PoisonError};
use std::time::{Duration, Instant};

/// How long a thread keeps the lock while it expects results.
const SPIN_ALONE_NS: u64 = 10_000_000;
const SPIN_SHARED_NS: u64 = 50_000;
/// How long outstanding appends go without a pump before the courier steps in.
const COURIER_DELAY: Duration = Duration::from_millis(10);

static FORKS: AtomicU64 = AtomicU64::new(0);

extern "C" fn count_fork() {
    FORKS.fetch_add(1, Relaxed);
}

pub type Guard<'a> = MutexGuard<'a, State>;

#[derive(Default)]
pub struct State {
    client: Option<Handle>,
    /// Nothing was started since leat_poll found no results.
    is_armed: bool,
    has_sleeper: bool,
    linger: Option<Duration>,
    /// A thread drives the client while nobody waits.
    has_courier: bool,
    /// It takes no more appends.
    pub(crate) is_closing: bool,
    pub(crate) pumps: u64,
    results: Vec<sys::leat_result>,
    pub(crate) slots: Slots,
    pub(crate) scratch: Vec<u64>,
    pub(crate) reactor: Reactor,
}

impl State {
    /// While this succeeds, the client's calls, topics and feeds are valid too.
    #[inline]
    pub(crate) fn client(&self) -> Result<Handle> {
        self.client.ok_or_else(|| Code::CLOSED.into())
    }

    /// Whether the client is open, and all these flags of leat_state hold.
    #[inline]
    pub(crate) fn is_in(&self, flags: u32) -> bool {
        // SAFETY: the client is open and locked.
        self.client.is_some_and(|client| unsafe { sys::leat_state(client, flags) } == flags)
    }

    #[inline]
    fn is_busy(&self) -> bool {
        self.is_in(sys::STATE_BUSY) || self.client.is_some() && !self.slots.queue.is_empty()
    }

    #[inline]
    pub(crate) fn end_linger(&self) {
        if let (Some(_), Some(client)) = (self.linger, self.client) {
            // SAFETY: the client is open and locked.
            unsafe { sys::leat_bulk_append(client, std::ptr::null(), 0, 0, 0, &mut 0) };
        }
    }

    /// Asks for a pump before anyone sleeps on.
    #[inline]
    pub(crate) fn disarm(&mut self) {
        if let (true, Some(client)) = (self.is_armed && self.has_sleeper, self.client) {
            // SAFETY: the client is open and locked.
            unsafe { sys::leat_wake(client) }
        }
        self.is_armed = false;
    }

    /// This consumes the descriptor's wake-up, so it runs only while there is no sleeper.
    fn pump(&mut self, client: Handle, spin_ns: u64) {
        let (results, max, mut count) = (self.results.as_mut_ptr(), self.results.len() as u32, 0);
        // SAFETY: the client is open and locked, and `results` has `max` elements.
        unsafe {
            if spin_ns > 0 && sys::leat_in_flight(client) > 0 {
                count = sys::leat_wait(client, results, max, spin_ns);
            }
            if count <= 0 {
                count = sys::leat_poll(client, results, max);
            }
        }
        self.pumps += 1;
        self.reactor.note_pump();
        for result in &self.results[..count.max(0) as usize] {
            self.slots.finish(result);
        }
        self.is_armed = !(self.client.is_some() && self.slots.start_queued(client)) && count <= 0;
    }
}

pub struct Connection {
    state: Mutex<State>,
    woken: Condvar,
    was_contended: AtomicBool,
    descriptor: i32,
    forks: u64,
    pub timeout: Duration,
}

impl Connection {
    /// # Safety
    /// `options.socket` is null or a C string.
    pub unsafe fn attach(options: &sys::leat_options, timeout: Duration) -> Result<Connection> {
        static HOOK: Once = Once::new();
        HOOK.call_once(|| assert_eq!(sys::pthread_atfork(None, None, Some(count_fork)), 0, "out of memory"));
        let mut client = sys::NULL;
        // SAFETY: no other thread knows the new client.
        let descriptor = unsafe {
            check(sys::leat_attach(options, &mut client))?;
            check(sys::leat_nonblocking(client)).inspect_err(|_| sys::leat_detach(client))?
        };
        let linger = (options.linger_ns > 0).then(|| Duration::from_nanos(options.linger_ns));
        let results = vec![Default::default(); 256];
        let state = Mutex::new(State { client: Some(client), linger, results, ..State::default() });
        Ok(Connection {
            state,
            woken: Condvar::new(),
            was_contended: false.into(),
            descriptor,
            forks: FORKS.load(Relaxed),
            timeout,
        })
    }

    /// Fails in a child process, which may lack the thread that holds the lock.
    #[inline]
    pub fn lock(&self) -> Result<Guard<'_>> {
        if FORKS.load(Relaxed) != self.forks {
            return Err(Code::FORKED.into());
        }
        Ok(self.state.try_lock().ok().unwrap_or_else(|| self.lock_contended()))
    }

    fn lock_contended(&self) -> Guard<'_> {
        self.was_contended.store(true, Relaxed);
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// One step of a wait. The caller checks its condition after each.
    pub fn advance<'a>(&'a self, mut state: Guard<'a>, until: Option<Instant>) -> Result<Guard<'a>> {
        let client = state.client()?;
        let longest = Duration::from_secs(3600);
        let left = until.map_or(longest, |until| until.saturating_duration_since(Instant::now()).min(longest));
        if !state.has_sleeper && !state.is_armed {
            let is_shared = self.was_contended.swap(false, Relaxed) || state.reactor.is_running();
            state.pump(client, nanoseconds(left).min(if is_shared { SPIN_SHARED_NS } else { SPIN_ALONE_NS }));
            return Ok(state);
        }
        if state.has_sleeper {
            self.was_contended.store(true, Relaxed);
            return Ok(self.woken.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner).0);
        }
        state.has_sleeper = true;
        drop(state);
        let mut readable = sys::pollfd { fd: self.descriptor, events: 1, revents: 0 };
        // SAFETY: it is one descriptor, and close() waits for the sleeper.
        unsafe { sys::poll(&mut readable, 1, left.as_micros().div_ceil(1000) as i32) };
        let mut state = self.lock()?;
        (state.has_sleeper, state.is_armed) = (false, false);
        self.woken.notify_all();
        Ok(state)
    }

    /// Has outstanding work go on without further calls. If no thread can be started, the next call tries again.
    #[inline]
    pub fn dispatch(self: &Arc<Self>, state: &mut State) {
        if !state.has_courier && state.is_busy() {
            let (connection, pumps) = (self.clone(), state.pumps);
            let delay = state.linger.map_or(COURIER_DELAY, |linger| COURIER_DELAY.min(linger / 2));
            let builder = std::thread::Builder::new().name("leat".into());
            state.has_courier = builder.spawn(move || connection.deliver(pumps, delay)).is_ok();
        }
    }

    fn deliver(&self, mut pumps: u64, delay: Duration) -> Result<()> {
        loop {
            std::thread::sleep(delay);
            let mut state = self.lock()?;
            let client = state.client()?;
            if std::mem::replace(&mut pumps, state.pumps) != state.pumps {
                continue;
            }
            while !state.has_sleeper && !state.is_armed {
                state.pump(client, 0);
            }
            state.end_linger();
            if !state.is_busy() {
                state.has_courier = false;
                return Ok(());
            }
            pumps = self.advance(state, None)?.pumps;
        }
    }

    /// The outer error: it is closed already, or belongs to the parent process.
    fn flush_last(&self, timeout: Duration) -> Result<std::result::Result<(), Undelivered>> {
        let (mut state, until) = (self.lock()?, Instant::now().checked_add(timeout));
        state.client()?;
        state.is_closing = true;
        state.disarm();
        let pumps = state.pumps;
        while state.slots.unended(None).next().is_some() && state.client.is_some() {
            state.end_linger();
            let until = until.filter(|_| state.pumps != pumps && (state.is_armed || state.has_sleeper));
            if until.is_some_and(|until| until <= Instant::now()) {
                break;
            }
            state = self.advance(state, until)?;
        }
        Ok(state.slots.report(None))
    }

    pub fn close_within(&self, timeout: Duration) -> std::result::Result<(), Undelivered> {
        let report = self.flush_last(timeout).unwrap_or(Ok(()));
        self.detach();
        report
    }

    /// Its callers cannot return an error, and a loss must not be silent.
    pub fn close(&self) {
        if let Err(report) = self.close_within(self.timeout) {
            let _ = writeln!(std::io::stderr(), "leat: a client was closed, and {report}");
        }
    }

    fn detach(&self) {
        let Ok(mut state) = self.lock() else { return };
        state.disarm();
        let Some(client) = state.client.take() else { return };
        state = self.woken.wait_while(state, |state| state.has_sleeper).unwrap_or_else(PoisonError::into_inner);
        while !state.is_armed {
            state.pump(client, 0);
        }
        // SAFETY: State::client() fails from now on, so nothing uses the client or its children again.
        unsafe { sys::leat_detach(client) };
        state.reactor.unpark();
    }
}

/// What the application's handles share. The reactor holds only the connection, so the last handle closes it.
pub struct Owner(pub Arc<Connection>);

impl Drop for Owner {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl std::fmt::Debug for Owner {
    fn fmt(&self, out: &mut std::fmt::Formatter) -> std::fmt::Result {
        write!(out, "Connection({})", self.0.descriptor)
    }
}

/// A topic or a feed. It must not be dropped under the lock.
#[derive(Debug)]
pub struct Child {
    pub owner: Arc<Owner>,
    pub handle: Handle,
    pub close: unsafe extern "C" fn(Handle),
}

impl Drop for Child {
    fn drop(&mut self) {
        let Ok(mut state) = self.owner.0.lock() else { return };
        if state.client.is_some() {
            state.slots.withdraw_commits(self.handle);
            // SAFETY: the client is open and locked, and this is the handle's only owner.
            unsafe { (self.close)(self.handle) }
            self.owner.0.dispatch(&mut state);
        }
    }
}
