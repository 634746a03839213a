/* SPDX-License-Identifier: Apache-2.0
 *
 * The records of libleat-service (docs/internals/single-log-services.md), as tools read them.
 */
#ifndef LEAT_KAFKA_SERVICE_RECORDS_H
#define LEAT_KAFKA_SERVICE_RECORDS_H

#include <stdint.h>
#include <string.h>

#include "leat/leat.h"

#define SERVICE_MAGIC 0x3176534cu /* "LSv1" */
#define SERVICE_SEALS 16u

enum service_kind { SERVICE_COMMAND = 1, SERVICE_SEAL, SERVICE_CHUNK, SERVICE_MANIFEST };

struct service_head {
    uint32_t magic;
    uint32_t kind;
    uint64_t writer, sequence;
    uint64_t snapshot; /* of a command: the seals that its writer had read */
};

struct service_manifest {
    struct service_head head;
    uint64_t offset; /* of the first record that the snapshot does not include */
    uint8_t marks[40];
    uint64_t seal_count;
    uint64_t seals[SERVICE_SEALS];
    uint8_t hash[32];
};
_Static_assert(sizeof(struct service_manifest) == 248, "no padding");

/* The kind is 0 if libleat-service did not write the record. */
static inline struct service_head service_head_of(const struct leat_record *record)
{
    struct service_head head = {0};
    if (record->length >= sizeof(head))
        memcpy(&head, record->data, sizeof(head));
    if (head.magic != SERVICE_MAGIC || head.kind > SERVICE_MANIFEST ||
        (head.kind == SERVICE_MANIFEST && record->length != sizeof(struct service_manifest)))
        head.kind = 0;
    return head;
}

/* Keeps the manifest of the newest snapshot that lies wholly at or behind offset `first`. */
static inline void service_manifest_note(const struct leat_record *record, uint64_t first,
                                         struct service_manifest *newest)
{
    struct service_manifest manifest;
    if (service_head_of(record).kind != SERVICE_MANIFEST)
        return;
    memcpy(&manifest, record->data, sizeof(manifest));
    if (manifest.offset >= first && manifest.offset <= record->offset &&
        (newest->head.kind == 0 || manifest.offset > newest->offset))
        *newest = manifest;
}

#endif
