// SPDX-License-Identifier: Apache-2.0
//! What the crate uses of leat/server.h, leat/caller.h and leat/output.h.
#![allow(non_camel_case_types)]
use crate::sys::{Handle, declare};
use crate::{Code, Error, Result};
use std::ffi::{CString, c_char};

declare! {
    const SERVER_NO_SNAPSHOTS: u32 = 1;
    const SERVER_TEST: u32 = 2;
    const SERVER_QUERIES: u32 = 4;
    const INPUT_COMMAND: u32 = 1;
    const INPUT_TIMER: u32 = 2;
    const INPUT_SESSION_OPEN: u32 = 3;
    const INPUT_SESSION_CLOSE: u32 = 4;
    const INPUT_VERSION: u32 = 5;
    const INPUT_SNAPSHOT: u32 = 6;
    const INPUT_RESTORE: u32 = 7;
    const INPUT_ROLE: u32 = 8;
    const INPUT_CONNECTION: u32 = 9;
    const INPUT_READ: u32 = 10;
    const INPUT_REPLY: u32 = 11;
    const INPUT_EVENT: u32 = 12;
    const INPUT_QUERY: u32 = 13;
    const SERVER_STANDBY: i32 = 1;
    const SERVER_PUBLISHER: i32 = 2;
    const SERVER_HALTED: i32 = 3;
    const ACT_REPLY: u32 = 1;
    const ACT_REJECT: u32 = 2;
    const ACT_EMIT: u32 = 3;
    const ACT_SCHEDULE: u32 = 4;
    const ACT_CANCEL: u32 = 5;
    const ACT_FAIL: u32 = 6;
    const ACT_CLOSE: u32 = 7;
    const CLOSED_BY_CALLER: i32 = 0;
    const CLOSED_BY_SERVICE: i32 = 2;
    const CLOSED_BY_OPERATOR: i32 = 3;
    const EVERSION: i32 = -16;
    const ASK_READ: u32 = 1;
    const ASK_STOP: u32 = 2;
    const CALLER_EVENTS: u32 = 1;
    const CALLER_DIRECT: u32 = 2;
    const CALLER_TLS: u32 = 4;
    const CALLER_QUERIES_ONLY: u32 = 8;
    const CALLER_SESSIONS: u32 = 16;
    const REQUEST_QUERY: u32 = 1;
    const REQUEST_WAKE: u32 = 2;
    const REQUEST_CLOSE: u32 = 4;
    const REQUEST_PAUSE: u32 = 8;
    const REQUEST_CONTINUE: u32 = 16;
    const RUN_NO_KEY: u32 = u32::MAX;
    const REPLY_CALL: u32 = 1;
    const REPLY_EVENT: u32 = 2;
    const REPLY_QUERY: u32 = 4;
    const REPLY_OPENED: u32 = 5;
    const REPLY_CLOSED: u32 = 6;

    struct leat_server_options {
        size: u32, flags: u32, socket: *const c_char, name: *const c_char, version: u64, spin_ns: u64,
        explanation: *mut u8, explanation_bytes: usize
    }
    struct leat_server_run_options { base: leat_server_options, run: *mut leat_server_run }
    struct leat_server_mixed_options { runs: leat_server_run_options, callers: *mut leat_run_caller }
    struct leat_run_caller { session: u64, user: u32, reserved_word: u32 }
    struct leat_run_action { index: u32, kind: u32, length: u32, key_length: u32, id: u64 }
    struct leat_run_command { at: u32, length: u32 }
    struct leat_server_run {
        count: u32, data_bytes: u32, index: u32, action_bytes: u32, commands: [leat_run_command; 1024],
        actions: [u64; 16384]
    }
    struct leat_input {
        kind: u32, code: i32, data: *const u8, length: usize, key: *const u8, key_length: usize, offset: u64,
        time_ns: u64, version: u64, session: u64, id: u64, deadline_ns: u64, user: u32, instance: u32
    }
    struct leat_action {
        kind: u32, reserved_word: u32, data: *const u8, length: usize, key: *const u8, key_length: usize, id: u64,
        deadline_ns: u64
    }
    struct leat_caller_options {
        size: u32, flags: u32, socket: *const c_char, name: *const c_char, label: *const c_char, timeout_ns: u64,
        session_timeout_ns: u64, spin_ns: u64, in_flight_max: u32, reserved_word: u32, explanation: *mut u8,
        explanation_bytes: usize
    }
    struct leat_caller_remote_options {
        base: leat_caller_options, gateways: *const c_char, user: *const c_char, password: *const c_char,
        ca_file: *const c_char
    }
    struct leat_reply {
        kind: u32, error: i32, number: u64, offset: u64, data: *const u8, length: usize, key: *const u8,
        key_length: usize
    }
    struct leat_request { size: u32, flags: u32, data: *const u8, length: usize, deadline_ns: u64 }
    struct leat_session_options {
        size: u32, reserved_word: u32, label: *const c_char, session_timeout_ns: u64, user: *const c_char,
        password: *const c_char, context: u64
    }
    struct leat_session_request { base: leat_request, handle: i64 }
    struct leat_session_reply { base: leat_reply, handle: i64, context: u64 }
    struct leat_header { name: *const u8, name_length: usize, value: *const u8, value_length: usize }
    struct leat_output { size: u32, reserved_word: u32, session: u64, command_offset: u64, void_offset: u64 }
}

