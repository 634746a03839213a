/* SPDX-License-Identifier: Apache-2.0
 *
 * SB3: deletes the segments that neither the stored cut nor the round has. It touches no name that
 * a follower would not make. See follower.h.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "standby/follower.h"

static DIR *list_open(const struct follower *follower, const char *name)
{
    int folder = openat(follower->directory.descriptor, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *list = folder >= 0 ? fdopendir(folder) : NULL;
    if (folder >= 0 && !list)
        close(folder);
    return list;
}

/* False: it must be repeated. */
static bool log_sweep(const struct follower *follower, uint32_t log_id)
{
    char name[STANDBY_NAME_BYTES];
    const struct standby_log *stored =
        follower->stored ? standby_cut_log(follower->stored, log_id) : NULL;
    const struct standby_log *log = standby_cut_log(follower->target, log_id);
    uint64_t start_pos = log ? follower->copies[log - follower->target->logs].start_pos : 0;
    DIR *list = list_open(follower, standby_log_name(log_id, name));
    if (!list)
        return errno == ENOENT || errno == ENOTDIR;
    bool is_done = true;
    for (const struct dirent *entry; (entry = readdir(list));) {
        uint64_t base_pos = strtoull(entry->d_name, NULL, 16);
        bool is_needed = (stored && base_pos >= stored->start_pos && base_pos < stored->end_pos) ||
                         (log && base_pos >= start_pos && base_pos < log->end_pos);
        standby_segment_name(log_id, base_pos, name);
        if (!is_needed && strcmp(strchr(name, '/') + 1, entry->d_name) == 0)
            is_done &= unlinkat(follower->directory.descriptor, name, 0) == 0;
    }
    closedir(list);
    if (!stored && !log)
        (void)unlinkat(follower->directory.descriptor, standby_log_name(log_id, name),
                       AT_REMOVEDIR);
    return is_done;
}

static bool deleted_sweep(const struct follower *follower)
{
    char name[STANDBY_NAME_BYTES];
    DIR *list = list_open(follower, ".");
    if (!list)
        return false;
    bool is_done = true;
    for (const struct dirent *entry; (entry = readdir(list));) {
        if (strncmp(entry->d_name, "log-", 4) != 0)
            continue;
        uint32_t log_id = (uint32_t)strtoul(entry->d_name + 4, NULL, 10);
        if (strcmp(standby_log_name(log_id, name), entry->d_name) != 0 ||
            standby_cut_log(follower->target, log_id))
            continue;
        is_done &= log_sweep(follower, log_id) &&
                   !(follower->stored && standby_cut_log(follower->stored, log_id));
    }
    closedir(list);
    return is_done;
}

void follow_sweep(struct follower *follower)
{
    if (!standby_exclude_pins(&follower->directory))
        return;
    for (uint32_t i = 0; i < follower->target->log_count; i++) {
        struct follow_copy *copy = &follower->copies[i];
        if (copy->needs_sweep)
            copy->needs_sweep = !log_sweep(follower, follower->target->logs[i].row.log_id);
    }
    if (follower->needs_sweep)
        follower->needs_sweep = !deleted_sweep(follower);
    standby_unpin(&follower->directory);
}
