// SPDX-License-Identifier: Apache-2.0
//! What the crate uses of libleat's headers. A test has the C compiler check every struct and constant.
#![allow(non_camel_case_types)]
use std::ffi::{c_char, c_void};

macro_rules! declare {
    ($(const $constant:ident: $kind:ty = $value:expr;)* $(struct $name:ident { $($field:ident: $type:ty),* })*) => {
        $(pub const $constant: $kind = $value;)*
        $(
            #[repr(C)]
            #[derive(Clone, Copy)]
            pub struct $name { $(pub $field: $type),* }

            impl Default for $name {
                #[inline]
                fn default() -> Self {
                    // SAFETY: it has only numbers and raw pointers.
                    unsafe { std::mem::zeroed() }
                }
            }
        )*

        #[cfg(test)]
        fn claims() -> Vec<String> {
            let mut claims = vec![$(format!("LEAT_{} == {}", stringify!($constant), $constant)),*];
            $(
                let name = stringify!($name);
                claims.push(format!("sizeof(struct {name}) == {}", size_of::<$name>()));
                for (field, at, size) in [$((stringify!($field), std::mem::offset_of!($name, $field), size_of::<$type>())),*] {
                    claims.push(format!("offsetof(struct {name}, {field}) == {at}"));
                    claims.push(format!("sizeof((struct {name}){{0}}.{field}) == {size}"));
                }
            )*
            claims
        }
    };
}
pub(crate) use declare;

declare! {
    const RESOURCE_REPLICATED: u32 = 1;
    const RESOURCE_COMPACTED: u32 = 2;
    const ADMIN_LOG_OPEN: u32 = 1;
    const ADMIN_LOG_LIST: u32 = 2;
    const ADMIN_LOG_CREATE: u32 = 3;
    const ADMIN_LOG_DELETE: u32 = 4;
    const ADMIN_TOPIC_LIST: u32 = 6;
    const ADMIN_TOPIC_CREATE: u32 = 7;
    const ADMIN_TOPIC_DELETE: u32 = 8;
    const ADMIN_TOPIC_GROW: u32 = 10;
    const ADMIN_PLACEMENTS: u32 = 11;
    const FLAT_NULL: u32 = 1;
    const FLAT_TIMED: u32 = 2;
    const FLAT_KEY: u32 = 4;
    const FLAT_AT: u32 = 8;
    const FLAT_JOINED: u32 = 16;
    const FLAT_FENCE: u32 = 32;
    const FLAT_EXPECT: u32 = 64;
    const FLAT_TXN: u32 = 128;
    const COMMIT_ORDERED: u32 = 2;
    const FEED_FOLLOW: u32 = 1;
    const EINVAL: i32 = -1;
    const EAGAIN: i32 = -2;
    const ETOOBIG: i32 = -3;
    const ENOLOG: i32 = -4;
    const EDEADLINE: i32 = -6;
    const EROLLBACK: i32 = -10;
    const ETRIMMED: i32 = -11;
    const ECLOSED: i32 = -13;
    const ENONODE: i32 = -44;
    const EEXISTS: i32 = -26;
    const ENOTFOUND: i32 = -32;
    const ESYSTEM: i32 = -33;
    const ECONDITION: i32 = -36;
    const EFENCEDOUT: i32 = -37;
    const EFORK: i32 = -41;
    const ECONFLICT: i32 = -49;
    const EREVOKED: i32 = -51;
    const EEND: i32 = -55;
    const ESTALE: i32 = -57;
    const ENOSESSION: i32 = -8;
    const EREJECTED: i32 = -59;
    const EDIFFERS: i32 = -60;
    const ENOPROCESS: i32 = -62;
    const ACK_DURABLE: u32 = 1;
    const ACK_REPLICATED: u32 = 2;
    const STATE_NODE_UP: u32 = 1;
    const STATE_BUSY: u32 = 2;
    const STATE_OPENING: u32 = 4;
    const STATE_NODE_SILENT: u32 = 32;
    const STATE_NO_LEADER: u32 = 64;
    const CHAINED: u64 = 1 << 63;
    const END_OK: u32 = 0;
    const END_NO: u32 = 1;
    const FROM_OFFSET: u32 = 0;
    const FROM_START: u32 = 1;
    const FROM_END: u32 = 2;
    const FROM_TIME: u32 = 3;

    struct leat_options {
        socket: *const c_char, ring_bytes: usize, in_flight_max: u32, attach_timeout_ns: u64, explanation: *mut u8,
        explanation_bytes: usize, reserved: [u64; 1], linger_ns: u64
    }
    struct leat_result {
        sequence: u64, position: u64, offset: u64, user: u64, log: u32, error: i32, ack: u32, last_sequence: u64,
        latency_ns: u64, detail: u64, record_count: u32, reserved_word: u32, reserved: [u64; 3]
    }
    struct leat_answer {
        size: u32, error: i32, outcome: u32, log: u32, value: u64, handle: Handle, explanation: *const c_char,
        items: *const u8, item_count: u32, item_bytes: u32
    }
    struct leat_flat {
        size: u32, bytes: u32, flags: u32, log: u32, partition: u32, value_length: u32, key_length: u32,
        header_count: u32, offset: u64, user: u64, time_ns: u64, create_time_ns: i64
    }
    struct leat_bookmark {
        offset: u64, history: u64, witness_end: u64, witness_time_ns: u64, image_time_ns: u64, witness_crc: u32,
        flags: u32
    }
    struct leat_feed_options {
        size: u32, flags: u32, topic: *const c_char, group: *const c_char, member: *const c_char, log: u32, from: u32,
        value: u64, level: u32, reserved_word: u32, lease_ns: u64
    }
    struct leat_feed_resume {
        options: leat_feed_options, bookmarks: *const leat_bookmark, bookmark_count: usize
    }
    struct leat_resource {
        size: u32, flags: u32, name: [u8; 256], log: u32, partitions: u32, replicas: u32, entry_bytes_max: u32,
        segment_bytes: u64, arena_bytes: u64, retention_bytes: u64, retention_ns: u64, compact_lag_ns: u64,
        tombstone_ns: u64, created_ns: u64
    }
    struct leat_placement {
        size: u32, log: u32, name: [u8; 48], leader_node: u32, is_moving: u32, replica_count: u32, replicas: [u32; 7]
    }
}

