// SPDX-License-Identifier: Apache-2.0
//! One process of a replicated service.
use super::machine::{Given, Machine, QueryHandler, Service, caught};
use super::sys::{self, failure};
use crate::error::check;
use crate::op::nanoseconds;
use crate::sys::{EEND, Handle};
use crate::{Client, Code, Result};
use std::collections::HashMap;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// What a process does for its service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It has not caught up with the commands.
    Loading,
    /// It compares its output with the publisher's.
    Standby,
    /// Two processes can have this role for a moment.
    Publisher,
    /// The whole service waits for an operator.
    Halted,
}

/// Concerns this process alone, so it must not change the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum News {
    /// The role has changed.
    Role(Role),
    /// Whether the node is up, and the commands have a leader.
    Connection(bool),
}

type Look<S> = Box<dyn FnOnce(Result<&S>) + Send>;

struct Reads<S> {
    server: Option<Handle>,
    tickets: u64,
    waiting: HashMap<u64, Look<S>>,
}

/// Lets other threads read and stop a [`Server`].
pub struct Remote<S>(Arc<Mutex<Reads<S>>>);

impl<S> Clone for Remote<S> {
    fn clone(&self) -> Self {
        Remote(self.0.clone())
    }
}

impl<S> Remote<S> {
    /// Makes [`Server::run`] return.
    pub fn stop(&self) {
        if let Some(server) = self.lock().server {
            // SAFETY: the lock keeps the server open.
            unsafe { sys::leat_server_ask(server, sys::ASK_STOP, 0, 0) };
        }
    }

    /// Calls `look` on the serving thread, once the state includes every command that was applied anywhere.
    /// If it panics, the read fails with [`Code::REJECTED`], and the server goes on.
    pub fn read<T: Send + 'static>(&self, timeout: Duration, look: impl FnOnce(&S) -> T + Send + 'static) -> Result<T> {
        let (sender, answer) = mpsc::channel();
        let mut reads = self.lock();
        let (server, ticket) = (reads.server.ok_or(Code::CLOSED)?, reads.tickets);
        // SAFETY: the lock keeps the server open.
        check(unsafe { sys::leat_server_ask(server, sys::ASK_READ, ticket, nanoseconds(timeout)) })?;
        reads.tickets += 1;
        let reply = move |service: Result<&S>| {
            let outcome = caught(|| {
                drop(sender.send(service.map(look)));
                Ok(())
            });
            if let Err(reason) = outcome {
                drop(sender.send(Err(failure(Code::REJECTED.0, reason.as_bytes()))));
            }
        };
        reads.waiting.insert(ticket, Box::new(reply));
        drop(reads);
        answer
            .recv_timeout(timeout)
            .map_err(|why| if why == RecvTimeoutError::Timeout { Code::TIMEOUT } else { Code::CLOSED })?
    }

    fn lock(&self) -> MutexGuard<'_, Reads<S>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A process that has joined a service.
#[must_use = "a server does nothing until .run()"]
pub struct Server<S> {
    machine: Machine<S>,
    remote: Remote<S>,
}

impl Client {
    /// Joins a replicated service. `factory` makes a new instance for each restore. It blocks the thread.
    pub fn server<S: Service>(&self, name: &str, factory: impl FnMut() -> S + Send + 'static) -> Result<Server<S>> {
        Machine::open(self.socket()?, name, 0, Box::new(factory)).map(Server::new)
    }

    /// As [`Client::server`], for a process that also answers queries.
    pub fn server_with_queries<S: QueryHandler>(
        &self,
        name: &str,
        factory: impl FnMut() -> S + Send + 'static,
    ) -> Result<Server<S>> {
        let mut machine = Machine::open(self.socket()?, name, sys::SERVER_QUERIES, Box::new(factory))?;
        machine.handler = Some(<S as QueryHandler>::query);
        Ok(Server::new(machine))
    }
}

impl<S: Service> Server<S> {
    fn new(machine: Machine<S>) -> Self {
        let reads = Reads { server: Some(machine.server), tickets: 0, waiting: HashMap::new() };
        Server { machine, remote: Remote(Arc::new(Mutex::new(reads))) }
    }

    /// For other threads.
    pub fn remote(&self) -> Remote<S> {
        self.remote.clone()
    }

    /// Serves on this thread, until [`Remote::stop`] or the end of `leat service replay`. A failure of the service gives
    /// [`Code::REJECTED`], and names the offset. [`Code::DIFFERS`] means that this process alone gives other output.
    pub fn run(self) -> Result<()> {
        self.run_with(drop)
    }

    /// As [`Server::run`], with a listener.
    pub fn run_with(mut self, mut listener: impl FnMut(News)) -> Result<()> {
        loop {
            let Given { input, bytes, service } = match self.machine.step(u64::MAX) {
                Err(error) if error.is(Code(EEND)) => return Ok(()),
                other => other?,
            };
            match (input.kind, input.code) {
                (sys::INPUT_ROLE, sys::SERVER_STANDBY) => listener(News::Role(Role::Standby)),
                (sys::INPUT_ROLE, sys::SERVER_PUBLISHER) => listener(News::Role(Role::Publisher)),
                (sys::INPUT_ROLE, sys::SERVER_HALTED) => {
                    eprintln!("leat: the service is halted: {}", String::from_utf8_lossy(bytes.value));
                    listener(News::Role(Role::Halted));
                }
                (sys::INPUT_ROLE, _) => listener(News::Role(Role::Loading)),
                (sys::INPUT_CONNECTION, code) => listener(News::Connection(code == 1)),
                (sys::INPUT_READ, code) => {
                    let Some(look) = self.remote.lock().waiting.remove(&input.id) else { continue };
                    look(if code == 0 { Ok(service) } else { Err(failure(code, &[])) });
                }
                _ => {}
            }
        }
    }
}

impl<S> Drop for Server<S> {
    fn drop(&mut self) {
        let mut reads = self.remote.lock();
        reads.server = None;
        reads.waiting.clear();
    }
}
