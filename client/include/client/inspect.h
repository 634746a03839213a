/* SPDX-License-Identifier: Apache-2.0
 *
 * What the leat command may see of a reader beyond the public API. The shared library does not
 * export it.
 */
#ifndef LEAT_CLIENT_INSPECT_H
#define LEAT_CLIENT_INSPECT_H

#include "base/layout/frame.h"

struct leat_reader;

/* `payload` is valid during the call. A PAD frame has none. */
typedef void client_frame_observer(void *context, uint64_t position, const struct leat_frame *frame,
                                   const void *payload);

/* leat_reader_next() then shows the observer every verified frame that it reads. */
void client_reader_observe(struct leat_reader *reader, client_frame_observer *observer,
                           void *context);

#endif
