/* SPDX-License-Identifier: Apache-2.0
 *
 * Finds compacted partitions whose compaction does not happen, for leat health and leatd's metrics.
 * It reads the partitions and their images, and asks no keeper. Any thread.
 * Tests: tests/system/topics/test_compaction.py.
 */
#ifndef LEAT_CLIENT_OVERDUE_H
#define LEAT_CLIENT_OVERDUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct overdue_log {
    uint32_t log;
    uint64_t disk_bytes; /* a small partition need not be read; 0: it is not to be judged */
    /* Outputs: */
    bool is_overdue;
    uint64_t waiting_bytes; /* that are not compacted */
    uint64_t waiting_ns;    /* the age of the oldest of those records */
};

/* `logs` are those that can answer now, of any kind; it sorts them by id. A partition is judged if
 * its image is listed too. One that cannot be read within seconds is not overdue. */
void overdue_find(const char *socket, struct overdue_log *logs, size_t count);

#endif
