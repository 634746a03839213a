/* SPDX-License-Identifier: Apache-2.0
 *
 * ATOMIC: a transaction is committed when all its logs have committed a yes. Then every log
 * publishes its records, and otherwise none does. Its client is told nothing else.
 * TX3: a log calls a part absent only if it has no row of it and can never get one.
 * SERIAL: the transactions with a condition on every log have one order in all logs.
 */
#include <stdlib.h>
#include <string.h>

#include "base/layout/tier.h"
#include "check.h"
#include "leat/leat.h"
#include "map.h"
#include "transact.h"

static struct {
    struct sim_txn *txns;
    uint64_t count, room;
    struct sim_map indexes;         /* by name */
    uint64_t rows[LEDGER_LOGS_MAX]; /* the dishonest client's too */
    uint64_t published[LEDGER_LOGS_MAX];
    struct {
        uint64_t began_pos[LEAT_PARTS_BARRED]; /* of the newest bars */
        uint64_t count, floor_pos;
    } bars[LEDGER_LOGS_MAX];
} all;

/* The node replaces the last four bytes of the client's identity. */
static struct sim_map_key key_of(const struct leat_txn_name *name)
{
    struct sim_map_key key = {.log = (uint32_t)name->number};
    memcpy(&key.position, name->client.bytes, sizeof(key.position));
    return key;
}

uint64_t check_txn_user(void)
{
    if (all.count == all.room) {
        all.room = all.room ? 2 * all.room : 1024;
        all.txns = __real_realloc(all.txns, all.room * sizeof(all.txns[0]));
        if (!all.txns)
            abort();
    }
    all.txns[all.count] = (struct sim_txn){.told = LEAT_END_UNKNOWN};
    return TXN_USER_BIT | all.count++;
}

void check_txn_started(uint64_t user, const struct sim_txn *txn, const struct leat_txn_name *name)
{
    all.txns[user & ~TXN_USER_BIT] = *txn;
    map_put(&all.indexes, key_of(name), user & ~TXN_USER_BIT);
}

const struct sim_txn *check_txn_named(const struct leat_txn_name *name)
{
    uint64_t index;
    return map_get(&all.indexes, key_of(name), &index) ? &all.txns[index] : NULL;
}

const struct sim_txn *check_txn_at(uint64_t index)
{
    return index < all.count ? &all.txns[index] : NULL;
}

/* Fails if what is known of the transaction so far contradicts itself. */
static void txn_look(const struct sim_txn *txn)
{
    unsigned followed = 0, prepared = 0, published = 0, aborted = 0;
    for (unsigned i = 0; i < txn->count; i++) {
        followed += txn->parts[i].is_followed;
        prepared += txn->parts[i].prepared;
        published += txn->parts[i].published;
        aborted += txn->parts[i].aborted;
    }
    bool has_committed = published > 0 || txn->told == LEAT_END_OK;
    bool has_aborted = aborted > 0 || txn->told == LEAT_END_NO;
    if ((has_committed && prepared < followed) ||
        (has_aborted && (has_committed || prepared == txn->count)))
        world_fail("ATOMIC",
                   "of the %u logs of transaction %ld, %u have voted yes, %u have published and %u "
                   "have aborted; its client was told %s",
                   txn->count, txn - all.txns, prepared, published, aborted,
                   txn->told == LEAT_END_OK   ? "ok"
                   : txn->told == LEAT_END_NO ? "no"
                                              : "neither");
}

bool check_txn_result(const struct leat_result *result)
{
    if (!(result->user & TXN_USER_BIT))
        return false;
    struct sim_txn *txn = &all.txns[result->user & ~TXN_USER_BIT];
    txn->told = (int)leat_outcome(result->error);
    world_note(result->user ^ (uint64_t)result->error);
    world_trace("transaction %ld ends with %s", txn - all.txns, leat_error_name(result->error));
    if (txn->told == LEAT_END_OK && txn->visible_ns == 0)
        txn->visible_ns = world.now_ns;
    reached.txn_conflicts += result->error == LEAT_ECONFLICT;
    if (!ledger.is_closed)
        txn_look(txn);
    return true;
}

/* ---- committed frames ---- */

static struct sim_part *part_find(uint32_t log, const struct leat_txn_name *name,
                                  struct sim_txn **ret_txn)
{
    uint64_t index;
    if (map_get(&all.indexes, key_of(name), &index)) {
        *ret_txn = &all.txns[index];
        for (unsigned i = 0; i < all.txns[index].count; i++) {
            if (all.txns[index].parts[i].log == log)
                return &all.txns[index].parts[i];
        }
    }
    return NULL;
}

