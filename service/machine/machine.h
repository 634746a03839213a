/* SPDX-License-Identifier: Apache-2.0
 *
 * The deterministic part of a service (SV1). It turns each record into the program's inputs, and
 * the program's actions into outputs. It reads no clock and knows no cluster, so a live process, a
 * replay and a unit test share it.
 */
#ifndef LEAT_SERVICE_MACHINE_H
#define LEAT_SERVICE_MACHINE_H

#include "leat/server.h"
#include "machine/control.h"
#include "machine/queue.h"
#include "machine/sessions.h"
#include "machine/timers.h"

#define MACHINE_HASHES SERVICE_LIMIT(16384u, 64u)

/* An entry of the outbox. */
struct produced {
    uint64_t offset;
    uint64_t length;
    uint8_t stored[];
};

/* A record gives its due timers, then the expired sessions, and then its own input. The sessions
 * that the program closes during an input come directly after it. */
enum machine_phase { MACHINE_IDLE, MACHINE_TIMERS, MACHINE_EXPIRY, MACHINE_DONE };

/* What direct replies add to the machine's state. */
struct direct {
    uint64_t output_count; /* only its differences matter. Unlike an offset, it never jumps */
    uint64_t digest;       /* of the replies from the command at digest_offset on */
    uint64_t digest_offset;
    uint64_t digest_ns; /* when it is logged; 0: there is no such reply */
};

/* A call that follows another one in its run. It has the next offset, the same time and writer, and
 * its session's next number. */
struct next_call {
    struct session *session;
    const uint8_t *value;
    uint64_t deadline_ns;
    uint16_t value_bytes;
    int16_t epoch; /* its tag's error */
};

struct machine {
    uint64_t version_max;
    bool has_lasting_sessions; /* a test closes them itself */
    struct progress progress;  /* includes the current record */
    uint64_t start_offset;
    uint64_t first_format; /* in force at offset 0 */
    uint64_t first_ns;     /* of the first record since the reset */
    struct timers timers;
    struct queue outbox; /* what its owner has not taken yet */
    int error;           /* final; `fault` explains it */
    struct direct direct;
    uint64_t kept_bytes; /* of all sessions */
    /* For the driver: */
    uint64_t commands, rejections; /* since the process began; sessions' records do not count */
    /* If set, it learns of each command that has ended, unless machine_next_call ends that. */
    void (*observe)(struct machine *machine, int16_t error, struct span reply);
    uint64_t rings_begun;
    uint64_t old_caller_pos; /* the outbox below may be meant for a caller that cannot read runs */

    enum machine_phase phase;
    struct command command;
    uint32_t input_kind; /* 0: the program handles none */
    uint64_t input_id;
    uint64_t input_pos; /* the outbox's tail before the input */
    uint64_t input_output_count;
    struct session *caller; /* of the current command; NULL: it is no call */
    bool has_reply;
    int16_t reply_error;
    struct span reply_value; /* in `reply`, or in memory that outlasts the input */
    struct queue reply;
    struct queue closing; /* ids of the sessions that the program has closed */

    uint64_t skip_offset, jump_offset; /* of the next amendments */
    struct fault fault;
    struct amendments amendments;
    struct sessions sessions;
    uint64_t hashes[MACHINE_HASHES]; /* of the latest commands, by offset */
};

/* ---- machine.c ---- */

uint64_t command_hash(const struct command *command, uint64_t previous_hash);
/* Forgets timers, sessions and the outbox, and stands at `progress`. NULL: the beginning. */
void machine_reset(struct machine *machine, const struct progress *progress);
/* Takes other amendments between two records, and moves the outbox to the offsets that they give
 * it. False, and nothing has changed: they alter what it has applied or confirmed. */
bool machine_amend(struct machine *machine, const struct amendments *amendments);
void machine_release(struct machine *machine);
/* Takes machine->command, whose bytes must stay until machine_next has returned 0. */
void machine_begin(struct machine *machine);
/* Ends the previous input. Returns 1 with the record's next one, 0, or machine->error. */
int machine_next(struct machine *machine, struct leat_input *input);
/* Ends the previous input, and begins none. Returns 0 or machine->error. */
int machine_end_input(struct machine *machine);
/* Ends a call, and begins one that machine_admits_call has accepted. The caller knows that no other
 * input lies between them. Returns 0 or machine->error. */
int machine_next_call(struct machine *machine, const struct next_call *call);
/* The log time at which a quiet log needs a tick. */
uint64_t machine_tick_ns(const struct machine *machine);

