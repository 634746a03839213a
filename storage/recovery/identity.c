/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads and checks the identity file of a data directory. Tests: tests/storage/test_format.c.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "../disk/files.h"
#include "../state.h"
#include "base/crc.h"
#include "recovery.h"

static int identity_read_block(const char *directory, struct leat_identity *ret_identity,
                               uint32_t *ret_founding_level, char *error, unsigned error_bytes)
{
    char path[LEAT_PATH_BYTES];
    struct leat_identity_block block = {0};
    (void)snprintf(path, sizeof(path), "%s/identity", directory);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        if (lock_look_for_loss(directory, error, error_bytes) != LEAT_OK)
            return LEAT_ECORRUPT;
        return leat_refuse(error, error_bytes, LEAT_EUNFORMATTED, "%s %s", directory,
                           access(directory, F_OK) == 0
                               ? "is not formatted: run 'leat format'"
                               : "does not exist: check its name, or run 'leat format' first");
    }
    if (fd < 0)
        return leat_refuse(error, error_bytes, LEAT_ESYSTEM, "cannot read %s: %s%s", path,
                           strerror(errno),
                           errno == EACCES ? ": run this as the user who formatted it" : "");
    ssize_t got = pread(fd, &block, sizeof(block), 0);
    close(fd);
    const struct leat_identity identity = block.identity;
    struct leat_identity blank = identity;
    blank.crc = 0;
    if (got < (ssize_t)sizeof(identity) || identity.magic != LEAT_IDENTITY_MAGIC)
        return leat_refuse(error, error_bytes, LEAT_ECORRUPT, "%s is not an identity file", path);
    if (identity.version != LEAT_STORAGE_VERSION)
        return leat_refuse(error, error_bytes, LEAT_EVERSION,
                           "%s has format %u, this build reads %u: run the build that wrote it",
                           directory, identity.version, LEAT_STORAGE_VERSION);
    if (leat_crc32c(0, &blank, sizeof(blank)) != identity.crc)
        return leat_refuse(error, error_bytes, LEAT_ECORRUPT, "%s is damaged", path);
    if (identity.member_count < 1 || identity.member_count > LEAT_MEMBERS_MAX ||
        identity.worker_count < 1 || identity.worker_count > LEAT_WORKERS_MAX)
        return leat_refuse(error, error_bytes, LEAT_ECORRUPT,
                           "%s is invalid: it lists %u members and %u workers", path,
                           identity.member_count, identity.worker_count);
    if (identity.journal_doublings > LEAT_JOURNAL_DOUBLINGS_MAX)
        return leat_refuse(error, error_bytes, LEAT_ECORRUPT,
                           "%s is invalid: its journal size is too large", path);
    *ret_identity = identity;
    /* A damaged founding record raises no level, so it need not stop the node. */
    uint32_t level = block.founding.feature_level;
    *ret_founding_level =
        leat_crc32c(identity.crc, &level, sizeof(level)) == block.founding.crc ? level : 0;
    return LEAT_OK;
}

int identity_read(const char *directory, struct leat_identity *ret_identity, char *error,
                  unsigned error_bytes)
{
    uint32_t level;
    return identity_read_block(directory, ret_identity, &level, error, error_bytes);
}

int identity_open(struct leat_storage *storage, char *error, unsigned error_bytes)
{
    return identity_read_block(storage->path, &storage->identity, &storage->founding_level, error,
                               error_bytes);
}

const struct leat_identity *leat_storage_identity(const struct leat_storage *storage)
{
    return &storage->identity;
}

uint32_t leat_storage_founding_level(const struct leat_storage *storage)
{
    return storage->founding_level;
}
