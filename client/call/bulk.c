/* SPDX-License-Identifier: Apache-2.0
 *
 * Appends and transactions of flat records (leat/bulk.h). A buffer is the application's input, so
 * every length is checked before it is used. leat_bulk_append allocates nothing.
 */
#include <string.h>

#include "append/txn_private.h"
#include "base/layout/keyed.h"
#include "call/call_private.h"

#define FLAGS_KEYED (LEAT_FLAT_NULL | LEAT_FLAT_TIMED | LEAT_FLAT_KEY)
#define FLAGS_APPEND                                                                               \
    (FLAGS_KEYED | LEAT_FLAT_TXN | LEAT_FLAT_AT | LEAT_FLAT_JOINED | LEAT_FLAT_FENCE)
#define FLAGS_COMMIT (FLAGS_KEYED | LEAT_FLAT_TXN | LEAT_FLAT_EXPECT)

/* A checked flat record. */
struct flat {
    const struct leat_flat *head;
    const uint8_t *value;
    size_t meta_bytes; /* the key and the headers, behind the value */
    bool is_keyed;
};

static inline bool flat_parse(const uint8_t *at, size_t bytes, uint32_t flags, struct flat *ret)
{
    const struct leat_flat *head = (const void *)at;
    if (bytes < sizeof(*head) || head->size < sizeof(*head) || head->bytes > bytes ||
        head->bytes % 8 != 0 || (head->flags & ~flags))
        return false;
    uint64_t meta_at = (uint64_t)head->size + head->value_length, end = meta_at + head->key_length;
    for (uint32_t i = 0; i < head->header_count; i++) {
        struct leat_keyed_header header;
        if (end + sizeof(header) > head->bytes)
            return false;
        memcpy(&header, at + end, sizeof(header));
        end += sizeof(header) + (uint64_t)header.name_bytes + header.value_bytes;
    }
    if (end > head->bytes || (head->key_length > 0 && !(head->flags & LEAT_FLAT_KEY)) ||
        (head->value_length > 0 && (head->flags & LEAT_FLAT_NULL)))
        return false;
    *ret = (struct flat){head, at + head->size, end - meta_at,
                         (head->flags & FLAGS_KEYED) || head->header_count > 0};
    return !(head->flags & (LEAT_FLAT_FENCE | LEAT_FLAT_EXPECT)) ||
           (!ret->is_keyed && head->value_length == 0);
}

static bool buffer_is_legal(const void *records, size_t bytes)
{
    return (records || bytes == 0) && (uintptr_t)records % 8 == 0;
}

static size_t stored_bytes(const struct flat *flat, bool is_keyed)
{
    size_t time_bytes = flat->head->flags & LEAT_FLAT_TIMED ? sizeof(int64_t) : 0;
    return flat->head->value_length +
           (is_keyed ? sizeof(struct leat_keyed_prefix) + flat->meta_bytes + time_bytes : 0);
}

static void flat_store(const struct flat *flat, bool is_keyed, uint8_t *to)
{
    const struct leat_flat *head = flat->head;
    const struct leat_keyed_prefix prefix = {
        .value_at = (uint32_t)(stored_bytes(flat, is_keyed) - head->value_length),
        .flags = (uint16_t)((head->flags & LEAT_FLAT_KEY ? LEAT_KEYED_HAS_KEY : 0) |
                            (head->flags & LEAT_FLAT_NULL ? LEAT_KEYED_NULL : 0) |
                            (head->flags & LEAT_FLAT_TIMED ? LEAT_KEYED_TIMED : 0)),
        .header_count = (uint16_t)head->header_count,
        .key_bytes = head->key_length};
    if (is_keyed) {
        memcpy(to, &prefix, sizeof(prefix));
        memcpy(to + sizeof(prefix), flat->value + head->value_length, flat->meta_bytes);
    }
    if (head->flags & LEAT_FLAT_TIMED)
        memcpy(to + prefix.value_at - sizeof(int64_t), &head->create_time_ns, sizeof(int64_t));
    memcpy(to + prefix.value_at, flat->value, head->value_length);
}

