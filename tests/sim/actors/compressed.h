/* SPDX-License-Identifier: Apache-2.0
 *
 * Compressed batches (ADR 0127). Every second batch is one.
 */
#ifndef LEAT_SIM_COMPRESSED_H
#define LEAT_SIM_COMPRESSED_H

#include "base/layout/records.h"

struct sim_client;

/* Adds the appends from `number` on to the open batch, in either form. Returns how many fit. */
unsigned batch_fill(const struct sim_client *self, uint64_t number, const uint32_t *bytes,
                    unsigned count);

/* The appends in any RECORD frame. */
struct frame_values {
    struct leat_records records;
    const uint8_t *expanded; /* the next one; NULL unless it is compressed */
};

void frame_values_begin(struct frame_values *values, const struct leat_frame *frame);
bool frame_values_next(struct frame_values *values, struct leat_part *ret_value);

#endif
