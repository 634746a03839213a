/* SPDX-License-Identifier: Apache-2.0
 *
 * The client library: append to and read from the logs of the Leat node on this host, through
 * shared memory. No system call on the append path.
 *
 * Threads: a struct leat_client and the readers opened on it belong to one thread at a time; any
 * number of clients per process. What takes a `socket` instead of a client blocks and may be called
 * from any thread. Times are nanoseconds; a timeout counts from the call.
 * Processes: a client belongs to the process that attached it. In a child after fork() every call
 * on it answers LEAT_EFORK, but for leat_detach and leat_reader_close, which free the child's copy;
 * the parent's is not touched. The child attaches anew. Errors: leat/error.h. ret_ outputs are
 * written only on success.
 * Waiting: what is said not to wait still asks the node one question about each log when the log is
 * used first after an attach (also after one that the library made because the node was started
 * anew). That takes microseconds, and up to 2 s with a node that is alive and silent. A node
 * without a replica of the log first creates a tail cache of its end. It answers within 2 s even if
 * that is incomplete: readers then see a node that lags, and appends wait for the copy.
 * leat/async.h has a mode in which no call waits. libleat(3) lists what waits, and for how long.
 *
 * Every append ends in one of three ways, within its deadline:
 *   ok       error 0: it is in the log, at the level asked for or better;
 *   no       it is certainly not in the log, and never will be;
 *   unknown  it may be in the log: LEAT_EDEADLINE, LEAT_ECLOSED, LEAT_ESESSION, LEAT_ENOSESSION,
 *            LEAT_ESESSIONS, LEAT_ENOSPACE, LEAT_EDELETED, LEAT_ENOLEADER, LEAT_EPROTO, and
 *            whatever is not known.
 * leat_outcome() tells which. What ended well has a position and an offset, but they are not always
 * known: where a leader changed while several appends were on their way, all that may be learned of
 * one is that it is recorded, and both are UINT64_MAX. Of one that was alone on its way
 * (leat_append, leat_append_if, leat_fence, with nothing else in flight) they are known. Exactly
 * once: an append's record is in the log at most once, whatever fails, as long as this client is
 * attached; the library keeps its identity over restarts of the node. Every attach has a random
 * identity of its own: nothing is kept over the application's end.
 *
 * Two errors end a client's use of a node. LEAT_ERESTORED: the node's data directory was restored
 * from an older copy or formatted. Appends in flight, later appends and readers all get it; detach
 * and attach again. LEAT_EDIVERGED: the node's replica of one log contradicts the cluster's. Use
 * that log through another node. For an append, both mean that the outcome is unknown.
 *
 * A node that has left the cluster answers every call with LEAT_EREMOVED. Its appends in flight end
 * with LEAT_ESTRANDED and its waiting changes with LEAT_EDEADLINE, since their outcome is unknown.
 */
#ifndef LEAT_LEAT_H
#define LEAT_LEAT_H

#include <stddef.h>
#include <stdint.h>

#include "leat/error.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LEAT_API __attribute__((visibility("default")))

#define LEAT_DEFAULT_LOG    1u
#define LEAT_DEFAULT_SOCKET "/run/leat/leat.sock"

enum leat_ack {
    LEAT_ACK_DURABLE = 1,    /* on disk on a majority of the log's replicas */
    LEAT_ACK_REPLICATED = 2, /* in memory on a majority; survives the death of every process */
};

enum leat_end {
    LEAT_END_OK,
    LEAT_END_NO,
    LEAT_END_UNKNOWN,
};

struct leat_client;
struct leat_reader;

/* Added to ring_bytes: most of the ring has memory only while it is needed. See leat_attach(3). */
#define LEAT_RING_ON_DEMAND ((size_t)1 << 48)

struct leat_options {
    const char *socket;         /* NULL: $LEAT_SOCKET, else see leat_default_socket */
    size_t ring_bytes;          /* power of two; 0: 8 MiB */
    uint32_t in_flight_max;     /* appends not ended at one time; 0: 4096. Logs end theirs in any
                                   order, and those behind the oldest may still count: for several
                                   logs take twice what is to be in flight */
    uint64_t attach_timeout_ns; /* 0: 5 s; the node may still be starting */
    char *explanation;          /* gets one line about why leat_attach failed; may be NULL */
    size_t explanation_bytes;
    uint64_t reserved[1]; /* for later options; not zero: EINVAL */
    uint64_t linger_ns;   /* messages wait up to this long, to be gathered by log; 0: they do not.
                             The program must keep polling or waiting: see leat_append(3). With a
                             linger, in_flight_max defaults to 32768 */
};