static int flat_admit(const struct flat *flat)
{
    return flat->head->header_count > LEAT_MESSAGE_HEADERS ? LEAT_ETOOBIG : LEAT_OK;
}

/* ---- appending ---- */

static int keyed_start(struct leat_client *client, const struct flat *flat,
                       struct client_wish *wish, uint64_t now_ns)
{
    uint8_t *to;
    size_t bytes = stored_bytes(flat, true);
    int rc = flat_admit(flat);
    if (rc != LEAT_OK)
        return rc;
    wish->keyed = true;
    bool holds = client_may_hold(client, bytes) && !wish->conditional;
    rc = holds ? client_hold(client, flat->head->log, bytes, wish, &to, NULL)
               : client_stage(client, flat->head->log, bytes, wish, now_ns, &to);
    if (rc == LEAT_OK)
        flat_store(flat, true, to);
    if (holds)
        client_linger_check(client, 0);
    return rc;
}

struct batch {
    size_t bytes; /* in the buffer */
    size_t stored_bytes;
    uint32_t count;
    bool is_keyed; /* one record is, so all are stored in that form */
};

static int batch_measure(const uint8_t *at, size_t bytes, struct batch *batch)
{
    struct flat flat;
    do {
        uint32_t flags =
            FLAGS_APPEND & ~(uint32_t)(LEAT_FLAT_FENCE | (batch->count ? LEAT_FLAT_AT : 0));
        if (!flat_parse(at + batch->bytes, bytes - batch->bytes, flags, &flat))
            return LEAT_EINVAL;
        int rc = ++batch->count > LEAT_BATCH_RECORDS ? LEAT_ETOOBIG : flat_admit(&flat);
        if (rc != LEAT_OK)
            return rc;
        batch->bytes += flat.head->bytes;
        batch->stored_bytes += stored_bytes(&flat, true);
        batch->is_keyed |= flat.is_keyed;
    } while (flat.head->flags & LEAT_FLAT_JOINED);
    return LEAT_OK;
}

static int batch_start(struct leat_client *client, const uint8_t *at, size_t bytes,
                       const struct client_wish *wish, size_t *ret_bytes)
{
    struct batch batch = {0};
    struct flat flat;
    int rc = batch_measure(at, bytes, &batch);
    if (rc == LEAT_OK)
        rc = leat_batch_begin(client, ((const struct leat_flat *)(const void *)at)->log,
                              batch.count, batch.stored_bytes);
    if (rc != LEAT_OK)
        return rc;
    for (size_t used = 0;
         rc == LEAT_OK && flat_parse(at + used, batch.bytes - used, FLAGS_APPEND, &flat);
         used += flat.head->bytes) {
        void *to;
        rc = client_batch_reserve(client, stored_bytes(&flat, batch.is_keyed), batch.is_keyed, &to);
        if (rc == LEAT_OK)
            flat_store(&flat, batch.is_keyed, to);
    }
    if (rc == LEAT_OK && wish->conditional)
        rc = leat_batch_commit_at(client, wish->condition, wish->ack, wish->timeout_ns, wish->user,
                                  NULL);
    else if (rc == LEAT_OK)
        rc = leat_batch_commit(client, wish->ack, wish->timeout_ns, wish->user, NULL);
    if (rc == LEAT_OK)
        *ret_bytes = batch.bytes;
    else
        leat_batch_abort(client);
    return rc;
}

