/* SPDX-License-Identifier: Apache-2.0
 *
 * A feed copies the records of a reader, a topic reader or a group into flat records
 * (leat/bulk.h). Every record that it takes from its source is returned by the same
 * leat_feed_read, so a group's commit covers exactly what the application has got.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/compare.h"
#include "bookmark/bookmark_private.h"
#include "call/call_private.h"
#include "group/group_private.h"
#include "include/client/stamp.h"

#define READ_BYTES (64u << 10)
#define RETRY_NS   (10 * CLIENT_MS)

struct leat_feed {
    struct client_child child;
    struct leat_client *client;
    struct leat_reader *reader; /* one of these three */
    struct leat_topic_reader *lanes;
    struct leat_group *group;
    struct leat_topic *topic;

    uint64_t *ends; /* for each partition; NULL: it follows */
    /* Likewise: 1 + the offset of a record that was taken beyond the end, and dropped; 0: none. */
    uint64_t *dropped;
    int error; /* for the next read; LEAT_ENOMEM stays, because a record was lost */
    uint32_t error_partition;
    bool is_renewing;
    uint8_t *buffer;
    size_t buffer_bytes;
};

void leat_feed_close(struct leat_feed *feed)
{
    if (!feed)
        return;
    client_tasks_stop(feed->client, feed);
    client_child_remove(&feed->child);
    leat_reader_close(feed->reader);
    leat_topic_reader_close(feed->lanes);
    leat_group_leave(feed->group);
    leat_topic_close(feed->topic);
    free(feed->ends);
    free(feed->buffer);
    free(feed);
}

static uint32_t feed_count(const struct leat_feed *feed)
{
    return feed->topic ? feed->topic->count : 1;
}

static struct leat_reader *feed_reader(const struct leat_feed *feed, uint32_t partition)
{
    if (feed->reader)
        return feed->reader;
    return feed->group ? leat_group_reader_of(feed->group, partition)
                       : leat_topic_reader_of(feed->lanes, partition);
}

unsigned leat_feed_partitions(const struct leat_feed *feed, uint32_t *partitions, unsigned max)
{
    unsigned count = 0;
    for (uint32_t i = 0; i < feed_count(feed); i++) {
        if (feed_reader(feed, i) && count++ < max)
            partitions[count - 1] = i;
    }
    return count;
}

/* ---- opening ---- */

struct open_arguments {
    struct leat_feed_resume resume;
    char topic[LEAT_LONG_NAME_BYTES], group[LEAT_LONG_NAME_BYTES], member[LEAT_LONG_NAME_BYTES];
    struct leat_bookmark bookmarks[];
};

static int open_topic(struct leat_call *call, struct leat_feed *feed, const char *name)
{
    int rc = call_open_topic(call, name, &feed->topic);
    if (rc != LEAT_OK)
        return rc;
    do
        rc = topic_check_restored(feed->topic);
    while (call_retries(call, rc));
    if (rc == LEAT_EAGAIN)
        (void)topic_explain(&(struct topic_why){call->explanation, sizeof(call->explanation)}, rc,
                            "leat restore has not finished the topic '%s'", name);
    return rc;
}

static int open_ends(struct leat_call *call, struct leat_feed *feed,
                     const struct leat_feed_options *options)
{
    int rc = LEAT_OK;
    feed->ends = calloc(2 * (size_t)feed_count(feed), sizeof(*feed->ends));
    if (!feed->ends)
        return LEAT_ENOMEM;
    feed->dropped = feed->ends + feed_count(feed);
    for (uint32_t i = 0; rc == LEAT_OK && i < feed_count(feed); i++) {
        do
            rc = leat_tail(feed->client, feed->topic ? feed->topic->logs[i] : options->log,
                           (enum leat_ack)options->level, NULL, &feed->ends[i]);
        while (call_retries(call, rc));
    }
    return rc;
}

