// SPDX-License-Identifier: Apache-2.0
//! Replicated services (docs/services.md). Implement [`Service`], run it with [`crate::Client::server`], and call it
//! through [`crate::Client::service`]. [`Harness`] tests it without a cluster.
//!
//! Servers and callers have their own connections, so they outlive the client that opened them.
mod caller;
mod harness;
mod machine;
mod server;
mod shared;
mod sys;

pub use caller::{Caller, CallerOptions, Received};
pub use harness::{Event, Harness};
pub use machine::{Command, Context, Outcome, Service};
pub use server::{News, Remote, Role, Server};
pub use shared::{Call, SharedCaller};
