/* SPDX-License-Identifier: Apache-2.0
 *
 * Appends that keep a record's offset and timestamp. Tests: tests/system/backup/test_backup.py,
 * tests/sim/.
 */
#include "client_private.h"
#include "include/client/stamp.h"

int leat_restore_origin(struct leat_client *client, uint32_t log, uint64_t offset,
                        uint64_t timeout_ns, struct leat_result *result)
{
    struct client_wish wish = {
        .kind = LEAT_RING_ORIGIN,
        .condition = offset,
        .ack = LEAT_ACK_DURABLE,
        .timeout_ns = timeout_ns,
    };
    if (offset <= INT64_MAX)
        return client_start_and_wait(client, log, NULL, 0, &wish, result);
    client_result_begin(result, log, &wish);
    result->error = LEAT_EINVAL;
    return LEAT_EINVAL;
}

int leat_restore_append_stored(struct leat_client *client, uint32_t log,
                               const struct leat_record *record, int keyed, uint64_t timeout_ns)
{
    bool is_provisional = keyed && record->data &&
                          (stamp_parse(record->data, record->length).flags & STAMP_PROVISIONAL);
    struct client_wish wish = wish_of_one(LEAT_ACK_DURABLE, timeout_ns, record->offset);
    wish.kind = LEAT_RING_RESTORED;
    wish.keyed = keyed != 0;
    wish.traits = is_provisional ? LEAT_RING_PROVISIONAL : 0;
    wish.condition = record->time_ns;
    wish.offset = record->offset;
    return client_start(client, log, record->data, record->length, &wish, NULL);
}
