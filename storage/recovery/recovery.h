/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the files that open a data directory and recover its logs.
 */
#ifndef LEAT_STORAGE_RECOVERY_RECOVERY_H
#define LEAT_STORAGE_RECOVERY_RECOVERY_H

#include "image.h"
#include "storage/storage.h"

struct log;

/* lock.c */
int lock_take(const char *path, const struct leat_storage_config *config, int *ret_fd, char *error,
              unsigned error_bytes);
void lock_sign(int fd);
/* Of a directory without identity: LEAT_ECORRUPT and why when a node ran in it; else LEAT_OK. */
int lock_look_for_loss(const char *directory, char *error, unsigned error_bytes);
/* At once, though the kernel takes its time to drop a ring's table of files. Only when nothing
 * is in flight. */
void lock_release(int fd);

/* tidy.c: what a crash left of logs being made or deleted */
/* Every directory of the worker belongs to a log, or to one that came or went. */
int tidy_check(struct leat_storage *storage, char *error, unsigned error_bytes);
int tidy(struct leat_storage *storage, char *error, unsigned error_bytes);

/* identity.c */
int identity_open(struct leat_storage *storage, char *error, unsigned error_bytes);
int identity_read(const char *directory, struct leat_identity *ret_identity, char *error,
                  unsigned error_bytes);

/* open.c */
void storage_free(struct leat_storage *storage);
/* Takes the log's sizes from a verified BASE frame. */
void log_take_shape(struct log *log, const uint8_t *base_frame);
int storage_open(const struct leat_storage_config *config, bool read_only,
                 struct leat_storage **ret_storage, char *error, unsigned error_bytes);

/* overlay.c: the tails of journal records over blocks as the disk has them. */
/* Finds what of the log is in place for certain, and the oldest record that has the rest. */
void overlay_find_live(const struct journal_image *image, struct log *log);
/* Lays them over `bytes`, the content of [begin_pos, end_pos) as the segment has it. Returns the
 * lowest block that the disk did not hold, or end_pos. */
uint64_t overlay_apply(const struct leat_storage *storage, const struct log *log, uint8_t *bytes,
                       uint64_t begin_pos, uint64_t end_pos);
/* Reads [begin_pos, end_pos), whole blocks within one segment, overlaid; what cannot be read is
 * zero. Returns 0, or LEAT_EIO when the file cannot be opened. */
int overlay_read(const struct leat_storage *storage, struct log *log, uint8_t *bytes,
                 uint64_t begin_pos, uint64_t end_pos, uint64_t *ret_missing_pos);

/* genesis.c: the copy of a log's first frame, which says its sizes */
/* Into a directory that is flushed later. Returns 0 or LEAT_ESYSTEM with errno set. */
int genesis_write(const char *directory, const void *frame, uint64_t extent);
static inline uint32_t genesis_crc(const void *frame)
{
    return ((const struct leat_frame *)frame)->crc;
}
/* Reads the copy. Returns its extent, or 0 if it does not verify. */
uint64_t genesis_read(const struct leat_storage *storage, const struct log *log,
                      uint8_t block[LEAT_BLOCK_BYTES]);
/* Lays the copy over the log's first bytes where the frame there does not hold. */
void genesis_lay(const struct leat_storage *storage, struct log *log, uint8_t *bytes,
                 uint64_t length);
/* And in place. */
int genesis_mend(struct leat_storage *storage, char *error, unsigned error_bytes);

#define BASE_READ_BYTES (256u << 10)
_Static_assert(LEAT_BASE_PAYLOAD_BYTES_MAX + LEAT_FRAME_HEADER_BYTES <= BASE_READ_BYTES,
               "a BASE frame is read at once");

/* overlay.c: how much to read for the BASE frame at base_pos. */
uint64_t overlay_base_bytes(const struct log *log, uint64_t base_pos);

#endif
