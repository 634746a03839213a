/* SPDX-License-Identifier: Apache-2.0
 *
 * A client that stays on the host of a sick disk. It appends, follows the log and asks for its end.
 */
#ifndef LEAT_SIM_WITNESS_H
#define LEAT_SIM_WITNESS_H

#include <stdbool.h>
#include <stdint.h>

#include "world.h"

#define WITNESS_LOG         1u
#define WITNESS_PATIENCE_NS (60 * SIM_S)

void witness_begin(unsigned node);
/* It is served when so many more bytes are acknowledged and read, and a tail query covers them. */
void witness_ask(uint64_t bytes);
/* What those appends spend on the network, with two round trips for each few of them. */
uint64_t witness_delay_ns(void);
bool witness_is_served(void);
void witness_stop(void);

#endif