struct leat_result {
    uint64_t sequence; /* as given by leat_append_start; begins anew after a session's end; 0: of
                          leat_append and its like, refused before it had one */
    uint64_t position; /* of what holds it: appends made one after another may have the same. Of a
                          batch: its last record's; ECONDITION, EFENCEDOUT: of the refusal;
                          UINT64_MAX: none, or not known */
    uint64_t offset;   /* of a batch: its last record's; of a fence: the next record's;
                          UINT64_MAX: none, or not known */
    uint64_t user;     /* as given to leat_append_start: tells appends apart */
    uint32_t log;
    int32_t error;
    enum leat_ack ack;      /* the level reached; when none was: that asked for */
    uint64_t last_sequence; /* ESESSION: the last known to be recorded; see below */
    uint64_t latency_ns;    /* from leat_append_start to its end being seen */
    uint64_t detail;        /* ECONDITION: the next offset; EFENCEDOUT: the log's fence epoch */
    uint32_t record_count;  /* records of the append: 1, those of a batch, 0 of a fence */
    uint32_t reserved_word;
    uint64_t reserved[3]; /* zero: room for later results */
};

/* Connects to the node. Errors: ENONODE (is leatd running?), EPERM, EVERSION, EDEADLINE, ENOMEM,
 * ESYSTEM, EINVAL; EQUOTA (quotas.sessions, quotas.memory) and EAGAIN (the node has no place left)
 * when no other client left in time. */
LEAT_API int leat_attach(const struct leat_options *options, struct leat_client **ret_client);

/* Lets go; what has not ended by now ends as unknown, unreported (see leat_close). The node is
 * asked to close the client's sessions, and waited for: for a commit as a rule, for 200 ms at most
 * (a log without a leader, a full disk, appends that do not end). What is not closed then expires.
 * The readers that were opened on it are closed before. NULL is fine. */
LEAT_API void leat_detach(struct leat_client *client);

/* Waits up to `timeout_ns` for all appends to end, and then detaches. Returns how many of the
 * results that were not taken are failures, and writes up to `max` of those. An append that has not
 * ended in time fails with LEAT_ECLOSED. Returns 0 for NULL, and in a child after fork(). */
LEAT_API unsigned leat_close(struct leat_client *client, uint64_t timeout_ns,
                             struct leat_result *failures, unsigned max);

enum leat_state_flag {
    LEAT_STATE_NODE_UP = 1, /* a node listens at the socket. Finding out takes system calls */
    LEAT_STATE_BUSY = 2,    /* appends, or members that leave, need further calls of leat_poll */
    LEAT_STATE_OPENING = 4, /* it is attaching again, or asking the node about a log or a feature */
    LEAT_STATE_ATTACHED = 8,     /* it was attached at the last leat_poll */
    LEAT_STATE_WOKEN = 16,       /* the node's workers sleep, as with worker.idle: block */
    LEAT_STATE_NODE_SILENT = 32, /* no sign of life for 3 s: the node hangs, or is down */
    LEAT_STATE_NO_LEADER = 64,   /* the node knows no leader of a log that has an open reader */
};

/* Returns those of `flags` that hold now. It does not wait. None holds in a child after fork(). */
LEAT_API unsigned leat_state(const struct leat_client *client, unsigned flags);

/* Starts an append of `length` bytes (zero is legal), and does not wait for it. The bytes are
 * copied. `user` comes back in the result. Errors: EAGAIN (ring or in-flight limit full, or a new
 * identity is due: leat_poll, then try again; do not wait for a result when nothing is in flight),
 * ETOOBIG, ENOLOG, EACCESS, ELEVEL (the log takes no appends at the replicated level), EINVAL. */
LEAT_API int leat_append_start(struct leat_client *client, uint32_t log, const void *data,
                               size_t length, enum leat_ack ack, uint64_t timeout_ns, uint64_t user,
                               uint64_t *ret_sequence);

/* As above without the copy: claim room in the client's own ring, fill it, publish it. One claim
 * at a time; leat_claim_abort gives it back. */