/* True if the machine would give the call to the program (SV7, SN1, SN2). `previous` is the session
 * of the call before it. */
static inline bool machine_admits_call(const struct machine *machine, const struct next_call *call,
                                       const struct session *previous)
{
    const struct session *session = call->session;
    uint32_t writer = machine->command.tag.user;
    if (call->deadline_ns != 0 && call->deadline_ns < machine->progress.time_ns)
        return false;
    if (session == previous && call->epoch == 0)
        return true;
    return session_is_remote(session)
               ? writer == GATEWAY_USER && call->epoch == (int16_t)session->remote.epoch
               : writer == session->user;
}

/* Some of the record's timers or expired sessions have come, and its own input has not. */
static inline bool machine_is_within_record(const struct machine *machine)
{
    return machine->phase == MACHINE_TIMERS || machine->phase == MACHINE_EXPIRY;
}

static inline struct leat_input machine_input(const struct machine *machine, uint32_t kind)
{
    return (struct leat_input){.kind = kind,
                               .data = "",
                               .offset = machine->progress.offset - (machine->progress.offset > 0),
                               .time_ns = machine->progress.time_ns,
                               .version = machine->progress.version};
}

static inline const struct produced *outbox_first(const struct machine *machine)
{
    const struct queue *outbox = &machine->outbox;
    return queue_bytes(outbox) > 0 ? queue_at(outbox, outbox->head_pos) : NULL;
}

static inline size_t produced_extent(const struct produced *produced)
{
    return queue_extent(sizeof(*produced) + produced->length);
}

static inline struct span produced_span(const struct produced *produced)
{
    return produced ? (struct span){produced->stored, produced->length} : (struct span){0};
}

/* output_decode without its checks. */
static inline struct leat_run_record produced_record(const struct produced *produced)
{
    const struct stored_prefix *prefix = (const struct stored_prefix *)produced->stored;
    const uint8_t *value = produced->stored + prefix->value_at;
    struct leat_run_record record = {.key = prefix->has_key ? prefix + 1 : NULL,
                                     .key_bytes = prefix->key_bytes,
                                     .value = value,
                                     .value_bytes = produced->length - prefix->value_at};
    _Static_assert(sizeof(record.tag) == sizeof(struct output_tag), "the same layout");
    memcpy(&record.tag, value - sizeof(record.tag), sizeof(record.tag));
    return record;
}

static inline void outbox_drop_first(struct machine *machine)
{
    struct queue *outbox = &machine->outbox;
    outbox->head_pos += produced_extent(queue_at(outbox, outbox->head_pos));
}

/* The offset of the first output that was not dropped. */
static inline uint64_t outbox_offset(const struct machine *machine)
{
    const struct produced *first = outbox_first(machine);
    return first ? first->offset : machine->progress.output_offset;
}

/* ---- actions.c ---- */

int machine_act(struct machine *machine, const struct leat_action *action);
/* LEAT_ACT_REPLY without a copy, for bytes that stay until the command has ended. */
static inline bool machine_lend_reply(struct machine *machine, struct span value)
{
    if (machine->has_reply || value.length > LEAT_OUTPUT_BYTES)
        return false;
    machine->has_reply = true;
    machine->reply_value = value;
    return true;
}

/* Stops the machine, and drops the current input's output. */
void machine_fail(struct machine *machine, int error);

/* ---- image.c: a snapshot's file has the program's bytes, and then the machine's ---- */

int image_write(int file, struct span bytes);
int image_read(int file, uint64_t at, void *bytes, size_t length);
int machine_save(const struct machine *machine, int file);
/* Leaves only the program's bytes in the file. Errors: ECORRUPT, EVERSION, ENOMEM, EIO. */
int machine_load(struct machine *machine, int file);

/* ---- fault.c ---- */

__attribute__((format(printf, 4, 5))) void fault_write(struct fault *fault, enum fault_kind kind,
                                                       uint64_t offset, const char *format, ...);
void fault_of_lost_output(struct fault *fault, uint64_t begin_offset, uint64_t end_offset);
/* The same fault, with the process's name before its text. */
struct fault fault_by_member(const struct fault *fault, const struct member *member);
/* Describes how the outbox's first entry differs from `other`. Either may be absent. */
void fault_of_mismatch(struct fault *fault, const struct machine *machine, struct output other,
                       const char *other_place);

#endif
