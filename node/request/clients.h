/* SPDX-License-Identifier: Apache-2.0
 *
 * The clients of one worker and their appends, in the order in which an append meets the files:
 *
 *   intake.c    records out of rings
 *   handover.c  records for logs of other workers; inbox.c takes theirs
 *   submit.c    to the log's leader: session.c here, or forward.c if that is another node
 *   session.c   exactly-once, at the leader
 *   complete.c  completions into rings
 *   bursts.c    leaves a client's burst in its ring until it is complete
 *   doorbells.c wakes sleeping clients, and lets them wake the worker
 *   clients.c   who is attached, and who owns which session
 */
#ifndef LEAT_NODE_CLIENTS_H
#define LEAT_NODE_CLIENTS_H

#include "client.h"
#include "handover.h"
#include "logs.h"
#include "reassembly.h"

/* Records that are taken in a pass: shared by the clients that are attached, each of which gets
 * some. What one client costs the others is its share. */
#define NODE_PASS_RECORDS   1024u
#define NODE_CLIENT_RECORDS 64u
/* Of the only client: over hundreds of logs they fill more of a frame. */
#define NODE_ALONE_RECORDS 4096u
/* Forwarded records of a client that may be in flight beyond its share of the leader's window. */
#define NODE_FORWARD_RECORDS LEAT_TABLE_SIZE(1024u, 8u)
/* Per client and pass, over all logs, but for one record: forwarded, and sealed where it leads. */
#define NODE_FORWARD_BYTES (256u << 10)
#define NODE_SEAL_BYTES    (1u << 20)

/* A pass reads no more of a client without appends in flight. Its own state spans many pages. */
struct client_watch {
    const struct leat_ring_word *tail;
    uint64_t taken;
    uint32_t place;
};

/* A client of this worker that may sleep until a log moves. */
struct client_reader {
    const struct leat_ring_word *follows;
    const struct node_rings *rings;
};

struct client_table {
    struct node_env *env;
    struct log_table *logs;
    struct txn_table *txns;
    struct node_client *all; /* NODE_CLIENTS_MAX */
    uint32_t high;           /* slots ever used */
    uint32_t turn;           /* who is the first in this pass */
    uint32_t records;        /* a client's share of NODE_PASS_RECORDS */
    uint32_t attached;       /* guests too */
    bool move;               /* this pass ended the last append of all: the next step is theirs */
    bool answer;             /* in this pass appends waited for a client's next step */
    uint64_t paced_from_ns;  /* the last pass that took records under `worker.pace` */
    uint64_t paced_until_ns; /* `worker.pace`: no ring is read before */
    uint64_t burst_look_ns;  /* the first look at a burst that this pass held; 0: none */
    uint64_t violations;
    uint64_t sleep_count;                 /* of the worker: its tickets */
    uint64_t idle[NODE_CLIENTS_MAX / 64]; /* by place: a pass does not visit these */
    uint32_t idle_count, watch_count, reader_count, told_count;
    struct client_watch watches[NODE_CLIENTS_MAX]; /* of the idle clients whose rings are here */
    struct client_reader readers[NODE_CLIENTS_MAX];
    uint16_t told[NODE_CLIENTS_MAX]; /* places of the clients to be woken after this pass */
    struct reassembly_table reassembly;

    /* between workers; of itself: NULL */
    struct handover_queue *inbox[LEAT_WORKERS_MAX];
    struct handover_queue *outbox[LEAT_WORKERS_MAX];
    uint32_t handed[LEAT_WORKERS_MAX]; /* records that are out */
    uint32_t announced_count;
    const struct node_rings *announced[NODE_CLIENTS_MAX]; /* clients of the other workers */
    uint64_t roll_ns;                                     /* when the roll was built */
    struct leat_roll roll;
};

/* The places from 64 * word on that a pass visits. */
static inline uint64_t clients_visited(const struct client_table *clients, uint32_t word)
{
    uint32_t count = clients->high - 64 * word;
    return ~clients->idle[word] & (count < 64 ? (UINT64_C(1) << count) - 1 : UINT64_MAX);
}

/* clients.c */
/* Passes visit the client again, until clients_tell() finds it idle. */
void clients_visit(struct client_table *clients, uint32_t place);
uint32_t clients_find(const struct client_table *clients, const struct leat_uuid *client);
/* Before a client's first append to a log. It owns its session there only from now on, so that an
 * attach visits no log, and a detach only the client's own. */