/* NULL: the dishonest client's. */
static struct sim_part *part_of(uint32_t log, const struct leat_txn_name *name,
                                struct sim_txn **ret_txn)
{
    struct sim_part *part = part_find(log, name, ret_txn);
    if (!part && draw.scribble_ms == 0)
        world_fail("ATOMIC", "log %u has a part that nobody started", log);
    return part;
}

static bool is_barred(const struct sim_part *part)
{
    return part->barred || part->began_pos < all.bars[part->log].floor_pos;
}

static void bar_look(uint32_t log, const struct leat_decide_payload *bar)
{
    struct sim_txn *txn;
    struct sim_part *part = part_find(log, &bar->name, &txn);
    uint64_t *oldest = &all.bars[log].began_pos[all.bars[log].count % LEAT_PARTS_BARRED];
    reached.txn_barred++;
    if (part)
        part->barred = true;
    if (all.bars[log].count++ >= LEAT_PARTS_BARRED) {
        reached.full_bars++;
        if (all.bars[log].floor_pos <= *oldest)
            all.bars[log].floor_pos = *oldest + 1;
    }
    *oldest = bar->position;
}

void check_txn_absent(uint32_t log, const struct leat_txn_name *name)
{
    struct sim_txn *txn;
    const struct sim_part *part = ledger.is_closed ? NULL : part_find(log, name, &txn);
    if (part && (part->prepared ? part->has_row : !part->aborted && !is_barred(part)))
        world_fail("TX3", "log %u calls transaction %ld absent, and %s", log, txn - all.txns,
                   part->prepared ? "has its row" : "can still vote for it");
}

static void prepare_look(uint32_t log, uint64_t position, const struct leat_part_head *head)
{
    struct sim_txn *txn;
    struct sim_part *part = part_of(log, &head->name, &txn);
    all.rows[log] += head->error == LEAT_OK;
    if (!part)
        return;
    if (part->prepared || part->aborted)
        world_fail("C1", "log %u votes on transaction %ld a second time", log, txn - all.txns);
    if (head->error == LEAT_OK && is_barred(part))
        world_fail("TX3", "log %u votes for transaction %ld, which it has barred", log,
                   txn - all.txns);
    part->prepared = part->has_row = head->error == LEAT_OK;
    part->aborted = !part->prepared;
    part->prepared_pos = position;
    txn_look(txn);
}

static void publish_look(uint32_t log, struct sim_txn *txn, struct sim_part *part, uint64_t offset)
{
    if (part->condition != LEDGER_NOWHERE && part->condition != offset)
        world_fail("CONDITION", "transaction %ld expected offset %lu of log %u and commits at %lu",
                   txn - all.txns, (unsigned long)part->condition, log, (unsigned long)offset);
    reached.txn_published++;
    part->published = true;
    part->offset = offset;
    part->order = all.published[log]++;
    if (txn->visible_ns == 0)
        txn->visible_ns = world.now_ns;
    if (part->records > 0)
        ledger.logs[log].batch_next = part->number; /* TX7 */
}

static void forget_look(uint32_t log, const struct sim_txn *txn)
{
    for (unsigned i = 0; i < txn->count; i++) {
        if (txn->parts[i].is_followed && !txn->parts[i].published)
            world_fail("TX4", "log %u forgets transaction %ld, which log %u has not published", log,
                       txn - all.txns, txn->parts[i].log);
    }
}

static void decide_look(uint32_t log, const struct leat_frame *frame)
{
    const struct leat_decide_payload *decide = (const void *)(frame + 1);
    struct sim_txn *txn;
    if (decide->verdict == LEAT_VERDICT_BAR)
        bar_look(log, decide);
    if (decide->verdict == LEAT_VERDICT_BAR || decide->verdict == LEAT_VERDICT_CLOSE)
        return;
    struct sim_part *part = part_of(log, &decide->name, &txn);
    all.rows[log] -= decide->verdict != LEAT_VERDICT_COMMIT;
    if (!part)
        return;
    if (!part->has_row || part->published != (decide->verdict == LEAT_VERDICT_FORGET))
        world_fail("TX7", "log %u decides transaction %ld out of turn", log, txn - all.txns);
    if (decide->verdict == LEAT_VERDICT_COMMIT)
        publish_look(log, txn, part, frame->offset);
    else if (decide->verdict == LEAT_VERDICT_FORGET)
        forget_look(log, txn);
    part->aborted = decide->verdict == LEAT_VERDICT_ABORT;
    part->has_row = decide->verdict == LEAT_VERDICT_COMMIT;
    reached.txn_aborted += part->aborted;
    txn_look(txn);
}

