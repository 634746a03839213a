/* SPDX-License-Identifier: Apache-2.0
 *
 * The names of the logs of topics and consumers. STEM is the topic's name, or a short form of it.
 *
 *   STEM.topic-N   the marker of a topic of N partitions
 *   STEM.parts-N   the same if it has grown or is compacted. Release 0.2.0 does not find it
 *   STEM.K         partition K
 *   STEM.image-K   its image
 *   STEM.tc.C      the topic's consumer C; LOG.lc.C for a consumer of a plain log
 *
 * Pure; any thread. Tests: tests/node/test_topics.c.
 */
#ifndef LEAT_BASE_LOG_NAMES_H
#define LEAT_BASE_LOG_NAMES_H

#include "base/layout/base_frame.h"

#define LEAT_NAME_BYTES          LEAT_CATALOGUE_NAME_BYTES
#define LEAT_STEM_BYTES          38u /* with the zero */
#define LEAT_NAME_CONSUMER_BYTES 28u

/* Release 0.2.0 tells a consumer's log from an ordinary one with a similar name by these sizes. */
#define LEAT_CONSUMER_SEGMENT_BYTES (1u << 20)
#define LEAT_CONSUMER_ENTRY_BYTES   (16u << 10)
#define LEAT_CONSUMER_WIDE_BYTES    (31u << 10) /* the same, for over 512 partitions */

/* MurmurHash2 with Kafka's seed. */
uint32_t leat_murmur2(const void *bytes, size_t length);

/* A letter, then letters, digits and the characters of `others`. */
bool leat_name_is_legal(const char *name, size_t bytes_max, const char *others);

/* The topic's name if that is a legal stem. Otherwise a part of it and its 64-bit hash. */
void leat_name_stem(const char *topic, char ret_stem[LEAT_NAME_BYTES]);

/* `stem` has less than LEAT_STEM_BYTES, and the number at most three digits. */
void leat_name_marker(const char *stem, uint32_t partitions, bool is_hidden,
                      char ret_name[LEAT_NAME_BYTES]);
void leat_name_partition(const char *stem, uint32_t partition, char ret_name[LEAT_NAME_BYTES]);
void leat_name_image(const char *stem, uint32_t partition, char ret_name[LEAT_NAME_BYTES]);
void leat_name_consumer(const char *source, bool is_log, const char *consumer,
                        char ret_name[LEAT_NAME_BYTES]);
/* The hash covers the topic's UUID, so a topic's groups never meet those of its predecessor. */
void leat_name_group(const char *stem, const struct leat_uuid *topic, const char *group,
                     char ret_name[LEAT_NAME_BYTES]);

/* The number of partitions if `name` is a marker's, else 0. Writes the stem. */
uint32_t leat_marker_parse(const char *name, char ret_stem[LEAT_NAME_BYTES]);
/* The number in the name of a partition of `stem`, else UINT32_MAX. */
uint32_t leat_partition_parse(const char *name, const char *stem);
/* The consumer's name if a log of this name and these sizes looks like a consumer's, else NULL. */
const char *leat_consumer_parse(const char *name, uint64_t segment_bytes, uint32_t entry_bytes_max);

#endif
