/* SPDX-License-Identifier: Apache-2.0
 *
 * See fetch_session.h.
 */
#include "api/fetch_session.h"

#include <assert.h>
#include <stdbool.h>
#include <uthash.h>

#include "base/crc.h"

#define PARTITIONS_MAX 4096u /* a consumer of more gets no session */
#define NAME_BYTES     256u

struct key {
    int32_t index;
    char topic[NAME_BYTES];
};

struct entry {
    UT_hash_handle hh;
    struct key key;
    struct fetch_partition asked;
    bool is_told; /* the next three, without an error */
    int64_t high_watermark, stable, start;
};

struct fetch_session {
    int32_t id, next_epoch;
    struct entry *entries; /* in the order in which they were added */
};

void fetch_session_close(struct fetch_session **session)
{
    if (!*session)
        return;
    struct entry *entry = (*session)->entries;
    HASH_CLEAR(hh, (*session)->entries);
    for (struct entry *next; entry; entry = next) {
        next = entry->hh.next;
        free(entry);
    }
    free(*session);
    *session = NULL;
}

/* NULL: the session lacks it, and does not take it. */
static struct entry *entry_find(struct fetch_session *session, const char *topic, int32_t index,
                                bool adds)
{
    struct key key = {.index = index};
    struct entry *entry;
    size_t length = strlen(topic), key_bytes = sizeof(index) + length;
    if (length >= NAME_BYTES)
        return NULL;
    memcpy(key.topic, topic, length + 1);
    uint32_t hash = leat_crc32c(0, &key, key_bytes);
    HASH_FIND_BYHASHVALUE(hh, session->entries, &key, key_bytes, hash, entry);
    if (entry || !adds || HASH_COUNT(session->entries) == PARTITIONS_MAX)
        return entry;
    entry = memory_take(sizeof(*entry));
    entry->key = key;
    HASH_ADD_BYHASHVALUE(hh, session->entries, key, key_bytes, hash, entry);
    return entry;
}

/* False: the partitions do not fit. */
static bool session_update(struct fetch_session *session, const struct fetch_request *asked)
{
    for (size_t i = 0; i < asked->topics_count; i++) {
        const struct fetch_topic *topic = &asked->topics[i];
        for (size_t k = 0; k < topic->partitions_count; k++) {
            struct entry *entry =
                entry_find(session, topic->name, topic->partitions[k].index, true);
            if (!entry)
                return false;
            entry->asked = topic->partitions[k];
        }
    }
    for (size_t i = 0; i < asked->forgotten_count; i++) {
        const struct topic_indexes *topic = &asked->forgotten[i];
        for (size_t k = 0; k < topic->partitions_count; k++) {
            struct entry *entry = entry_find(session, topic->name, topic->partitions[k], false);
            if (entry)
                HASH_DEL(session->entries, entry);
            free(entry);
        }
    }
    return true;
}

static const struct fetch_request *session_request(const struct fetch_session *session,
                                                   const struct fetch_request *asked,
                                                   struct pool *pool)
{
    size_t count = HASH_COUNT(session->entries);
    struct fetch_request *whole = pool_copy(pool, asked, sizeof(*asked));
    struct fetch_partition *next = POOL_NEW(pool, struct fetch_partition, count);
    struct fetch_topic *topic = NULL;
    POOL_ROOM(pool, whole->topics, count);
    whole->topics_count = 0;
    for (const struct entry *entry = session->entries; entry; entry = entry->hh.next) {
        if (!topic || strcmp(topic->name, entry->key.topic) != 0) {
            topic = &whole->topics[whole->topics_count++];
            *topic = (struct fetch_topic){.name = pool_string(pool, entry->key.topic),
                                          .partitions = next};
        }
        *next++ = entry->asked;
        topic->partitions_count++;
    }
    return whole;
}

enum kafka_error fetch_session_enter(struct fetch_session **session,
                                     const struct fetch_request **asked, struct pool *pool)
{
    static int32_t last_id;
    int32_t epoch = (*asked)->session_epoch;
    bool is_named = *session && (*session)->id == (*asked)->session;
    if (epoch > 0 && !is_named)
        return KAFKA_FETCH_SESSION_ID_NOT_FOUND;
    if (epoch > 0 && epoch != (*session)->next_epoch)
        return KAFKA_INVALID_FETCH_SESSION_EPOCH;
    if (epoch == 0 || (epoch < 0 && is_named))
        fetch_session_close(session);
    if (epoch < 0)
        return KAFKA_OK;
    if (epoch == 0) {
        *session = memory_take(sizeof(**session));
        (*session)->id = last_id = last_id % INT32_MAX + 1;
    }
    (*session)->next_epoch = epoch % INT32_MAX + 1;
    if (!session_update(*session, *asked)) {
        fetch_session_close(session);
        return epoch == 0 ? KAFKA_OK : KAFKA_FETCH_SESSION_ID_NOT_FOUND;
    }
    *asked = session_request(*session, *asked, pool);
    return KAFKA_OK;
}

/* False: the consumer knows all of it. */
static bool entry_tell(struct entry *entry, const struct fetched_partition *answer)
{
    assert(entry && entry->key.index == answer->index);
    bool is_known = entry->is_told && !answer->error && answer->records.length == 0 &&
                    answer->tags.length == 0 && entry->high_watermark == answer->high_watermark &&
                    entry->stable == answer->stable && entry->start == answer->start;
    entry->is_told = !answer->error;
    entry->high_watermark = answer->high_watermark;
    entry->stable = answer->stable;
    entry->start = answer->start;
    return !is_known;
}

void fetch_session_leave(struct fetch_session *session, struct fetch_response *answer)
{
    struct entry *entry = session->entries;
    size_t topics = 0;
    for (size_t i = 0; i < answer->topics_count; i++) {
        struct fetched_topic topic = answer->topics[i];
        topic.partitions_count = 0;
        for (size_t k = 0; k < answer->topics[i].partitions_count; k++, entry = entry->hh.next) {
            if (entry_tell(entry, &topic.partitions[k]))
                topic.partitions[topic.partitions_count++] = topic.partitions[k];
        }
        if (topic.partitions_count > 0)
            answer->topics[topics++] = topic;
    }
    assert(!entry);
    answer->topics_count = topics;
    answer->session = session->id;
}