static int open_source(struct leat_call *call, struct leat_feed *feed,
                       const struct leat_feed_resume *resume)
{
    const struct leat_feed_options *options = &resume->options;
    const struct leat_group_options member = {.size = sizeof(member),
                                              .from = options->from,
                                              .value = options->value,
                                              .lease_ns = options->lease_ns,
                                              .member = options->member};
    enum leat_from from = (enum leat_from)options->from;
    enum leat_ack level = (enum leat_ack)options->level;
    if (options->group)
        return leat_group_join(feed->topic, options->group, &member,
                               topic_time_left(call->deadline_ns), &feed->group, call->explanation,
                               sizeof(call->explanation));
    if (resume->bookmarks && feed->topic)
        return leat_topic_reader_open_at(feed->topic, resume->bookmarks, resume->bookmark_count,
                                         &feed->lanes);
    if (resume->bookmarks)
        return leat_reader_open_at(feed->client, options->log, resume->bookmarks, &feed->reader);
    if (feed->topic)
        return leat_topic_reader_open(feed->topic, from, options->value, level, &feed->lanes);
    return leat_reader_open(feed->client, options->log, from, options->value, level, &feed->reader);
}

static void feed_close(struct client_child *child)
{
    leat_feed_close((struct leat_feed *)child);
}

static int open_run(void *argument)
{
    struct leat_call *call = argument;
    const struct leat_feed_resume *resume = call_arguments(call);
    const struct leat_feed_options *options = &resume->options;
    struct leat_feed *feed = calloc(1, sizeof(*feed));
    if (!feed)
        return LEAT_ENOMEM;
    feed->client = call->client;
    int rc = options->topic ? open_topic(call, feed, options->topic) : LEAT_OK;
    bool has_ends = !options->group && !(options->flags & LEAT_FEED_FOLLOW);
    if (rc == LEAT_OK && has_ends && !resume->bookmarks)
        rc = open_ends(call, feed, options);
    if (rc == LEAT_OK) {
        do
            rc = open_source(call, feed, resume);
        while (call_retries(call, rc));
    }
    if (rc == LEAT_OK && has_ends && resume->bookmarks) /* they can add partitions */
        rc = open_ends(call, feed, options);
    if (rc < 0) {
        leat_feed_close(feed);
        return rc;
    }
    for (uint32_t i = 0; feed->ends && options->from == LEAT_FROM_END && i < feed_count(feed); i++)
        feed->ends[i] = 0;
    for (uint32_t i = 0; feed->ends && feed->lanes && i < feed_count(feed); i++)
        feed->lanes->lanes[i].is_paused =
            feed->ends[i] == 0 && !reader_is_unchecked(feed_reader(feed, i));
    if (feed->lanes)
        feed->lanes->is_bounded = has_ends;
    if (feed->reader)
        reader_heed_verdicts(feed->reader, 0);
    LEAT_ASSERT(!!feed->reader + !!feed->lanes + !!feed->group == 1);
    call->answer.handle = feed;
    call->close_handle = feed_close;
    return LEAT_OK;
}

static bool options_are_legal(const struct leat_feed_resume *resume)
{
    const struct leat_feed_options *options = &resume->options;
    if ((options->flags & ~(uint32_t)LEAT_FEED_FOLLOW) || options->reserved_word != 0 ||
        (options->group && (!options->topic || options->level > LEAT_ACK_DURABLE)))
        return false;
    if (!resume->bookmarks)
        return resume->bookmark_count == 0;
    return !options->group && options->level <= LEAT_ACK_DURABLE &&
           (options->topic ? resume->bookmark_count <= LEAT_TOPIC_PARTITIONS_MAX
                           : resume->bookmark_count == 1);
}

