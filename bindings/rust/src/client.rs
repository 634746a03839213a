// SPDX-License-Identifier: Apache-2.0
//! Attaching, and logs and topics by name.
use crate::call::{Effect, c_name, call};
use crate::connection::{Child, Connection, Owner};
use crate::op::{Op, Step, nanoseconds};
use crate::sys::{self, leat_placement, leat_resource};
use crate::{Error, Log, Result, Stream, Topic, Transaction, Undelivered};
use std::collections::BTreeMap;
use std::ffi::{CStr, CString};
use std::path::PathBuf;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

/// How to attach.
#[derive(Clone, Debug)]
pub struct Options {
    /// By default `$LEAT_SOCKET`, else /run/leat/leat.sock or a node of `leat cluster up`.
    pub socket: Option<PathBuf>,
    /// Of each operation; 30 s by default.
    pub timeout: Duration,
    /// 4,096 appends by default.
    pub in_flight_max: u32,
}

impl Default for Options {
    fn default() -> Options {
        Options { socket: None, timeout: Duration::from_secs(30), in_flight_max: 4096 }
    }
}

impl Options {
    /// Connects to the node. It blocks up to 5 s for one that is starting.
    pub fn attach(&self) -> Result<Client> {
        self.attach_within(Duration::from_secs(5))
    }

    /// Connects to the node, and blocks that long for one that is starting.
    pub fn attach_within(&self, timeout: Duration) -> Result<Client> {
        self.attach_lingering(timeout, Duration::ZERO)
    }

    /// As [`Options::attach_within`]. Submitted records with keys wait up to `linger`, to be gathered by partition.
    pub fn attach_lingering(&self, timeout: Duration, linger: Duration) -> Result<Client> {
        let mut why = [0; 256];
        let socket = self.socket.as_ref().map(|path| CString::new(path.as_os_str().as_encoded_bytes())).transpose();
        let socket = socket.map_err(|_| Error::invalid("the socket's path has a zero byte"))?;
        let options = sys::leat_options {
            socket: socket.as_deref().map_or(std::ptr::null(), CStr::as_ptr),
            in_flight_max: self.in_flight_max,
            attach_timeout_ns: nanoseconds(timeout),
            linger_ns: if linger.is_zero() { 0 } else { nanoseconds(linger) },
            explanation: why.as_mut_ptr(),
            explanation_bytes: why.len(),
            ..Default::default()
        };
        // SAFETY: `socket` and `why` outlive the call.
        match unsafe { Connection::attach(&options, self.timeout) } {
            Err(Error::Failed { code, detail, .. }) => {
                Err(Error::Failed { code, detail, explanation: name_of(&why).into() })
            }
            other => Ok(Client(Arc::new(Owner(Arc::new(other?))), socket.map(Arc::from))),
        }
    }
}

/// Connects with the default [`Options`].
pub fn attach() -> Result<Client> {
    Options::default().attach()
}

/// The release of libleat.
pub fn library_version() -> &'static str {
    // SAFETY: it is a static string.
    unsafe { CStr::from_ptr(sys::leat_version()) }.to_str().unwrap_or_default()
}

/// Of a new log or topic. Zero stands for the default.
#[derive(Clone, Copy, Debug, Default)]
pub struct Settings {
    /// It takes appends at [`crate::Level::Replicated`].
    pub accepts_replicated: bool,
    /// 1, 3, 5 or 7.
    pub replicas: u32,
    /// The largest record.
    pub entry_bytes_max: u32,
    /// The unit of trimming.
    pub segment_bytes: u64,
    /// The memory of each replica.
    pub arena_bytes: u64,
    /// What exceeds this is trimmed.
    pub retention_bytes: u64,
    /// What is older is trimmed.
    pub retention: Duration,
    /// The topic keeps only each key's newest record.
    pub compacted: bool,
    /// Newer records are not compacted.
    pub compact_lag: Duration,
    /// How long compaction keeps a tombstone.
    pub tombstone_retention: Duration,
}

