/* SPDX-License-Identifier: Apache-2.0
 *
 * The background thread's own state, and the three calls that the rest of storage/ makes into this
 * folder. The worker sets this state up before the thread has the log in hand, and frees it after
 * the thread has ended.
 */
#ifndef LEAT_STORAGE_BACKGROUND_THREAD_H
#define LEAT_STORAGE_BACKGROUND_THREAD_H

#include <stdbool.h>
#include <stdint.h>

struct leat_storage;
struct log;

/* Of one log. */
struct log_background {
    uint64_t unlinked_pos;    /* files below are gone */
    uint64_t give_below;      /* none below waits to be used again */
    uint64_t inspected_pos;   /* spares below were checked for readers */
    uint32_t prepared_now;    /* segments, since the last periodic check */
    uint32_t prepared_before; /* between that and the one before */
    uint64_t preparing_pos;   /* base, when preparing_fd >= 0 */
    uint64_t preparing_done;
    int preparing_fd;
    bool known;           /* the log is in service */
    uint64_t indexed_pos; /* of segments below it made the index, or saw it */
    uint64_t doubted;     /* base + 1 to be read for its own sake; 0: none */
    uint64_t sought;      /* base + 1 of the lowest that somebody asks for; 0: none */
    uint64_t proved_pos;  /* the last that held and ended as it must */
    uint64_t proved_epoch;
    uint32_t proved_crc;    /* what the BASE frame at proved_pos continues */
    uint64_t failed;        /* base + 1 of the last that was read in vain; 0: none */
    uint64_t rest_until_ns; /* who asks for anything meanwhile asks again */
    uint64_t checked_pos;   /* missing_check() continues below it */
};

/* Of all the worker's logs. */
struct storage_background {
    struct scrub *scrub;
    uint8_t *compared;      /* rest.c's buffer, from its first use on */
    uint32_t preparing_log; /* the last beyond LEAT_LOGS_FEW that began a segment; 0: none */
    uint64_t full_since_ns;
    uint64_t checked_ns;
    bool space_is_short; /* no log keeps spares */
    uint32_t checked_log;
    uint32_t known_last;  /* the highest index of a log that the helper ever knew */
    uint32_t helper_log;  /* where the helper goes on, of logs with work */
    unsigned helper_turn; /* whose step comes first: leat_storage_prepare_step() */
    uint32_t owed_log;    /* and of those whose segments somebody waits for */
};

void helper_know(struct leat_storage *storage, struct log *log); /* it is looked after from now */
/* All of the segment was read through since it was sealed, and held. The worker's too. */
bool prove_found_whole(const struct leat_storage *storage, const struct log *log,
                       uint64_t base_pos);
void scrub_free(struct leat_storage *storage);

#endif
