/* SPDX-License-Identifier: Apache-2.0 */
#include "transact.h"

#include <string.h>

#include "client.h"
#include "append/txn_private.h"

#define PART_RECORDS_MAX 3u
#define RESULT_NS        (12 * SIM_S) /* above the longest timeout */

bool txn_is_drawn(void)
{
    return world_chance(STREAM_TXN, draw.txn_ppm);
}

static uint32_t record_bytes(void)
{
    uint64_t most = (draw.entry_kib << 10) / (PART_RECORDS_MAX + 1);
    if (most > draw.payload_bytes)
        most = draw.payload_bytes;
    return (uint32_t)world_log_uniform(STREAM_TXN, draw.same_bytes ? most : LEDGER_BYTES_MIN, most);
}

/* Distinct logs in any order. Half of the transactions with conditions have one on every log. */
static void txn_draw(struct sim_txn *txn)
{
    while (txn->count < draw.txn_logs && txn->count < draw.logs) {
        txn->parts[txn->count] = (struct sim_part){
            .log = txn->count + 1, .records = 1, .condition = LEDGER_NOWHERE, .is_followed = true};
        txn->count++;
    }
    if (txn->count > 0)
        return;
    uint64_t most = draw.logs < TXN_PARTS_MAX - 1 ? draw.logs : TXN_PARTS_MAX - 1;
    unsigned count = (unsigned)world_between(STREAM_TXN, 1, most + 1);
    bool has_conditions = world_chance(STREAM_TXN, draw.txn_condition_ppm);
    bool has_all = world_draw(STREAM_TXN, 2);
    for (uint32_t taken = 0; txn->count < count && txn->count < most;) {
        uint32_t log = 1 + (uint32_t)world_draw(STREAM_TXN, draw.logs);
        if (taken >> log & 1)
            continue;
        taken |= 1u << log;
        bool is_conditional = has_conditions && (has_all || world_draw(STREAM_TXN, 2));
        txn->parts[txn->count++] = (struct sim_part){
            .log = log,
            .records = (uint32_t)world_between(STREAM_TXN, !is_conditional, PART_RECORDS_MAX),
            .condition = is_conditional
                             ? ledger.logs[log].record_count + (world_draw(STREAM_TXN, 8) == 0)
                             : LEDGER_NOWHERE,
            .is_followed = true,
        };
    }
}

static int part_add(struct leat_client *client, struct sim_part *part, uint32_t *bytes)
{
    uint8_t payload[LEDGER_BYTES_MAX];
    int rc = LEAT_OK;
    if (!part->is_followed)
        return leat_txn_add(client, part->log, "", 1);
    part->number = ledger.count;
    for (uint32_t i = 0; i < part->records; i++)
        ledger_number();
    if (part->condition != LEDGER_NOWHERE)
        rc = leat_txn_expect(client, part->log, part->condition);
    for (uint32_t i = 0; i < part->records && rc == LEAT_OK; i++) {
        bytes[i] = record_bytes();
        ledger_payload(part->number + i, payload, bytes[i]);
        rc = leat_txn_add(client, part->log, payload, bytes[i]);
    }
    return rc;
}

static void part_started(const struct leat_client *client, uint32_t identity, struct sim_part *part,
                         const uint32_t *bytes)
{
    const struct client_log *log = client_log_find(client, part->log);
    part->began_pos = log->header->commit_d.value;
    struct ledger_append append = {.log = part->log,
                                   .identity = identity,
                                   .sequence = log->next_sequence - 1,
                                   .records = part->records,
                                   .condition = part->condition,
                                   .epoch = log->writer_epoch,
                                   .of_txn = true};
    if (part->records == 0)
        ledger_fence_started(part->log, identity, append.sequence);
    for (append.record = 0; append.record < part->records; append.record++) {
        append.bytes = bytes[append.record];
        ledger_started(part->number + append.record, &append);
    }
}

unsigned txn_start(struct leat_client *client, uint32_t identity, uint32_t extra_log)
{
    struct sim_txn txn = {.told = LEAT_END_UNKNOWN};
    uint32_t bytes[TXN_PARTS_MAX][PART_RECORDS_MAX] = {0};
    unsigned records = 0;
    int rc = leat_txn_begin(client);
    if (rc != LEAT_OK)
        return 0;
    txn_draw(&txn);
    if (extra_log != 0) {
        unsigned at = (unsigned)world_draw(STREAM_TXN, txn.count + 1);
        txn.parts[txn.count++] = txn.parts[at];
        txn.parts[at] = (struct sim_part){.log = extra_log, .condition = LEDGER_NOWHERE};
    }
    for (unsigned i = 0; i < txn.count && rc == LEAT_OK; i++)
        rc = part_add(client, &txn.parts[i], bytes[i]);
    uint64_t user = check_txn_user();
    if (rc == LEAT_OK)
        rc = leat_txn_commit_start(client, world_log_uniform(STREAM_TXN, 50 * SIM_MS, 10 * SIM_S),
                                   user);
    if (rc != LEAT_OK) {
        leat_txn_abort(client);
        return 0;
    }
    for (unsigned i = 0; i < txn.count; i++) {
        if (txn.parts[i].is_followed)
            part_started(client, identity, &txn.parts[i], bytes[i]);
        records += txn.parts[i].records;
    }
    check_txn_started(user, &txn, &client->txn->name);
    return records > 0 ? records : 1;
}

int txn_start_unknown(struct leat_client *client)
{
    uint8_t payload[64];
    int rc = leat_txn_begin(client);
    memset(payload, 0xee, sizeof(payload));
    for (uint64_t left = world_between(STREAM_TXN, 1, 3); left > 0 && rc == LEAT_OK; left--)
        rc = leat_txn_add(client, 1 + (uint32_t)world_draw(STREAM_TXN, draw.logs), payload,
                          world_draw(STREAM_TXN, sizeof(payload)));
    if (rc == LEAT_OK)
        rc = leat_txn_commit_start(client, SIM_S, 0);
    leat_txn_abort(client);
    return rc;
}

void txn_commit_some(const char *socket, void (*before)(void))
{
    struct leat_client *client = operator_attach(socket);
    struct leat_result result;
    if (!client)
        return;
    for (uint32_t log = 1; log <= draw.logs; log++) /* a new mirror needs the leader of log 0 */
        (void)leat_tail(client, log, LEAT_ACK_DURABLE, NULL, NULL);
    before();
    uint32_t identity = ledger_new_identity();
    for (uint64_t left = world_between(STREAM_TXN, 1, 8); left > 0; left--)
        (void)txn_start(client, identity, 0);
    while (leat_in_flight(client) > 0 && leat_wait(client, &result, 1, RESULT_NS) == 1)
        check_txn_result(&result);
    leat_detach(client);
}