impl Settings {
    fn resource(&self, partitions: u32) -> leat_resource {
        leat_resource {
            flags: u32::from(self.accepts_replicated) * sys::RESOURCE_REPLICATED
                + u32::from(self.compacted) * sys::RESOURCE_COMPACTED,
            partitions,
            replicas: self.replicas,
            entry_bytes_max: self.entry_bytes_max,
            segment_bytes: self.segment_bytes,
            arena_bytes: self.arena_bytes,
            retention_bytes: self.retention_bytes,
            retention_ns: nanoseconds(self.retention),
            compact_lag_ns: nanoseconds(self.compact_lag),
            tombstone_ns: nanoseconds(self.tombstone_retention),
            ..Default::default()
        }
    }
}

/// The node ids of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placement {
    /// `None` during an election.
    pub leader: Option<u32>,
    /// The leader is one of them.
    pub replicas: Vec<u32>,
}

/// A connection to a node. It survives restarts of that node. It closes when it and all its handles are dropped.
#[derive(Clone, Debug)]
pub struct Client(Arc<Owner>, Option<Arc<CStr>>);

fn name_of(bytes: &[u8]) -> String {
    CStr::from_bytes_until_nul(bytes).unwrap_or_default().to_string_lossy().into()
}

fn admin(
    operation: u32,
    name: &str,
    wanted: leat_resource,
) -> impl Fn(sys::Handle, u64, &mut sys::Handle) -> Result<i32> {
    move |client, ns, call| {
        let wanted = leat_resource { size: size_of::<leat_resource>() as u32, name: c_name(name)?, ..wanted };
        // SAFETY: call() has locked the open client.
        Ok(unsafe { sys::leat_admin_start(client, operation, &wanted, ns, call) })
    }
}

impl Client {
    pub(crate) fn socket(&self) -> Result<Option<&CStr>> {
        self.0.0.lock()?.client().map(|_| self.1.as_deref())
    }