static inline int flat_start(struct leat_client *client, const uint8_t *at, size_t bytes,
                             enum leat_ack ack, uint64_t timeout_ns, uint64_t now_ns,
                             size_t *ret_bytes)
{
    struct flat flat;
    if (!flat_parse(at, bytes, FLAGS_APPEND, &flat))
        return LEAT_EINVAL;
    const struct leat_flat *head = flat.head;
    struct client_wish wish = wish_of_one(ack, timeout_ns, head->user);
    wish.conditional = head->flags & LEAT_FLAT_AT;
    wish.condition = head->offset;
    *ret_bytes = head->bytes;
    if (head->flags & LEAT_FLAT_JOINED)
        return batch_start(client, at, bytes, &wish, ret_bytes);
    if (head->flags & LEAT_FLAT_FENCE)
        return wish.conditional ? LEAT_EINVAL
                                : leat_fence_start(client, head->log, head->offset, timeout_ns,
                                                   head->user, NULL);
    if (flat.is_keyed)
        return keyed_start(client, &flat, &wish, now_ns);
    uint8_t *to;
    int rc = client_stage(client, head->log, head->value_length, &wish, now_ns, &to);
    if (rc == LEAT_OK)
        memcpy(to, flat.value, head->value_length);
    return rc;
}

int leat_bulk_append(struct leat_client *client, const void *records, size_t bytes,
                     enum leat_ack ack, uint64_t timeout_ns, size_t *ret_used)
{
    size_t used = 0, taken;
    if (client_is_forked(client))
        return LEAT_EFORK;
    uint64_t now_ns = client_now_ns();
    int count = 0, rc = buffer_is_legal(records, bytes) && !client->claimed ? LEAT_OK : LEAT_EINVAL;
    while (rc == LEAT_OK && used < bytes) {
        rc = flat_start(client, (const uint8_t *)records + used, bytes - used, ack, timeout_ns,
                        now_ns, &taken);
        if (rc == LEAT_OK) {
            used += taken;
            count++;
        }
    }
    if (count == 0 && rc != LEAT_OK)
        return rc;
    if (count > 0)
        client_staged_publish(client, ack, (unsigned)count);
    else
        client_linger_end(client);
    /* The caller cannot go on, so let the worker take the burst at once (BU4). */
    if (count == 0 || rc != LEAT_OK)
        client_burst_end(&client->rings);
    *ret_used = used;
    return count;
}

int leat_bulk_route(struct leat_topic *topic, void *records, size_t bytes)
{
    struct flat flat;
    if (client_is_forked(topic->client))
        return LEAT_EFORK;
    if (!buffer_is_legal(records, bytes))
        return LEAT_EINVAL;
    for (size_t used = 0; used < bytes; used += flat.head->bytes) {
        struct leat_flat *head = (void *)((uint8_t *)records + used);
        if (!flat_parse((const uint8_t *)head, bytes - used, FLAGS_APPEND | LEAT_FLAT_EXPECT,
                        &flat))
            return LEAT_EINVAL;
        if (head->flags & LEAT_FLAT_KEY) {
            head->partition =
                leat_key_partition(flat.value + head->value_length, head->key_length, topic->count);
        } else {
            (void)leat_topic_route(topic,
                                   &(struct leat_message){.value_length = head->value_length});
            head->partition = topic->sticky;
        }
        head->log = topic->logs[head->partition];
    }
    return LEAT_OK;
}

/* ---- transactions ---- */

struct commit_arguments {
    uint32_t flags;
    size_t bytes;
    uint8_t records[];
};

static int commit_add(struct leat_client *client, const struct flat *flat)
{
    void *to;
    if (flat->head->flags & LEAT_FLAT_EXPECT)
        return leat_txn_expect(client, flat->head->log, flat->head->offset);
    int rc = flat_admit(flat);
    if (rc == LEAT_OK)
        rc = client_txn_reserve(client, flat->head->log, stored_bytes(flat, flat->is_keyed),
                                flat->is_keyed, &to);
    if (rc == LEAT_OK)
        flat_store(flat, flat->is_keyed, to);
    return rc;
}