int leat_feed_open_start(struct leat_client *client, const struct leat_feed_options *given,
                         uint64_t timeout_ns, struct leat_call **ret_call)
{
    struct leat_feed_resume whole = {0};
    const struct leat_feed_resume *resume = &whole;
    const struct leat_feed_options *options = &whole.options;
    struct leat_call *call;
    if (given->size < sizeof(*given))
        return LEAT_EINVAL;
    memcpy(&whole, given, given->size < sizeof(whole) ? sizeof(*given) : sizeof(whole));
    if (!options_are_legal(resume))
        return LEAT_EINVAL;
    size_t bookmarks_bytes = resume->bookmark_count * sizeof(*resume->bookmarks);
    int rc = call_new(client, CALL_LOOKS, sizeof(struct open_arguments) + bookmarks_bytes, &call);
    if (rc != LEAT_OK)
        return rc;
    struct open_arguments *copy = call_arguments(call);
    if (!call_copy_name(copy->topic, options->topic) ||
        !call_copy_name(copy->group, options->group) ||
        !call_copy_name(copy->member, options->member)) {
        leat_call_close(call);
        return LEAT_EINVAL;
    }
    copy->resume = whole;
    copy->resume.options.topic = options->topic ? copy->topic : NULL;
    copy->resume.options.group = options->group ? copy->group : NULL;
    copy->resume.options.member = copy->member;
    if (resume->bookmarks) {
        copy->resume.bookmarks = memcpy(copy->bookmarks, resume->bookmarks, bookmarks_bytes);
        copy->resume.options.from = LEAT_FROM_OFFSET;
    }
    copy->resume.options.level = options->level != 0 ? options->level : LEAT_ACK_DURABLE;
    return call_begin(call, open_run, timeout_ns, ret_call);
}

/* ---- reading ---- */

/* Of the key and the headers, which leat_keyed_parse() has checked. */
static size_t meta_bytes(const struct leat_reader *reader)
{
    const uint8_t *meta = (const uint8_t *)reader->stored.bytes + sizeof(reader->prefix);
    size_t bytes = reader->prefix.key_bytes;
    for (unsigned i = 0; i < reader->prefix.header_count; i++) {
        struct leat_keyed_header header;
        memcpy(&header, meta + bytes, sizeof(header));
        bytes += sizeof(header) + (size_t)header.name_bytes + header.value_bytes;
    }
    return bytes;
}

static void meta_put(const struct leat_reader *reader, struct leat_flat *head, size_t bytes)
{
    struct leat_envelope envelope = {.size = sizeof(envelope)};
    const uint8_t *meta = (const uint8_t *)reader->stored.bytes + sizeof(reader->prefix);
    (void)leat_reader_envelope(reader, &envelope);
    size_t unnamed = reader->prefix.key_bytes - envelope.key_length; /* without its flag */
    head->flags |= envelope.flags | (envelope.key ? LEAT_FLAT_KEY : 0);
    head->key_length = (uint32_t)envelope.key_length;
    head->header_count = (uint32_t)envelope.header_count;
    head->create_time_ns = envelope.create_time_ns;
    if (bytes > 0)
        memcpy((uint8_t *)(head + 1) + head->value_length, meta + unnamed, bytes - unnamed);
}

/* Where one read puts its records: in the caller's buffer or in the feed's. */
struct sink {
    uint8_t *bytes;
    size_t used, capacity, enough;
    unsigned count, max;
};

static bool sink_is_full(const struct sink *sink)
{
    return sink->count == sink->max || sink->used > sink->enough;
}

/* Moves the sink to the feed's buffer, with room for `bytes` in all. */
static bool sink_grow(struct leat_feed *feed, struct sink *sink, size_t bytes)
{
    bool is_own = sink->bytes == feed->buffer;
    LEAT_ASSERT(sink->used <= sink->capacity && sink->capacity < bytes);
    if (bytes > feed->buffer_bytes) {
        uint8_t *buffer = realloc(feed->buffer, bytes + READ_BYTES);
        if (!buffer)
            return false;
        feed->buffer = buffer;
        feed->buffer_bytes = bytes + READ_BYTES;
    }
    if (!is_own && sink->used > 0)
        memcpy(feed->buffer, sink->bytes, sink->used);
    sink->bytes = feed->buffer;
    sink->capacity = feed->buffer_bytes;
    return true;
}

