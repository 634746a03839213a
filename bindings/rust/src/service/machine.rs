// SPDX-License-Identifier: Apache-2.0
//! The trait of a service, and the dispatch of libleat-service's inputs to it.
use super::failures::log_failure;
use super::run::Run;
use super::sys::{self, c_text, failure, leat_action, leat_input, lent};
use crate::Result;
use crate::error::check;
use crate::sys::Handle;
use std::ffi::CStr;
use std::fs::File;
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::os::fd::BorrowedFd;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::ptr::null;

/// An error, like a panic, stops the process and names the offset. For a bad command use [`Context::reject`] or
/// [`Context::decode`].
pub type Outcome = std::result::Result<(), Box<dyn std::error::Error>>;

/// A deterministic state machine.
#[allow(unused_variables)]
pub trait Service {
    /// The newest logic that the type has. [`Context::version`] is the one in force.
    const VERSION: u64 = 1;

    /// Handles a call, or a plain record of `NAME.in`.
    fn apply(&mut self, command: Command, context: &mut Context) -> Outcome;

    /// Writes the state.
    fn snapshot(&self, file: &mut dyn Write) -> Outcome;

    /// Reads a snapshot into a new instance.
    fn restore(&mut self, file: &mut dyn BufRead) -> Outcome;

    /// The timer has fired, and no longer exists.
    fn on_timer(&mut self, timer: u64, context: &mut Context) -> Outcome {
        Ok(())
    }

    /// A caller has connected.
    fn on_session_open(&mut self, session: u64, label: &str, context: &mut Context) -> Outcome {
        Ok(())
    }

    /// A session has ended. `expired` is true unless its caller closed it: see [`Context::close_reason`].
    fn on_session_close(&mut self, session: u64, expired: bool, context: &mut Context) -> Outcome {
        Ok(())
    }

    /// An operator has raised [`Context::version`].
    fn on_version(&mut self, context: &mut Context) -> Outcome {
        Ok(())
    }
}

/// A service that answers queries. Run it with [`crate::Client::server_with_queries`].
pub trait QueryHandler: Service {
    /// Writes the answer for the uid `user` into `answer`, which is empty. An error or a panic fails only this query:
    /// its caller gets [`crate::Code::REJECTED`], with the error's text.
    fn query(&self, request: &[u8], user: u32, answer: &mut Vec<u8>) -> Outcome;
}

type Handler<S> = fn(&S, &[u8], u32, &mut Vec<u8>) -> Outcome;

/// Gives the text of an error or a panic. Formatting or dropping either runs the program's code, and may panic too.
pub fn caught(work: impl FnOnce() -> Outcome) -> std::result::Result<(), String> {
    catch_unwind(AssertUnwindSafe(|| work().map_err(|error| error.to_string()))).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
        let text = text.unwrap_or("a panic").to_owned();
        std::mem::forget(catch_unwind(AssertUnwindSafe(|| drop(panic))));
        Err(text)
    })
}

/// What [`Service::apply`] gets.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Command<'a> {
    /// The caller's bytes.
    pub value: &'a [u8],
    /// Only a plain record can have one.
    pub key: Option<&'a [u8]>,
}

/// Why a session has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CloseReason {
    /// Its caller has closed it.
    Caller,
    /// Its caller was silent for its timeout, or its calls were lost.
    Expired,
    /// [`Context::close_session`].
    Service,
    /// `leat service close`.
    Operator,
}

/// Describes one input, and acts for it.
pub struct Context<'a> {
    server: Handle,
    input: &'a leat_input,
    /// Of the command within its run.
    index: u32,
    session: u64,
    user: u32,
    run: AssertUnwindSafe<&'a mut Run>,
}