LEAT_API int leat_claim(struct leat_client *client, uint32_t log, size_t length, void **ret_bytes);
LEAT_API int leat_publish(struct leat_client *client, enum leat_ack ack, uint64_t timeout_ns,
                          uint64_t user, uint64_t *ret_sequence);
LEAT_API void leat_claim_abort(struct leat_client *client);

/* Added to the `ack` of leat_publish or of a batch's commit: the records are messages, in the form
 * that leat_reader_stored gives. Errors: also those of leat_message_start. */
#define LEAT_STORED 256u

/* When a session loses appends (LEAT_ESESSION) or is unknown (LEAT_ENOSESSION), all unended appends
 * of the log end so, and the library resends none of them: the application decides what to append
 * again. With LEAT_ESESSION, what this session had acknowledged in this log with a sequence above
 * the result's last_sequence is lost, and nothing else. Copies of the unended ones may still be on
 * their way, so the client takes a new identity: when the appends of its other logs have ended too
 * (they keep their deadlines) and all results are taken, leat_poll has its other sessions closed
 * (for 200 ms at most) and attaches again. Until then every new append, of any log, is refused with
 * LEAT_EAGAIN. The sequences of all logs then begin at 1 again; `user` is what tells appends apart.
 * The same follows LEAT_ESESSIONS (the log's session table is full), LEAT_ENOSPACE and LEAT_EACCESS
 * as a result (access was withdrawn meanwhile), which end the append that was refused and those
 * started after it; those before it end by themselves.
 * An attached client keeps its sessions however long it is idle. One that was disconnected for the
 * node's sessions.expire, or whose node has seen one of its sessions closed, takes a new identity
 * in the same way, without a failed append, if it has no append outstanding and had none
 * acknowledged at the replicated level. */

/* Takes up to `max` results of appends that ended, in order per log; also keeps deadlines and
 * reconnects after a restart of the node (unended appends are then handed to it again: the
 * session makes that safe). Returns how many, and does not wait for any; where leat_poll_fd is in
 * use it has the node wake this client anew after each attach (see Waiting, above). A node that let
 * this client go for good makes every append end with its error. */
LEAT_API int leat_poll(struct leat_client *client, struct leat_result *results, unsigned max);

/* leat_poll until there is one result at least; LEAT_EDEADLINE when there is none in time. Spins
 * briefly, then sleeps. The node wakes it. */
LEAT_API int leat_wait(struct leat_client *client, struct leat_result *results, unsigned max,
                       uint64_t timeout_ns);

/* One append from start to end. Returns result->error; the result is always written, and is this
 * append's: those of others stay to be taken (while they do after a session's end, see above, this
 * ends with LEAT_EAGAIN: not appended). */
LEAT_API int leat_append(struct leat_client *client, uint32_t log, const void *data, size_t length,
                         enum leat_ack ack, uint64_t timeout_ns, struct leat_result *result);

/* ---- event loops ---- */

/* A descriptor for poll, select, epoll: readable when there may be results, when a log that is
 * watched (leat_watch) or read here moved, when a deadline passed, when the node went or is back.
 * It is the client's: not to be read or closed. It is armed by looking and finding nothing, so
 * after it woke call leat_poll until it returns 0, leat_reader_next until LEAT_EAGAIN or
 * LEAT_ENONODE, leat_events until it returns 0, whichever are used; it may wake for nothing. The
 * node makes it readable at once.
 * It may be watched level-triggered or edge-triggered. Errors: ESYSTEM. */
LEAT_API int leat_poll_fd(struct leat_client *client);

/* ---- conditions ----
 *
 * A conditional append is in the log only if the log's next offset is `offset` when the leader
 * comes to it; of any number of writers that ask for one offset exactly one gets it. Else it ends
 * with LEAT_ECONDITION, and `detail` is the next offset that the leader found: certainly not in the
 * log, and that is itself in the log, at the level asked for, so no later leader decides otherwise.
 */

/* Added to the `offset` of a conditional append or batch, this makes a pipeline stop at its first
 * failed condition. The client's previous append to the log must have had a condition too, and must
 * have stored the record before `offset`. Otherwise this one ends with LEAT_ECONDITION. */
#define LEAT_CHAINED (1ull << 63)

/* leat_append_start with a condition. */
LEAT_API int leat_append_at(struct leat_client *client, uint32_t log, uint64_t offset,
                            const void *data, size_t length, enum leat_ack ack, uint64_t timeout_ns,
                            uint64_t user, uint64_t *ret_sequence);

