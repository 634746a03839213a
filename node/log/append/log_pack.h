/* SPDX-License-Identifier: Apache-2.0
 *
 * Seals the records of a batch or of a transaction's part. The worker's thread.
 */
#ifndef LEAT_NODE_LOG_PACK_H
#define LEAT_NODE_LOG_PACK_H

#include "base/layout/pack.h"

struct node_log;

/* The caller has made room for a frame per record. Each frame gets `flags`, and all but the last
 * also get CONTINUES. */
void log_seal_pack(struct node_log *log, uint32_t flags, uint32_t session, uint64_t sequence,
                   struct leat_pack *pack);

#endif
