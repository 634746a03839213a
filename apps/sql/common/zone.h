/* SPDX-License-Identifier: Apache-2.0
 *
 * Time zones: offsets, and the names of the host's tzdata. A zone's file is read once.
 */
#ifndef SQL_ZONE_H
#define SQL_ZONE_H

#include "common/buffer.h"

#define ZONE_NAME_BYTES 48u

struct zone {
    int32_t offset_seconds;         /* before the first change */
    const struct zone_rules *rules; /* NULL: it never changes */
};

/* Returns 0, ER_TIME_ZONE if there is no such zone, or another error if the host cannot tell. */
int zone_find(struct value name, struct zone *ret_zone, struct fault *fault);
int64_t zone_to_local(struct zone zone, int64_t utc_seconds);
/* Returns how often the zone's clocks show that time. *ret_utc_seconds is the first or last such
 * moment, or the moment at which they skip it. */
unsigned zone_to_utc(struct zone zone, int64_t local_seconds, bool is_last,
                     int64_t *ret_utc_seconds);

#endif