/* leat_append with a condition: from start to end. */
LEAT_API int leat_append_if(struct leat_client *client, uint32_t log, uint64_t offset,
                            const void *data, size_t length, enum leat_ack ack, uint64_t timeout_ns,
                            struct leat_result *result);

/* ---- batches: all or nothing within one log ----
 *
 * A batch is built in the client's own ring and handed over by its commit: 1 to
 * LEAT_BATCH_RECORDS records, with consecutive offsets, one sequence, one result (that of the last
 * record; record_count says how many). No reader and no crash ever shows a part of it as all that
 * is committed. Together with 48 bytes for each record, each rounded up to 8, a batch is at most
 * one largest entry and 48 bytes. While one is open, no other append is started (LEAT_EINVAL). */

#define LEAT_BATCH_RECORDS 1024u

/* Opens a batch of up to `records_max` records of `bytes_max` bytes together, which is the room
 * taken in the ring until then; 0: as many as go. A batch takes at most a quarter of the ring,
 * unless `bytes_max` is given and fits the ring. Errors: as leat_append_start. */
LEAT_API int leat_batch_begin(struct leat_client *client, uint32_t log, uint32_t records_max,
                              size_t bytes_max);
/* Adds a record, copied into its place. LEAT_ETOOBIG: it does not fit; the batch is as it was. */
LEAT_API int leat_batch_add(struct leat_client *client, const void *data, size_t length);
/* Adds a record of `length` bytes to be written to *ret_bytes before the next call. */
LEAT_API int leat_batch_reserve(struct leat_client *client, size_t length, void **ret_bytes);
/* Hands it over, as leat_publish. Also LEAT_EINVAL: no record. On an error it stays open. */
LEAT_API int leat_batch_commit(struct leat_client *client, enum leat_ack ack, uint64_t timeout_ns,
                               uint64_t user, uint64_t *ret_sequence);
/* Under the condition that its first record gets `offset`. */
LEAT_API int leat_batch_commit_at(struct leat_client *client, uint64_t offset, enum leat_ack ack,
                                  uint64_t timeout_ns, uint64_t user, uint64_t *ret_sequence);
/* As leat_claim_abort: nothing of the open batch is appended. Without one it does nothing. */
LEAT_API void leat_batch_abort(struct leat_client *client);

/* ---- fences ----
 *
 * Shuts older writers out of a log: once leat_fence has ended well, no append of a client with a
 * lower epoch (0: one that never fenced) gets into the log; it ends with LEAT_EFENCEDOUT, `detail`
 * the log's epoch. This client's appends to the log carry `epoch` from then on. An epoch (not 0)
 * that is not above the log's ends the same way. LEAT_EPERM: the log is another user's, who has
 * not let this one administer it. Durable. Waits, and gives its own result, as leat_append. */
LEAT_API int leat_fence(struct leat_client *client, uint32_t log, uint32_t epoch,
                        uint64_t timeout_ns, struct leat_result *result);

/* This client's appends to the log carry `epoch` from now on, without a fence of its own: for a
 * writer that comes back under the epoch it once fenced with. 0: none. Errors: as leat_log_info. */
LEAT_API int leat_writer_epoch(struct leat_client *client, uint32_t log, uint32_t epoch);

/* The same with 64 bits, for the tokens of leat-kv's locks. leat_fence(3) has the limits. */
LEAT_API int leat_fence64(struct leat_client *client, uint32_t log, uint64_t epoch,
                          uint64_t timeout_ns, struct leat_result *result);
LEAT_API int leat_writer_epoch64(struct leat_client *client, uint32_t log, uint64_t epoch);

/* ---- waiting ---- */

/* Until every append has ended; results stay to be taken. LEAT_EDEADLINE: not all have. */
LEAT_API int leat_flush(struct leat_client *client, uint64_t timeout_ns);

/* Until the record at `position` (of a result, a leat_record) is committed at `level` as this node
 * knows: a reader of this node at that level sees it from now on. Looks at shared memory only.
 * Errors: EDEADLINE, ENOLOG, EACCESS, EINVAL (also for UINT64_MAX, a position that is not known:
 * leat_tail gives one that is not below it), what ended the client. */
LEAT_API int leat_wait_position(struct leat_client *client, uint32_t log, uint64_t position,
                                enum leat_ack level, uint64_t timeout_ns);

/* How many appends have not ended. The results of others may still be to be taken. */
LEAT_API unsigned leat_in_flight(const struct leat_client *client);