unsafe extern "C" {
    pub fn leat_server_open(options: &leat_server_mixed_options, server: &mut Handle) -> i32;
    pub fn leat_server_close(server: Handle);
    pub fn leat_server_next(server: Handle, ns: u64, input: &mut leat_input) -> i32;
    pub fn leat_server_act(server: Handle, action: &leat_action) -> i32;
    pub fn leat_server_ask(server: Handle, what: u32, id: u64, ns: u64) -> i32;
    pub fn leat_server_feed(server: Handle, input: &leat_input) -> i32;
    pub fn leat_caller_open(options: &leat_caller_remote_options, caller: &mut Handle, session: &mut u64) -> i32;
    pub fn leat_caller_close(caller: Handle) -> u32;
    pub fn leat_caller_offer(caller: Handle, data: *const u8, length: usize) -> i64;
    pub fn leat_caller_claim(caller: Handle, length: usize, bytes: Option<&mut *mut u8>) -> i32;
    pub fn leat_caller_poll(caller: Handle, replies: &mut leat_reply, max: u32, ns: u64) -> i32;
    pub fn leat_caller_add(caller: Handle, options: &leat_session_options, reply: Option<&mut leat_reply>) -> i64;
    pub fn leat_caller_poll_sessions(caller: Handle, replies: &mut leat_session_reply, max: u32, ns: u64) -> i32;
    pub fn leat_caller_submit(caller: Handle, request: &leat_session_request, reply: Option<&mut leat_reply>) -> i64;
    pub fn leat_output_decode(header: &leat_header, output: &mut leat_output) -> i32;
}

/// # Safety
/// `data` is null, or has `length` bytes that last for `'a`.
#[inline]
pub unsafe fn lent<'a>(data: *const u8, length: usize) -> Option<&'a [u8]> {
    // SAFETY: see above.
    (!data.is_null()).then(|| unsafe { std::slice::from_raw_parts(data, length) })
}

/// The deadline 0 is none.
#[inline]
pub fn request_of(value: &[u8], deadline_ns: u64) -> leat_request {
    leat_request {
        size: size_of::<leat_request>() as u32,
        flags: 0,
        data: value.as_ptr(),
        length: value.len(),
        deadline_ns,
    }
}

#[inline]
pub fn query_of(request: &[u8]) -> leat_request {
    leat_request { flags: REQUEST_QUERY, ..request_of(request, 0) }
}

/// `session` is a handle from `leat_caller_add`, or 0.
///
/// # Safety
/// The caller is open, and the request's data is valid.
#[inline]
pub unsafe fn submit(caller: Handle, session: i64, request: leat_request, reply: Option<&mut leat_reply>) -> i64 {
    let size = if session == 0 { request.size } else { size_of::<leat_session_request>() as u32 };
    let request = leat_session_request { base: leat_request { size, ..request }, handle: session };
    // SAFETY: see above.
    unsafe { leat_caller_submit(caller, &request, reply) }
}

/// A request without data, such as `REQUEST_WAKE`.
///
/// # Safety
/// The caller is open.
pub unsafe fn control(caller: Handle, session: i64, flags: u32) -> i64 {
    // SAFETY: see above.
    unsafe { submit(caller, session, leat_request { flags, data: std::ptr::null(), ..request_of(&[], 0) }, None) }
}

pub fn c_text(text: &str) -> Result<CString> {
    CString::new(text).map_err(|_| Error::invalid("a name, a label or an option has a zero byte"))
}

/// For what has changed nothing, so that a deadline is a timeout.
pub fn failure(error: i32, why: &[u8]) -> Error {
    let code = if error == crate::sys::EDEADLINE { Code::TIMEOUT } else { Code(error) };
    let why = why.split(|byte| *byte == 0).next().unwrap_or_default();
    Error::Failed { code, detail: 0, explanation: String::from_utf8_lossy(why).into() }
}

#[inline]
pub fn reply_of(error: i32, data: &[u8]) -> Result<&[u8]> {
    match error {
        0 => Ok(data),
        crate::sys::EREJECTED => Err(failure(error, data)),
        _ => Err(Error::OutcomeUnknown(Code(error))),
    }
}

#[inline]
pub fn answer_of(error: i32, data: &[u8]) -> Result<&[u8]> {
    match error {
        0 => Ok(data),
        crate::sys::ETOOBIG => Err(failure(error, b"the query or its answer is too large")),
        _ => Err(failure(error, data)),
    }
}

#[test]
fn the_declarations_match_the_headers() {
    crate::sys::check_claims(&claims());
}
