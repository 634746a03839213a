/* SPDX-License-Identifier: Apache-2.0
 *
 * See client/overdue.h. The limits lie beyond those at which compact.c makes a compaction due, by
 * more than a keeper that keeps up ever needs. It writes nothing.
 */
#include "include/client/inspect.h"
#include "include/client/overdue.h"

#include <stdlib.h>

#include "base/system/now.h"
#include "compact/compact_private.h"
#include "leat/owner.h"

#define SECOND_NS (1000 * CLIENT_MS)
/* A compaction is due at one times its size, hurries from twice, and ends in time below three
 * times. */
#define SIZE_TIMES      3u
#define SIZE_GRACE_NS   (300 * SECOND_NS) /* for a burst */
#define WITHIN_SHARE    4u                /* of compact_within_s, for the compaction */
#define WITHIN_GRACE_NS (20 * SECOND_NS)  /* four of the keeper's rounds; it needs two */
#define PARTITION_NS    (2 * SECOND_NS)
#define SEARCH_NS       (10 * SECOND_NS)

struct search {
    const char *socket;
    struct overdue_log *logs;
    size_t count;
    struct leat_client *client; /* NULL until a partition must be read */
    uint64_t end_ns;            /* of the search */
    uint64_t deadline_ns;       /* of the present partition */
    struct leat_topic_info topic;
};

static int by_log(const void *left, const void *right)
{
    uint32_t one = ((const struct overdue_log *)left)->log;
    uint32_t other = ((const struct overdue_log *)right)->log;
    return (one > other) - (one < other);
}

static struct overdue_log *listed(const struct search *search, const struct leat_log_entry *entry)
{
    const struct overdue_log key = {.log = entry ? entry->log : 0};
    return entry ? bsearch(&key, search->logs, search->count, sizeof(key), by_log) : NULL;
}

/* The first record that is left from there on, without its bytes. There must be one. */
static int record_find(const struct search *search, uint32_t log, enum leat_from from,
                       uint64_t value, struct leat_record *ret_record)
{
    struct leat_reader *reader = NULL;
    int rc = leat_reader_open(search->client, log, from, value, CLIENT_READ_RAW, &reader);
    if (rc != LEAT_OK)
        return rc;
    leat_reader_keep_compressed(reader, LEAT_KEEP_ALL);
    do
        rc = leat_reader_next(reader, ret_record);
    while (rc == LEAT_ETRIMMED || topic_retries(search->client, rc, search->deadline_ns));
    leat_reader_close(reader);
    return rc;
}

static uint64_t age_of(const struct leat_record *record, uint64_t now_ns)
{
    return now_ns > record->time_ns ? now_ns - record->time_ns : 0;
}

static uint64_t bytes_most(const struct leat_topic_info *topic, uint64_t image_bytes)
{
    return SIZE_TIMES * compaction_due_bytes(topic->settings.segment_bytes, image_bytes);
}

static bool is_too_old(const struct leat_topic_info *topic, uint64_t age_ns)
{
    uint64_t within_ns = topic->compact_within_s * SECOND_NS;
    return within_ns != 0 &&
           age_ns > client_deadline(within_ns + within_ns / WITHIN_SHARE + WITHIN_GRACE_NS,
                                    topic->compact_lag_ns);
}

static void partition_check(const struct search *search, struct overdue_log *part, uint32_t image,
                            const struct leat_uuid *uuid)
{
    struct image_view view;
    struct leat_record first, young;
    uint64_t end_position = 0, end_offset = 0, now_ns = leat_now_ns(CLOCK_REALTIME);
    if (topic_log_end(search->client, part->log, search->deadline_ns, &end_position, &end_offset) !=
            LEAT_OK ||
        image_view_load(search->client, image, uuid, search->deadline_ns, &view) != LEAT_OK ||
        view.manifest.cut >= end_offset ||
        record_find(search, part->log, LEAT_FROM_OFFSET, view.manifest.cut, &first) != LEAT_OK ||
        first.offset >= end_offset)
        return;
    part->waiting_bytes = end_position - first.position;
    part->waiting_ns = age_of(&first, now_ns);
    part->is_overdue = is_too_old(&search->topic, part->waiting_ns);

    uint64_t old_ns = client_deadline(search->topic.compact_lag_ns, SIZE_GRACE_NS);
    uint64_t most = bytes_most(&search->topic, view.manifest.chunk_bytes);
    if (part->is_overdue || part->waiting_bytes <= most || part->waiting_ns <= old_ns ||
        record_find(search, part->log, LEAT_FROM_OFFSET, end_offset - 1, &young) != LEAT_OK)
        return;
    part->is_overdue =
        age_of(&young, now_ns) > old_ns ||
        (record_find(search, part->log, LEAT_FROM_TIME, now_ns - old_ns, &young) == LEAT_OK &&
         young.position > first.position + most);
}

/* False: the search ends. */
static bool topic_search(struct search *search, const struct topic_catalogue *catalogue)
{
    const struct leat_options options = {
        .socket = search->socket, .ring_bytes = 64u << 10, .attach_timeout_ns = PARTITION_NS};
    topic_info_fill(catalogue, &search->topic);
    for (uint32_t i = 0; i < catalogue->partitions; i++) {
        struct overdue_log *part = listed(search, catalogue->parts[i]);
        const struct overdue_log *image = listed(search, catalogue->images[i]);
        uint64_t small = search->topic.compact_within_s ? 0 : bytes_most(&search->topic, 0);
        if (!part || !image || part->disk_bytes <= small)
            continue;
        if (client_now_ns() > search->end_ns ||
            (!search->client && leat_attach(&options, &search->client) != LEAT_OK))
            return false;
        search->deadline_ns = client_deadline(client_now_ns(), PARTITION_NS);
        partition_check(search, part, image->log,
                        &topic_label_of(catalogue, catalogue->parts[i])->uuid);
    }
    return true;
}

void overdue_find(const char *socket, struct overdue_log *logs, size_t count)
{
    struct topic_catalogue *catalogue = NULL;
    struct search search = {.socket = socket,
                            .logs = logs,
                            .count = count,
                            .end_ns = client_deadline(client_now_ns(), SEARCH_NS),
                            .topic.size = sizeof(search.topic)};
    qsort(logs, count, sizeof(*logs), by_log);
    bool goes_on = topic_catalogue_read(socket, &catalogue) == LEAT_OK;
    for (uint32_t row = 0; goes_on && row < catalogue->all.count; row++) {
        if ((catalogue->all.labels[row].flags & LEAT_LABEL_COMPACTED) &&
            topic_select_row(catalogue, row))
            goes_on = topic_search(&search, catalogue);
    }
    leat_detach(search.client);
    free(catalogue);
}
