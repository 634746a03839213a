/* SPDX-License-Identifier: Apache-2.0
 *
 * What format.c, rejoin.c and adopt.c need of each other.
 */
#ifndef LEAT_STORAGE_FORMAT_WRITE_H
#define LEAT_STORAGE_FORMAT_WRITE_H

#include "storage/format.h"
#include "storage/storage.h"

/* Logs that take the place of a new node's. */
struct format_logs {
    /* Makes the durable files of one worker's logs, and sets the next two fields. */
    int (*make)(struct format_logs *logs, const struct leat_identity *identity, uint32_t worker,
                const char *worker_path);
    uint8_t *records; /* with which the journal begins */
    uint64_t records_bytes;
};

/* The checks of leat_storage_format(). Makes the directory if it is missing. */
int format_check(const struct leat_format_config *config, char *error, unsigned error_bytes);

/* leat_storage_format() without its checks. `disk` NULL: the directory gets a random id. `logs` may
 * be NULL. */
int format_write(const struct leat_format_config *config, const struct leat_uuid *disk,
                 struct format_logs *logs, char *error, unsigned error_bytes);

/* rejoin.c: deletes the identity and the workers' directories. False: errno says why not. */
bool format_remove_node(const char *directory);

#endif