/* What an append's or a fence's error says of it: in the log, certainly not, or unknown. Of errors
 * of other calls it says nothing. Any thread. */
LEAT_API enum leat_end leat_outcome(int error);

/* ---- reading ---- */

enum leat_from {
    LEAT_FROM_OFFSET, /* value: the first record's offset */
    LEAT_FROM_START,  /* the oldest record held */
    LEAT_FROM_END,    /* what comes next */
    LEAT_FROM_TIME,   /* value: nanoseconds since 1970; the first record whose log time is not below
                       */
};

struct leat_record {
    const void *data; /* valid until the next call on the reader */
    size_t length;
    uint64_t offset;
    uint64_t position; /* of its frame, which records may share: tell them apart by `offset` */
    uint64_t time_ns;  /* log time, since 1970 */
};

/* Follows a log at `level`, in order. Only Kafka's transactions leave gaps (leat/owner.h). Errors:
 * EINVAL, ENOLOG, EACCESS, ENOMEM, EFORK, ECORRUPT, EIO, and what ended the client. While the node
 * is away it succeeds, and leat_reader_next waits for the node. Only LEAT_FROM_END cannot: it waits
 * up to 5 s for the node, or for its copy of the log, and then returns EAGAIN. */
LEAT_API int leat_reader_open(struct leat_client *client, uint32_t log, enum leat_from from,
                              uint64_t value, enum leat_ack level, struct leat_reader **ret_reader);
/* Frees the reader, and the record that it gave last. To be called before leat_detach of its
 * client, also in a child after fork(). NULL is fine. */
LEAT_API void leat_reader_close(struct leat_reader *reader);

/* The next record. Errors: EAGAIN (at the tail: nothing new, and never anything else), ENONODE
 * (there may be more, but the node or a leader does not answer: a later call goes on), ETRIMMED
 * (what comes next, or may be as new as its time, was trimmed; it moves to the oldest held),
 * EROLLBACK (what it read at the replicated level was rolled back, or the log ends before the
 * offset it was opened at; it goes on at leat_reader_offset), ENOLOG (the log was deleted; what was
 * not read ten seconds after that may be gone), ECLOSED, ECORRUPT, EIO. It waits up to two seconds
 * for the leader to confirm its offset, and for the node to fetch or verify a segment, then
 * EVERIFYING (there is more; call again). So it does for the repair of damage, then ECORRUPT or
 * EIO; a later call goes on when it is repaired. */
LEAT_API int leat_reader_next(struct leat_reader *reader, struct leat_record *ret_record);

/* leat_reader_next, waiting up to timeout_ns at the tail; then LEAT_EDEADLINE, or LEAT_EVERIFYING
 * or LEAT_ENONODE when it was not at the tail. */
LEAT_API int leat_reader_wait(struct leat_reader *reader, uint64_t timeout_ns,
                              struct leat_record *ret_record);

/* The offset of the record that leat_reader_next would give. */
LEAT_API uint64_t leat_reader_offset(const struct leat_reader *reader);

/* Where the log ends, linearizable at the level: not below any append acknowledged at it, by
 * whichever node, before the call. Costs a round trip between the leader and a majority; many calls
 * share one. Waits up to 5 s for them. Errors: ENOLEADER, EDEADLINE, ENOLOG, EACCESS, EAGAIN (not
 * attached now, or the node itself does not answer). */
LEAT_API int leat_tail(struct leat_client *client, uint32_t log, enum leat_ack level,
                       uint64_t *ret_position, uint64_t *ret_offset);

/* Starts a leat_tail without waiting. A client has one query for each log: a new one replaces it.
 * The answer makes leat_poll_fd readable, if that was called before. Errors: EINVAL, ENOLOG,
 * EACCESS, EAGAIN, ENONODE, ECLOSED, ESYSTEM. */
LEAT_API int leat_tail_start(struct leat_client *client, uint32_t log, enum leat_ack level);

/* Returns 1 with the query's answer, or 0 while there is none. An error ends the query: those of
 * leat_tail, ECLOSED (start it again), and EINVAL (none was started). */
LEAT_API int leat_tail_poll(struct leat_client *client, uint32_t log, uint64_t *ret_position,
                            uint64_t *ret_offset);

/* Ends the log's query, if one is out, and frees its connection to the node. */
LEAT_API void leat_tail_cancel(struct leat_client *client, uint32_t log);

