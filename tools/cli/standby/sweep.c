/* SPDX-License-Identifier: Apache-2.0
 *
 * See sweep.h.
 */
#include "standby/sweep.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/compare.h"

/* Keeps the file's first bytes. Not every file system can free the rest. */
static bool segment_free(struct standby_sweep *sweep, const char *name, uint64_t kept_bytes)
{
    struct stat status;
    int top = sweep->directory->descriptor;
    if (fstatat(top, name, &status, 0) != 0)
        return false;
    kept_bytes = (kept_bytes + LEAT_BLOCK_BYTES - 1) / LEAT_BLOCK_BYTES * LEAT_BLOCK_BYTES;
    if (status.st_nlink == 1)
        sweep->bytes += larger((uint64_t)status.st_blocks * 512, kept_bytes) - kept_bytes;
    if (sweep->only_counts)
        return true;
    if (kept_bytes == 0)
        return unlinkat(top, name, 0) == 0;
    int file = openat(top, name, O_WRONLY | O_CLOEXEC);
    if (file < 0)
        return false;
    (void)fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)kept_bytes,
                    status.st_size);
    close(file);
    return true;
}

bool standby_sweep_log(struct standby_sweep *sweep, uint32_t log_id, uint64_t start_pos,
                       uint64_t end_pos)
{
    char name[STANDBY_NAME_BYTES];
    const struct standby_log *stored =
        sweep->stored ? standby_cut_log(sweep->stored, log_id) : NULL;
    DIR *list = standby_list(sweep->directory, standby_log_name(log_id, name));
    if (!list)
        return errno == ENOENT || errno == ENOTDIR;
    bool is_done = true;
    for (const struct dirent *entry; (entry = readdir(list));) {
        uint64_t base_pos = strtoull(entry->d_name, NULL, 16);
        standby_segment_name(log_id, base_pos, name);
        if ((base_pos >= start_pos && base_pos < end_pos) ||
            strcmp(strchr(name, '/') + 1, entry->d_name) != 0)
            continue;
        if (!stored || base_pos < stored->start_pos || base_pos >= stored->end_pos)
            is_done &= segment_free(sweep, name, 0);
        else if (stored->end_pos - base_pos < stored->row.segment_bytes)
            is_done &= segment_free(sweep, name, stored->end_pos - base_pos);
    }
    closedir(list);
    if (!stored && end_pos == 0 && !sweep->only_counts)
        (void)unlinkat(sweep->directory->descriptor, standby_log_name(log_id, name), AT_REMOVEDIR);
    return is_done;
}

bool standby_sweep_others(struct standby_sweep *sweep, const struct standby_cut *target)
{
    char name[STANDBY_NAME_BYTES];
    DIR *list = standby_list(sweep->directory, ".");
    if (!list)
        return false;
    bool is_done = true;
    for (const struct dirent *entry; (entry = readdir(list));) {
        if (strcmp(entry->d_name, STANDBY_REPAIR_FILE) == 0) /* of an interrupted repair */
            is_done &= segment_free(sweep, STANDBY_REPAIR_FILE, 0);
        if (strncmp(entry->d_name, "log-", 4) != 0)
            continue;
        uint32_t log_id = (uint32_t)strtoul(entry->d_name + 4, NULL, 10);
        if (strcmp(standby_log_name(log_id, name), entry->d_name) != 0 ||
            (target && standby_cut_log(target, log_id)))
            continue;
        is_done &= standby_sweep_log(sweep, log_id, 0, 0) &&
                   !(sweep->stored && standby_cut_log(sweep->stored, log_id));
    }
    closedir(list);
    return is_done;
}
