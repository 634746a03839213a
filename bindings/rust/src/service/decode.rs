// SPDX-License-Identifier: Apache-2.0
//! Decodes a command before the service touches its state (BD21).
use super::failures::log_failure;
use super::machine::{Command, Context, caught};
use std::collections::TryReserveError;
use std::error::Error;
use std::{fmt, io};

/// What a decoder returns. See [`Context::decode`].
pub type Decoded<T> = Result<T, Box<dyn Error>>;

/// The error with which a decoder gives its own reason for a rejection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidCommand(String);

impl InvalidCommand {
    /// The caller gets the reason, which must be deterministic.
    pub fn new(reason: impl Into<String>) -> Self {
        InvalidCommand(reason.into())
    }
}

impl fmt::Display for InvalidCommand {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        out.write_str(&self.0)
    }
}

impl Error for InvalidCommand {}

/// Whether another process might have decoded the command. A parser may have wrapped such an error.
fn depends_on_process(error: &(dyn Error + 'static)) -> bool {
    let is_systems = |error: &io::Error| {
        error.raw_os_error().is_some()
            || matches!(error.kind(), io::ErrorKind::OutOfMemory | io::ErrorKind::Interrupted)
            || error.get_ref().is_some_and(|inner| depends_on_process(inner))
    };
    error.is::<TryReserveError>()
        || error.downcast_ref().is_some_and(is_systems)
        || error.source().is_some_and(depends_on_process)
}

impl Context<'_> {
    /// Parses and validates a command without the state. `decoder` also gets the version in force. An error or a
    /// panic there rejects this command alone, and gives `None`. The caller gets the text of an [`InvalidCommand`],
    /// and a fixed text otherwise. An error that depends on the process, such as a lack of memory, is returned.
    pub fn decode<'a, T>(
        &mut self,
        command: Command<'a>,
        decoder: fn(Command<'a>, u64) -> Decoded<T>,
    ) -> Decoded<Option<T>> {
        let (mut decoded, mut fatal, mut reason) = (None, None, None);
        let outcome = caught(|| {
            match decoder(command, self.version()) {
                Ok(value) => decoded = Some(value),
                Err(error) if depends_on_process(&*error) => fatal = Some(error),
                Err(error) => reason = Some(error.downcast::<InvalidCommand>()?),
            }
            Ok(())
        });
        if let Some(reason) = reason {
            self.reject(&reason.0)?;
        } else if let Err(text) = outcome {
            log_failure(format_args!("the command at offset {} is malformed", self.offset()), &text);
            self.reject("the command is malformed")?;
        }
        fatal.map_or(Ok(decoded), Err)
    }
}
