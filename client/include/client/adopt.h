/* SPDX-License-Identifier: Apache-2.0
 *
 * What leat restore needs of consumers beyond the public API. The shared library does not export
 * it.
 */
#ifndef LEAT_CLIENT_ADOPT_H
#define LEAT_CLIENT_ADOPT_H

#include "base/layout/label.h"
#include "leat/leat.h"

/* Makes the offsets in the consumer's log `log` count for this restored topic, although that log is
 * older. Call it before the topic takes new records. A log without offsets is left as it is. */
int consumer_adopt(const struct leat_topic *topic, uint32_t log, const struct leat_label_row *label,
                   uint64_t timeout_ns);

/* The offsets in the last record of a consumer's or a group's log, and 0 for further partitions.
 * False: the record holds none. */
bool consumer_offsets_parse(const struct leat_record *record,
                            uint64_t ret_offsets[LEAT_PARTITIONS_MAX]);
bool group_offsets_parse(const struct leat_record *record,
                         uint64_t ret_offsets[LEAT_PARTITIONS_MAX]);

#endif