/* ---- logs ---- */

#define LEAT_LOG_NAME_BYTES 48u /* with the zero */

#define LEAT_LOG_GRANTS 4u

/* What a user may do with a log that is another's. */
enum leat_may {
    LEAT_MAY_READ = 1,
    LEAT_MAY_APPEND = 2, /* and read */
    LEAT_MAY_TRIM = 4,
    LEAT_MAY_ADMIN =
        8, /* all that the owner may: fences, retention, access, deletion; users only */
    /* On a service's NAME.in: calls and queries through leat-grpc, and nothing else. A grant with
     * it has no other right. */
    LEAT_MAY_INVOKE = 16,
};

enum leat_grantee {
    LEAT_GRANT_NOBODY = 0,
    LEAT_GRANT_USER = 1,     /* id: uid, the same on all nodes */
    LEAT_GRANT_GROUP = 2,    /* id: gid */
    LEAT_GRANT_EVERYONE = 3, /* whom the nodes let attach (clients in leat.yaml); id: 0 */
};

struct leat_grant {
    uint32_t grantee; /* enum leat_grantee */
    uint32_t id;
    uint32_t may; /* enum leat_may, one or more */
};

/* A log as the cluster's catalogue has it. Sizes in bytes, powers of two. */
struct leat_log_entry {
    char name[LEAT_LOG_NAME_BYTES];
    uint32_t log;             /* its id; only `leat recover` can make a later log reuse it */
    uint32_t entry_bytes_max; /* largest record; at most a quarter of a segment */
    uint64_t segment_bytes;   /* at least 1 MiB */
    uint64_t arena_bytes;     /* memory of each replica; at least two segments */
    uint64_t retention_bytes; /* what exceeds it is trimmed by segments; 0: nothing */
    uint64_t retention_ns;    /* what is older is trimmed by segments; 0: nothing */
    uint64_t created_ns;      /* since 1970 */
    uint32_t owner_uid;
    int accepts_replicated;                    /* takes appends at LEAT_ACK_REPLICATED */
    struct leat_grant grants[LEAT_LOG_GRANTS]; /* beside its owner, the nodes' user and root */
};

/* Creates a log on every node, or on three if the cluster has more than seven. Fields of `settings`
 * that are 0 take defaults (segment 16 MiB, arena two segments, largest entry: what they allow up
 * to 1 MiB); name is required: a letter, then letters, digits, '-', '.', '_'. Returns when the log
 * takes appends at this node, or with EDEADLINE or ECLOSED (it may come to be: look at leat_logs),
 * EEXISTS, EBUDGET (memory.budget), EQUOTA, ENOSPACE (the leader's disk), EINVAL, EAGAIN (other
 * changes are being made), ENONODE, EPERM; `explanation` (may be NULL) receives a line. */
LEAT_API int leat_log_create(const char *socket, const struct leat_log_entry *settings,
                             uint64_t timeout_ns, uint32_t *ret_log, char *explanation,
                             size_t explanation_bytes);

#define LEAT_REPLICAS_MAX 7u

/* leat_log_create with 1, 3, 5 or 7 replicas (0: the default), spread over racks and by load.
 * More replicas than nodes: EINVAL. Clients on every node can use the log. A count other than 0
 * raises the feature level (see leat_cluster_upgrade). */
LEAT_API int leat_log_create_replicas(const char *socket, const struct leat_log_entry *settings,
                                      uint32_t replicas, uint64_t timeout_ns, uint32_t *ret_log,
                                      char *explanation, size_t explanation_bytes);

/* Deletes a log and all its records, on every node, for good. Logs 0 and 1 stay (EINVAL). Each node
 * lets go of it as soon as it hears: an append of a moment later may still be acknowledged, and is
 * gone with the log. Waits for a leader, 12 s at most. Errors: ENOLOG, EPERM (it is another
 * user's), EDEADLINE and ECLOSED (it may be deleted, or be so later), EAGAIN (other changes are
 * being made), ENONODE. `explanation` (may be NULL) receives a line. */
LEAT_API int leat_log_delete(const char *socket, uint32_t log, char *explanation,
                             size_t explanation_bytes);

/* Sets a log's retention; 0: none. Bytes are two segments at least (EINVAL), and within
 * quotas.disk for who is no operator (EQUOTA). Waits, and its other errors are, as of
 * leat_log_delete. */