static inline int record_put(struct leat_feed *feed, const struct leat_reader *reader,
                             const struct leat_record *record, uint32_t partition,
                             struct sink *sink)
{
    size_t meta = reader->is_keyed ? meta_bytes(reader) : 0;
    size_t bytes = (sizeof(struct leat_flat) + record->length + meta + 7) & ~(size_t)7;
    if (sink->used + bytes > sink->capacity && !sink_grow(feed, sink, sink->used + bytes))
        return LEAT_ENOMEM;
    const struct leat_frame *frame = (const void *)reader->buffer;
    bool is_txn = !reader->is_in_image && (frame->type_flags & LEAT_FRAME_FLAG_TRANSACTION);
    struct leat_flat *head = (void *)(sink->bytes + sink->used);
    *head = (struct leat_flat){.size = sizeof(*head),
                               .bytes = (uint32_t)bytes,
                               .flags = is_txn ? LEAT_FLAT_TXN : 0,
                               .log = reader->log_id,
                               .partition = partition,
                               .value_length = (uint32_t)record->length,
                               .offset = record->offset,
                               .time_ns = record->time_ns,
                               .create_time_ns = (int64_t)record->time_ns};
    memcpy(head + 1, record->data, record->length);
    if (reader->is_keyed)
        meta_put(reader, head, meta);
    LEAT_DASSERT(sink->count < sink->max && sink->used + bytes <= sink->capacity);
    sink->used += bytes;
    sink->count++;
    return LEAT_OK;
}

/* A record without a key was put last, at `model`. This puts the next ones of its frame, which
 * differ only in their offsets and values. It leaves at least one for reader_give(), which must
 * follow and brings the rest of the reader up to date. */
static void frame_put(struct leat_reader *reader, const struct leat_flat *model, uint64_t end,
                      struct sink *sink)
{
    struct leat_records *records = &reader->records;
    uint64_t count = records->count - records->given, offset = reader->next.offset;
    count = count < sink->max - sink->count ? count : sink->max - sink->count;
    count = count < end - offset ? count : end - offset;
    if (count < 2 || count * sizeof(*model) + records->payload_bytes > sink->capacity - sink->used)
        return;
    const struct leat_flat head = *model;
    const uint16_t *lengths = (const uint16_t *)(const void *)records->payload + records->given;
    const uint8_t *from = records->payload + records->at;
    uint8_t *to = sink->bytes + sink->used;
    count--;
    for (uint64_t i = 0; i < count; i++) {
        struct leat_flat *flat = (void *)to;
        uint32_t extent = leat_record_extent(lengths[i]);
        *flat = head;
        flat->bytes = (uint32_t)sizeof(head) + extent;
        flat->value_length = lengths[i];
        flat->offset = offset + i;
        memcpy(flat + 1, from, extent);
        from += extent;
        to += sizeof(head) + extent;
    }
    records->given += (uint32_t)count;
    records->at = (uint32_t)(from - records->payload);
    reader->next.offset += count;
    sink->count += (unsigned)count;
    sink->used = (size_t)(to - sink->bytes);
    LEAT_DASSERT(records->given < records->count && sink->count < sink->max);
}

static int log_fill(struct leat_feed *feed, struct sink *sink)
{
    struct leat_reader *reader = feed->reader;
    struct leat_record record;
    uint64_t end = feed->ends ? feed->ends[0] : UINT64_MAX;
    bool has_ended = !reader_is_unchecked(reader) && leat_reader_offset(reader) >= end;
    int rc = has_ended ? LEAT_EEND : leat_reader_next(reader, &record);
    while (rc == LEAT_OK) {
        size_t at = sink->used;
        if (record.offset >= end)
            feed->dropped[0] = record.offset + 1;
        rc = record.offset >= end ? LEAT_EEND : record_put(feed, reader, &record, 0, sink);
        if (rc != LEAT_OK || sink_is_full(sink) || record.offset + 1 == end)
            break;
        if (!reader->is_keyed)
            frame_put(reader, (const void *)(sink->bytes + at), end, sink);
        if (!reader_give(reader, &record))
            rc = leat_reader_next(reader, &record);
    }
    /* The log may never get that far again. */
    if (rc == LEAT_EROLLBACK && feed->ends && reader->level == LEAT_ACK_REPLICATED)
        feed->ends[0] = 0;
    return rc == LEAT_EAGAIN && leat_reader_offset(reader) >= end ? LEAT_EEND : rc;
}

