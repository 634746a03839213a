/* SPDX-License-Identifier: Apache-2.0
 *
 * Segments on their way from a replica to a segment cache, mostly another node's. fetch_ask.c asks
 * for them a window at a time, and fetch_serve.c answers. The control thread verifies them (TC4).
 * Worker's thread. Tests: tests/system/storage/test_caches.py, tests/sim/.
 */
#ifndef LEAT_NODE_FETCH_H
#define LEAT_NODE_FETCH_H

#include "log.h"

#define FETCH_WINDOW_BYTES (256u << 10)
#define FETCH_SELF         UINT32_MAX /* as a peer: this node */
#define FETCH_ASKS_MAX     2u
#define FETCH_SERVES_MAX   LEAT_TABLE_SIZE(8u, 1u)

/* By the place of its command. */
struct fetch_ask {
    struct node_command *command;
    uint64_t tried;    /* members */
    uint64_t lacking;  /* those that have answered so */
    uint64_t position; /* all below it has come */
    uint64_t asked_end;
    uint64_t due_ns, progress_ns;
    int own_refusal;              /* of this node's replica, and not handled yet */
    struct node_assembler pieces; /* above `position` */
};

struct fetch_serve {
    uint32_t log_id;
    uint32_t node_id; /* of who asks; 0: free */
    unsigned peer;
    bool is_reading;
    uint8_t *buffer; /* holds the window from block_pos on; NULL: the arena does */
    uint64_t block_pos, position, end_pos;
    uint64_t asked_ns;
};

struct fetch_table {
    uint32_t count;  /* of serves */
    uint64_t silent; /* members that did not answer when they were last asked */
    struct fetch_ask asks[FETCH_ASKS_MAX];
    struct fetch_serve serves[FETCH_SERVES_MAX];
};

/* ---- fetch_ask.c ---- */

/* Returns NODE_COMMAND_LATER or LEAT_EAGAIN. */
int fetch_begin(struct log_table *logs, struct node_command *command);
void fetch_take_data(struct node_log *log, unsigned peer, const struct leat_wire_view *view);
void fetch_take_piece(struct node_log *log, uint8_t source,
                      const struct leat_wire_repair_data *data, const uint8_t *payload,
                      uint32_t payload_bytes);

/* ---- fetch_serve.c ---- */

void fetch_take(struct node_log *log, unsigned peer, const struct leat_wire_view *view);
/* Returns the refusal, or LEAT_OK: the bytes follow, or the request is dropped. */
int fetch_serve(struct node_log *log, unsigned peer, const struct leat_wire_repair *asked);
/* Serves a REPAIR from the disk, whether the segment is verified or not. */
int fetch_serve_unverified(struct node_log *log, unsigned peer, const struct leat_wire_view *view);
/* False: the read is not a fetch's. */
bool fetch_read_done(struct log_table *logs, const struct leat_storage_event *event);
/* Returns the work done. */
unsigned fetch_serve_tick(struct log_table *logs);

#endif
