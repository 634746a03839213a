/* SPDX-License-Identifier: Apache-2.0
 *
 * An object store in memory (tiers.h). Requests take time and fail before or after their effect.
 * Replies are corrupt, and a new object may be acknowledged and then be missing or damaged.
 */
#include <stdio.h>
#include <string.h>

#include "base/layout/base_frame.h"
#include "check.h"
#include "draw.h"
#include "faults.h"
#include "leat/tier.h"
#include "tiers.h"

#define BAD_READS_MAX 3u /* of one object: a node takes more for damage */

struct sim_store sim_store;

static bool is_unlucky(void)
{
    return faults_are_on() && world_chance(STREAM_TIERS, draw.store_fault_ppm);
}

/* One way between the keeper and the store. */
static int travel(void)
{
    thread_sleep(world_exponential(STREAM_TIERS, is_unlucky() ? 50 * SIM_MS : SIM_MS));
    return (faults_are_on() && world.now_ns < sim_store.down_until_ns) ||
                   (is_unlucky() && world_draw(STREAM_TIERS, 4) == 0)
               ? LEAT_EIO
               : LEAT_OK;
}

static struct sim_object **place_of(const char *name)
{
    struct sim_object **place = &sim_store.objects;
    while (*place && strcmp((*place)->name, name) < 0)
        place = &(*place)->next;
    return place;
}

static struct sim_object *find(const char *name)
{
    struct sim_object *object = *place_of(name);
    return object && strcmp(object->name, name) == 0 ? object : NULL;
}

static int object_get(void *context, const char *name, uint64_t bytes, leat_store_sink *sink,
                      void *target)
{
    (void)context;
    if (travel() != LEAT_OK)
        return LEAT_EIO;
    struct sim_object *object = find(name);
    if (!object)
        return travel() == LEAT_OK ? LEAT_ENOTFOUND : LEAT_EIO;
    uint64_t half = world_draw(STREAM_TIERS, bytes);
    bool is_bad = !object->is_damaged && is_unlucky() && object->bad_reads++ < BAD_READS_MAX;
    uint8_t middle = object->data[half] ^ is_bad;
    int rc = sink(target, 0, object->data, half);
    rc = rc != LEAT_OK ? rc : sink(target, half, &middle, 1);
    rc = rc != LEAT_OK ? rc : travel();
    return rc != LEAT_OK ? rc : sink(target, half + 1, object->data + half + 1, bytes - half - 1);
}

static struct sim_object *object_new(const char *name, const uint8_t *data, uint64_t bytes)
{
    struct sim_object *object = sim_new(sizeof(*object)), **place = place_of(name);
    *object = (struct sim_object){.data = sim_new(bytes + 1), .bytes = bytes, .next = *place};
    snprintf(object->name, sizeof(object->name), "%s", name);
    if (bytes > 0)
        object->log_id =
            ((const struct leat_base_head *)(const void *)(data + LEAT_FRAME_HEADER_BYTES))->log_id;
    *place = object;
    return object;
}

/* A replacement has a checksum, so it arrives whole or not at all. */
static int object_put(void *context, const char *name, const void *data, uint64_t bytes,
                      int replaces)
{
    (void)context;
    if (travel() != LEAT_OK)
        return LEAT_EIO;
    struct sim_object *object = find(name);
    if (object && !replaces)
        return LEAT_EEXISTS;
    if (!replaces && is_unlucky())
        return LEAT_OK;
    object = object ? object : object_new(name, data, bytes);
    memcpy(object->data, data, bytes);
    object->is_damaged = !replaces && is_unlucky();
    if (object->is_damaged)
        object->data[world_draw(STREAM_TIERS, bytes)] ^= 4;
    world_trace("the store takes %s%s", name, object->is_damaged ? ", damaged" : "");
    return travel();
}

static int objects_list(void *context, const char *prefix, leat_store_visit *visit, void *target)
{
    (void)context;
    int rc = travel();
    for (const struct sim_object *object = *place_of(prefix);
         rc == LEAT_OK && object && strncmp(object->name, prefix, strlen(prefix)) == 0;
         object = object->next) {
        rc = visit(target, object->name, object->bytes);
        if (rc == LEAT_OK && world_draw(STREAM_TIERS, 8) == 0) /* the next page */
            rc = travel();
    }
    return rc;
}

static int object_remove(void *context, const char *name)
{
    (void)context;
    if (travel() != LEAT_OK)
        return LEAT_EIO;
    const struct sim_object *object = find(name);
    if (object) {
        world_trace("the store deletes %s", name);
        check_tier_removal(object);
        *place_of(name) = object->next;
    }
    return travel();
}

void sim_store_decay(void)
{
    for (struct sim_object *object = sim_store.objects; object; object = object->next) {
        if (object->is_damaged || !check_tier_is_spare(object) || world_draw(STREAM_TIERS, 4) != 0)
            continue;
        object->is_damaged = world_draw(STREAM_TIERS, 2) == 0;
        world_trace("the store %s %s", object->is_damaged ? "damages" : "loses", object->name);
        if (object->is_damaged)
            object->data[world_draw(STREAM_TIERS, object->bytes)] ^= 4;
        else
            *place_of(object->name) = object->next;
    }
}

static void keeper_warn(void *context, const char *line)
{
    (void)context;
    world_trace("keeper %u: %s", sim_current->process->host->number + 1, line);
}

const struct leat_store sim_store_calls = {.size = sizeof(struct leat_store),
                                           .get = object_get,
                                           .put = object_put,
                                           .list = objects_list,
                                           .remove = object_remove,
                                           .warn = keeper_warn};
