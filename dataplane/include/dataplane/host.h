/* SPDX-License-Identifier: Apache-2.0
 *
 * What the host has against a DPDK port: the port would take the host's own traffic, or its card
 * cannot be opened. leatd and leat doctor ask the same questions. Nothing here changes the host or
 * needs DPDK. A `card` is a PCI address.
 *
 * Threads: any but a worker. Tests: tests/system/network/test_cards.py.
 */
#ifndef LEAT_DATAPLANE_HOST_H
#define LEAT_DATAPLANE_HOST_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct leat_objection {
    char text[256];
    char fix[192]; /* a shell command that is safe to paste, perhaps with a comment */
};

/* True if the device is no network card, or if a kernel interface of the card has an address, a
 * route, a master or an interface on top. The link-local IPv6 address that every interface gets
 * does not count. Ask before advising another driver. */
bool leat_host_uses_card(const char *card, struct leat_objection *ret_objection);

enum leat_host_address {
    LEAT_HOST_ADDRESS_FREE,
    LEAT_HOST_ADDRESS_HELD,   /* an interface has it */
    LEAT_HOST_ADDRESS_UPLINK, /* it is the first address of an interface that leads to a gateway */
};

/* `ipv4` is in host byte order. There is an objection unless the address is free. */
enum leat_host_address leat_host_uses_address(uint32_t ipv4, struct leat_objection *ret_objection);

/* True if `user` cannot open a card that is bound to the right kernel driver. */
bool leat_host_blocks_card(const char *card, uid_t user, struct leat_objection *ret_objection);

/* True if another process has the card's IOMMU group open. */
bool leat_host_has_card_open(const char *card, struct leat_objection *ret_objection);

#endif
