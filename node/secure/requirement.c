/* SPDX-License-Identifier: Apache-2.0
 *
 * SE5: an empty file in the data directory records that the node refuses cleartext. Only an
 * operator removes it. Any thread; blocks. Tests: tests/system/security/test_encryption.py,
 * tests/sim/.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "handshaker.h"
#include "leat/error.h"

#define REQUIREMENT_PATH_BYTES (LEAT_CONFIG_TEXT_BYTES + 16u)

static const char *requirement_path(const struct leat_config *config,
                                    char path[REQUIREMENT_PATH_BYTES])
{
    (void)snprintf(path, REQUIREMENT_PATH_BYTES, "%s/encrypted", config->data_dir);
    return path;
}

bool requirement_is_stored(const struct leat_config *config)
{
    char path[REQUIREMENT_PATH_BYTES];
    return access(requirement_path(config, path), F_OK) == 0;
}

static bool open_and_flush(const char *path, int flags)
{
    int descriptor = open(path, flags | O_CLOEXEC, 0600);
    if (descriptor < 0)
        return false;
    bool flushed = fsync(descriptor) == 0;
    int reason = errno;
    close(descriptor);
    errno = reason;
    return flushed;
}

bool requirement_store(const struct leat_config *config)
{
    char path[REQUIREMENT_PATH_BYTES];
    return open_and_flush(requirement_path(config, path), O_WRONLY | O_CREAT) &&
           open_and_flush(config->data_dir, O_RDONLY | O_DIRECTORY);
}

int requirement_check(const struct leat_config *config, char *error, unsigned error_bytes)
{
    char path[REQUIREMENT_PATH_BYTES];
    if (leat_config_is_secure(config) || !requirement_is_stored(config))
        return LEAT_OK;
    (void)snprintf(error, error_bytes,
                   "this node has used encryption, but its configuration has no 'security' "
                   "section: restore that section, or delete %s to allow cleartext",
                   requirement_path(config, path));
    return LEAT_ECONFIG;
}
