/* SPDX-License-Identifier: Apache-2.0
 *
 * What libleat and the command leat share of image logs. The shared library exports none of this.
 */
#ifndef LEAT_CLIENT_IMAGE_H
#define LEAT_CLIENT_IMAGE_H

#include <stdbool.h>
#include <string.h>

#include "image_format.h"
#include "leat/leat.h"

/* False: the record is not one of an image log. */
static inline bool image_head_parse(const struct leat_record *record, struct image_head *ret_head)
{
    if (record->length < sizeof(*ret_head))
        return false;
    memcpy(ret_head, record->data, sizeof(*ret_head));
    return ret_head->magic == IMAGE_MAGIC && ret_head->kind >= IMAGE_BEGIN &&
           ret_head->kind <= IMAGE_MANIFEST &&
           (ret_head->previous_manifest < record->offset ||
            ret_head->previous_manifest == IMAGE_NO_MANIFEST);
}

/* A later release may append fields. */
static inline bool image_manifest_parse(const struct leat_record *record,
                                        struct image_manifest *ret_manifest)
{
    const size_t least = offsetof(struct image_manifest, whole_ns), all = sizeof(*ret_manifest);
    if (record->length < least || !image_head_parse(record, &ret_manifest->head))
        return false;
    memset(ret_manifest, 0, all);
    memcpy(ret_manifest, record->data, record->length < all ? least : all);
    return ret_manifest->head.kind == IMAGE_MANIFEST && ret_manifest->begin < record->offset;
}

/* CP4: makes the partition's next offset at least the cut of its image, by appending the records
 * that it lacks. The partition must be marked as being restored. Errors: those of readers and
 * appends. */
int image_refill(struct leat_client *client, uint32_t partition_log, uint32_t image_log,
                 const struct leat_uuid *partition, uint64_t patience_ns);

/* CP6: returns 1 if the topic is compacted and has ever grown, 0 if not, or an error. The node
 * first catches up with the cluster's catalogue. */
int topic_keeps_tombstones(const char *socket, const char *name);

#endif