void clients_join(struct client_table *clients, struct node_client *client, struct node_log *log);
static inline bool clients_has_joined(const struct client_table *clients, uint32_t place,
                                      const struct node_log *log)
{
    return place != NODE_NO_CLIENT && clients->all[place].logs[log->index].is_joined;
}
/* Who of the attached clients owns which session of a log, anew from its committed table. */
void clients_adopt(struct client_table *clients, struct node_log *log);
/* Which attached client's session that is, or NODE_NO_CLIENT. The owners are as of the end of the
 * walk over commits that is ahead; for the one behind it, which is at the durable level, the
 * committed table is as of the frame. */
uint32_t clients_owner(const struct client_table *clients, const struct node_log *log,
                       uint32_t session, bool behind);
/* A free place for a client, or for the guest of another worker's; the slots' memory is the control
 * thread's (with the rings), so nothing is allocated here. */
struct node_client *clients_enter(struct client_table *clients, struct node_rings *rings,
                                  uint32_t home);
int clients_attach(struct client_table *clients, struct node_rings *rings);
/* Shows its own clients that this worker runs. With each round of probes. */
void clients_pulse(const struct client_table *clients);
/* OK or NODE_COMMAND_LATER. */
int clients_detach(struct client_table *clients, struct node_command *command);
/* One more worker has let go of the client's rings. */
void clients_detached(struct client_table *clients, struct node_client *client);
/* Records of these rings that are being worked on here. */
uint32_t clients_unended(const struct client_table *clients, const struct node_rings *rings);
/* A mirror stays while a client that opened it is attached. `rings` NULL: a use without a client.
 */
void clients_use_log(struct node_log *log, const struct node_rings *rings);
bool clients_have_appended(const struct client_table *clients, const struct node_log *log);
/* Nothing of these rings is used here any more. */
void clients_forget(struct client_table *clients, const struct node_rings *rings);

/* intake.c */
unsigned clients_poll(struct client_table *clients);
/* A record of another worker's client for a log of this one. */
void clients_take_guest(struct client_table *clients, uint32_t home, struct node_rings *rings,
                        uint32_t log_id, uint64_t home_slot, const struct client_slot *record);

/* complete.c */
/* A record that was handed over has ended. */
void clients_foreign_ended(struct client_table *clients, struct node_client *client,
                           uint64_t number, const struct leat_completion *completion);
void client_end_slot(struct client_table *clients, struct node_client *client, uint64_t number,
                     const struct leat_completion *completion);
/* Tells clients what ended since, and gives back their rings' room. */
void clients_tell(struct client_table *clients);
/* Ends the appends of a frame that is committed at `level`. */
void clients_complete_frame(struct client_table *clients, uint32_t owner, struct node_log *log,
                            const struct leat_frame *frame, uint64_t position,
                            enum leat_level level);
/* Ends the append (log, sequence) of a client, if it has not ended. */
void clients_end(struct client_table *clients, uint32_t owner, uint32_t log_index,
                 const struct leat_completion *completion);
/* Ends all of a client's appends to a log: the session is gone or lost appends (W8). */
void clients_end_session(struct client_table *clients, uint32_t owner, struct node_log *log,
                         int error, uint64_t last_sequence);
/* The same for every client. */
void clients_end_log(struct client_table *clients, struct node_log *log, int error);
/* The log is deleted: its appends end, and its index is free for another. */
void clients_drop_log(struct client_table *clients, struct node_log *log);
/* Ends a record that got no slot. */
void client_refuse(struct node_client *client, const struct leat_ring_record *record, int error);
/* Tells the client why and looks at its ring no more; its connection's end detaches it. */
void client_let_go(struct client_table *clients, struct node_client *client, int error);

/* bursts.c */
/* How far the ring's records may be taken in this pass. `word` is the client's `burst`, loaded
 * after `tail`. */
uint64_t bursts_limit(struct client_table *clients, struct node_client *client, uint64_t word,
                      uint64_t tail);

/* doorbells.c */
/* Wakes the client if it sleeps. */
void doorbells_wake(const struct node_rings *rings);
/* Wakes the sleeping clients that this pass had news for. */
void doorbells_wake_clients(struct client_table *clients);
/* False: a client has published a record, and the worker stays awake. Without `for_durable`,
 * durable appends do not wake the worker. */