/* CR1: an image lacks the records that later ones below its cut replace, so a lane cannot end
 * within it. */
static bool lane_has_ended(const struct leat_feed *feed, uint32_t partition, uint64_t offset)
{
    const struct topic_lane *lane = &feed->lanes->lanes[partition];
    return offset >= feed->ends[partition] && !lane->reader->is_in_image && !lane->task &&
           !reader_is_unchecked(lane->reader);
}

static bool lanes_have_ended(struct leat_feed *feed)
{
    bool have_ended = true;
    for (uint32_t i = 0; i < feed->lanes->count; i++) {
        struct topic_lane *lane = &feed->lanes->lanes[i];
        lane->is_paused |= lane_has_ended(feed, i, history_offset(lane->reader));
        have_ended &= lane->is_paused;
    }
    return have_ended;
}

static int topic_fill(struct leat_feed *feed, struct sink *sink)
{
    struct leat_record record;
    uint32_t partition = 0;
    int rc = LEAT_OK;
    LEAT_ASSERT(feed->lanes || !feed->ends);
    while (rc == LEAT_OK && !sink_is_full(sink)) {
        rc = feed->group ? group_next(feed->group, true, &record, &partition)
                         : leat_topic_reader_next(feed->lanes, &record, &partition);
        if (rc == LEAT_OK && feed->ends && lane_has_ended(feed, partition, record.offset + 1))
            feed->lanes->lanes[partition].is_paused = true;
        if (rc == LEAT_OK && feed->ends && lane_has_ended(feed, partition, record.offset))
            feed->dropped[partition] = record.offset + 1;
        else if (rc == LEAT_OK)
            rc = record_put(feed, feed_reader(feed, partition), &record, partition, sink);
    }
    feed->error_partition = partition;
    if (rc == LEAT_EREVOKED) /* these are another member's now */
        sink->used = sink->count = 0;
    if (rc == LEAT_EROLLBACK && feed->ends && feed->lanes->level == LEAT_ACK_REPLICATED)
        feed->ends[partition] = 0;
    if (rc == LEAT_ENOLEADER || rc == LEAT_ENONODE)
        client_remind(feed->client, client_now_ns() + RETRY_NS);
    return feed->ends && reader_is_for_later(rc) && lanes_have_ended(feed) ? LEAT_EEND : rc;
}

static bool feed_is_committing(const struct leat_feed *feed)
{
    return feed->group && client_tasks_use(feed->client, feed);
}

static int feed_fill(struct leat_feed *feed, struct sink *sink)
{
    int rc = feed->error;
    if (client_is_forked(feed->client))
        return LEAT_EFORK;
    if (sink->max == 0)
        return LEAT_EINVAL;
    if (rc == LEAT_OK && !feed_is_committing(feed))
        rc = (feed->reader ? log_fill : topic_fill)(feed, sink);
    if (reader_is_for_later(rc) || rc == LEAT_ENOLEADER)
        rc = LEAT_OK;
    feed->error = sink->count > 0 || rc == LEAT_ENOMEM || rc == LEAT_EEND ? rc : LEAT_OK;
    return sink->count > 0 ? (int)sink->count : rc;
}

int leat_feed_read(struct leat_feed *feed, unsigned max, const void **ret_records,
                   size_t *ret_bytes)
{
    struct sink sink = {.bytes = feed->buffer,
                        .capacity = feed->buffer_bytes,
                        .enough = READ_BYTES - 1,
                        .max = max};
    int rc = feed_fill(feed, &sink);
    if (rc >= 0) {
        *ret_records = sink.bytes;
        *ret_bytes = sink.used;
    }
    return rc;
}

