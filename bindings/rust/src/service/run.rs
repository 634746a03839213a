// SPDX-License-Identifier: Apache-2.0
//! The commands that one input stands for, and the actions that wait for the next call into C (leat/server.h).
use super::sys::{self, leat_run_action, leat_run_caller, leat_run_command, leat_server_run};
use std::alloc::{Layout, alloc_zeroed, dealloc, handle_alloc_error};

#[repr(C)]
struct Shared {
    run: leat_server_run,
    callers: [leat_run_caller; 1024],
}

const LAYOUT: Layout = Layout::new::<Shared>();

pub struct Run {
    /// The server keeps this pointer, and uses it only within its calls.
    pub raw: *mut leat_server_run,
    has_reply: bool,
}

// SAFETY: it owns the memory.
unsafe impl Send for Run {}
// SAFETY: its methods need `&mut self`.
unsafe impl Sync for Run {}

impl Run {
    pub fn new() -> Self {
        // SAFETY: the size is not 0.
        let raw = unsafe { alloc_zeroed(LAYOUT) };
        if raw.is_null() {
            handle_alloc_error(LAYOUT);
        }
        Run { raw: raw.cast(), has_reply: false }
    }

    /// The server keeps this pointer too.
    pub fn callers(&self) -> *mut leat_run_caller {
        // SAFETY: `raw` is the start of a `Shared`.
        unsafe { (&raw mut (*self.raw.cast::<Shared>()).callers).cast() }
    }

    /// The session and the uid of a command. `None`: it has those of the input.
    #[inline]
    pub fn caller(&self, index: u32) -> Option<(u64, u32)> {
        // SAFETY: `raw` is the start of a `Shared`, and no call into C is in progress.
        let caller = unsafe { &(*self.raw.cast::<Shared>()).callers[index as usize] };
        (caller.session != 0).then_some((caller.session, caller.user))
    }

    /// `None` behind the last command.
    #[inline]
    pub fn begin(&mut self, index: u32) -> Option<leat_run_command> {
        // SAFETY: no call into C is in progress.
        let run = unsafe { &mut *self.raw };
        (index < run.count).then(|| {
            (run.index, self.has_reply) = (index, false);
            run.commands[index as usize]
        })
    }

    /// Returns false if C must take the action now (BD15). An empty key is none.
    #[inline]
    pub fn add(&mut self, kind: u32, key: &[u8], data: &[u8], id: u64) -> bool {
        // SAFETY: no call into C is in progress.
        let run = unsafe { &mut *self.raw };
        let is_repeated = kind != sys::ACT_EMIT && std::mem::replace(&mut self.has_reply, true);
        let room = &mut run.actions[run.action_bytes as usize / 8..];
        let words = (size_of::<leat_run_action>() + key.len() + data.len()).div_ceil(8);
        if run.count == 0 || is_repeated || words > room.len() {
            return false;
        }
        let key_length = if key.is_empty() { sys::RUN_NO_KEY } else { key.len() as u32 };
        // SAFETY: the room is aligned, and holds all three parts.
        unsafe {
            let head = room.as_mut_ptr().cast::<leat_run_action>();
            head.write(leat_run_action { index: run.index, kind, length: data.len() as u32, key_length, id });
            let bytes = head.add(1).cast::<u8>();
            bytes.copy_from_nonoverlapping(key.as_ptr(), key.len());
            bytes.add(key.len()).copy_from_nonoverlapping(data.as_ptr(), data.len());
        }
        run.action_bytes += 8 * words as u32;
        true
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        // SAFETY: a machine closes its server before it drops its fields.
        unsafe { dealloc(self.raw.cast(), LAYOUT) }
    }
}
