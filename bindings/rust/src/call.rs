// SPDX-License-Identifier: Apache-2.0
//! libleat's calls (leat/async.h) as operations.
use crate::connection::{Owner, State};
use crate::error::{Code, Error, Result, check, outcome};
use crate::op::{Op, Progress, Step};
use crate::sys::{self, Handle, leat_answer};
use std::ffi::CStr;
use std::task::Poll;

#[derive(Clone, Copy, PartialEq)]
pub enum Effect {
    Looks,
    Changes,
}

/// `start` gets the open and locked client, the timeout and the place for the call.
pub fn call<T>(
    owner: &Owner,
    effect: Effect,
    start: impl Fn(Handle, u64, &mut Handle) -> Result<i32> + Send + Unpin,
    take: impl Fn(&leat_answer) -> T + Send + Unpin,
) -> Op<'_, impl Step<T>> {
    Op::new(owner, move |state, progress| step(state, progress, effect, &start).map_ok(|answer| take(&answer)))
}

/// The answer is valid while the lock is held. The operation closes the call when it is dropped.
pub fn step(
    state: &mut State,
    progress: &mut Progress,
    effect: Effect,
    start: &dyn Fn(Handle, u64, &mut Handle) -> Result<i32>,
) -> Poll<Result<leat_answer>> {
    if progress.call.is_none() {
        let mut call = sys::NULL;
        match start(state.client()?, progress.left_ns()?, &mut call)? {
            sys::EAGAIN => return Poll::Pending,
            rc => check(rc)?,
        };
        progress.call = Some(call);
        state.disarm();
    }
    answer(state, progress, effect)
}

/// The rest of a step, once the call has started.
pub fn answer(state: &State, progress: &Progress, effect: Effect) -> Poll<Result<leat_answer>> {
    let call = progress.call.expect("it has started");
    state
        .client()
        .map_err(|error| if effect == Effect::Changes { Error::OutcomeUnknown(Code::CLOSED) } else { error })?;
    let mut answer = leat_answer { size: size_of::<leat_answer>() as u32, ..Default::default() };
    // SAFETY: the client is open and locked, and an answer always has an explanation.
    let explanation = unsafe {
        if check(sys::leat_call_poll(call, &mut answer))? == 0 {
            return Poll::Pending;
        }
        CStr::from_ptr(answer.explanation).to_string_lossy().replace("_ns`", "`") // as Settings names them
    };
    Poll::Ready(outcome(answer.outcome, answer.error, answer.value, &explanation).map(|()| answer))
}

pub fn c_name(name: &str) -> Result<[u8; 256]> {
    let mut bytes = [0; 256];
    if name.len() >= bytes.len() || name.contains('\0') {
        return Err(Error::invalid("a name has at most 255 bytes, and no zero byte"));
    }
    bytes[..name.len()].copy_from_slice(name.as_bytes());
    Ok(bytes)
}
