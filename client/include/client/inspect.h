/* SPDX-License-Identifier: Apache-2.0
 *
 * What the leat command may see of a reader beyond the public API. The shared library does not
 * export it.
 */
#ifndef LEAT_CLIENT_INSPECT_H
#define LEAT_CLIENT_INSPECT_H

#include "base/layout/frame.h"
#include "leat/owner.h"

/* A `level` of leat_reader_open, for who copies or compacts a log. The reader gives every record
 * that the segments hold: also provisional ones, and those below the start offset (TR1). */
#define CLIENT_READ_DELETED (1u << 30)
#define CLIENT_READ_RAW                                                                            \
    ((enum leat_ack)(LEAT_ACK_DURABLE | LEAT_READ_UNCOMMITTED | LEAT_READ_UNCHECKED |              \
                     CLIENT_READ_DELETED))

struct leat_reader;

/* `payload` is valid during the call. A PAD frame has none. */
typedef void client_frame_observer(void *context, uint64_t position, const struct leat_frame *frame,
                                   const void *payload);

/* leat_reader_next() then shows the observer every verified frame that it reads. */
void client_reader_observe(struct leat_reader *reader, client_frame_observer *observer,
                           void *context);

/* For a reader that will take LEAT_EAGAIN for the log's end. `position` is the answer of a durable
 * tail query. Below it, the reader now gets LEAT_ENONODE instead. The query has waited for the
 * node's copy, but a node that starts again can have a shorter one, such as a new tail cache. */
void client_reader_expect(struct leat_reader *reader, uint64_t position);

#endif