static int commit_build(struct leat_call *call)
{
    const struct commit_arguments *given = call_arguments(call);
    struct flat flat;
    int rc;
    do
        rc = leat_txn_begin(call->client);
    while (call_retries(call, rc));
    for (size_t used = 0; rc == LEAT_OK && used < given->bytes; used += flat.head->bytes) {
        if (!flat_parse(given->records + used, given->bytes - used, FLAGS_COMMIT, &flat))
            return LEAT_EINVAL;
        do
            rc = commit_add(call->client, &flat);
        while (call_retries(call, rc));
        call->answer.log = rc == LEAT_OK ? 0 : flat.head->log;
    }
    return rc;
}

static void commit_locate(struct leat_call *call)
{
    struct leat_txn_part *parts = call_items(call, LEAT_TXN_LOGS, sizeof(*parts));
    int count = parts ? leat_txn_wait(call->client, topic_time_left(call->deadline_ns), parts,
                                      LEAT_TXN_LOGS)
                      : 0;
    bool has_group = call->subject && count > 0; /* whose part is the last */
    call->answer.item_count = count > 0 ? (uint32_t)count - has_group : 0;
}

static int commit_run(void *argument)
{
    struct leat_call *call = argument;
    const struct commit_arguments *given = call_arguments(call);
    struct leat_group *group = call->subject ? feed_group(call->subject) : NULL;
    struct leat_result result = {0};
    call->effect = CALL_LOOKS; /* until something is sent */
    int rc = commit_build(call);
    if (rc == LEAT_OK) {
        uint64_t timeout_ns = topic_time_left(call->deadline_ns);
        call->effect = CALL_APPENDS;
        rc = group ? leat_group_commit_txn(group, timeout_ns, &result)
                   : leat_txn_commit(call->client, timeout_ns, &result);
        call->answer.log = rc == LEAT_OK ? 0 : result.log;
        call->answer.value = result.detail;
    } else if (group) {
        leat_group_rewind(group);
    }
    client_barrier_remove(&call->barrier);
    if (rc == LEAT_OK && (given->flags & LEAT_COMMIT_LOCATE))
        commit_locate(call);
    return rc;
}

/* A barrier without logs holds nothing back, but lets the call ignore those of later ones. */
static void commit_order(struct leat_call *call)
{
    const struct commit_arguments *given = call_arguments(call);
    size_t bytes = !call->subject || (given->flags & LEAT_COMMIT_ORDERED) ? given->bytes : 0;
    struct flat flat;
    for (size_t used = 0; flat_parse(given->records + used, bytes - used, FLAGS_COMMIT, &flat);
         used += flat.head->bytes)
        client_barrier_name(&call->barrier, flat.head->log);
    call->barrier.call = call;
    call->barrier.outlasts_send = call->subject != NULL;
    client_barrier_add(call->client, &call->barrier);
}

int leat_bulk_commit_start(struct leat_client *client, const void *records, size_t bytes,
                           struct leat_feed *feed, uint32_t flags, uint64_t timeout_ns,
                           struct leat_call **ret_call)
{
    struct leat_call *call;
    if (!buffer_is_legal(records, bytes) || bytes > SIZE_MAX / 4 ||
        (flags & ~(uint32_t)(LEAT_COMMIT_LOCATE | LEAT_COMMIT_ORDERED)))
        return LEAT_EINVAL;
    int rc = feed ? feed_check_commit(feed, client) : LEAT_OK;
    if (rc == LEAT_OK)
        rc = call_new(client, CALL_APPENDS, sizeof(struct commit_arguments) + bytes, &call);
    if (rc != LEAT_OK)
        return rc;
    struct commit_arguments *arguments = call_arguments(call);
    arguments->flags = flags;
    arguments->bytes = bytes;
    if (bytes > 0)
        memcpy(arguments->records, records, bytes);
    call->subject = feed;
    commit_order(call);
    return call_begin(call, commit_run, timeout_ns, ret_call);
}
