// SPDX-License-Identifier: Apache-2.0
//! The client of Leat, a replicated log. It reaches the node on this host through libleat and shared memory.
//!
//! Start with [`attach`]. Whatever can wait returns an [`Op`]: call [`Op::wait`] on it, or `.await` it under any
//! runtime. Threads may share a [`Client`] and its logs and topics.
#![warn(missing_docs)]

mod append;
mod bookmark;
mod call;
mod client;
mod connection;
mod error;
mod op;
mod pipeline;
mod reactor;
mod reader;
mod record;
pub mod service;
mod slots;
mod stream;
mod sys;
mod transaction;

pub use append::{Pending, Position};
pub use client::{Client, Options, Placement, Settings, attach, library_version};
pub use error::{Code, Error, Result, Undelivered};
pub use op::{Op, Step};
pub use pipeline::Pipeline;
pub use reader::{Member, Reader, Start};
pub use record::{Batch, Message, Record};
pub use stream::{Level, Log, Stream, Topic};
pub use transaction::Transaction;