LEAT_API int leat_log_configure(const char *socket, uint32_t log, uint64_t retention_bytes,
                                uint64_t retention_ns, char *explanation, size_t explanation_bytes);

/* Sets what users may do who are not the log's owner: `count` grants (see LEAT_ALLOW_GRANTS) in
 * the place of all that there were. Each node goes by it as soon as it hears: who may not append
 * any more is refused at once, who may not read any more gets no later record, also in what it has
 * mapped. Waits, and its errors are, as of leat_log_delete, and EINVAL. */
LEAT_API int leat_log_allow(const char *socket, uint32_t log, const struct leat_grant *grants,
                            unsigned count, char *explanation, size_t explanation_bytes);

/* Up to `max` logs in order of id, as this node knows them; *ret_count: how many there are. Errors:
 * ENONODE, EPERM, EDEADLINE (no answer in 5 s), ECLOSED, EAGAIN (the node is busy), ENOMEM, EPROTO.
 */
LEAT_API int leat_logs(const char *socket, struct leat_log_entry *entries, size_t max,
                       size_t *ret_count);

/* Waits until leat_logs shows every change that had ended, on any node, before this call. Errors:
 * as of leat_logs, ENOLEADER, and EACCESS (only the node's user and root may ask). */
LEAT_API int leat_logs_sync(const char *socket);

/* The log of that name, or ENOLOG. Other errors as of leat_logs. */
LEAT_API int leat_log_find(const char *socket, const char *name, struct leat_log_entry *ret_entry);

/* ---- what a log is, who leads it ---- */

enum leat_role {
    LEAT_ROLE_FOLLOWER = 0,
    LEAT_ROLE_CANDIDATE = 1,
    LEAT_ROLE_LEADER = 2,
};

struct leat_log_info {
    uint32_t log;
    uint32_t entry_bytes_max;
    uint32_t batch_records_max;
    uint32_t sessions_max;       /* clients with a session at one time */
    uint32_t accepts_replicated; /* 0: LEAT_ACK_REPLICATED is refused (LEAT_ELEVEL) */
    uint32_t writer_epoch;       /* that this client's appends carry */
    uint64_t segment_bytes;
    uint64_t arena_bytes;
    uint64_t begin_position; /* lower ones were trimmed */
    uint64_t commit_durable; /* positions, as this node knows them */
    uint64_t commit_replicated;
    uint32_t term;
    uint32_t leader_node; /* 0: none is known */
    uint32_t role;        /* enum leat_role of this node */
    uint32_t reserved_word;
    uint64_t rollbacks; /* counts cuts of what readers at the replicated level were shown; anew when
                           this node lost its memory */
    uint64_t history;   /* as in struct leat_log_label; also 0 just after the node's start */
    /* If a restore or a forced recovery began that history, the records below fork_offset are those
     * of previous_history (0: not known). Otherwise these are 0 and UINT64_MAX. */
    uint64_t previous_history, fork_offset;
    uint64_t start_offset; /* of the last trim with LEAT_TRIM_OFFSET */
    uint64_t reserved[2];
};

/* Errors: ENOLOG, EACCESS, EAGAIN (not attached just now, and the log was not used before),
 * ECLOSED. */
LEAT_API int leat_log_info(struct leat_client *client, uint32_t log,
                           struct leat_log_info *ret_info);

/* What holds for every log and client. */
struct leat_limits {
    uint32_t batch_records_max;
    uint32_t in_flight_max;
    uint32_t sessions_max;
    uint32_t logs_max;
    uint64_t ring_bytes_min;
    uint64_t ring_bytes_max;
    uint64_t entry_bytes_max; /* of any log; one's own: leat_log_info */
};
LEAT_API const struct leat_limits *leat_limits(void);

enum leat_event_kind {
    LEAT_EVENT_LEADER = 1,   /* another leader, none, or the same in another term */
    LEAT_EVENT_ROLE = 2,     /* this node's role is another */
    LEAT_EVENT_ROLLBACK = 4, /* records at the replicated level were rolled back; where this node
                                lost its own memory too only readers are told */
};

struct leat_event {
    uint32_t log;
    uint32_t kinds; /* enum leat_event_kind, one or more: what lay in between is not told */
    uint32_t term;
    uint32_t leader_node; /* 0: none is known */
    uint32_t role;        /* enum leat_role of this node */
    uint32_t reserved_word;
    uint64_t rollbacks;
    uint64_t reserved[2];
};

