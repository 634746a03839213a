/* SPDX-License-Identifier: Apache-2.0
 *
 * The fields of the formats of topics, groups and images, as in fields.h.
 */
#include "base/layout/label.h"
#include "client/image_format.h"
#include "field.h"

static const struct field leat_label_row_fields[] = {
    F(leat_label_row, uuid, "a restore keeps it"),
    F(leat_label_row, parent, "zero: none"),
    F(leat_label_row, history, "never 0 in a catalogue"),
    F(leat_label_row, index, "of a partition or an image; a topic's number of partitions"),
    F(leat_label_row, role, "enum leat_label_role"),
    F(leat_label_row, flags, "enum leat_label_flag"),
};

static const struct field leat_title_row_fields[] = {
    F(leat_title_row, log_id, "of a topic's marker or a group"),
    F(leat_title_row, keys, "14 of enum leat_setting_key; 0: unused"),
    F(leat_title_row, values, "for those keys"),
    F(leat_title_row, name, "1 to 249 bytes, zero-padded"),
};

static const struct field leat_topic_request_fields[] = {
    F(leat_topic_request, operation, "enum leat_topic_operation"),
    F(leat_topic_request, partitions, "CREATE and GROW: the new number"),
    F(leat_topic_request, replicas, "of each new log; 0: the default"),
    F(leat_topic_request, reserved, "zero"),
    F(leat_topic_request, label, "struct leat_label_row"),
    F(leat_topic_request, title, "struct leat_title_row"),
};

static const struct field leat_topic_payload_fields[] = {
    F(leat_topic_payload, request, "request UUID; new UUIDs and history ids follow from it"),
    F(leat_topic_payload, result, "the log that the change is about"),
    F(leat_topic_payload, founding_count, "new logs, at most 1,025"),
    F(leat_topic_payload, row, "struct leat_catalogue_row, with the first new id"),
    F(leat_topic_payload, change, "struct leat_topic_request"),
};

static const struct field leat_founding_fields[] = {
    F(leat_founding, nodes, "a bit for each row of the node table"),
    F(leat_founding, leader_id, "the preferred leader"),
    F(leat_founding, factor, "replication factor"),
};

static const struct field leat_base_digest_fields[] = {
    F(leat_base_digest, row_count, "of the catalogue"),
    F(leat_base_digest, crc, "of the rows, placements, labels and titles, in that order"),
};

static const struct field leat_tier_payload_fields[] = {
    F(leat_tier_payload, stored_end_pos, "the segments below it are stored; not above this frame"),
    F(leat_tier_payload, local_start_pos,
      "replicas need no files below it; not above the stored end"),
    F(leat_tier_payload, local_bytes, "that a replica should keep; 0: all"),
    F(leat_tier_payload, range_count, "at most 16; 0 exactly if the stored end is 0"),
    F(leat_tier_payload, reserved, "zero"),
    F(leat_tier_payload, ranges, "ascending; unused ones are zero"),
};

static const struct field leat_tier_range_fields[] = {
    F(leat_tier_range, begin_pos, "it ends at the next range, or at the stored end"),
    F(leat_tier_range, history, "the history id under which its segments are stored; not 0"),
};

static const struct field image_head_fields[] = {
    F(image_head, magic, "`LIm1`"),
    F(image_head, kind, "1: BEGIN; 2: CHUNK; 3: MANIFEST"),
    F(image_head, piece, "CHUNK: which piece of it this record is"),
    F(image_head, piece_count, "CHUNK: above 1 only for one large entry"),
    F(image_head, previous_manifest, "its offset in the image log; all ones: none"),
    F(image_head, first_offset, "CHUNK: the original offset of its first entry"),
};

static const struct field image_manifest_fields[] = {
    F(image_manifest, head, "struct image_head"),
    F(image_manifest, partition, "its UUID"),
    F(image_manifest, begin, "the offset of this image's BEGIN"),
    F(image_manifest, cut, "the image stands for the partition's records below this offset"),
    F(image_manifest, record_count, "entries"),
    F(image_manifest, chunk_bytes, "of the entries"),
    F(image_manifest, made_ns, "the log time of its BEGIN"),
    F(image_manifest, first_drop_ns, "when an entry can first be dropped; all ones: never"),
    F(image_manifest, compact_lag_ns, "the topic's setting"),
    F(image_manifest, tombstone_ns, "likewise"),
    F(image_manifest, expire_ns, "likewise; 0: none"),
    F(image_manifest, crc, "of the entries"),
    F(image_manifest, expansion_percent, "by which its records exceed their compressed batches"),
    F(image_manifest, whole_ns, "all records from the cut on are later"),
    F(image_manifest, purged_end, "1 + the offset of the newest purged tombstone; 0: none"),
    F(image_manifest, purged_ns, "its log time"),
};
