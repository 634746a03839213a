/* SPDX-License-Identifier: Apache-2.0
 *
 * Directories of a node that are missing. `leat format` makes them all; a start makes those again
 * that may lie in memory (/run, /dev/shm) and went with the machine's last life, each where it is
 * needed. Tests: tests/system/tools/test_cli.py.
 */
#include "directories.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "leat/error.h"

/* A strict umask must not keep permitted users from the socket. */
static bool make_one(const char *path, mode_t mode)
{
    struct stat status;
    if (mkdir(path, mode) != 0)
        return errno == EEXIST;
    if (stat(path, &status) == 0 && (status.st_mode & mode) != mode)
        (void)chmod(path, status.st_mode | mode);
    return true;
}

static bool make_path(char *path, mode_t mode)
{
    if (make_one(path, mode))
        return true;
    char *slash = strrchr(path, '/');
    if (errno != ENOENT || !slash || slash == path)
        return false;
    *slash = 0;
    bool made = make_path(path, DIRECTORY_OF_ALL);
    *slash = '/';
    return made && make_one(path, mode);
}

bool directory_make(const char *path, mode_t mode)
{
    char copy[LEAT_CONFIG_TEXT_BYTES];
    int length = snprintf(copy, sizeof(copy), "%s", path);
    while (length > 1 && copy[length - 1] == '/') /* or it would be made as its own parent */
        copy[--length] = 0;
    return make_path(copy, mode);
}

/* "" when that is the root. */
static void parent_of(const char *path, char parent[LEAT_CONFIG_TEXT_BYTES])
{
    size_t length = strlen(path);
    while (length > 0 && path[length - 1] == '/')
        length--;
    while (length > 0 && path[length - 1] != '/')
        length--;
    snprintf(parent, LEAT_CONFIG_TEXT_BYTES, "%.*s", length > 0 ? (int)length - 1 : 0, path);
}

bool directory_could_be(const char *path)
{
    char copy[LEAT_CONFIG_TEXT_BYTES], parent[LEAT_CONFIG_TEXT_BYTES];
    struct stat status;
    snprintf(copy, sizeof(copy), "%s", path);
    while (stat(copy[0] ? copy : "/", &status) != 0) {
        if (errno != ENOENT)
            return false;
        parent_of(copy, parent);
        if (parent[0] == 0 && copy[0] != '/') /* relative, and its first part is missing */
            return access(".", W_OK | X_OK) == 0;
        snprintf(copy, sizeof(copy), "%s", parent);
    }
    errno = ENOTDIR;
    return S_ISDIR(status.st_mode) &&
           (strcmp(copy, path) == 0 || access(copy[0] ? copy : "/", W_OK | X_OK) == 0);
}

bool directory_make_parent(const char *path)
{
    char parent[LEAT_CONFIG_TEXT_BYTES];
    parent_of(path, parent);
    return parent[0] == 0 || directory_make(parent, DIRECTORY_OF_ALL);
}

static bool is_directory(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0)
        return false;
    errno = ENOTDIR;
    return S_ISDIR(status.st_mode);
}

static int directories_go_over(const struct leat_config *config, bool makes, char *error,
                               unsigned error_bytes)
{
    const struct {
        const char *key, *path;
        bool itself; /* else the directory that holds it */
    } places[] = {
        {"storage.data_dir", config->data_dir, false},
        {"socket", config->socket, false},
        {"log.file", config->log_file, false},
        {"log.audit", config->audit_file, false},
        {"memory.arena_dir", config->arena_dir, true},
        {"net.memif_dir", config->net == LEAT_NET_MEMIF ? config->memif_dir : "", true},
    };
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        char directory[LEAT_CONFIG_TEXT_BYTES];
        mode_t mode = places[i].itself ? DIRECTORY_OF_NODE : DIRECTORY_OF_ALL;
        if (places[i].itself)
            snprintf(directory, sizeof(directory), "%s", places[i].path);
        else
            parent_of(places[i].path, directory);
        if (directory[0] == 0 || (makes ? directory_make(directory, mode) && is_directory(directory)
                                        : directory_could_be(directory)))
            continue;
        snprintf(error, error_bytes,
                 "%s: the directory %s cannot be created: %s: create it for this user, or choose "
                 "another path",
                 places[i].key, directory, strerror(errno));
        return LEAT_ESYSTEM;
    }
    return LEAT_OK;
}

int directories_look(const struct leat_config *config, char *error, unsigned error_bytes)
{
    return directories_go_over(config, false, error, error_bytes);
}

int directories_make(const struct leat_config *config, char *error, unsigned error_bytes)
{
    return directories_go_over(config, true, error, error_bytes);
}