/// A client, call, topic or feed.
#[repr(transparent)]
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Handle(*mut c_void);

pub const NULL: Handle = Handle(std::ptr::null_mut());

// SAFETY: a non-blocking client may move between threads.
unsafe impl Send for Handle {}
// SAFETY: a handle is used only under its client's lock.
unsafe impl Sync for Handle {}

#[repr(C)]
pub struct pollfd {
    pub fd: i32,
    pub events: i16,
    pub revents: i16,
}

type Hook = Option<extern "C" fn()>;

unsafe extern "C" {
    pub fn poll(descriptors: &mut pollfd, count: u64, timeout_ms: i32) -> i32;
    pub safe fn pthread_atfork(prepare: Hook, parent: Hook, child: Hook) -> i32;

    pub safe fn leat_version() -> *const c_char;
    pub safe fn leat_error_name(error: i32) -> *const c_char;
    pub safe fn leat_error_text(error: i32) -> *const c_char;
    pub safe fn leat_outcome(error: i32) -> u32;
    pub fn leat_attach(options: &leat_options, client: &mut Handle) -> i32;
    pub fn leat_nonblocking(client: Handle) -> i32;
    pub fn leat_detach(client: Handle);
    pub fn leat_state(client: Handle, flags: u32) -> u32;
    pub fn leat_wake(client: Handle);
    pub fn leat_in_flight(client: Handle) -> u32;
    pub fn leat_poll(client: Handle, results: *mut leat_result, max: u32) -> i32;
    pub fn leat_wait(client: Handle, results: *mut leat_result, max: u32, ns: u64) -> i32;
    pub fn leat_append_start(
        client: Handle,
        log: u32,
        data: *const u8,
        length: usize,
        ack: u32,
        ns: u64,
        user: u64,
        sequence: &mut u64,
    ) -> i32;
    pub fn leat_bulk_append(
        client: Handle,
        flats: *const u64,
        bytes: usize,
        ack: u32,
        ns: u64,
        used: &mut usize,
    ) -> i32;
    pub fn leat_bulk_route(topic: Handle, flats: *mut u64, bytes: usize) -> i32;
    pub fn leat_bulk_commit_start(
        client: Handle,
        flats: *const u64,
        bytes: usize,
        feed: Handle,
        flags: u32,
        ns: u64,
        call: &mut Handle,
    ) -> i32;
    pub fn leat_call_poll(call: Handle, answer: &mut leat_answer) -> i32;
    pub fn leat_call_close(call: Handle);
    pub fn leat_admin_start(client: Handle, operation: u32, of: &leat_resource, ns: u64, call: &mut Handle) -> i32;
    pub fn leat_log_end_start(client: Handle, log: u32, level: u32, ns: u64, call: &mut Handle) -> i32;
    pub fn leat_topic_open_start(client: Handle, name: &[u8; 256], ns: u64, call: &mut Handle) -> i32;
    pub fn leat_topic_refresh_start(topic: Handle, ns: u64, call: &mut Handle) -> i32;
    pub fn leat_topic_close(topic: Handle);
    pub fn leat_feed_open_start(client: Handle, options: &leat_feed_resume, ns: u64, call: &mut Handle) -> i32;
    pub fn leat_feed_close(feed: Handle);
    pub fn leat_feed_read_into(
        feed: Handle,
        max: u32,
        buffer: *mut u64,
        capacity: usize,
        overflow: &mut *const u64,
        bytes: &mut usize,
    ) -> i32;
    pub fn leat_feed_bookmarks(feed: Handle, bookmarks: *mut leat_bookmark, max: usize) -> i32;
    pub fn leat_feed_renew_start(feed: Handle, ns: u64, call: &mut Handle) -> i32;
    pub fn leat_feed_commit_start(feed: Handle, ns: u64, call: &mut Handle) -> i32;
    pub fn leat_feed_rewind(feed: Handle) -> i32;
    pub fn leat_feed_partitions(feed: Handle, partitions: *mut u32, max: u32) -> u32;
}

#[test]
fn the_declarations_match_the_headers() {
    check_claims(&claims());
}

#[cfg(test)]
pub fn check_claims(claims: &[String]) {
    let mut source =
        ["admin", "bulk", "caller", "output", "server"].map(|name| format!("#include <leat/{name}.h>\n")).concat();
    source.extend(claims.iter().map(|claim| format!("_Static_assert({claim}, \"{claim}\");")));
    let compile = r#"echo "$0" | cc $(pkg-config --cflags leat-service) -fsyntax-only -xc -"#;
    assert!(std::process::Command::new("sh").args(["-c", compile, &source]).status().unwrap().success());
}
