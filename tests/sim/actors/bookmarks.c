/* SPDX-License-Identifier: Apache-2.0
 *
 * See bookmarks.h.
 */
#include "bookmarks.h"

#include "base/compare.h"
#include "bookmark/bookmark_private.h"
#include "check.h"
#include "cluster.h"
#include "ledger.h"

#define KEPT      3u /* of each log: the furthest, the newest, and one by chance */
#define TRIES     200u
#define ATTACH_NS (300 * SIM_MS)

static struct leat_bookmark kept[LEDGER_LOGS_MAX][KEPT];

void bookmarks_note(uint32_t log, struct leat_reader *reader, const struct leat_record *record)
{
    struct leat_bookmark bookmark;
    if (leat_reader_bookmark(reader, &bookmark) != LEAT_OK ||
        bookmark.offset != record->offset + 1 || !(bookmark.flags & BOOKMARK_HAS_WITNESS) ||
        bookmark.witness_time_ns != record->time_ns)
        world_fail("HI1", "the bookmark behind offset %lu of log %u does not name that record",
                   (unsigned long)record->offset, log);
    if (bookmark.offset > kept[log][0].offset)
        kept[log][0] = bookmark;
    kept[log][1] = bookmark;
    if (kept[log][2].offset == 0 || record->offset % 61 == 0)
        kept[log][2] = bookmark;
}

const struct leat_bookmark *bookmarks_choose(uint32_t log)
{
    const struct leat_bookmark *bookmark = &kept[log][world_draw(STREAM_READS, KEPT)];
    return bookmark->offset > 0 ? bookmark : NULL;
}

/* The arena of a node that is down still serves readers, but its first offset is not known here. */
void bookmarks_went_back(unsigned node, uint32_t log, const struct leat_bookmark *bookmark)
{
    if (check_has_copy(node, log) && bookmark->witness_end > check_first_offset(node, log))
        world_fail("HI2",
                   "a reader of log %u goes back from offset %lu, and node %u has its witness", log,
                   (unsigned long)bookmark->offset, node + 1);
}

/* ---- after a forced recovery ---- */

static struct leat_client *attach(unsigned node)
{
    struct leat_client *client = NULL;
    const struct leat_options options = {.socket = cluster_socket(node),
                                         .ring_bytes = 64u << 10,
                                         .in_flight_max = 16,
                                         .attach_timeout_ns = ATTACH_NS};
    return options.socket && leat_attach(&options, &client) == LEAT_OK ? client : NULL;
}

bool bookmarks_log_serves(unsigned node, uint32_t log)
{
    struct leat_log_info info;
    struct leat_client *client = attach(node);
    bool serves = client && leat_log_info(client, log, &info) == LEAT_OK;
    leat_detach(client);
    return serves;
}

static int next(struct leat_reader *reader, struct leat_record *ret_record)
{
    int rc = leat_reader_next(reader, ret_record);
    for (unsigned i = 0; i < TRIES && (rc == LEAT_ENONODE || rc == LEAT_EVERIFYING); i++) {
        thread_sleep(10 * SIM_MS);
        rc = leat_reader_next(reader, ret_record);
    }
    return rc;
}

enum prefix { PREFIX_KEPT, PREFIX_LOST, PREFIX_UNKNOWN };

/* Whether the log's records below `end` are those from before the loss. The last one tells. */
static enum prefix prefix_of(struct leat_client *client, uint32_t log, uint64_t end)
{
    struct leat_reader *reader;
    struct leat_record record;
    uint64_t tail;
    if (end == 0 || leat_tail(client, log, LEAT_ACK_DURABLE, NULL, &tail) != LEAT_OK)
        return PREFIX_UNKNOWN;
    if (tail < end)
        return PREFIX_LOST;
    if (leat_reader_open(client, log, LEAT_FROM_OFFSET, end - 1, LEAT_ACK_DURABLE, &reader) !=
        LEAT_OK)
        return PREFIX_UNKNOWN;
    enum prefix prefix = PREFIX_UNKNOWN;
    if (next(reader, &record) == LEAT_OK) {
        if (!ledger_is_record(log, end - 1, record.data, record.length))
            prefix = PREFIX_LOST;
        else if (ledger_record_number(record.data, record.length) != LEDGER_NOWHERE)
            prefix = PREFIX_KEPT; /* the operator's records are all alike */
    }
    leat_reader_close(reader);
    return prefix;
}

static void bookmark_audit(struct leat_client *client, uint32_t log,
                           const struct leat_bookmark *bookmark)
{
    struct leat_reader *reader;
    struct leat_record record;
    if (leat_reader_open_at(client, log, bookmark, &reader) != LEAT_OK)
        return;
    int rc = next(reader, &record);
    bool is_checked = !reader->resume;
    uint64_t offset = rc == LEAT_EROLLBACK ? leat_reader_offset(reader) : bookmark->offset;
    leat_reader_close(reader);
    if (!is_checked)
        return;
    reached.resumed++;
    reached.went_back += rc == LEAT_EROLLBACK;
    if (prefix_of(client, log, offset) == PREFIX_LOST)
        world_fail("HI6", "a reader of log %u resumes at offset %lu, and keeps lost records", log,
                   (unsigned long)offset);
    if (rc == LEAT_EROLLBACK && prefix_of(client, log, bookmark->offset) == PREFIX_KEPT)
        world_fail("HI2", "a reader of log %u goes back from offset %lu, and has lost nothing", log,
                   (unsigned long)bookmark->offset);
}

void bookmarks_audit(unsigned node, uint32_t log)
{
    struct leat_log_info info;
    struct leat_client *client = attach(node);
    for (unsigned i = 0; client && i < KEPT; i++) {
        if (kept[log][i].offset > 0)
            bookmark_audit(client, log, &kept[log][i]);
    }
    /* A quorum that survives keeps uncommitted records too. The ledger has none at their offsets.
     */
    uint64_t committed = ledger.logs[log].record_count;
    if (client && leat_log_info(client, log, &info) == LEAT_OK && info.previous_history != 0 &&
        prefix_of(client, log, least(info.fork_offset, committed)) == PREFIX_LOST)
        world_fail("HI3", "log %u forks at offset %lu, and has other records below that", log,
                   (unsigned long)info.fork_offset);
    leat_detach(client);
}
