/* SPDX-License-Identifier: Apache-2.0
 *
 * Takes replicas and leaders out of the cluster view (leat_cluster(3)). libleat links no JSON
 * library. The scanner here reads JSON without white space, as nodes print it, and skips every
 * member that it does not know. Any thread. Tests: tests/system/test_async.py.
 */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "leat/admin.h"

/* Behind the value at `at`: at the comma or bracket that follows it, or at the text's end. */
static const char *value_skip(const char *at)
{
    bool in_string = false;
    for (unsigned depth = 0; *at; at++) {
        if (in_string && *at == '\\' && at[1])
            at++;
        else if (*at == '"')
            in_string = !in_string;
        else if (!in_string && (*at == '{' || *at == '['))
            depth++;
        else if (!in_string && depth == 0 && (*at == ',' || *at == '}' || *at == ']'))
            break;
        else if (!in_string && (*at == '}' || *at == ']'))
            depth--;
    }
    return at;
}

/* The first element or member of the array or object at `at`. NULL: it has none. */
static const char *item_first(const char *at)
{
    return at && (*at == '[' || *at == '{') && at[1] && at[1] != ']' && at[1] != '}' ? at + 1
                                                                                     : NULL;
}

static const char *item_next(const char *at)
{
    at = value_skip(at);
    return *at == ',' ? at + 1 : NULL;
}

/* `name` has its quotes and its colon. */
static const char *member_find(const char *object, const char *name)
{
    for (const char *at = item_first(object); at; at = item_next(at)) {
        if (strncmp(at, name, strlen(name)) == 0)
            return at + strlen(name);
    }
    return NULL;
}

static uint32_t number_at(const char *at)
{
    return at ? (uint32_t)strtoull(at, NULL, 10) : 0;
}

static void placement_fill(const char *log, struct leat_placement *placement, uint32_t size)
{
    const char *name = member_find(log, "\"name\":\""), *moving = member_find(log, "\"moving\":");
    *placement = (struct leat_placement){.size = size,
                                         .log = number_at(member_find(log, "\"id\":")),
                                         .leader_node = number_at(member_find(log, "\"leader\":")),
                                         .is_moving = moving && *moving == 't'};
    size_t length = name ? strcspn(name, "\"") : 0; /* a log's name needs no escapes */
    if (name && length < sizeof(placement->name))
        memcpy(placement->name, name, length);
    for (const char *at = item_first(member_find(log, "\"replicas\":"));
         at && placement->replica_count < LEAT_REPLICAS_MAX; at = item_next(at))
        placement->replicas[placement->replica_count++] = number_at(at);
}

int leat_placements(const char *socket, struct leat_placement *placements, size_t max,
                    size_t *ret_count)
{
    char *view;
    size_t count = 0;
    uint32_t size = max > 0 ? placements->size : sizeof(*placements);
    int rc = size < sizeof(*placements) ? LEAT_EINVAL : leat_cluster_status(socket, &view);
    if (rc != LEAT_OK)
        return rc;
    const char *logs = member_find(view, "\"logs\":");
    for (const char *log = item_first(logs); log; log = item_next(log), count++) {
        if (count < max)
            placement_fill(log, (void *)((char *)placements + count * size), size);
    }
    if (logs)
        *ret_count = count;
    rc = logs ? LEAT_OK : LEAT_EPROTO;
    free(view);
    return rc;
}
