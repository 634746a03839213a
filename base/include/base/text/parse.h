/* SPDX-License-Identifier: Apache-2.0
 *
 * Parsers for values that people type. The configuration, leat and logbench all use these.
 * Letter case and surrounding spaces do not matter. ret_ outputs are written only on success.
 * Any thread. The syntax is documented in leat.yaml(5) and leat(1). Tests: tests/unit/test_parse.c.
 */
#ifndef LEAT_BASE_PARSE_H
#define LEAT_BASE_PARSE_H

#include <stdbool.h>
#include <stdint.h>

enum leat_parse {
    LEAT_PARSED,
    LEAT_PARSE_SYNTAX,
    LEAT_PARSE_NO_UNIT,
    LEAT_PARSE_TOO_LARGE,
    LEAT_PARSE_FRACTION, /* a part of a byte, or less than a nanosecond */
    LEAT_PARSE_MONTHS,   /* months, or an "M" that could mean them */
};

#define LEAT_SIZE_EXAMPLES     "a size like 4096, 64KiB, 16M or 1.5GB"
#define LEAT_DURATION_EXAMPLES "a duration like 150ms, 10s, 1h30m or 7d"
#define LEAT_AMOUNT_BYTES      32u

/* Why a value was refused, as " (...)" for the end of a message. Empty for a syntax error. */
const char *leat_parse_reason(enum leat_parse result);

/* 4096, 64K, 16 MiB, 1.5GB, 1GiB 512MiB. K, KB and KiB all mean 1024, and so on up to P.
 * A number without a unit counts units of `bare_bytes`; 0 requires a unit, except for "0". */
enum leat_parse leat_parse_size(const char *text, uint64_t bare_bytes, uint64_t *ret_bytes);

/* 150ms, 1.5h, 1h30m, 7 days. "m" is minutes, and a year has 365 days.
 * A number without a unit counts units of `bare_ns`; 0 requires a unit, except for "0". */
enum leat_parse leat_parse_duration(const char *text, uint64_t bare_ns, uint64_t *ret_ns);

/* A duration that could be months long. It requires a unit, and refuses "6M" as ambiguous. */
enum leat_parse leat_parse_age(const char *text, uint64_t *ret_ns);

/* true, yes, on, y; false, no, off, n. */
bool leat_parse_bool(const char *text, bool *ret_value);

struct leat_instant {
    uint64_t ns;      /* since 1970; UINT64_MAX for dates after the year 2554 */
    bool assumed_utc; /* a date or time of day without a zone */
};

/* A date, a time of day, "today", "yesterday", "now", "-10m", "1h ago", or a Unix time.
 * The number of digits tells seconds, milliseconds, microseconds and nanoseconds apart. */
enum leat_parse leat_parse_instant(const char *text, uint64_t now_ns,
                                   struct leat_instant *ret_instant);

/* The exact value in the largest unit that divides it. The parsers read it back. */
const char *leat_size_text(uint64_t bytes, char buffer[LEAT_AMOUNT_BYTES]);
const char *leat_duration_text(uint64_t ns, char buffer[LEAT_AMOUNT_BYTES]);

#endif