int leat_feed_read_into(struct leat_feed *feed, unsigned max, void *buffer, size_t capacity,
                        const void **ret_overflow, size_t *ret_bytes)
{
    struct sink sink = {.bytes = buffer, .capacity = capacity, .enough = capacity / 2, .max = max};
    int rc = buffer && (uintptr_t)buffer % 8 == 0 && capacity <= INT32_MAX ? feed_fill(feed, &sink)
                                                                           : LEAT_EINVAL;
    if (rc >= 0) {
        *ret_overflow = sink.bytes == buffer ? NULL : sink.bytes;
        *ret_bytes = sink.used;
    }
    return rc;
}

int leat_feed_bookmarks(struct leat_feed *feed, struct leat_bookmark *bookmarks, size_t max)
{
    struct leat_bookmark unwanted;
    if (feed->group || feed->error == LEAT_ENOMEM)
        return feed->group ? LEAT_EINVAL : LEAT_ENOMEM;
    int rc = feed->lanes ? leat_topic_reader_bookmarks(feed->lanes, bookmarks, max)
                         : leat_reader_bookmark(feed->reader, max > 0 ? bookmarks : &unwanted);
    for (uint32_t i = 0; rc >= 0 && i < feed_count(feed) && i < max; i++) {
        if (feed->dropped && feed->dropped[i] != 0)
            bookmarks[i].offset = least(bookmarks[i].offset, feed->dropped[i] - 1);
        if (i == feed->error_partition && feed_reader(feed, i)) /* the program has not had it yet */
            bookmark_before_error(feed_reader(feed, i), feed->error, &bookmarks[i]);
    }
    return rc < 0 || feed->lanes ? rc : 1;
}

/* ---- groups ---- */

int feed_check_commit(const struct leat_feed *feed, const struct leat_client *client)
{
    if (!feed->group || feed->client != client)
        return LEAT_EINVAL;
    if (feed->error == LEAT_ENOMEM)
        return LEAT_ENOMEM;
    return feed_is_committing(feed) ? LEAT_EAGAIN : LEAT_OK;
}

struct leat_group *feed_group(const struct leat_feed *feed)
{
    return feed->group;
}

static int commit_run(void *argument)
{
    struct leat_call *call = argument;
    const struct topic_why why = {call->explanation, sizeof(call->explanation)};
    int rc = leat_group_commit(feed_group(call->subject), topic_time_left(call->deadline_ns));
    return rc == LEAT_EINVAL
               ? topic_explain(&why, rc, "the member was rewound: read before the next commit")
               : rc;
}

static int renew_run(void *argument)
{
    struct leat_call *call = argument;
    struct leat_feed *feed = call->subject;
    LEAT_ASSERT(!feed->is_renewing);
    feed->is_renewing = true;
    int rc = leat_group_renew(feed->group, topic_time_left(call->deadline_ns));
    feed->is_renewing = false;
    return rc;
}

static int member_call_start(struct leat_feed *feed, enum call_effect effect,
                             int (*run)(void *call), uint64_t timeout_ns,
                             struct leat_call **ret_call)
{
    struct leat_call *call;
    int rc = feed_check_commit(feed, feed->client);
    if (rc == LEAT_OK)
        rc = call_new(feed->client, effect, 0, &call);
    if (rc != LEAT_OK)
        return rc;
    call->subject = feed;
    return call_begin(call, run, timeout_ns, ret_call);
}

int leat_feed_commit_start(struct leat_feed *feed, uint64_t timeout_ns, struct leat_call **ret_call)
{
    return member_call_start(feed, CALL_APPENDS, commit_run, timeout_ns, ret_call);
}

int leat_feed_renew_start(struct leat_feed *feed, uint64_t timeout_ns, struct leat_call **ret_call)
{
    return member_call_start(feed, CALL_LOOKS, renew_run, timeout_ns, ret_call);
}

int leat_feed_rewind(struct leat_feed *feed)
{
    int rc = feed->is_renewing ? LEAT_OK : feed_check_commit(feed, feed->client);
    if (rc == LEAT_OK)
        leat_group_rewind(feed->group);
    return rc;
}
