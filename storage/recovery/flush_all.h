/* SPDX-License-Identifier: Apache-2.0
 *
 * A start makes durable what it finds (V4). With many logs, one flush of the file system replaces
 * those of each log's directory and segments. With few, it would only wait for other programs'
 * files. The thread that opens the storage. Tests: tests/storage/test_many.c.
 */
#ifndef LEAT_STORAGE_FLUSH_ALL_H
#define LEAT_STORAGE_FLUSH_ALL_H

#include <stdint.h>

struct leat_storage;

enum flush_all_result {
    FLUSH_ALL_DONE,
    FLUSH_ALL_DECLINED, /* the caller flushes each file */
    FLUSH_ALL_FAILED,   /* errno is set */
};

enum flush_all_result flush_all(const struct leat_storage *storage);
/* For a worker's directory that the caller has made, and filled by direct writes. The flush of the
 * journal must follow, because that empties the device's cache. */
enum flush_all_result flush_all_new(const char *worker_path, uint32_t log_count);

#endif
