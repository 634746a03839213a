/* SPDX-License-Identifier: Apache-2.0
 *
 * CP4: a forced recovery or a restore can leave a partition that ends below its image's cut. Its
 * next records would get offsets that readers take from the image. So the partition first gets the
 * image's records for those offsets, and a filler for each one that was compacted away.
 */
#include "base/layout/keyed.h"
#include "compact/compact_private.h"

#define IN_FLIGHT_MOST 1024u

struct refill {
    struct leat_client *client;
    uint32_t log;
    uint64_t patience_ns;
    uint64_t next_offset;
};

static int entry_append(struct refill *refill, const struct image_entry *entry)
{
    const struct leat_record record = {.data = entry->bytes,
                                       .length = entry->length,
                                       .offset = refill->next_offset++,
                                       .time_ns = entry->time_ns};
    uint64_t deadline_ns = client_deadline(client_now_ns(), refill->patience_ns);
    for (;;) {
        int rc = leat_restore_append_stored(refill->client, refill->log, &record,
                                            (entry->flags & IMAGE_ENTRY_KEYED) != 0,
                                            refill->patience_ns);
        if (rc == LEAT_OK)
            return appends_await(refill->client, IN_FLIGHT_MOST, refill->patience_ns);
        if (rc != LEAT_EAGAIN || (rc = appends_make_room(refill->client, deadline_ns)) != LEAT_OK)
            return rc;
    }
}

/* A filler gets the log's time. */
static int fill_until(struct refill *refill, uint64_t offset)
{
    static const struct leat_keyed_prefix prefix = {.value_at = sizeof(prefix),
                                                    .flags = LEAT_KEYED_NULL | LEAT_KEYED_FILLER};
    const struct image_entry filler = {
        .flags = IMAGE_ENTRY_KEYED, .bytes = (const uint8_t *)&prefix, .length = sizeof(prefix)};
    int rc = LEAT_OK;
    while (refill->next_offset < offset && rc == LEAT_OK)
        rc = entry_append(refill, &filler);
    return rc;
}

static int refill_from(struct refill *refill, struct image_cursor *cursor)
{
    struct image_entry entry;
    for (;;) {
        uint64_t deadline_ns = client_deadline(client_now_ns(), refill->patience_ns);
        int rc = image_cursor_wait(refill->client, cursor, deadline_ns, &entry);
        if (rc != LEAT_OK)
            return rc == IMAGE_END ? fill_until(refill, cursor->cut) : rc;
        rc = fill_until(refill, entry.offset);
        if (rc == LEAT_OK)
            rc = entry_append(refill, &entry);
        if (rc != LEAT_OK)
            return rc;
    }
}

int image_refill(struct leat_client *client, uint32_t partition_log, uint32_t image_log,
                 const struct leat_uuid *partition, uint64_t patience_ns)
{
    struct refill refill = {client, partition_log, patience_ns, 0};
    struct image_cursor *cursor = NULL;
    struct image_view view;
    struct leat_result result;
    uint64_t deadline_ns = client_deadline(client_now_ns(), patience_ns);
    int rc = image_view_load(client, image_log, partition, deadline_ns, &view);
    if (rc == LEAT_OK)
        rc = topic_log_end(client, partition_log, deadline_ns, NULL, &refill.next_offset);
    if (rc != LEAT_OK || refill.next_offset >= view.manifest.cut)
        return rc;
    if (refill.next_offset == 0)
        return leat_restore_origin(client, partition_log, view.manifest.cut, patience_ns, &result);
    rc = image_cursor_open(client, image_log, &view, refill.next_offset, deadline_ns, &cursor);
    if (rc == LEAT_OK)
        rc = refill_from(&refill, cursor);
    image_cursor_close(cursor);
    return rc == LEAT_OK ? appends_await(client, 0, patience_ns) : rc;
}
