/* SPDX-License-Identifier: Apache-2.0
 *
 * Dates and times. SQLite holds them as text, in one form that sorts correctly.
 */
#ifndef SQL_TEMPORAL_H
#define SQL_TEMPORAL_H

#include "dialect/types.h"

#define MICROS_PER_SECOND 1000000ll
#define MICROS_PER_DAY    (86400 * MICROS_PER_SECOND)
#define SCALE_AS_NEEDED   7u /* a fraction of a second is shown unless it is zero */

/* Microseconds since 1970, from a date and an optional time in one of MySQL's forms. */
bool datetime_parse(const char *text, size_t length, int64_t *ret_micros);
/* Whether it is 0000-00-00 in some form, which datetime_parse refuses. */
bool date_is_zero(const struct value *value);
/* With the scale 0, the stored form. */
struct value date_zero(enum kind kind, unsigned scale);
/* From -838:59:59 to 838:59:59. */
bool time_parse(const char *text, size_t length, int64_t *ret_micros);
/* With a negative `scale`, the stored form. Returns the length, or 0 outside the years 1 to 9999
 * and for a TIME outside 0 to 99 hours. */
size_t temporal_format(enum kind kind, int64_t micros, int scale, char *text);
/* The microseconds of the last digit that a scale shows. */
int64_t scale_unit(unsigned scale);
/* Rounds towards minus infinity. */
int64_t floor_to(int64_t number, int64_t unit);

#endif
