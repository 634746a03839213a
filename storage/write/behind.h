/* SPDX-License-Identifier: Apache-2.0
 *
 * Segment writes behind the rounds. A small round waits only for its journal record. Its blocks go
 * to their segment later, in longer writes that no round waits for (ADR 0118). Only committed
 * blocks are written this way, so no truncation meets such a write. Worker's thread.
 */
#ifndef LEAT_STORAGE_WRITE_BEHIND_H
#define LEAT_STORAGE_WRITE_BEHIND_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/format.h"

struct batch;
struct leat_storage;
struct log;
struct operation;

/* The steps by which a log stops needing its oldest journal records. */
enum renewal {
    RENEWAL_NONE,
    RENEWAL_PLACE, /* those records are old: every committed block is due */
    RENEWAL_COVER, /* the next entry repeats the few bytes that are still not in place */
};

struct log_behind {
    struct operation *operation; /* in flight; NULL: none */
    uint64_t end_pos;            /* of that write */
    uint64_t cut_epoch;          /* when it was issued */
    uint64_t look_pos; /* nothing becomes due before the log is durable and committed to here */
    enum renewal renewal;
};

struct storage_behind {
    uint64_t due[(LEAT_LOGS_MAX + 63) / 64]; /* a bit for each log with blocks to write */
    uint32_t due_count;
    uint32_t turn; /* the log that is looked at first */
    uint32_t in_flight;
};

/* More of the log is durable or committed. */
void behind_consider(struct leat_storage *storage, uint32_t index);
/* The log's records are old, or an entry could not repeat what is not in place. */
void behind_renew(struct leat_storage *storage, uint32_t index);
/* A write of the log is due or in flight. */
bool behind_is_busy(const struct leat_storage *storage, uint32_t index);
void behind_issue(struct leat_storage *storage);
/* A whole entry says that all blocks below it are in place. Its batch waits for this write too. */
void behind_join(struct log *log, struct batch *batch);
/* The write is complete, and its request has been given back. */
void behind_done(struct leat_storage *storage, uint32_t index);

#endif
