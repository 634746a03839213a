/* SPDX-License-Identifier: Apache-2.0
 *
 * Forwarded records that span several datagrams, at the leader. A record gets its position only
 * when it is whole. Until then its pieces stay in their packet buffers, so that each byte is copied
 * once, into the arena. A piece whose buffer the port cannot spare is copied here first.
 *
 * Worker's thread. Tests: tests/node/test_reassembly.c, tests/sim/.
 */
#ifndef LEAT_NODE_REASSEMBLY_H
#define LEAT_NODE_REASSEMBLY_H

#include "base/scatter.h"
#include "log.h"

#define NODE_REASSEMBLY_MAX  LEAT_TABLE_SIZE(16u, 1u) /* records at one time, one from each node */
#define NODE_ENTRY_BYTES_MAX (LEAT_SEGMENT_BYTES_MAX / 4)
#define NODE_PIECES_MAX      LEAT_TABLE_SIZE(NODE_ENTRY_BYTES_MAX / 1024u, 4u)

/* Mapped, and touched only as far as it is used. */
struct reassembly_memory {
    struct leat_scatter_piece pieces[NODE_PIECES_MAX];
    void *cookies[NODE_PIECES_MAX];      /* of the retained packets */
    uint8_t bytes[NODE_ENTRY_BYTES_MAX]; /* copied pieces, at their offsets in the record */
};

struct node_reassembly {
    uint8_t peer;
    uint16_t log;
    struct leat_uuid client;
    uint64_t sequence;
    uint32_t total_bytes; /* 0: the place is free */
    uint32_t filled_bytes;
    uint32_t begins; /* attempts since the record last grew */
    uint32_t retained;
    bool ends_copied; /* the last entry of `scatter` points into `memory` */
    uint64_t touched_ns;
    struct leat_scatter scatter;
    struct reassembly_memory *memory;
};

struct reassembly_table {
    uint64_t due_ns; /* for reassembly_expire() */
    struct node_reassembly all[NODE_REASSEMBLY_MAX];
};

/* Takes the piece in `view`, if it continues its record. `next_sequence` is the one that the
 * client's session takes next. Returns the record once it is whole, else NULL. The caller passes a
 * whole record to reassembly_free() before the packet is released.
 */
struct node_reassembly *reassembly_add(struct reassembly_table *table, const struct node_log *log,
                                       const struct leat_packet *packet,
                                       const struct leat_wire_view *view, uint64_t next_sequence);
void reassembly_free(struct node_reassembly *record, struct leat_port *port);

/* Frees the records whose sender has stopped. */
void reassembly_expire(struct reassembly_table *table, const struct node_env *env);
void reassembly_drop_log(struct reassembly_table *table, const struct node_log *log);

#endif
