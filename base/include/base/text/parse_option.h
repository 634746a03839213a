/* SPDX-License-Identifier: Apache-2.0
 *
 * Numeric options and addresses, for every program. Sizes and durations are those of
 * base/text/parse.h. This is the only header of base/ that apps/ includes. Any thread. Tests:
 * tests/unit/test_parse.c.
 */
#ifndef LEAT_BASE_PARSE_OPTION_H
#define LEAT_BASE_PARSE_OPTION_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

#include "base/text/endpoint.h"

#define LEAT_EXPECTED_BYTES 224u

/* Of an option's value and bounds, and of a number that is typed without a unit. */
enum leat_unit { LEAT_UNIT_COUNT, LEAT_UNIT_BYTES, LEAT_UNIT_MIB, LEAT_UNIT_MS, LEAT_UNIT_S };

/* False: `expected` says what is allowed, such as "a size from 4KiB to 1GiB". */
bool leat_parse_option(const char *text, enum leat_unit unit, uint64_t min, uint64_t max,
                       uint64_t *ret_value, char expected[LEAT_EXPECTED_BYTES]);

enum leat_listen_flag {
    LEAT_LISTEN_ANY_PORT = 1, /* the port may be 0 */
};

/* 127.0.0.1:80, localhost:80, [::1]:80, or :80 for every IPv4 address. It looks up no name. */
bool leat_parse_listen(const char *text, unsigned flags, struct sockaddr_storage *ret_address);

#endif
