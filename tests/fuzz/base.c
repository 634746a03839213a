/* SPDX-License-Identifier: Apache-2.0
 *
 * The payload of a BASE frame, taken over as a node does: sessions, catalogue and placements. No
 * CRC lies in it: its frame has that.
 */
#include "base/layout/base_frame.h"
#include "fuzz.h"
#include "placement.h"
#include "replication/parts.h"
#include "replication/sessions.h"

static void base_sessions(const struct leat_base *base)
{
    static struct leat_sessions sessions;
    static struct leat_session_row listed[LEAT_SESSIONS_MAX];
    static struct leat_session_closed closed[LEAT_SESSIONS_CLOSED];
    const struct leat_session_row *rows = base->sessions;
    leat_sessions_load(&sessions, base);
    LEAT_ASSERT(leat_sessions_list(&sessions, listed) == base->head->session_count);
    LEAT_ASSERT(memcmp(listed, rows, base->head->session_count * sizeof(*rows)) == 0);
    LEAT_ASSERT(leat_sessions_closed_known(&sessions) == base->head->closed_count);
    leat_sessions_list_closed(&sessions, closed);
    LEAT_ASSERT(memcmp(closed, base->closed, base->head->closed_count * sizeof(*closed)) == 0);
    for (uint32_t i = 0; i < base->head->session_count; i++) {
        uint32_t session = leat_sessions_find(&sessions, &rows[i].client);
        const struct leat_session_row *row = leat_sessions_row(&sessions, session);
        LEAT_ASSERT(row && memcmp(&row->client, &rows[i].client, sizeof(row->client)) == 0);
    }
    leat_sessions_free(&sessions);
}

static void base_parts(const struct leat_base *base)
{
    static struct leat_parts parts;
    static uint64_t stored[LEAT_BASE_PAYLOAD_BYTES_MAX / sizeof(uint64_t)];
    leat_parts_load(&parts, base);
    leat_parts_store(&parts, stored);
    LEAT_ASSERT(parts.count == base->head->part_count && parts.bar_count == base->head->bar_count);
    LEAT_ASSERT(memcmp((const struct leat_base_txn *)stored + 1, base->bars,
                       leat_base_txn_bytes(base->head) - sizeof(*base->txn)) == 0);
}

static void base_catalogue(const struct leat_base *base)
{
    static struct node_catalogue catalogue;
    const struct leat_catalogue_row *known = base->catalogue;
    catalogue_load(&catalogue, known, base->head->catalogue_count);
    for (uint32_t i = 0; i < base->head->catalogue_count; i++) {
        const struct leat_catalogue_row *row = catalogue_find(&catalogue, known[i].log_id);
        bool deleted = known[i].flags & LEAT_CATALOGUE_DELETED;
        LEAT_ASSERT(deleted ? !row : row && row->log_id == known[i].log_id);
        LEAT_ASSERT(deleted || catalogue_find_name(&catalogue, known[i].name));
        LEAT_ASSERT(known[i].log_id <= catalogue_last_id(&catalogue));
    }
    catalogue_load_nodes(&catalogue, base);
    const struct node_health health = {.live = UINT64_MAX};
    struct leat_cluster_payload planned;
    if (catalogue_has_nodes(&catalogue) && planner_next(&catalogue, &health, &planned))
        LEAT_ASSERT(catalogue_apply_cluster(&catalogue, &planned) == LEAT_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *input_bytes, size_t input_length)
{
    struct fuzz_input input = {input_bytes, input_length};
    struct leat_base base;
    size_t length;
    uint8_t *bytes = fuzz_rest(&input, &length);
    if (leat_base_parse(bytes, (uint32_t)length, &base) == LEAT_OK) {
        const struct leat_base_head *head = base.head;
        LEAT_ASSERT(leat_base_payload_bytes(head) == length);
        LEAT_ASSERT(head->trim_pos <= head->position && head->run_first_pos <= head->position &&
                    head->closed_unknown_pos <= head->position);
        fuzz_touch(base.members, head->member_count * sizeof(*base.members));
        LEAT_ASSERT(!base.config || leat_log_config_is_sane(base.config));
        base_sessions(&base);
        if (base.txn)
            base_parts(&base);
        if (head->catalogue_count > 0)
            base_catalogue(&base);
    }
    free(bytes);
    return 0;
}
