/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests to the disk.
 */
#ifndef LEAT_STORAGE_DISK_IO_H
#define LEAT_STORAGE_DISK_IO_H

#include "storage/disk.h"
#include "storage/storage.h"

#define READS_MAX            32u
#define RECORD_BUFFERS       0 /* registered buffers: all records, then each arena */
#define ARENA_BUFFERS        1
#define REGISTERED_BYTES_MAX (1ull << 30) /* of a worker's arenas */
#define OPERATIONS_MAX       (LEAT_DISK_DEPTH)
#define TRIES_MAX            1000u /* of one request that makes no progress */

enum operation_kind { OPERATION_RECORD, OPERATION_PLACE, OPERATION_VOTE, OPERATION_READ };

struct operation {
    enum operation_kind kind;
    struct leat_disk_file file;
    uint8_t *bytes;
    uint32_t left_bytes;
    uint32_t rest_bytes; /* of a read, behind left_bytes: halved after an error */
    uint64_t offset;
    int buffer;
    struct segment_fd *segment; /* in use until this is done */
    unsigned tries;
    bool is_behind;      /* write/behind.h */
    struct batch *batch; /* that waits for it, or NULL */
    struct read_request *read;
    struct operation *next_free;
};

struct read_request {
    void *cookie;
    uint8_t *buffer;
    uint64_t position;
    uint32_t length_bytes; /* of the disk's */
    uint32_t done_bytes;
    uint32_t log_index;
    int64_t result;
    uint64_t durable_pos; /* as of the request */
    bool busy;
    bool finished;
    int fd; /* -1: nothing to read from disk */
};

/* Requests to the disk. */
struct storage_io {
    struct operation operations[OPERATIONS_MAX];
    struct operation *free_operations;
    unsigned operations_free;
    bool unsubmitted; /* something was issued since the last submit */
    struct read_request reads[READS_MAX];
    unsigned reads_busy;
};

/* io.c */
/* A failed write or flush: nothing leaves this node any more (V4). */
void storage_fence(struct leat_storage *storage, const char *what, int error_number);
struct operation *operation_take(struct leat_storage *storage, enum operation_kind kind);
void operation_give(struct leat_storage *storage, struct operation *operation);
void operation_issue(struct leat_storage *storage, struct operation *operation);

#endif
