/* SPDX-License-Identifier: Apache-2.0
 *
 * A reader whose offset lies beyond its node's copy (HI9). Either the copy lags, or the offset is
 * from another history, and the reader would pass over the records that are appended next. Only
 * the leader can tell. The client's thread. Tests: tests/client/test_reader.c.
 */
#include "read/reader_private.h"

/* Errors: ENONODE (no answer now), and what ends a reader. */
static int end_ask(struct leat_reader *reader, uint64_t *ret_end)
{
    CLIENT_KEEP_DEADLINE(client_now_ns() + READER_PATIENCE_NS);
    if (!client_may_wait(reader->client)) {
        reader->client->tasks.is_wanted = true;
        return LEAT_ENONODE;
    }
    int rc = leat_tail(reader->client, reader->log_id, reader->level, NULL, ret_end);
    return rc == LEAT_EAGAIN || rc == LEAT_EDEADLINE || rc == LEAT_ENOLEADER ? LEAT_ENONODE : rc;
}

int reader_check_offset(struct leat_reader *reader)
{
    uint64_t end = 0;
    /* Before the query, because a restore may end meanwhile. */
    bool is_restoring = client_arena_history(reader->arena).flags & LEAT_ARENA_HISTORY_RESTORING;
    bool is_ahead = reader_may_be_ahead(reader);
    int rc = is_ahead ? end_ask(reader, &end) : LEAT_OK;
    if (rc != LEAT_OK)
        return rc;
    bool is_beyond = is_ahead && end < reader->value;
    if (is_beyond && is_restoring)
        return LEAT_ENONODE;
    reader->checks_offset = false;
    if (!is_beyond)
        return LEAT_OK;
    reader_move(reader, 0); /* as for a bookmark, when it is not known what is left */
    return LEAT_EROLLBACK;
}