impl Context<'_> {
    /// The log time, since 1970. It is the service's only clock.
    pub fn time_ns(&self) -> u64 {
        self.input.time_ns
    }

    /// Of the record in `NAME.in`.
    pub fn offset(&self) -> u64 {
        self.input.offset + u64::from(self.index)
    }

    /// Of the logic that is in force.
    pub fn version(&self) -> u64 {
        self.input.version
    }

    /// `None` for a plain record or a timer.
    pub fn session(&self) -> Option<u64> {
        Some(self.session).filter(|session| *session != 0)
    }

    /// The session's uid.
    pub fn user(&self) -> Option<u32> {
        self.session().map(|_| self.user)
    }

    /// Of the timer that fires.
    pub fn deadline_ns(&self) -> u64 {
        self.input.deadline_ns
    }

    /// `None` outside [`Service::on_session_close`].
    pub fn close_reason(&self) -> Option<CloseReason> {
        (self.input.kind == sys::INPUT_SESSION_CLOSE).then_some(match self.input.code {
            sys::CLOSED_BY_CALLER => CloseReason::Caller,
            sys::CLOSED_BY_SERVICE => CloseReason::Service,
            sys::CLOSED_BY_OPERATOR => CloseReason::Operator,
            _ => CloseReason::Expired,
        })
    }

    /// At most once for a command. Without it, the caller gets an empty reply.
    pub fn reply(&mut self, value: impl AsRef<[u8]>) -> Outcome {
        self.output(sys::ACT_REPLY, &[], value.as_ref(), 0).map_err(|_| "only apply can reply, and only once")?;
        Ok(())
    }

    /// The caller gets [`crate::Code::REJECTED`]. Changes of the state, events and timers are not undone.
    pub fn reject(&mut self, reason: &str) -> Outcome {
        self.output(sys::ACT_REJECT, &[], reason.as_bytes(), 0).map_err(|_| "only apply can reject")?;
        Ok(())
    }

    /// Publishes an event exactly once. An empty key is none. With a session, its caller gets the event too.
    pub fn emit(&mut self, session: Option<u64>, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Outcome {
        self.output(sys::ACT_EMIT, key.as_ref(), value.as_ref(), session.unwrap_or(0))?;
        Ok(())
    }

    /// Sets or moves a timer, in log time. Returns whether it existed.
    pub fn schedule(&mut self, timer: u64, deadline_ns: u64) -> bool {
        self.act(sys::ACT_SCHEDULE, &[], leat_action { id: timer, deadline_ns, ..Default::default() }) == Ok(1)
    }

    /// Returns whether the timer existed.
    pub fn cancel(&mut self, timer: u64) -> bool {
        self.act(sys::ACT_CANCEL, &[], leat_action { id: timer, ..Default::default() }) == Ok(1)
    }

    /// Returns whether it was open. [`Service::on_session_close`] follows this input and its reply.
    pub fn close_session(&mut self, session: u64) -> bool {
        self.act(sys::ACT_CLOSE, &[], leat_action { id: session, ..Default::default() }) == Ok(1)
    }

    #[inline]
    fn output(&mut self, kind: u32, key: &[u8], data: &[u8], id: u64) -> Result<()> {
        if !self.run.add(kind, key, data, id) {
            let pointer = if key.is_empty() { null() } else { key.as_ptr() };
            self.act(kind, data, leat_action { key: pointer, key_length: key.len(), id, ..Default::default() })?;
        }
        Ok(())
    }

    #[inline]
    fn act(&mut self, kind: u32, data: &[u8], rest: leat_action) -> Result<i32> {
        // SAFETY: the machine keeps the server open, and the bytes are copied.
        match unsafe {
            sys::leat_server_act(self.server, &leat_action { kind, data: data.as_ptr(), length: data.len(), ..rest })
        } {
            rc @ crate::sys::ETOOBIG => Err(failure(rc, b"an event with its key is larger than 1 MiB less 256 bytes")),
            rc => check(rc),
        }
    }
}

/// An input whose bytes last until the machine's next step.
pub struct Given<'a, S> {
    pub input: leat_input,
    pub bytes: Command<'a>,
    pub service: &'a S,
}

pub struct Machine<S> {
    pub server: Handle,
    pub instances: [S; 2],
    factory: Box<dyn FnMut() -> S + Send>,
    run: Run,
    pub handler: Option<Handler<S>>,
    answer: Vec<u8>,
}

impl<S: Service> Machine<S> {
    pub fn open(
        socket: Option<&CStr>,
        name: &str,
        flags: u32,
        mut factory: Box<dyn FnMut() -> S + Send>,
    ) -> Result<Self> {
        let (name, mut why, mut server) = (c_text(name)?, [0; 512], crate::sys::NULL);
        let (instances, run) = ([factory(), factory()], Run::new());
        let base = sys::leat_server_options {
            size: size_of::<sys::leat_server_mixed_options>() as u32,
            flags,
            socket: socket.map_or(null(), CStr::as_ptr),
            name: name.as_ptr(),
            version: S::VERSION,
            spin_ns: 0,
            explanation: why.as_mut_ptr(),
            explanation_bytes: why.len(),
        };
        let runs = sys::leat_server_run_options { base, run: run.raw };
        let options = sys::leat_server_mixed_options { runs, callers: run.callers() };
        // SAFETY: the strings outlive the call.
        match unsafe { sys::leat_server_open(&options, &mut server) } {
            0 => Ok(Machine { server, instances, factory, run, handler: None, answer: Vec::new() }),
            error => Err(failure(error, &why)),
        }
    }

