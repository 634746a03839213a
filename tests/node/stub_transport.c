/* SPDX-License-Identifier: Apache-2.0
 *
 * For tests whose links have no link layer.
 */
#include <stdlib.h>

#include "transport.h"

struct leat_link_trailer *transport_stamp(struct node_link *link, struct leat_wire_header *header)
{
    (void)link, (void)header;
    abort();
}

void transport_keep(struct peer_table *peers, struct node_link *link,
                    struct leat_wire_header *header, const void *payload,
                    enum leat_link_share share)
{
    (void)peers, (void)link, (void)header, (void)payload, (void)share;
    abort();
}
