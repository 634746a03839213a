/* SPDX-License-Identifier: Apache-2.0
 *
 * See damage.h.
 */
#include "standby/damage.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/compare.h"

#define NOTE_PREFIX "damaged-"

/* ---- notes ---- */

static const char *note_name(struct standby_segment segment, char name[STANDBY_NAME_BYTES])
{
    (void)snprintf(name, STANDBY_NAME_BYTES, NOTE_PREFIX "%" PRIu32 "-%016" PRIx64, segment.log_id,
                   segment.base_pos);
    return name;
}

static bool note_parse(const char *name, struct standby_segment *ret_segment)
{
    char *end, proper[STANDBY_NAME_BYTES];
    if (strncmp(name, NOTE_PREFIX, strlen(NOTE_PREFIX)) != 0)
        return false;
    ret_segment->log_id = (uint32_t)strtoul(name + strlen(NOTE_PREFIX), &end, 10);
    ret_segment->base_pos = *end == '-' ? strtoull(end + 1, NULL, 16) : 0;
    return strcmp(note_name(*ret_segment, proper), name) == 0;
}

bool standby_damage_note(const struct standby_directory *directory, struct standby_segment segment)
{
    char name[STANDBY_NAME_BYTES];
    int top = directory->descriptor;
    if (faccessat(top, note_name(segment, name), F_OK, 0) == 0)
        return true;
    int file = openat(top, name, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0)
        return false;
    close(file);
    (void)fsync(top);
    return true;
}

void standby_damage_forget(const struct standby_directory *directory,
                           struct standby_segment segment)
{
    char name[STANDBY_NAME_BYTES];
    (void)unlinkat(directory->descriptor, note_name(segment, name), 0);
}

static bool is_below(struct standby_segment one, struct standby_segment other)
{
    return one.log_id != other.log_id ? one.log_id < other.log_id : one.base_pos < other.base_pos;
}

bool standby_damage_seek(const struct standby_directory *directory, struct standby_segment *segment)
{
    const struct standby_segment from = *segment;
    struct standby_segment noted;
    bool is_found = false;
    DIR *list = standby_list(directory, ".");
    if (!list)
        return false;
    for (const struct dirent *entry; (entry = readdir(list));) {
        if (note_parse(entry->d_name, &noted) && !is_below(noted, from) &&
            (!is_found || is_below(noted, *segment))) {
            *segment = noted;
            is_found = true;
        }
    }
    closedir(list);
    return is_found;
}

const struct standby_log *standby_segment_log(const struct standby_cut *cut,
                                              struct standby_segment segment)
{
    const struct standby_log *log = standby_cut_log(cut, segment.log_id);
    return log && segment.base_pos >= log->start_pos && segment.base_pos < log->end_pos &&
                   segment.base_pos % log->row.segment_bytes == 0
               ? log
               : NULL;
}

/* ---- finding damage ---- */

static int disk_fetch(void *source, uint32_t log_id, uint64_t base_pos, uint64_t position,
                      size_t length_bytes, void *to)
{
    const struct standby_directory *directory = source;
    char name[STANDBY_NAME_BYTES];
    standby_segment_name(log_id, base_pos, name);
    int file =
        position == base_pos ? openat(directory->descriptor, name, O_RDONLY | O_CLOEXEC) : -1;
    if (file >= 0) {
        (void)posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
        close(file);
    }
    return standby_fetch_file(source, log_id, base_pos, position, length_bytes, to);
}

void standby_damage_walk(struct standby_walk *walk, struct standby_directory *directory,
                         const struct standby_log *log, uint64_t base_pos)
{
    *walk =
        (struct standby_walk){.range = {log->row.log_id, 0, log->end_pos, {.position = base_pos}},
                              .shape = standby_log_shape(log),
                              .fetch = disk_fetch,
                              .source = directory,
                              .checks_pads = true,
                              .buffer = walk->buffer};
}

int standby_segment_look(struct standby_directory *directory, const struct standby_log *log,
                         uint64_t base_pos)
{
    char name[STANDBY_NAME_BYTES];
    struct stat status;
    standby_segment_name(log->row.log_id, base_pos, name);
    if (fstatat(directory->descriptor, name, &status, 0) == 0 &&
        (uint64_t)status.st_size == log->row.segment_bytes)
        return LEAT_OK;
    (void)standby_damage_note(directory, (struct standby_segment){log->row.log_id, base_pos});
    return standby_fail(directory->error, LEAT_ECORRUPT, "%s/%s is missing or incomplete",
                        directory->path, name);
}

/* A walk takes its salt from the file, which may be another log's. */
static bool walk_fits(const struct standby_walk *walk, const struct standby_log *log)
{
    const struct leat_chain *chain = &walk->range.chain;
    return walk->shape.salt == standby_log_shape(log).salt &&
           (chain->position < log->end_pos || chain->crc == log->crc);
}

int standby_segment_verify(struct standby_directory *directory, const struct standby_log *log,
                           uint64_t base_pos)
{
    char name[STANDBY_NAME_BYTES];
    struct standby_walk walk = {0};
    int rc = standby_segment_look(directory, log, base_pos);
    if (rc != LEAT_OK)
        return rc;
    standby_damage_walk(&walk, directory, log, base_pos);
    walk.range.end_pos = least(log->end_pos, base_pos + log->row.segment_bytes);
    while (rc == LEAT_OK && !standby_walk_is_done(&walk))
        rc = standby_walk_step(&walk);
    free(walk.buffer.bytes);
    if (rc == LEAT_OK && walk_fits(&walk, log))
        return LEAT_OK;
    if (rc == LEAT_ENOMEM)
        return standby_fail(directory->error, rc, "no memory to verify the segments");
    (void)standby_damage_note(directory, (struct standby_segment){log->row.log_id, base_pos});
    if (rc == LEAT_EIO)
        return LEAT_ECORRUPT;
    return standby_fail(directory->error, LEAT_ECORRUPT, "%s/%s is damaged at position %" PRIu64,
                        directory->path, standby_segment_name(log->row.log_id, base_pos, name),
                        rc == LEAT_OK ? base_pos : walk.range.chain.position);
}