static void trim_look(uint32_t log, uint64_t trim_pos)
{
    for (uint64_t index = 0; index < all.count && all.rows[log] > 0; index++) {
        for (unsigned i = 0; i < all.txns[index].count; i++) {
            const struct sim_part *part = &all.txns[index].parts[i];
            if (part->log == log && part->has_row && part->prepared_pos < trim_pos)
                world_fail("TX10", "log %u is trimmed to %lu, past transaction %lu at %lu", log,
                           (unsigned long)trim_pos, (unsigned long)index,
                           (unsigned long)part->prepared_pos);
        }
    }
}

void check_txn_frame(uint32_t log, uint64_t position, const struct leat_frame *frame)
{
    const void *payload = frame + 1;
    if (leat_frame_type(frame) == LEAT_FRAME_PREPARE)
        prepare_look(log, position, payload);
    else if (leat_frame_type(frame) == LEAT_FRAME_DECIDE)
        decide_look(log, frame);
    else if (leat_frame_type(frame) == LEAT_FRAME_TRIM)
        trim_look(log, ((const struct leat_trim_payload *)payload)->trim_pos);
    else if (leat_frame_type(frame) == LEAT_FRAME_TIER)
        trim_look(log, ((const struct leat_tier_payload *)payload)->local_start_pos);
}

void check_txn_tail(uint32_t log, uint64_t asked_ns, uint64_t offset)
{
    for (uint64_t index = 0; index < all.count && !ledger.is_closed; index++) {
        const struct sim_txn *txn = &all.txns[index];
        for (unsigned i = 0; i < txn->count && txn->visible_ns != 0 && txn->visible_ns < asked_ns;
             i++) {
            const struct sim_part *part = &txn->parts[i];
            if (part->log == log && part->records > 0 &&
                (!part->published || part->offset + part->records > offset))
                world_fail("TX9", "log %u is said to end at offset %lu, without transaction %lu",
                           log, (unsigned long)offset, (unsigned long)index);
        }
    }
}

/* ---- the end ---- */

bool check_txn_rows_are_gone(const char **ret_why)
{
    for (uint32_t log = 0; log < LEDGER_LOGS_MAX; log++) {
        if (all.rows[log] > 0) {
            *ret_why = "a transaction is not decided, or not forgotten";
            return false;
        }
    }
    return true;
}

static bool is_serializable_kind(const struct sim_txn *txn)
{
    for (unsigned i = 0; i < txn->count; i++) {
        if (!txn->parts[i].published || txn->parts[i].condition == LEDGER_NOWHERE)
            return false;
    }
    return txn->count > 0;
}

/* Is it the next of its kind in all its logs? */
static bool is_next_everywhere(const struct sim_txn *txn, const uint64_t *next)
{
    for (unsigned i = 0; i < txn->count; i++) {
        if (next[txn->parts[i].log] != txn->parts[i].order)
            return false;
    }
    return true;
}

/* Builds a serial order: takes a transaction that is the next in all its logs, until none is. */
static void serial_audit(void)
{
    const struct sim_txn **queues[LEDGER_LOGS_MAX];
    uint64_t next[LEDGER_LOGS_MAX] = {0}, left = 0;
    for (uint32_t log = 0; log < LEDGER_LOGS_MAX; log++)
        queues[log] = sim_new((all.published[log] + 1) * sizeof(const struct sim_txn *));
    for (const struct sim_txn *txn = all.txns; txn < all.txns + all.count; txn++) {
        for (unsigned i = 0; i < txn->count && is_serializable_kind(txn); i++)
            queues[txn->parts[i].log][txn->parts[i].order] = txn;
        left += is_serializable_kind(txn);
    }
    for (bool moves = true; moves;) {
        moves = false;
        for (uint32_t log = 0; log < LEDGER_LOGS_MAX; log++) {
            for (; next[log] < all.published[log] && !queues[log][next[log]]; moves = true)
                next[log]++;
            const struct sim_txn *txn = queues[log][next[log]];
            if (!txn || !is_next_everywhere(txn, next))
                continue;
            for (unsigned i = 0; i < txn->count; i++)
                next[txn->parts[i].log]++;
            reached.txn_serialized++;
            left--;
            moves = true;
        }
    }
    if (left > 0)
        world_fail("SERIAL", "%lu transactions with conditions have no serial order",
                   (unsigned long)left);
}

void check_txn_audit(void)
{
    if (all.count == 0)
        return;
    for (const struct sim_txn *txn = all.txns; txn < all.txns + all.count; txn++) {
        for (unsigned i = 0; i < txn->count && txn->visible_ns != 0; i++) {
            if (txn->parts[i].is_followed && !txn->parts[i].published)
                world_fail("ATOMIC", "transaction %ld has committed, and log %u lacks its records",
                           txn - all.txns, txn->parts[i].log);
        }
    }
    serial_audit();
}