    /// Waits for all earlier appends. The outcome is unknown if one is late, or has failed unnoticed.
    pub fn flush(&self) -> Op<'_, impl Step<()>> {
        let mut number = None;
        Op::new(&self.0, move |state, progress| {
            if number.is_none() {
                state.client()?;
                state.slots.flushes += 1;
                number = Some(state.slots.flushes);
            }
            state.end_linger();
            let is_late = progress.misses > 0 && state.client().and(progress.left_ns()).is_err();
            if !is_late && state.slots.unended(number).next().is_some() {
                return Poll::Pending;
            }
            Poll::Ready(Ok(state.slots.report(number)?))
        })
    }

    /// Whether the client is open, and a node listens at its socket. This tells a dead node from a quiet log.
    pub fn is_node_up(&self) -> bool {
        self.0.0.lock().is_ok_and(|state| state.is_in(sys::STATE_NODE_UP))
    }

    /// Whether the node runs, and knows a leader of each log that this client reads.
    /// This tells a node that is hung or cut off from a quiet log.
    pub fn is_in_contact(&self) -> bool {
        self.0.0.lock().is_ok_and(|state| {
            state.is_in(sys::STATE_NODE_UP)
                && !state.is_in(sys::STATE_NODE_SILENT)
                && !state.is_in(sys::STATE_NO_LEADER)
        })
    }

    /// Flushes, and then closes the connection for all its handles, also after an error. It blocks the thread.
    pub fn close_within(&self, timeout: Duration) -> std::result::Result<(), Undelivered> {
        self.0.0.close_within(timeout)
    }

    /// [`Client::close_within`] the client's timeout. Like the last drop, it writes a failure to standard error.
    pub fn close(&self) {
        self.0.0.close();
    }

    fn look<Item, T>(
        &self,
        operation: u32,
        name: &str,
        take: impl Fn(&[&Item]) -> T + Send + Unpin,
    ) -> Op<'_, impl Step<T>> {
        call(&self.0, Effect::Looks, admin(operation, name, Default::default()), move |answer| {
            // SAFETY: the callers name the type that leat/admin.h gives for their operation.
            let item = |i| unsafe { &*answer.items.add((i * answer.item_bytes) as usize).cast::<Item>() };
            take(&(0..answer.item_count).map(item).collect::<Vec<_>>())
        })
    }

    fn change(&self, operation: u32, name: &str, wanted: leat_resource) -> Op<'_, impl Step<()>> {
        call(&self.0, Effect::Changes, admin(operation, name, wanted), |_| ())
    }

    /// Opens a log.
    pub fn log(&self, name: &str) -> Op<'_, impl Step<Log>> {
        self.look(sys::ADMIN_LOG_OPEN, name, |items: &[&leat_resource]| {
            Log(Stream::new(&self.0, name, items[0].log, None))
        })
    }

    /// Opens a topic.
    pub fn topic(&self, name: &str) -> Op<'_, impl Step<Topic>> {
        // SAFETY: call() has locked the open client.
        let start =
            |client, ns, call: &mut _| Ok(unsafe { sys::leat_topic_open_start(client, &c_name(name)?, ns, call) });
        call(&self.0, Effect::Looks, start, |answer| {
            let topic = Child { owner: self.0.clone(), handle: answer.handle, close: sys::leat_topic_close };
            Topic(Stream::new(&self.0, name, 0, Some(topic)))
        })
    }

    /// An empty transaction. Nothing is sent before its commit.
    pub fn transaction(&self) -> Transaction<'_> {
        Transaction::new(&self.0)
    }

    /// Ends when the log takes appends.
    pub fn create_log(&self, name: &str, settings: Settings) -> Op<'_, impl Step<()>> {
        self.change(sys::ADMIN_LOG_CREATE, name, settings.resource(0))
    }

    /// Deletes a log and its records on every node.
    pub fn delete_log(&self, name: &str) -> Op<'_, impl Step<()>> {
        self.change(sys::ADMIN_LOG_DELETE, name, Default::default())
    }

    /// Ends when the topic takes appends.
    pub fn create_topic(&self, name: &str, partitions: u32, settings: Settings) -> Op<'_, impl Step<()>> {
        self.change(sys::ADMIN_TOPIC_CREATE, name, settings.resource(partitions))
    }

    /// Raises the number of partitions. See [`Topic::refresh`].
    pub fn grow_topic(&self, name: &str, partitions: u32) -> Op<'_, impl Step<()>> {
        self.change(sys::ADMIN_TOPIC_GROW, name, Settings::default().resource(partitions))
    }

    /// Deletes a topic and its records on every node.
    pub fn delete_topic(&self, name: &str) -> Op<'_, impl Step<()>> {
        self.change(sys::ADMIN_TOPIC_DELETE, name, Default::default())
    }

    /// All names, also those of partitions and groups.
    pub fn logs(&self) -> Op<'_, impl Step<Vec<String>>> {
        self.look(sys::ADMIN_LOG_LIST, "", |items: &[&leat_resource]| {
            items.iter().map(|log| name_of(&log.name)).collect()
        })
    }

    /// The number of partitions of each topic.
    pub fn topics(&self) -> Op<'_, impl Step<BTreeMap<String, u32>>> {
        self.look(sys::ADMIN_TOPIC_LIST, "", |items: &[&leat_resource]| {
            items.iter().map(|topic| (name_of(&topic.name), topic.partitions)).collect()
        })
    }

    /// The nodes of each log.
    pub fn placements(&self) -> Op<'_, impl Step<BTreeMap<String, Placement>>> {
        let entry = |log: &&leat_placement| {
            let replicas = log.replicas[..log.replica_count as usize].to_vec();
            (name_of(&log.name), Placement { leader: Some(log.leader_node).filter(|&node| node != 0), replicas })
        };
        self.look(sys::ADMIN_PLACEMENTS, "", move |items| items.iter().map(entry).collect())
    }
}
