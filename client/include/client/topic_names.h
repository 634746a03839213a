/* SPDX-License-Identifier: Apache-2.0
 *
 * The names of the logs of topics and consumers (client/topic_private.h has the rules). The tools
 * use them to choose logs from a backup. They are not part of the public API. Any thread.
 */
#ifndef LEAT_CLIENT_TOPIC_NAMES_H
#define LEAT_CLIENT_TOPIC_NAMES_H

#include <stdbool.h>

#include "leat/leat.h"

void topic_marker_name(const char *topic, uint32_t partitions, char ret_name[LEAT_LOG_NAME_BYTES]);
void topic_partition_name(const char *topic, uint32_t partition,
                          char ret_name[LEAT_LOG_NAME_BYTES]);
/* The number of partitions if the log is a marker of `topic`, else 0. */
uint32_t topic_marker_count(const struct leat_log_entry *entry, const char *topic);
void consumer_log_name(const char *source, bool is_log, const char *consumer,
                       char ret_name[LEAT_LOG_NAME_BYTES]);
/* The consumer's name if the log holds the offsets of a consumer of `source`, else NULL. */
const char *consumer_name_of(const struct leat_log_entry *entry, const char *source, bool is_log);
/* The consumer's name if the log looks like that of any consumer, else NULL. */
const char *consumer_name_in(const struct leat_log_entry *entry);
/* The number of partitions if the log is any topic's marker, else 0. Writes the topic's name. */
uint32_t topic_of_marker(const struct leat_log_entry *entry, char ret_topic[LEAT_LOG_NAME_BYTES]);
/* The number in a name like that of a partition of `topic`, else UINT32_MAX. */
uint32_t topic_partition_number(const struct leat_log_entry *entry, const char *topic);

#endif
