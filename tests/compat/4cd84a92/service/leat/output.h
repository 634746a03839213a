/* SPDX-License-Identifier: Apache-2.0
 *
 * Tells a replicated service's events from its replies (docs/develop/services.md). Read the topic
 * NAME.out at the durable level, with any reader, consumer or group, and pass each record's first
 * header:
 *
 *     struct leat_header header = {0};
 *     struct leat_output output = {.size = sizeof(output)};
 *     leat_reader_headers(reader, &header, 1);
 *     if (leat_output_decode(&header, &output) == 1) ...
 *
 * An event's key, value, offset and time are those of its record. To resume later, store the
 * reader's bookmark (leat/bookmark.h). leat/stream.h explains `size`.
 */
#ifndef LEAT_OUTPUT_H
#define LEAT_OUTPUT_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

struct leat_output {
    uint32_t size;
    uint32_t reserved_word;
    uint64_t session;        /* whose caller gets the event too; 0: none */
    uint64_t command_offset; /* of the record in NAME.in that caused it */
    uint64_t void_offset;    /* with LEAT_EROLLBACK */
};

/* Returns 1 for an event, and 0 for any other record. Any thread. Errors: EINVAL, and EROLLBACK: an
 * operator has made the output void from output->void_offset up to this record. What the service
 * publishes instead follows. One loss can have several such records. */
LEAT_API int leat_output_decode(const struct leat_header *header, struct leat_output *output);

#ifdef __cplusplus
}
#endif

#endif