/* leat_events tells of this log from now on, first what holds now. Errors: as leat_log_info. */
LEAT_API int leat_watch(struct leat_client *client, uint32_t log);

/* Changes of the watched logs since the last call, one event per log at most. Returns how many.
 * Looks at shared memory only, but for a log's first look after the node was started anew.
 * Errors: EFORK, ERESTORED, EREMOVED. */
LEAT_API int leat_events(struct leat_client *client, struct leat_event *events, unsigned max);

/* ---- operating ---- */

/* The node's state as one JSON object, for leat status: to be freed by the caller. Errors: as of
 * leat_logs. */
LEAT_API int leat_status(const char *socket, char **ret_json);

/* The same of one log, with a row for each of its sessions ("session_rows"); "logs"
 * is empty when this node has none of that number. Errors: as of leat_logs. */
LEAT_API int leat_status_log(const char *socket, uint32_t log, char **ret_json);

/* Has something done to a log; `explanation` (may be NULL) receives a line. Transfers (to_node 0:
 * to the follower that is furthest) and trims (of whole segments below `position`) may be asked of
 * any node: it sends them on to the log's leader and waits for its word, 3 s at most.
 * A transfer has ended well when another node leads. LEAT_ENOTLEADER: there is no leader, or nobody
 * took over; LEAT_EDEADLINE: it may have been done, or be done later (a trim is done when it is
 * committed); LEAT_EINVAL: a trim's `position` is not committed yet, or a loss is to be accepted of
 * a replica that has none. These take the node's user or root (EPERM), a trim who
 * may trim the log (EACCESS). */
LEAT_API int leat_transfer(const char *socket, uint32_t log, uint32_t to_node, char *explanation,
                           size_t explanation_bytes);
LEAT_API int leat_amnesia_accept(const char *socket, uint32_t log, char *explanation,
                                 size_t explanation_bytes);
LEAT_API int leat_trim(const char *socket, uint32_t log, uint64_t position, char *explanation,
                       size_t explanation_bytes);

/* Added to leat_trim's `position`. With the first it is an offset: see leat_status(3). */
#define LEAT_TRIM_OFFSET (1ull << 61) /* no reader gets a record below it; frees no segment */
#define LEAT_TRIM_OWN    (1ull << 63) /* by libleat-service, whose topics refuse other trims */

/* Closes the session of `client`, a UUID as in leat_status_log's "session_rows". Any node may be
 * asked. Returns 0 once the committed log has no such session, also if it had none. A client that
 * still runs gets LEAT_ENOSESSION for its unended appends; none is taken twice. An idle one goes on
 * in a new session (see above leat_poll). Errors:
 * EINVAL (not a UUID), EACCESS (another user's session, and the caller may not administer the
 * log), ENOLOG, and ENOTLEADER and EDEADLINE as for leat_trim. */
LEAT_API int leat_session_close(const char *socket, uint32_t log, const char *client,
                                char *explanation, size_t explanation_bytes);

/* The operator's word that a replica which lost what it had acknowledged as durable, or may have,
 * shall vote and lead again, though that may be lost by it: for a log that no other replica can
 * bring back. */
LEAT_API int leat_damage_accept(const char *socket, uint32_t log, char *explanation,
                                size_t explanation_bytes);

/* ---- restoring a backup ----
 *
 * These calls keep a record's offset and timestamp. They are for the node's user and root: the
 * appends of others end with LEAT_EACCESS. A log with a fence refuses them (LEAT_EFENCEDOUT),
 * unless its retention is LEAT_RETENTION_RESTORING. */

/* A retention_ns of 100 years and 1 ns marks a log that is being restored. Ordinary appends and
 * transactions wait until the mark is gone. Services and consumers do not open such a log. */
#define LEAT_RETENTION_RESTORING (36500ull * 86400 * 1000000000 + 1)

/* Makes `offset` (below 2^63) the next offset of a log whose next offset is 0 (else ECONDITION).
 * Lower ones read as trimmed. Durable; waits as leat_append. */
LEAT_API int leat_restore_origin(struct leat_client *client, uint32_t log, uint64_t offset,
                                 uint64_t timeout_ns, struct leat_result *result);

#ifdef __cplusplus
}
#endif

#include "leat/cluster.h"
#include "leat/group.h"
#include "leat/stream.h"
#include "leat/topic.h"
#include "leat/txn.h"

#endif
