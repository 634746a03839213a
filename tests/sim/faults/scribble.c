/* SPDX-License-Identifier: Apache-2.0
 *
 * The dishonest client writes between two of a node's loads: before any load of a word or of a
 * record's header (node/common/shared.h), that very one; and where the node has taken the header
 * and has not copied the payload yet, anything. (Calls between files of the product; see
 * wraps.txt.)
 */
#include "client.h"
#include "draw.h"
#include "faults.h"
#include "notes.h"
#include "shared.h"
#include "worker.h"

static void scribble_now(void)
{
    if (draw.scribble_ms > 0 && faults_are_on() && world_chance(STREAM_CLIENTS, 20000))
        fault_counts.scribble += clients_scribble_one();
}

uint64_t __real_shared_word(const struct leat_ring_word *word);
uint64_t __wrap_shared_word(const struct leat_ring_word *word);
uint64_t __wrap_shared_word(const struct leat_ring_word *word)
{
    if (draw.scribble_ms > 0 && faults_are_on())
        fault_counts.scribble += clients_scribble_word(word);
    return __real_shared_word(word);
}

void __real_shared_record(const uint8_t *at, struct leat_ring_record *ret_record);
void __wrap_shared_record(const uint8_t *at, struct leat_ring_record *ret_record);
void __wrap_shared_record(const uint8_t *at, struct leat_ring_record *ret_record)
{
    if (draw.scribble_ms > 0 && faults_are_on())
        fault_counts.scribble += clients_scribble_record(at);
    if (draw.scribble_ms > 0)
        clients_confine_record(at);
    __real_shared_record(at, ret_record);
}

uint32_t __real_leat_batch_parse(const void *payload, uint32_t bytes, uint32_t *lengths);
uint32_t __wrap_leat_batch_parse(const void *payload, uint32_t bytes, uint32_t *lengths);
uint32_t __wrap_leat_batch_parse(const void *payload, uint32_t bytes, uint32_t *lengths)
{
    scribble_now();
    uint32_t count = __real_leat_batch_parse(payload, bytes, lengths);
    scribble_now();
    return count;
}

typedef enum append_verdict session_append_call(struct client_table *clients, struct node_log *log,
                                                const struct leat_uuid *client,
                                                const struct node_append *append,
                                                uint64_t applied_pos, bool oldest,
                                                struct leat_session_row *ret_row, int *ret_error);
session_append_call __real_session_append, __wrap_session_append;
enum append_verdict __wrap_session_append(struct client_table *clients, struct node_log *log,
                                          const struct leat_uuid *client,
                                          const struct node_append *append, uint64_t applied_pos,
                                          bool oldest, struct leat_session_row *ret_row,
                                          int *ret_error)
{
    if (clients_find(clients, client) != NODE_NO_CLIENT) /* a forwarded payload lies in no ring */
        scribble_now();
    return __real_session_append(clients, log, client, append, applied_pos, oldest, ret_row,
                                 ret_error);
}

typedef bool forward_record_call(struct node_log *log, const struct leat_uuid *client,
                                 const struct node_append *append, bool oldest);
forward_record_call __real_forward_record, __wrap_forward_record;
bool __wrap_forward_record(struct node_log *log, const struct leat_uuid *client,
                           const struct node_append *append, bool oldest)
{
    scribble_now();
    return notes_part_is_lost(log->id, append) ||
           __real_forward_record(log, client, append, oldest);
}
