/* SPDX-License-Identifier: Apache-2.0
 *
 * The fiber that copies the catalogue and the cluster view from the node. It also tells the state
 * of deleted topics.
 */
#include <cjson/cJSON.h>

#include "leat/admin.h"
#include "partition/epochs.h"

#define PAUSE_MS          250
#define PAUSE_MS_MAX      2000
#define HURRY_MS          10 /* the pause while new partitions wait for their leaders */
#define HURRY_FOR_MS      2000
#define PARTITIONS_PER_MS 2 /* a longer view is read less often */

static uint64_t syncs_wanted, syncs_done;
static int64_t topics_version, hurry_until_ms;

/* ---- the cluster view ---- */

static int32_t number_of(const cJSON *object, const char *name)
{
    const cJSON *member = cJSON_GetObjectItem(object, name);
    return member ? member->valueint : 0;
}

static void placement_read(const cJSON *log, const cJSON *nodes, struct placement *placement)
{
    const cJSON *replica, *each;
    placement->leader = number_of(log, "leader");
    placement->is_restoring = cJSON_IsTrue(cJSON_GetObjectItem(log, "restoring"));
    const cJSON *local_bytes = cJSON_GetObjectItem(log, "local_bytes");
    placement->local_bytes = local_bytes ? (uint64_t)local_bytes->valuedouble : 0;
    cJSON_ArrayForEach(each, cJSON_GetObjectItem(log, "target"))
    {
        if (cJSON_IsTrue(cJSON_GetObjectItem(log, "moving")) &&
            placement->target_count < LEAT_REPLICAS_MAX)
            placement->targets[placement->target_count++] = each->valueint;
    }
    cJSON_ArrayForEach(replica, cJSON_GetObjectItem(log, "replicas"))
    {
        if (placement->replica_count == LEAT_REPLICAS_MAX)
            break;
        size_t i = placement->replica_count++;
        placement->replicas[i] = replica->valueint;
        cJSON_ArrayForEach(each, nodes)
        {
            placement->is_down[i] |= number_of(each, "id") == replica->valueint &&
                                     !cJSON_IsTrue(cJSON_GetObjectItem(each, "up"));
        }
        cJSON_ArrayForEach(each, cJSON_GetObjectItem(log, "behind"))
        {
            placement->is_behind[i] |= each->valueint == replica->valueint;
        }
    }
}

static int view_read(void)
{
    char *text;
    int rc = leat_cluster_status(gateway_socket(), &text);
    if (rc != LEAT_OK)
        return rc;
    cJSON *view = cJSON_Parse(text);
    const cJSON *nodes = cJSON_GetObjectItem(view, "nodes"), *node, *log;
    const char *uuid = cJSON_GetStringValue(cJSON_GetObjectItem(view, "cluster"));
    free(text);
    if (!view)
        return LEAT_EPROTO;
    (void)snprintf(cluster.uuid, sizeof(cluster.uuid), "%s", uuid ? uuid : "");
    kafka.node = number_of(view, "node_id");
    cluster.feature_level = number_of(view, "feature_level");
    cluster.node_count = 0;
    cJSON_ArrayForEach(node, nodes)
    {
        cluster.node_count += !cJSON_IsTrue(cJSON_GetObjectItem(node, "client"));
    }
    HASH_EACH (cluster.topics, topic)
        topic_extend(topic);
    HASH_EACH (cluster.partitions, partition)
        partition->placement = (struct placement){0};
    cJSON_ArrayForEach(log, cJSON_GetObjectItem(view, "logs"))
    {
        struct partition *partition = partition_of_log((uint32_t)number_of(log, "id"));
        if (partition)
            placement_read(log, nodes, &partition->placement);
    }
    cJSON_Delete(view);
    return LEAT_OK;
}

/* ---- the catalogue ---- */

struct listing {
    struct leat_topic_info *infos;
    size_t count, capacity;
    struct leat_log_label label;
    uint64_t catalogue_version, leaders_version;
    bool is_known; /* the copy has these versions, so nothing was read */
};

static int listing_read(void *context)
{
    struct listing *listing = context;
    int rc =
        leat_logs_version(gateway_socket(), &listing->catalogue_version, &listing->leaders_version);
    listing->is_known = cluster.leaders_version != 0 &&
                        cluster.leaders_version == listing->leaders_version &&
                        cluster.catalogue_version == listing->catalogue_version;
    if (rc != LEAT_OK || listing->is_known)
        return rc;
    rc = leat_log_label(gateway_socket(), kafka.log, &listing->label);
    for (listing->count = HASH_COUNT(cluster.topics);
         rc == LEAT_OK && listing->count >= listing->capacity;) {
        free(listing->infos);
        listing->capacity = listing->count + 16;
        listing->infos = memory_take(listing->capacity * sizeof(*listing->infos));
        listing->infos->size = sizeof(*listing->infos);
        rc = leat_topic_list(gateway_socket(), listing->infos, listing->capacity, &listing->count);
    }
    return rc;
}

/* A restored topic has its old UUID, but new logs. */
static struct topic *topic_of(const struct leat_topic_info *info)
{
    struct topic *topic = topic_find(info->name);
    return topic && is_same(topic->info.uuid, info->uuid) &&
                   topic->info.settings.log == info->settings.log
               ? topic
               : NULL;
}

