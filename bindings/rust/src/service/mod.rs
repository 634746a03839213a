// SPDX-License-Identifier: Apache-2.0
//! Replicated services (docs/develop/services.md). Implement [`Service`], run it with [`crate::Client::server`], and call it
//! through [`crate::Client::service`]. [`crate::Client::events`] reads its events, and [`Harness`] tests it without
//! a cluster.
//!
//! Servers and callers have their own connections, so they outlive the client that opened them.
mod caller;
mod decode;
mod events;
mod failures;
mod harness;
mod machine;
mod run;
mod server;
mod sessions;
mod shared;
mod shared_sessions;
mod sys;

pub use caller::{Caller, CallerOptions, Gateways, Received};
pub use decode::{Decoded, InvalidCommand};
pub use events::{EventBatch, EventReader, EventRecord};
pub use harness::{Event, Harness};
pub use machine::{CloseReason, Command, Context, Outcome, QueryHandler, Service};
pub use server::{News, Remote, Role, Server};
pub use sessions::{Session, SessionOptions, Sessions};
pub use shared::{Call, SharedCaller};
pub use shared_sessions::{SharedSession, SharedSessions, Waiting};
