/* SPDX-License-Identifier: Apache-2.0
 *
 * What assemble.c shares with gap_repair.c.
 */
#ifndef LEAT_NODE_ASSEMBLE_H
#define LEAT_NODE_ASSEMBLE_H

#include "log.h"

/* Up to here all is verified: never written again. */
static inline const struct leat_chain *assembler_verified(const struct node_log *log)
{
    const struct leat_chain *ahead = &log->assembler.ahead;
    return ahead->position > log->chain.position ? ahead : &log->chain;
}

#endif
