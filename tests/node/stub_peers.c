/* SPDX-License-Identifier: Apache-2.0
 *
 * Links that accept every message and send none.
 */
#include <string.h>

#include "worker.h"

bool peers_take_once(struct peer_table *peers, struct node_link *link,
                     const struct leat_wire_header *header)
{
    (void)peers, (void)link, (void)header;
    return true;
}

void peers_header(struct peer_table *peers, unsigned peer, unsigned kind,
                  struct leat_wire_header *header)
{
    (void)peers, (void)peer, (void)kind;
    memset(header, 0, sizeof(*header));
}

void peers_send_link(struct peer_table *peers, unsigned peer, unsigned to_worker,
                     const struct leat_wire_header *header, const void *body, uint16_t body_bytes,
                     const void *payload, uint32_t payload_bytes)
{
    (void)peers, (void)peer, (void)to_worker, (void)header;
    (void)body, (void)body_bytes, (void)payload, (void)payload_bytes;
}

void monitor_count_heartbeat(struct peer_table *peers, unsigned index, unsigned other)
{
    (void)peers, (void)index, (void)other;
}
