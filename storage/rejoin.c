/* SPDX-License-Identifier: Apache-2.0
 *
 * Formats a client node's directory again (storage/join.h). Any thread; blocks.
 * Tests: tests/system/changes/test_client_nodes.py, tests/sim/.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "disk/files.h"
#include "format_write.h"
#include "recovery/recovery.h"
#include "storage/join.h"

#define REJOIN_PATH_BYTES (LEAT_PATH_BYTES + 520u)
#define LOCK_WAIT_MS      10000u

static bool find_replica(void *context, const char *name)
{
    bool *found = context;
    *found |= strncmp(name, "log-", 4) == 0 && strncmp(name, "log-0.", 6) != 0;
    return true;
}

static bool holds_replicas(const char *directory)
{
    char path[REJOIN_PATH_BYTES];
    bool found = false;
    for (unsigned worker = 0; worker < LEAT_WORKERS_MAX; worker++) {
        (void)snprintf(path, sizeof(path), "%s/w%u", directory, worker);
        (void)leat_directory_list(path, find_replica, &found);
    }
    return found;
}

/* Removes a file or a whole directory from the directory `context`. False: errno says why not. */
static bool remove_entry(void *context, const char *name)
{
    char path[REJOIN_PATH_BYTES];
    (void)snprintf(path, sizeof(path), "%s/%s", (const char *)context, name);
    return unlink(path) == 0 || errno == ENOENT ||
           (leat_directory_list(path, remove_entry, path) == LEAT_OK && rmdir(path) == 0);
}

bool format_remove_node(const char *directory)
{
    bool is_removed = remove_entry((void *)directory, "identity");
    for (unsigned worker = 0; worker < LEAT_WORKERS_MAX && is_removed; worker++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "w%u", worker);
        is_removed = remove_entry((void *)directory, name);
    }
    return is_removed && leat_path_flush(directory) == LEAT_OK;
}

static int rejoin_locked(const struct leat_format_config *config, const struct leat_uuid *disk,
                         char *error, unsigned error_bytes)
{
    char path[REJOIN_PATH_BYTES];
    struct leat_identity identity;
    (void)snprintf(path, sizeof(path), "%s/identity", config->directory);
    /* If it has run as `disk` since, its peers would refuse a second beginning. */
    if (identity_read(config->directory, &identity, error, error_bytes) == LEAT_OK &&
        leat_uuid_equal(&identity.node, disk) && leat_path_flush(path) == LEAT_OK &&
        leat_path_flush(config->directory) == LEAT_OK)
        return LEAT_OK;
    if (holds_replicas(config->directory))
        return leat_refuse(
            error, error_bytes, LEAT_EINVAL,
            "%s holds replicas, so it is not a client node's: delete its file 'rejoin'",
            config->directory);
    if (!format_remove_node(config->directory))
        return leat_refuse(error, error_bytes, LEAT_ESYSTEM, "cannot empty %s: %s",
                           config->directory, strerror(errno));
    return format_write(config, disk, NULL, error, error_bytes);
}

int leat_join_again(const struct leat_format_config *config, const struct leat_uuid *disk,
                    char *error, unsigned error_bytes)
{
    const struct leat_storage_config locking = {.directory = config->directory,
                                                .lock_wait_ms = LOCK_WAIT_MS};
    char path[REJOIN_PATH_BYTES];
    int lock;
    (void)snprintf(path, sizeof(path), "%s/lock", config->directory);
    int rc = lock_take(path, &locking, &lock, error, error_bytes);
    if (rc != LEAT_OK)
        return rc;
    rc = rejoin_locked(config, disk, error, error_bytes);
    close(lock);
    return rc;
}
