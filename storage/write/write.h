/* SPDX-License-Identifier: Apache-2.0
 *
 * Between the files of the write path, and for those that start and stop it.
 */
#ifndef LEAT_STORAGE_WRITE_WRITE_H
#define LEAT_STORAGE_WRITE_WRITE_H

#include "write_state.h"

struct log;

/* log.c: queues and the list by age of the newest record */
void log_queue(struct leat_storage *storage, uint32_t index);
/* As above, but the queue as a whole may wait (leat_storage_write_lazily). */
void log_queue_lazily(struct leat_storage *storage, uint32_t index);
/* The next record names the log, even without new bytes. */
void log_say(struct leat_storage *storage, uint32_t index);
uint32_t log_unqueue(struct leat_storage *storage);
void log_floor_queue(struct leat_storage *storage, uint32_t index);
uint32_t log_floor_unqueue(struct leat_storage *storage);
/* Builds the list of an opened storage. False: no memory. */
bool log_age_sort(struct leat_storage *storage);
void log_age_insert(struct leat_storage *storage, uint32_t index);
void log_age_remove(struct leat_storage *storage, uint32_t index);
void log_age_touch(struct leat_storage *storage, uint32_t index);
uint32_t log_find(const struct leat_storage *storage, uint32_t log_id);
uint64_t log_key(uint32_t log_id, uint32_t generation);
/* By log_key(), until the storage serves: open sorts the logs. NULL: there is none. */
struct log *log_find_opened(const struct leat_storage *storage, uint64_t key);

/* journal.c */
void journal_entry_fill(const struct log *log, uint64_t end_pos, uint64_t floor_pos,
                        uint64_t placed_pos, uint32_t tail_bytes, uint32_t flags,
                        struct leat_journal_entry *ret_entry);
uint32_t journal_entry_bytes(const struct leat_journal_entry *entry);
void journal_record_seal(const struct leat_storage *storage, struct batch *batch,
                         uint32_t used_bytes);
/* Fills what is the same in each record, pads the record that is laid behind it, and seals. */
void journal_record_finish(struct leat_journal_record *head, const struct leat_identity *identity,
                           uint32_t used_bytes);

/* batch.c */
/* The BASE frame at base_pos is committed, in place, and behind a frame of this CRC. */
void log_note_base(struct log *log, uint64_t base_pos, uint32_t crc);
/* Notes the highest such base, if memory up to `reach` has it. */
void log_look_for_base(struct log *log, uint64_t reach);
bool batch_build(struct leat_storage *storage, uint64_t now_ns, bool floors);
void batch_issue(struct leat_storage *storage);
void batch_clamp(struct leat_storage *storage, uint32_t index, uint64_t position, uint32_t crc);
bool batch_is_complete(const struct batch *batch);

/* pass.c */
void pass_reap(struct leat_storage *storage, uint64_t now_ns);
/* Gives back what has completed, whatever its result. */
void pass_reap_and_drop(struct leat_storage *storage);
unsigned pass_report(struct leat_storage *storage, uint64_t now_ns,
                     struct leat_storage_event *events, unsigned max);
/* Blocks until every batch and vote round is complete; events are dropped. */
int pass_drain(struct leat_storage *storage);

#endif
