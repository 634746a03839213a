/* SPDX-License-Identifier: Apache-2.0
 *
 * See reassembly.h.
 */
#include "reassembly.h"

#include <string.h>

#include "base/assert.h"

#define REASSEMBLY_IDLE_NS 1000000000u
#define REASSEMBLY_BEGINS  8u /* in vain; then another client may take the place */

void reassembly_free(struct node_reassembly *record, struct leat_port *port)
{
    if (record->retained > 0)
        leat_port_release_retained(port, record->memory->cookies, record->retained);
    record->retained = 0;
    record->total_bytes = 0;
}

static bool reassembly_is_idle(const struct node_reassembly *record, const struct node_env *env)
{
    return env->now_ns - record->touched_ns > REASSEMBLY_IDLE_NS;
}

/* A client has one place for each log. */
static struct node_reassembly *reassembly_find(struct reassembly_table *table,
                                               const struct node_log *log, unsigned peer,
                                               const struct leat_uuid *client)
{
    struct node_reassembly *vacant = NULL;
    for (unsigned i = 0; i < NODE_REASSEMBLY_MAX; i++) {
        struct node_reassembly *record = &table->all[i];
        if (record->total_bytes != 0 && record->peer == peer && record->log == log->index &&
            leat_uuid_equal(&record->client, client))
            return record;
        if (record->total_bytes == 0 || record->begins > REASSEMBLY_BEGINS ||
            reassembly_is_idle(record, log->env))
            vacant = record;
    }
    if (vacant) {
        reassembly_free(vacant, log->env->port);
        vacant->peer = (uint8_t)peer;
        vacant->log = (uint16_t)log->index;
        vacant->client = *client;
    }
    return vacant;
}

static bool reassembly_is_of(const struct node_reassembly *record,
                             const struct leat_wire_forward *forward)
{
    return record->total_bytes == forward->total_bytes &&
           record->sequence == leat_forward_sequence(forward);
}

/* A client's identity and sequence name one record, so a new attempt continues the last one. The
 * records behind the session's next are of no use before it, and do not displace it. */
static void reassembly_begin(struct node_reassembly *record, struct leat_port *port,
                             const struct leat_wire_forward *forward, uint64_t next_sequence)
{
    if (reassembly_is_of(record, forward)) {
        record->begins++;
        return;
    }
    if (record->total_bytes != 0 && record->sequence == next_sequence &&
        !(forward->flags & LEAT_FORWARD_OLDEST))
        return;
    reassembly_free(record, port);
    record->sequence = leat_forward_sequence(forward);
    record->total_bytes = forward->total_bytes;
    record->filled_bytes = 0;
    record->ends_copied = false;
    record->scatter = (struct leat_scatter){record->memory->pieces, 0};
}

/* True if the piece can stay in its packet. The last piece is used before that is released. */
static bool reassembly_retain(struct node_reassembly *record, struct leat_port *port,
                              const struct leat_packet *packet, uint32_t piece_bytes)
{
    if (record->filled_bytes + piece_bytes == record->total_bytes)
        return true;
    /* Two entries remain: for the copied pieces, and for the last. */
    if (record->scatter.count + 2 >= NODE_PIECES_MAX || !packet->cookie ||
        !leat_port_retain(port, packet, piece_bytes))
        return false;
    record->memory->cookies[record->retained++] = packet->cookie;
    return true;
}

static void reassembly_append(struct node_reassembly *record, struct leat_port *port,
                              const struct leat_packet *packet, const uint8_t *bytes,
                              uint32_t piece_bytes)
{
    struct leat_scatter *scatter = &record->scatter;
    bool copies = !reassembly_retain(record, port, packet, piece_bytes);
    if (copies)
        bytes = memcpy(record->memory->bytes + record->filled_bytes, bytes, piece_bytes);
    if (!copies || !record->ends_copied)
        scatter->pieces[scatter->count++].bytes = bytes;
    record->filled_bytes += piece_bytes;
    scatter->pieces[scatter->count - 1].end_byte = record->filled_bytes;
    LEAT_DASSERT(record->retained <= scatter->count && scatter->count <= NODE_PIECES_MAX);
    record->ends_copied = copies;
}

struct node_reassembly *reassembly_add(struct reassembly_table *table, const struct node_log *log,
                                       const struct leat_packet *packet,
                                       const struct leat_wire_view *view, uint64_t next_sequence)
{
    const struct leat_wire_forward *forward = view->body;
    struct node_reassembly *record = reassembly_find(table, log, packet->peer, &forward->client);
    if (!record)
        return NULL;
    if (forward->begin_byte == 0)
        reassembly_begin(record, log->env->port, forward, next_sequence);
    if (!reassembly_is_of(record, forward) || forward->begin_byte > record->filled_bytes)
        return NULL;
    record->touched_ns = log->env->now_ns;
    /* Pieces overlap when the path's MTU has changed between attempts. */
    uint32_t known_bytes = record->filled_bytes - forward->begin_byte;
    if (known_bytes >= view->payload_bytes)
        return NULL;
    record->begins = 0;
    reassembly_append(record, log->env->port, packet, view->payload + known_bytes,
                      view->payload_bytes - known_bytes);
    return record->filled_bytes == record->total_bytes ? record : NULL;
}

void reassembly_expire(struct reassembly_table *table, const struct node_env *env)
{
    table->due_ns = env->now_ns + REASSEMBLY_IDLE_NS;
    for (unsigned i = 0; i < NODE_REASSEMBLY_MAX; i++) {
        if (reassembly_is_idle(&table->all[i], env))
            reassembly_free(&table->all[i], env->port);
    }
}

void reassembly_drop_log(struct reassembly_table *table, const struct node_log *log)
{
    for (unsigned i = 0; i < NODE_REASSEMBLY_MAX; i++) {
        if (table->all[i].log == log->index)
            reassembly_free(&table->all[i], log->env->port);
    }
}