    /// Takes the next input, and gives it to the service if it is the service's.
    pub fn step(&mut self, timeout_ns: u64) -> Result<Given<'_, S>> {
        let mut input = leat_input::default();
        // SAFETY: the server is open. The result borrows `self`, so its bytes end before the next call.
        let (rc, value, key) = unsafe {
            let rc = sys::leat_server_next(self.server, timeout_ns, &mut input);
            (rc, lent(input.data, input.length).unwrap_or_default(), lent(input.key, input.key_length))
        };
        if rc < 0 {
            return Err(failure(rc, value));
        }
        let (bytes, service) = (Command { value, key }, &mut self.instances[input.instance as usize]);
        let run = AssertUnwindSafe(&mut self.run);
        let mut context =
            Context { server: self.server, input: &input, index: 0, session: input.session, user: input.user, run };
        let outcome = match self.handler {
            Some(handler) if input.kind == sys::INPUT_QUERY => {
                caught(|| Self::answer(service, handler, &mut self.answer, &mut context))
            }
            _ => caught(|| Self::dispatch(service, &mut self.factory, bytes, &mut context)),
        };
        if let Err(reason) = outcome {
            if input.kind >= sys::INPUT_SNAPSHOT {
                eprintln!("leat: the snapshot or restore failed: {reason}");
            }
            context.act(sys::ACT_FAIL, reason.as_bytes(), leat_action::default())?;
        }
        Ok(Given { input, bytes, service: &self.instances[0] })
    }

    fn apply(service: &mut S, key: Option<&[u8]>, context: &mut Context) -> Outcome {
        while let Some(place) = context.run.begin(context.index) {
            // SAFETY: the input's data holds all commands of its run, until the next step.
            let value = unsafe { lent(context.input.data.add(place.at as usize), place.length as usize) };
            if let Some(caller) = context.run.caller(context.index) {
                (context.session, context.user) = caller;
            }
            service.apply(Command { value: value.unwrap_or_default(), key }, context)?;
            context.index += 1;
        }
        Ok(())
    }

    fn answer(service: &S, handler: Handler<S>, answer: &mut Vec<u8>, context: &mut Context) -> Outcome {
        while let Some(place) = context.run.begin(context.index) {
            // SAFETY: the input's data holds all queries of its run, until the next step.
            let request = unsafe { lent(context.input.data.add(place.at as usize), place.length as usize) };
            answer.clear();
            match caught(|| handler(service, request.unwrap_or_default(), context.input.user, answer)) {
                Ok(()) => context.reply(&answer)?,
                Err(reason) => {
                    log_failure(format_args!("a query of uid {} failed", context.input.user), &reason);
                    context.reject(&reason)?
                }
            }
            context.index += 1;
        }
        Ok(())
    }

    fn dispatch(service: &mut S, factory: &mut dyn FnMut() -> S, command: Command, context: &mut Context) -> Outcome {
        let input = context.input;
        // SAFETY: it is called only for an input that has an open descriptor.
        let file = || unsafe { BorrowedFd::borrow_raw(input.code) }.try_clone_to_owned().map(File::from);
        match input.kind {
            sys::INPUT_COMMAND => Self::apply(service, command.key, context),
            sys::INPUT_TIMER => service.on_timer(input.id, context),
            sys::INPUT_SESSION_OPEN => {
                service.on_session_open(input.session, &String::from_utf8_lossy(command.value), context)
            }
            sys::INPUT_SESSION_CLOSE => service.on_session_close(input.session, input.code != 0, context),
            sys::INPUT_VERSION => service.on_version(context),
            sys::INPUT_SNAPSHOT => {
                let mut sink = BufWriter::new(file()?);
                service.snapshot(&mut sink)?;
                Ok(sink.flush()?)
            }
            sys::INPUT_RESTORE => {
                *service = factory();
                if input.code < 0 { Ok(()) } else { service.restore(&mut BufReader::new(file()?)) }
            }
            _ => Ok(()),
        }
    }
}

impl<S> Drop for Machine<S> {
    fn drop(&mut self) {
        // SAFETY: a Server has taken the handle from its remotes before this.
        unsafe { sys::leat_server_close(self.server) }
    }
}
