/* SPDX-License-Identifier: Apache-2.0
 *
 * Encrypted links: their settings, forged datagrams, and the checks of SE1 to SE5. The cipher is
 * the product's. TLS is a stand-in (tls.c).
 */
#ifndef LEAT_SIM_SEALING_H
#define LEAT_SIM_SEALING_H

#include "cluster.h"
#include "datagram.h"

/* Draws the settings of the profile "encryption". */
void sealing_draw(void);
/* Before each start: the operator may have given the node a `security` section. */
void sealing_configure(struct sim_node *node);
/* The serial of the certificate that the running node finds in its files. */
uint64_t sealing_serial(void);

bool sealing_is_cleartext(const void *datagram);
void sealing_check_sent(unsigned node, const void *datagram);
/* What somebody without keys can make of a sealed or handshake datagram. */
struct datagram *sealing_forge(const struct datagram *beside);

#endif
