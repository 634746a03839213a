/* SPDX-License-Identifier: Apache-2.0
 *
 * The options of leat-sql with their defaults, and its counters.
 */
#include "common/settings.h"

struct settings settings = {
    .packet_bytes = 16u << 20,
    .statement_ms = 30000,
    .statement_bytes = 256u << 20,
    .idle_write_ms = 10000,
    .cache_bytes = 128u << 20,
};
struct counters counters;