bool doorbells_sleep_begin(struct client_table *clients, bool for_durable);
void doorbells_sleep_end(struct client_table *clients);
enum clients_need {
    CLIENTS_NEED_NOTHING,
    CLIENTS_NEED_TICKS,   /* appends are in flight, and may have to be sent again */
    CLIENTS_NEED_POLLING, /* a client's next step will ring no doorbell */
};
enum clients_need doorbells_need(const struct client_table *clients);

/* submit.c */
/* What a slot asks for; its payload lies in the client's ring. */
struct node_append client_append(const struct node_client *client, const struct client_slot *slot);
/* The log begins anew, above frames that were not gone over: what is unended may be among them. */
void clients_doubt(struct client_table *clients, struct node_log *log);
/* The log's leader has no room for a client's appends from `sequence` on: they end. */
void clients_refuse_from(struct client_table *clients, uint32_t owner, struct node_log *log,
                         uint64_t sequence);
/* The log's leader has a client's appends up to `taken`, and knows how those up to `decided` ended.
 */
void clients_are_taken(struct client_table *clients, uint32_t owner, struct node_log *log,
                       uint64_t taken, uint64_t decided);
/* The next append has reached the leader and waits for a transaction, so the path is sound. */
void clients_are_delayed(struct client_table *clients, uint32_t owner, const struct node_log *log);
/* The leader has dropped appends that waited for a transaction: they are forwarded again. */
void clients_resume(struct client_table *clients, struct node_log *log);
unsigned client_submit_all(struct client_table *clients, uint32_t owner);

/* session.c */
enum append_verdict {
    APPEND_SEALED,   /* in the log, or its refusal is: completes when that commits */
    APPEND_RECORDED, /* was in the log already */
    APPEND_WAIT,     /* no room now */
    APPEND_DELAYED,  /* waits for a transaction or a restore */
    APPEND_GAP,      /* a sequence before it is missing */
    APPEND_REFUSED,  /* ret_error says why */
};
/* A client's record at its leader. `oldest`: no unended append of this client to this log comes
 * before it; only then can it be told that its session is unknown or has a gap. `applied_pos`: what
 * the client's node had applied of the log when it handed the append over. */
enum append_verdict session_append(struct client_table *clients, struct node_log *log,
                                   const struct leat_uuid *client, const struct node_append *append,
                                   uint64_t applied_pos, bool oldest,
                                   struct leat_session_row *ret_row, int *ret_error);
/* Leader only: ends a session of the tail's table. EAGAIN: no room now. */
int session_close(struct node_log *log, uint32_t session);
/* Leader only: closes the sessions whose clients have been gone for sessions.expire. */
void session_expire(struct client_table *clients, struct node_log *log);

/* forward.c */
/* `oldest`: no unended append of this client to this log comes before it. False: the port takes no
 * more now. */
bool forward_record(struct node_log *log, const struct leat_uuid *client,
                    const struct node_append *append, bool oldest);
/* The payload that one pack may have; 0: the leader does not read packs. */
uint32_t forward_pack_bytes(const struct node_log *log);
/* What became of it? The client's oldest is answered in any case, others once they are committed.
 * Likewise. */
bool forward_ask(struct node_log *log, const struct leat_uuid *client,
                 const struct node_append *append, bool oldest);
void forward_take(struct client_table *clients, struct node_log *log,
                  const struct leat_packet *packet, const struct leat_wire_view *view);
void forward_take_reply(struct client_table *clients, struct node_log *log,
                        const struct leat_wire_view *view);

/* handover.c */
bool handover_has_room(const struct client_table *clients, const struct node_client *client,
                       uint32_t log_id);
void handover_record(struct client_table *clients, struct node_client *client, uint32_t log_id,
                     uint64_t slot, const struct client_slot *record);
/* Tells the other workers of a new client: its sessions in their logs must not expire. */
void handover_attach(struct client_table *clients, struct node_rings *rings);
void handover_detach(struct client_table *clients, struct node_client *client);
void handover_ended(struct client_table *clients, const struct node_client *guest, uint64_t slot,
                    const struct leat_completion *completion);
/* Of the clients of all workers; room for NODE_CLIENTS_MAX. Returns how many. */
uint32_t handover_fingerprints(const struct client_table *clients, uint32_t *fingerprints);

/* inbox.c */
unsigned handover_poll(struct client_table *clients);

#endif
