/* SPDX-License-Identifier: Apache-2.0
 *
 * SB18: damage in the stored cut's segments. Whoever finds some leaves a note in the directory, and
 * only the follower removes it. A note is an empty file, so it fits a full disk, and cannot be
 * damaged itself. One thread for each struct standby_directory.
 */
#ifndef LEAT_TOOLS_STANDBY_DAMAGE_H
#define LEAT_TOOLS_STANDBY_DAMAGE_H

#include "standby/walk.h"

struct standby_segment {
    uint32_t log_id;
    uint64_t base_pos;
};

/* False: the note cannot be written. */
bool standby_damage_note(const struct standby_directory *directory, struct standby_segment segment);
void standby_damage_forget(const struct standby_directory *directory,
                           struct standby_segment segment);
/* Moves `segment` to the lowest noted one that is not below it. False: there is none. */
bool standby_damage_seek(const struct standby_directory *directory,
                         struct standby_segment *segment);
/* NULL: the cut does not have that segment, and its note means nothing. */
const struct standby_log *standby_segment_log(const struct standby_cut *cut,
                                              struct standby_segment segment);

/* Begins a walk from that base to the log's end, which reads the disk and not the page cache. It
 * keeps the walk's buffer. */
void standby_damage_walk(struct standby_walk *walk, struct standby_directory *directory,
                         const struct standby_log *log, uint64_t base_pos);

/* Both note the damage that they find, and then return LEAT_ECORRUPT. The first reads no data. The
 * second reads all of the segment, and may also return LEAT_ENOMEM. */
int standby_segment_look(struct standby_directory *directory, const struct standby_log *log,
                         uint64_t base_pos);
int standby_segment_verify(struct standby_directory *directory, const struct standby_log *log,
                           uint64_t base_pos);

#endif
