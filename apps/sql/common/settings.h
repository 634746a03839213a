/* SPDX-License-Identifier: Apache-2.0
 *
 * The options and counters of leat-sql.
 */
#ifndef SQL_SETTINGS_H
#define SQL_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

struct settings {
    uint64_t packet_bytes;
    uint64_t statement_ms;
    uint64_t statement_bytes;
    uint64_t idle_write_ms;
    uint64_t cache_bytes;
    bool is_strict; /* a clause that is met only in part gives an error instead of a warning */
};

struct counters {
    uint64_t start_ns;
    uint64_t connections, statements, errors;
    uint64_t commits, records, conflicts, reruns;
};

extern struct settings settings;
extern struct counters counters;

#endif
