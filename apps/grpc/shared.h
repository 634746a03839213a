/* SPDX-License-Identifier: Apache-2.0
 *
 * The method Sessions, in which many sessions share one stream. Tests:
 * tests/apps/grpc/test_grpc_sessions.py.
 *
 *   shared_stream.c   walks the requests, and holds the stream back when an input must wait
 *   shared_slots.c    a slot's life: its login, its right, its session and its end
 *   shared_output.c   writes the responses, and pauses the sessions while those are not read
 *
 * A slot is `attaching` until the proxy has its session, and `carried` afterwards. What concerns
 * one session ends only its slot. No call causes a pass over the slots.
 */
#ifndef LEAT_GRPC_SHARED_H
#define LEAT_GRPC_SHARED_H

#include "grpc.h"
#include "remote/entries.h"

struct slot {
    struct stream *stream;
    struct session *session; /* NULL: it is attaching */
    uint64_t position;       /* of its last output */
    uint32_t number;
    bool is_open, is_proven, is_resumed;
    struct slot *prev, *next;
    struct login *login;
    struct attach *attach; /* while it is attaching */
    int error;             /* of a call, because of which the gateway closes the session */
    char *why;
};

struct shared {
    struct slot **slots; /* by number */
    uint32_t slot_end, slot_count;
    struct slot *attaching, *carried;
    size_t message_left; /* the bytes of the current request that are not taken yet */
    uint64_t ticked_ms;  /* input since then is a sign of life that the sessions have yet to get */
    uint64_t rights_version; /* at that tick */
    bool is_held, owes_positions;
    bool has_lost; /* the unsent output may tell of a session that must resume elsewhere */
};

static inline struct slot *slot_find(const struct shared *shared, uint64_t number)
{
    return number < shared->slot_end ? shared->slots[number] : NULL;
}

/* ---- shared_slots.c ---- */

/* For a free slot, while the connection's logins are not busy. It may end the stream. */
void slot_attach(struct stream *stream, uint32_t number, struct span packed);
void slot_widen(struct slot *slot, uint64_t window);
/* Closes the session behind its calls. `closed` then has the error, unless that is 0. */
void slot_close(struct slot *slot, int error, const char *why);
/* Goes on with the attaching slots. Returns the queue in which the stream waits for them, or NULL.
 * It may end the stream. */
struct streams *slots_advance(struct stream *stream);
/* Ends the slots that have lost their login or right. */
void slots_review(struct stream *stream);
bool slots_lose_target(struct stream *stream, int error, const char *why);
void slots_release(struct stream *stream);

/* ---- shared_output.c ---- */

/* The proxy's handlers, whose owner is a slot. */
void output_reply(void *owner, uint64_t number, uint64_t offset, int error, struct span value);
void output_event(void *owner, uint64_t offset, struct span key, struct span value);
/* Adds an Opened or a Closed, with the slot's position. */
void output_message(const struct slot *slot, enum output_kind kind, const ProtobufCMessage *body);
/* Each sends a response of its own. */
void output_positions(struct stream *stream);
void output_empty(struct stream *stream);
void output_drained(struct stream *stream);

#endif
