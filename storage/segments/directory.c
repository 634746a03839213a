/* SPDX-License-Identifier: Apache-2.0
 *
 * A log's directory: its names and its removal. Either thread calls these; removal blocks.
 */
#include "../state.h"
#include "../disk/files.h"
#include "segments.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

void log_directory_name(uint32_t log_id, uint32_t generation, char name[64])
{
    snprintf(name, 64, "log-%" PRIu32 ".%" PRIu32, log_id, generation);
}

void making_path(const struct leat_storage *storage, const struct log *log, const char *prefix,
                 char path[LEAT_PATH_BYTES])
{
    int length = snprintf(path, LEAT_PATH_BYTES, "%s/%s-%" PRIu32 ".%" PRIu32, storage->worker_path,
                          prefix, log->log_id, log->generation);
    LEAT_ASSERT(length > 0 && length < (int)LEAT_PATH_BYTES);
}

static bool making_remove_one(void *context, const char *name)
{
    const char *directory = context;
    char path[LEAT_PATH_BYTES + 256];
    snprintf(path, sizeof(path), "%s/%s", directory, name);
    return unlink(path) == 0 || errno == ENOENT;
}

/* Returns LEAT_OK, also when there is none, or LEAT_ESYSTEM with errno set. */
int making_remove(const char *directory)
{
    LEAT_ASSERT(directory[0]);
    if (leat_directory_list(directory, making_remove_one, (void *)(uintptr_t)directory) !=
            LEAT_OK &&
        errno != ENOENT)
        return LEAT_ESYSTEM;
    return rmdir(directory) == 0 || errno == ENOENT ? LEAT_OK : LEAT_ESYSTEM;
}