static int topic_update(const struct leat_topic_info *info)
{
    struct topic *topic = topic_of(info);
    struct leat_topic *handle = topic ? topic->handle : NULL;
    int rc = LEAT_OK;
    if (info->missing == 0 && (!handle || leat_topic_partitions(handle) < info->partitions)) {
        rc = handle ? leat_topic_refresh(handle)
                    : leat_topic_open(kafka.client, info->name, &handle);
        hurry_until_ms = kafka.now_ms + HURRY_FOR_MS;
        if (!handle || leat_topic_partitions(handle) < info->partitions)
            cluster.leaders_version = 0; /* to try again */
    }
    if (handle && (!topic || !topic->handle) && leat_topic_log(handle, 0) != info->settings.log) {
        leat_topic_close(handle); /* it was created again meanwhile */
        return LEAT_EAGAIN;
    }
    topic = topic ? topic : topic_add(info);
    topic->info = *info;
    topic->handle = handle;
    return rc >= 0 || rc == LEAT_ENOTFOUND || rc == LEAT_ENOLOG ? LEAT_OK : rc;
}

/* Only this call adds and removes topics, so they stay while it is suspended. */
static int listing_apply(void *context)
{
    const struct listing *listing = context;
    int rc = LEAT_OK;
    cluster.catalogue_version = listing->catalogue_version;
    cluster.leaders_version = listing->leaders_version;
    cluster.history = (int64_t)listing->label.history;
    HASH_EACH (cluster.topics, topic) {
        if (!topic->is_listed)
            topic_remove(topic);
    }
    for (size_t i = 0; i < listing->count && rc == LEAT_OK; i++)
        rc = topic_update(&listing->infos[i]);
    return rc == LEAT_OK ? view_read() : rc;
}

/* Returns whether it has partitions that the copy lacks. */
static bool listing_mark(const struct listing *listing)
{
    bool has_news = false;
    HASH_EACH (cluster.topics, topic)
        topic->is_listed = false;
    for (size_t i = 0; i < listing->count; i++) {
        struct topic *topic = topic_of(&listing->infos[i]);
        has_news |= !topic || topic->info.partitions != listing->infos[i].partitions;
        if (topic)
            topic->is_listed = true;
    }
    return has_news;
}

/* It also refreshes the grants that gateway_may() reads. */
static bool node_sync(void)
{
    static struct submission sync; /* the callback can come after the shutdown */
    sync.has_ended = false;
    kafka.lacks_catalogue = gateway_logs_refresh(submission_end, &sync) != LEAT_OK ||
                            !wait_for(flag_is_set, &sync.has_ended, NEVER, NULL) ||
                            sync.failure != LEAT_OK;
    return !kafka.lacks_catalogue;
}

static bool refresh(void)
{
    struct listing listing = {.label.size = sizeof(listing.label)};
    bool is_done = wait_for_call(listing_read, &listing) == LEAT_OK &&
                   (listing.is_known || ((!listing_mark(&listing) || node_sync()) &&
                                         wait_for_call(listing_apply, &listing) == LEAT_OK));
    if (!is_done)
        cluster.leaders_version = 0;
    free(listing.infos);
    cluster.version++;
    return is_done;
}

/* ---- the fiber ---- */

bool topics_are_current(void)
{
    return topics_version == state_cluster(&kafka.state).topics_version;
}

static bool sync_is_wanted(void *argument)
{
    (void)argument;
    return syncs_wanted > syncs_done || !topics_are_current() || kafka.lacks_catalogue;
}

static int64_t pause_ms(void)
{
    int64_t least_ms = PAUSE_MS;
    HASH_EACH (cluster.topics, topic) {
        if (kafka.now_ms < hurry_until_ms && !topic_is_served(topic))
            least_ms = HURRY_MS;
    }
    return MIN(PAUSE_MS_MAX, least_ms + HASH_COUNT(cluster.partitions) / PARTITIONS_PER_MS);
}

static void refresh_main(void *argument)
{
    (void)argument;
    while (!kafka.is_stopping) {
        struct deletion deletion;
        uint64_t wanted = syncs_wanted;
        int64_t version = state_cluster(&kafka.state).topics_version;
        bool has_deletion = deletion_find(&deletion);
        bool is_synced = !(has_deletion || sync_is_wanted(NULL)) || node_sync();
        if (!refresh() || !is_synced) {
            wait_ms(TICK_MS, NULL);
            continue;
        }
        syncs_done = wanted;
        topics_version = version;
        if (has_deletion)
            deletion_store(&deletion);
        (void)wait_for(sync_is_wanted, NULL, kafka.now_ms + pause_ms(), NULL);
    }
    HASH_EACH (cluster.topics, topic)
        topic_remove(topic);
}

void topics_start(void)
{
    fiber_spawn(refresh_main, NULL);
}

static bool sync_is_done(void *ticket)
{
    return syncs_done >= *(uint64_t *)ticket;
}

bool topics_sync(const bool *canceled)
{
    uint64_t ticket = ++syncs_wanted;
    return wait_for(sync_is_done, &ticket, kafka_deadline(), canceled);
}
