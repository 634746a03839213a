/* SPDX-License-Identifier: Apache-2.0
 *
 * Requests to the disk, from a fixed pool, and the fence that a failed one raises. Worker's thread.
 * pass.c reaps the completions and hands each to the file that issued the request.
 */
#include "../state.h"

#include <stdio.h>
#include <string.h>

void storage_fence(struct leat_storage *storage, const char *what, int error_number)
{
    if (storage->fenced)
        return;
    LEAT_ASSERT(what);
    storage->fenced = true;
    snprintf(storage->fence_reason, sizeof(storage->fence_reason), "%s in %.128s failed: %s", what,
             storage->worker_path, strerror(error_number));
}

struct operation *operation_take(struct leat_storage *storage, enum operation_kind kind)
{
    struct operation *operation = storage->io.free_operations;
    LEAT_ASSERT(operation && storage->io.operations_free > 0);
    storage->io.free_operations = operation->next_free;
    storage->io.operations_free--;
    *operation = (struct operation){.kind = kind, .buffer = LEAT_DISK_NO_BUFFER};
    return operation;
}

void operation_give(struct leat_storage *storage, struct operation *operation)
{
    LEAT_ASSERT(storage->io.operations_free < OPERATIONS_MAX);
    if (operation->segment)
        operation->segment->users--;
    operation->segment = NULL;
    operation->next_free = storage->io.free_operations;
    storage->io.free_operations = operation;
    storage->io.operations_free++;
}

void operation_issue(struct leat_storage *storage, struct operation *operation)
{
    uint64_t tag = (uint64_t)(operation - storage->io.operations);
    LEAT_ASSERT(tag < OPERATIONS_MAX && operation->left_bytes > 0);
    storage->io.unsubmitted = true;
    if (operation->kind == OPERATION_READ)
        leat_disk_read(storage->disk, tag, operation->file, operation->bytes, operation->left_bytes,
                       operation->offset);
    else
        leat_disk_write(storage->disk, tag, operation->file, operation->bytes,
                        operation->left_bytes, operation->offset, operation->buffer);
}
