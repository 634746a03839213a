/* SPDX-License-Identifier: Apache-2.0
 *
 * See seeds.h: the seeds with parts of transactions.
 */
#include "base/layout/base_frame.h"
#include "fuzz.h"
#include "seeds.h"

static const struct leat_txn_name name = {.client = {{7}}, .number = 3};

static void seeds_parts(void)
{
    const struct leat_part_head head = {.name = name, .record_count = 2, .count = 2, .self = 1};
    const struct leat_participant participants[2] = {{1, 0, 232}, {2, 2, 4096}};
    const struct leat_part_item items[2] = {{0, 0}, {5, LEAT_PART_ITEM_KEYED}};
    const struct leat_decide_payload decide = {
        .name = name, .position = 8, .verdict = LEAT_VERDICT_COMMIT, .log_count = 1};
    seed_put(&head, sizeof(head));
    seed_put(participants, sizeof(participants));
    seed_put(items, sizeof(items));
    seed_put("value\0\0", 8);
    seed_end("part", "prepare");
    seed_put(&decide, sizeof(decide));
    seed_put(&participants[1].log_id, sizeof(uint32_t));
    seed_end("part", "decide");
}

static void seeds_base_with_rows(void)
{
    const struct leat_base_head head = {.version = LEAT_BASE_VERSION_PARTS,
                                        .log_id = 1,
                                        .position = LEAT_SEGMENT_BYTES_MIN,
                                        .segment_bytes = LEAT_SEGMENT_BYTES_MIN,
                                        .arena_bytes = LEAT_ARENA_BYTES_MIN,
                                        .entry_bytes_max = LEAT_ENTRY_BYTES_MIN,
                                        .member_count = 1,
                                        .part_count = 2,
                                        .bar_count = 1};
    const struct leat_base_member member = {.node_id = 1};
    const struct leat_log_config config = {
        .epoch = 1, .voters = 1, .count = 1, .replicas = {{.node_id = 1}}};
    const struct leat_base_txn txn = {.floor_pos = 232};
    const struct leat_part_bar bar = {.name.number = 1, .began_pos = 512};
    struct leat_part_row row = {
        .name = name, .position = 1024, .length_bytes = 128, .session = 1, .count = 2};
    seed_put(&head, sizeof(head));
    seed_put(&member, sizeof(member));
    seed_put(&config, sizeof(config));
    seed_put(&txn, sizeof(txn));
    seed_put(&bar, sizeof(bar));
    seed_put(&row, sizeof(row));
    row.name.number++;
    row.slot++;
    row.position += row.length_bytes;
    row.flags = LEAT_PART_COMMITTED;
    seed_put(&row, sizeof(row));
    seed_end("base", "transactions");
}

void seeds_txn(void)
{
    seeds_parts();
    seeds_base_with_rows();
}
