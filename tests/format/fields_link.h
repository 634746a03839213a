/* SPDX-License-Identifier: Apache-2.0
 *
 * The fields of the link layer, for format_tables.c.
 */
#include "base/layout/link_message.h"
#include "field.h"

static const struct field leat_link_trailer_fields[] = {
    F(leat_link_trailer, sequence, "of a reliable message; it wraps"),
    F(leat_link_trailer, floor, "the sender repairs nothing below it"),
    F(leat_link_trailer, acked, "the next sequence that the sender takes from the receiver"),
    F(leat_link_trailer, flags, "1 RELIABLE, 2 ASKS, 4 AGAIN, 8 ACKS, 16 PING"),
};

static const struct field leat_link_report_fields[] = {
    F(leat_link_report, newest, "the low half of the highest message number that has arrived"),
    F(leat_link_report, duplicates, "needless repairs since the last report"),
};
